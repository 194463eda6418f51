// Small records of releases, with every optional field set, are read whole (tests/compat/formats).
// A running board writes most of these fields only after a fault, so the release's own encoders
// wrote the samples: with TRIPOD_RECORD=COMMIT, this program records them.

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/restic/claims.h"
#include "firmware/balancer/address/record.h"
#include "firmware/console/jobs/job_record.h"
#include "firmware/etcd/raft/codec.h"
#include "firmware/etcd/server/origin/repair_marks.h"
#include "firmware/kube/ingress/local_hosts.h"
#include "firmware/kubelet/images/store/name_record.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/management/console/console_state.h"
#include "firmware/management/console/shared_facts.h"
#include "firmware/management/protocol.h"
#include "firmware/protocol/selftest_report.h"
#include "firmware/protocol/status_report.h"
#include "firmware/storage/api/objects.h"
#include "firmware/storage/record.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/boards/replication/notes.h"
#include "platform/boards/system/files.h"
#include "platform/boards/update/boot_settings.h"
#include "platform/linux/files/file_storage.h"

namespace tripod {
namespace {

namespace fs = std::filesystem;
namespace replication = boards::replication;

struct Format {
  std::string name;
  json::Value sample;
  json::Value (*rewrite)(const json::Value& stored);  // decodes it, and encodes it again
};

/// Gives every field a value that is not its default.
template <typename T>
void fill(T& into, std::string_view name) {
  if constexpr (json::is_optional<T>) {
    fill(into.emplace(), name);
  } else if constexpr (json::is_vector<T>) {
    fill(into.emplace_back(), name);
  } else if constexpr (std::is_enum_v<T>) {
    into = static_cast<T>(names_of(into).size() - 1);
  } else if constexpr (std::is_arithmetic_v<T>) {
    into = static_cast<T>(name.size());
  } else if constexpr (std::is_same_v<T, std::string> || std::is_same_v<T, json::Value>) {
    into = T(name);
  } else {
    T::fields(into, [](std::string_view field, auto& member, auto...) { fill(member, field); });
  }
}

template <typename T>
json::Value rewrite_fields(const json::Value& stored) {
  T read;
  json::read_fields(stored, read);
  return json::write_fields(read);
}

template <typename T>
Format struct_format(std::string name) {
  T sample;
  fill(sample, name);
  return {std::move(name), json::write_fields(sample), rewrite_fields<T>};
}

template <typename Enum>
Format enum_format(std::string name) {
  const auto names = names_of(Enum());
  return {std::move(name), json::Array(names.begin(), names.end()),
          rewrite_fields<std::vector<Enum>>};
}

storage::Record volume_sample() {
  return {.claim = "shop/db",
          .primary = {"board-1", 1, "a", 11, 12},
          .replica = {"board-2", 2, "b", 21, 22},
          .compared = {"board-1"},
          .restored_session = 4,
          .primary_complete = true,
          .pending_checks = {{"board-2", 2, 5}},
          .waiting_attachment = "a",
          .previous = {"board-3", 3, "c"},
          .previous_session = 6,
          .damaged = true,
          .verify_at = 7,
          .verified_at = 8,
          .differing_bytes = 9,
          .replica_differs = true};
}

/// An item of `volumes` in `tripod status -o json`. Nothing decodes it.
json::Value listed_volume(const json::Value& /*stored*/) {
  json::Value item = storage::describe("pvc-1", volume_sample(), {"Degraded", "why", 1}, {});
  os::ReplicaState local;
  local.mounted = true;
  storage::add_local_facts(item, local, {{"Reason", "what", "remedy"}});
  return item;
}

balancer::Record virtual_ip_sample() {
  return {{"board-1", "192.0.2.11:6444", 5},
          true,
          {"board-2", "192.0.2.12:6444", 6},
          true,
          std::chrono::seconds(7)};
}

std::vector<Format> formats() {
  namespace raft = etcd::raft;
  const kubelet::Run container{
      .id = "1",
      .container = "main",
      .end = kubelet::RunEnd{.code = 3, .reason = "Error"},
      .superseded = true,
      .again = true,
      .ended_with_pod = true,
      .resources = {{json::Object{{"limits", json::Object{{"cpu", "1"}}}},
                     json::Object{{"cpu", json::Object{{"quota", 100000}}}}}}};
  const kubelet::NameRecord image{
      "web:1", "sha256:1", kubelet::ImageSource::peer, 5, {false, {"hash"}}, true, true};
  const raft::Message forward{
      {1}, {2}, {3}, raft::Forward{4, raft::EntryType::normal, share("data"), 5, 6}};
  return {struct_format<protocol::Status>("status"),
          struct_format<protocol::SelftestReport>("selftest"),
          struct_format<management::JobReport>("board-job"),
          struct_format<protocol::BackupRecord>("last-backup"),
          struct_format<protocol::StallRecord>("transmit-stalls"),
          struct_format<console::JobRecord>("console-job"),
          struct_format<operations::ClaimRequest>("claim-request"),
          struct_format<operations::ClaimResult>("claim-result"),
          struct_format<operations::RepositoryIndex>("repository-index"),
          struct_format<protocol::FolderOrigin>("folder-origin"),
          struct_format<protocol::DamageReport>("damage"),
          struct_format<protocol::ChannelRecord>("channel"),
          struct_format<protocol::AlertRecord>("alert"),
          struct_format<management::SharedFacts>("console-shared"),
          struct_format<management::ConsoleCredentials>("console-credentials"),
          struct_format<kube::LocalHostTable>("local-names"),
          enum_format<protocol::ResetTest>("selftest-states"),
          enum_format<protocol::ServerState>("server-states"),
          {"listed-volume", listed_volume({}), listed_volume},
          {"container", kubelet::to_json(container, "uid"),
           [](const json::Value& stored) {
             return kubelet::to_json(kubelet::read_run(stored).value(), "uid");
           }},
          {"image-name", kubelet::encode_name(image),
           [](const json::Value& stored) {
             return json::Value(kubelet::encode_name(kubelet::decode_name(stored)));
           }},
          {"raft-forward", json::Value(to_base64(raft::encode(forward))),
           [](const json::Value& stored) {
             const Bytes bytes = from_base64(json::as_string(stored)).value();
             return json::Value(to_base64(raft::encode(raft::decode(bytes, {}).value())));
           }}};
}

replication::Layout layout_in(const fs::path& folder) {
  return {folder / "replicated", "", "pvc-1"};
}

/// Each mark has its name here as its reason.
constexpr std::pair<etcd::RepairMark, std::string_view> repair_mark_samples[] = {
    {etcd::RepairMark::check_state, "check_state"},
    {etcd::RepairMark::replace_state, "replace_state"},
    {etcd::RepairMark::install_log, "install_log"},
    {etcd::RepairMark::rejoin, "rejoin"},
    {etcd::RepairMark::regain_vote, "regain_vote"}};

void record(const fs::path& folder) {
  ASSERT_TRUE(fs::create_directories(folder)) << folder << " is recorded already";
  for (const Format& format : formats()) {
    ASSERT_TRUE(boards::write_text(folder / (format.name + ".json"),
                                   json::serialize(format.sample) + "\n"));
  }
  ASSERT_TRUE(boards::write_text(folder / "virtual-ip", balancer::to_text(virtual_ip_sample())));
  const replication::Layout layout = layout_in(folder);
  fs::create_directories(layout.folder());
  ASSERT_TRUE(boards::write_text(layout.file(1), "blocks\n"));
  for (const storage::Record& each : {storage::Record(), volume_sample()})
    ASSERT_TRUE(replication::save_record(layout, storage::encode(each)));
  ASSERT_TRUE(replication::mark_dropped(layout, "a"));
  ASSERT_TRUE(replication::keep_copy(layout, 1, "diverged"));
  fs::create_directories(folder / "etcd");
  linux_os::FileStorage storage;
  for (const auto& [mark, reason] : repair_mark_samples)
    ASSERT_TRUE(etcd::RepairMarks(storage, folder / "etcd").set(mark, reason));
}

/// A later release may add fields.
void expect_kept(const json::Value& stored, const json::Value* now, const std::string& path) {
  ASSERT_TRUE(now != nullptr && now->is_array() == stored.is_array()) << path << " is gone";
  if (stored.is_object()) {
    for (const auto& field : stored.get_object()) {
      const std::string name(field.key());
      expect_kept(field.value(), json::find(*now, name), path + "." + name);
    }
  } else if (stored.is_array()) {
    for (std::size_t i = 0; i < stored.get_array().size(); ++i)
      expect_kept(stored.get_array()[i], now->get_array().if_contains(i), path + "[]");
  } else {
    EXPECT_EQ(json::serialize(*now), json::serialize(stored)) << path;
  }
}

class ReleasedFormats : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    if (const char* commit = std::getenv("TRIPOD_RECORD"))
      record(fs::path("tests/compat/formats") / commit);
  }
  static std::vector<fs::path> list(const fs::path& folder) {
    std::vector<fs::path> paths(fs::directory_iterator{folder}, fs::directory_iterator{});
    EXPECT_FALSE(paths.empty()) << folder;
    return paths;
  }
  static Bytes read(const fs::path& file) { return boards::read_text(file).value(); }

  const std::vector<fs::path> releases_ = list("tests/compat/formats");
};

TEST_F(ReleasedFormats, keep_every_field) {
  const std::vector<Format> known = formats();
  for (const fs::path& release : releases_) {
    for (const fs::path& file : list(release)) {
      if (file.extension() != ".json") continue;
      const auto format = std::ranges::find(known, file.stem().string(), &Format::name);
      ASSERT_NE(format, known.end()) << file;
      const json::Value stored = json::parse(read(file)).value();
      const json::Value rewritten = format->rewrite(stored);
      expect_kept(stored, &rewritten, file.string() + ": ");
    }
  }
}

TEST_F(ReleasedFormats, the_virtual_ip_keeps_its_tenure_and_its_extension) {
  for (const fs::path& release : releases_)
    EXPECT_EQ(balancer::to_record(read(release / "virtual-ip")), virtual_ip_sample()) << release;
}

TEST_F(ReleasedFormats, a_copy_keeps_its_record_and_its_marks) {
  for (const fs::path& release : releases_) {
    const replication::Layout layout = layout_in(release);
    EXPECT_EQ(storage::decode(read(layout.folder() + "/record.json")), volume_sample()) << release;
    os::ReplicaState state;
    ASSERT_TRUE(replication::observe_notes(layout, state));
    EXPECT_EQ(state.dropped_attachment, "a");
    ASSERT_TRUE(state.kept.contains(1));
    EXPECT_EQ(read(release / state.kept[1]), "blocks\n");
  }
}

TEST_F(ReleasedFormats, a_member_finds_the_marks_of_its_repairs) {
  linux_os::FileStorage storage;
  for (const fs::path& release : releases_) {
    if (release.filename() == "487be1ee") continue;  // it had no repairs
    const etcd::RepairMarks marks(storage, release / "etcd");
    for (const auto& [mark, reason] : repair_mark_samples) EXPECT_EQ(marks.reason(mark), reason);
  }
}

TEST_F(ReleasedFormats, a_change_of_class_keeps_the_record_of_its_volume) {
  for (const fs::path& file : list("tests/compat/class-changes")) {
    const std::string stored(json::get_string(json::parse(read(file)).value(), "record"));
    const json::Value rewritten =
        json::parse(storage::encode(storage::decode(stored).value())).value();
    expect_kept(json::parse(stored).value(), &rewritten, file.string() + ": ");
  }
}

TEST_F(ReleasedFormats, a_slot_keeps_its_settings_and_their_digest) {
  for (const fs::path& file : list("tests/compat/cards")) {
    const json::Value card = json::parse(read(file)).value();
    const boards::SlotTexts slot{std::string(json::get_string(card, "slot", "cmdline.txt")), ""};
    const boards::BootSettings settings = boards::settings_in(slot);
    EXPECT_EQ(join(settings.kernel_arguments, " "),
              json::get_string(card, "slot", "kernelArguments"));
    EXPECT_EQ(settings.digest() + "\n", json::get_string(card, "slot", "tried-settings.txt"));
    EXPECT_EQ(boards::with_settings(slot, settings).command_line, slot.command_line);
  }
}

}  // namespace
}  // namespace tripod
