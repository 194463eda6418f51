#include "firmware/management/healing/file_healer.h"

#include <gtest/gtest.h>

#include <format>
#include <set>

#include "firmware/management/changes/journal.h"
#include "firmware/node/damage/damage_record.h"
#include "platform/pki/authority.h"
#include "platform/sim/board.h"

namespace tripod::management {
namespace {

constexpr const char* ini_path = "/boot/tripod.ini";
constexpr const char* ca_path = "/data/pki/ca.crt";
constexpr const char* crt_path = "/data/pki/one/worker.crt";
constexpr const char* key_path = "/data/pki/one/worker.key";
constexpr const char* drop_in_path = "/boot/pki/ca.crt";
constexpr const char* id_path = "/data/board/cluster-id";
constexpr const char* copies_path = "/data/board/second-copies";
constexpr const char* last_good_path = "/data/board/last-good.ini";
constexpr const char* worker_settings = R"([kubelet]
api-server = https://192.168.1.10:6443
node-ip = 192.168.1.14
worker-ca-file = /data/pki/ca.crt
worker-cert-file = /data/pki/one/worker.crt
worker-key-file = /data/pki/one/worker.key
[node]
name = one
data-dir = /data
roles = kubelet
scrub-interval = 2h
)";

struct FixedFile final : os::UncachedFile {
  explicit FixedFile(Result<Bytes> given) : content(std::move(given)) {}
  Result<Bytes> read(std::uint64_t, std::size_t) override { return content; }
  Result<Bytes> content;
};

Bytes with_flipped_bit(Bytes text, std::size_t offset, int bit = 0) {
  text[offset] = static_cast<char>(text[offset] ^ (1 << bit));
  return text;
}

Bytes settings_with(std::string_view from, std::string_view to) {
  Bytes text = worker_settings;
  return text.replace(text.find(from), from.size(), to);
}

class Healing : public testing::Test {
 protected:
  void SetUp() override {
    for (const char* path : {ini_path, last_good_path}) write(path, worker_settings);
    for (const char* path : {ca_path, drop_in_path}) write(path, authority_.pair().certificate_pem);
    const pki::KeyPair pair = issue();
    write(crt_path, pair.certificate_pem);
    write(key_path, pair.key_pem);
    write(id_path, "5f1c0de4a7b39e21");
    ASSERT_EQ(check().scrub_interval, std::chrono::hours(2));
  }

  pki::KeyPair issue() {
    return *authority_.issue({.common_name = "one", .client = true}, now_, world_.entropy);
  }
  Bytes read(const std::string& path) {
    return world_.storage.read_file(path, 1 << 20).value_or("none");
  }
  void write(const std::string& path, BytesView text) {
    ASSERT_TRUE(world_.storage.replace_file(path, text, 0600));
  }
  /// Unlike write(), it leaves the file's stamp as it is.
  void rot(const std::string& path, BytesView text) { disk_.find(path)->write(0, text); }
  CheckOutcome check(CheckReason reason = CheckReason::server_start) {
    now_ += FileHealer::settle_time;
    return healer_.check(reason, now_);
  }
  bool keeps(const std::string& path, const Bytes& text) {
    write(path, text);
    return check().problems.empty() && read(path) == text;
  }
  bool heals(const std::string& path, const Bytes& text) {
    const Bytes before = read(path);
    write(path, text);
    return check().healed == std::vector{path} && read(path) == before;
  }
  protocol::DamageReport damage() { return node::read_damage(world_.storage, "/data"); }
  std::size_t kept_files() {
    return world_.storage.list(layout_.state(damaged_files_name))->size();
  }

  Result<boards::FileFacts> describe(const std::string& path) {
    const auto file = disk_.find(path);
    if (!file) return fail(ErrorCode::not_found, path);
    const std::size_t inode = inodes_.try_emplace(file, inodes_.size()).first->second;
    return boards::FileFacts{std::to_string(inode), file->content().size(), 0600, path,
                             path.starts_with("/media/") ? 2U : 1U};
  }
  Result<std::unique_ptr<os::UncachedFile>> open(const std::string& path) {
    ++opened_;
    if (unreadable_.contains(disk_.find(path)))
      return std::make_unique<FixedFile>(fail(ErrorCode::corrupt, path));
    return std::make_unique<FixedFile>(read(path));
  }

  sim::Simulation simulation_{1};
  sim::Links links_{simulation_};
  sim::SimFabric fabric_{simulation_, links_};
  sim::SimBoard board_{simulation_, fabric_, "one", "192.168.1.14"};
  sim::Disk& disk_ = board_.disk();
  os::World world_ = board_.world();
  WallTime now_ = world_.clock.wall_now();
  pki::Authority authority_ =
      *pki::Authority::create("ca", std::chrono::days(999), now_, world_.entropy);
  std::map<std::shared_ptr<sim::DiskFile>, std::size_t> inodes_;
  std::set<std::shared_ptr<sim::DiskFile>> unreadable_;
  int opened_ = 0;
  int unlocked_ = 0;
  Layout layout_{ini_path, "/data",
                 [this](const Layout::Write& change) {
                   ++unlocked_;
                   return change();
                 },
                 "/boot/pki"};
  FileAccess access_{[this](const std::string& path) { return describe(path); },
                     [this](const std::string& path) { return open(path); }};
  FileHealer healer_{world_, layout_, access_};
};

TEST_F(Healing, an_idle_scrub_writes_nothing_and_a_poll_reads_nothing) {
  const std::uint64_t writes = disk_.operations();
  check(CheckReason::scrub);
  opened_ = 0;
  check(CheckReason::poll);
  EXPECT_EQ(opened_, 0);
  EXPECT_EQ(disk_.operations(), writes);
}

TEST_F(Healing, rot_and_read_errors_heal_in_every_file) {
  for (const std::string path : {ini_path, ca_path, crt_path, key_path, drop_in_path, id_path,
                                 last_good_path, copies_path}) {
    const Bytes whole = read(path);
    for (std::size_t at = 0; at < whole.size(); at += 1 + whole.size() / 20) {
      rot(path, with_flipped_bit(whole, at, static_cast<int>(at % 8)));
      ASSERT_EQ(check(CheckReason::scrub).healed, std::vector{path}) << at;
      ASSERT_EQ(read(path), whole);
    }
    unreadable_.insert(disk_.find(path));
    EXPECT_EQ(check(CheckReason::scrub).healed, std::vector{path});
    EXPECT_EQ(read(path), whole);
  }
  EXPECT_GT(unlocked_, 0);
  EXPECT_EQ(damage().found, damage().healed);
  EXPECT_EQ(kept_files(), damaged_files_max);
  now_ += damaged_file_age_max;
  check();
  EXPECT_EQ(kept_files(), 0U);
}

TEST_F(Healing, damage_that_was_written_heals_too) {
  for (const char* path : {ca_path, crt_path, key_path, id_path}) {
    const Bytes whole = read(path);
    for (std::size_t at = 0; at + 1 < whole.size(); at += 1 + whole.size() / 20) {
      ASSERT_TRUE(heals(path, with_flipped_bit(whole, at, static_cast<int>(at % 8)))) << path << at;
      ASSERT_TRUE(heals(path, whole.substr(0, at))) << path << at;
      ASSERT_TRUE(heals(path, Bytes(whole).replace(at, 512, 512, '\0'))) << path << at;
    }
  }
  EXPECT_TRUE(heals(key_path, "garbage"));
  EXPECT_TRUE(heals(ini_path, settings_with("roles", "rmles")));
  EXPECT_TRUE(heals(ini_path, Bytes(worker_settings, 30)));
  EXPECT_TRUE(heals(ini_path, ""));
}

TEST_F(Healing, edits_and_typos_of_the_owner_stay) {
  for (const Bytes& text :
       {settings_with("2h", "3h"), settings_with("roles", "role"), settings_with("roles", "rloes"),
        settings_with("scrub-interval = 2h\n", ""), settings_with("2h\n", "2"),
        settings_with("2h\n", "2h\nnonsense\n")}) {
    EXPECT_TRUE(keeps(ini_path, text)) << text;
    EXPECT_TRUE(keeps(ini_path, worker_settings)) << text;
  }
}

TEST_F(Healing, a_rotation_stays_and_leaves_no_retired_key) {
  const Bytes old_key = read(key_path);
  const Bytes ca = read(ca_path);
  const pki::KeyPair next = issue();
  EXPECT_TRUE(keeps(crt_path, next.certificate_pem));
  EXPECT_TRUE(keeps(key_path, next.key_pem));
  EXPECT_FALSE(read(copies_path).contains(to_base64(old_key)));
  EXPECT_TRUE(keeps(ca_path, ca + next.certificate_pem));
  EXPECT_TRUE(keeps(ca_path, ca));
  // Release 0.3.0 has rotated it, and then it was damaged.
  EXPECT_TRUE(keeps(key_path, with_flipped_bit(issue().key_pem, 3)));
}

TEST_F(Healing, the_owner_can_repair_what_was_damaged_before_it_was_copied) {
  for (const char* path : {crt_path, key_path}) {
    const Bytes whole = read(path);
    disk_.remove(copies_path);
    EXPECT_TRUE(keeps(path, with_flipped_bit(whole, 60)));
    EXPECT_TRUE(keeps(path, whole)) << path;
  }
}

TEST_F(Healing, a_reset_by_an_older_release_brings_nothing_back) {
  ASSERT_TRUE(heals(key_path, "garbage"));
  for (const char* path : {ca_path, crt_path, key_path, last_good_path}) disk_.remove(path);
  EXPECT_TRUE(keeps(ini_path, ""));
  EXPECT_EQ(read(key_path), "none");
  EXPECT_FALSE(decode_copies(read(copies_path)).intact.contains(key_path));
  EXPECT_EQ(kept_files(), 0U);
}

TEST_F(Healing, a_lost_file_comes_back_at_a_start_while_the_settings_name_it) {
  const Bytes whole = read(key_path);
  disk_.remove(key_path);
  for (int polls = 0; polls < 2; ++polls) EXPECT_TRUE(check(CheckReason::poll).healed.empty());
  EXPECT_TRUE(damage().has_open_incident());
  EXPECT_EQ(check().healed, std::vector<std::string>{key_path});
  EXPECT_EQ(read(key_path), whole);
  EXPECT_FALSE(damage().has_open_incident());
}

TEST_F(Healing, a_key_that_is_gone_after_a_boot_is_kept_for_a_while_and_a_removed_one_is_not) {
  const Bytes lost = issue().key_pem;
  write("/data/pki/lost.key", lost);
  write("/data/pki/removed.key", issue().key_pem);
  check();
  disk_.remove("/data/pki/removed.key");
  check(CheckReason::poll);
  disk_.remove("/data/pki/lost.key");
  FileHealer next{world_, layout_, access_};
  next.check(CheckReason::poll, now_);
  const std::string folder = layout_.state(damaged_files_name);
  ASSERT_EQ(kept_files(), 1U);
  EXPECT_EQ(read(folder + "/" + world_.storage.list(folder)->front()), lost);
  EXPECT_EQ(read("/data/pki/lost.key"), "none");
}

TEST_F(Healing, a_repair_of_the_file_system_brings_back_files_that_no_setting_names) {
  const std::vector<std::string> lost = {"/data/board/cluster-id", "/data/pki/replaced/old.yaml"};
  for (const std::string& path : lost) write(path, "content");
  write("/data/board/change.json", "{}");
  check();
  for (const std::string& path : lost) disk_.remove(path);
  disk_.remove("/data/board/change.json");
  EXPECT_TRUE(healer_.check(CheckReason::boot, now_).healed.empty());
  EXPECT_EQ(healer_.check(CheckReason::boot, now_, /*is_after_repair=*/true).healed, lost);
  for (const std::string& path : lost) EXPECT_EQ(read(path), "content");
}

TEST_F(Healing, lost_settings_come_back_at_a_start) {
  const Bytes settings = read(layout_.settings_file);
  write(layout_.state("last-good.ini"), settings);
  check();
  disk_.remove(layout_.settings_file);
  check(CheckReason::poll);
  EXPECT_EQ(check().healed, std::vector{layout_.settings_file});
  EXPECT_EQ(read(layout_.settings_file), settings);
}

TEST_F(Healing, a_key_on_another_medium_is_not_copied_beside_the_data) {
  const Bytes key = issue().key_pem;
  for (const std::string folder : {"/etc", "/media"}) {
    write(folder + "/worker.key", key);
    ASSERT_TRUE(keeps(ini_path, settings_with(key_path, folder + "/worker.key")));
    EXPECT_EQ(read(copies_path).contains(to_base64(key)), folder == "/etc");
  }
}

TEST_F(Healing, a_scrub_waits_for_a_file_that_is_being_written) {
  write(key_path, "");
  EXPECT_TRUE(check(CheckReason::scrub).needs_recheck);
  EXPECT_TRUE(keeps(key_path, issue().key_pem));
  write(key_path, "");
  EXPECT_TRUE(check(CheckReason::poll).healed.empty());
  EXPECT_EQ(check(CheckReason::poll).healed.size(), 1U);
}

TEST_F(Healing, an_unreadable_file_is_not_replaced_by_an_older_version) {
  write(key_path, issue().key_pem);
  unreadable_.insert(disk_.find(key_path));
  EXPECT_TRUE(check().healed.empty());
  EXPECT_TRUE(damage().has_open_incident());
}

TEST_F(Healing, without_self_heal_it_reports_and_keeps_the_copy) {
  const Bytes whole = read(key_path);
  ASSERT_TRUE(keeps(ini_path, Bytes(worker_settings) + "self-heal = false\n"));
  rot(key_path, "x");
  check();
  const std::uint64_t writes = disk_.operations();
  check();
  EXPECT_EQ(disk_.operations(), writes);
  EXPECT_TRUE(damage().has_open_incident());
  EXPECT_NE(read(key_path), whole);
  write(ini_path, worker_settings);
  check();
  EXPECT_EQ(read(key_path), whole);
  EXPECT_EQ(damage().healed, 1);
}

TEST_F(Healing, goes_on_after_a_power_cut_at_any_write) {
  const Bytes whole = read(key_path);
  for (std::uint64_t writes = 0; writes < 8; ++writes) {
    rot(key_path, "x");
    rot(copies_path, "x");  // in the line of another file
    disk_.trip_after(writes);
    check();
    disk_.crash();
    check();
    EXPECT_EQ(read(key_path), whole);
    EXPECT_FALSE(damage().has_open_incident());
  }
}

TEST_F(Healing, a_change_stays_though_it_looks_like_damage) {
  ASSERT_TRUE(
      Journal(world_.storage, layout_).install({.settings = "", .files = {{key_path, ""}}}));
  EXPECT_TRUE(check().problems.empty());
  EXPECT_EQ(read(key_path), "");
}

TEST_F(Healing, a_damaged_journal_is_healed_or_else_not_installed) {
  Journal journal(world_.storage, layout_);
  const std::string path = layout_.state("change.json");
  const Bytes next = settings_with("2h", "10h");
  for (const bool has_copy : {false, true}) {
    ASSERT_TRUE(journal.write({.id = "1", .profile = {.settings = next}}));
    if (has_copy) check();
    rot(path, with_flipped_bit(read(path), read(path).find(to_base64(next))));
    check(CheckReason::boot);
    ASSERT_TRUE(journal.recover());
    EXPECT_EQ(read(ini_path), has_copy ? next : worker_settings);
  }
}

TEST_F(Healing, one_character_is_damage_in_an_encryption_key_but_an_edit_in_a_token) {
  const auto is_damage = [&](FileKind kind) {
    return diagnose_difference({kind,
                                {"1", "secret: abc\n"},
                                {"2", "secret: abb\n"},
                                {},
                                [](const Bytes&) { return true; }},
                               world_.entropy)
        .has_value();
  };
  EXPECT_TRUE(is_damage(FileKind::encryption_keys));
  EXPECT_FALSE(is_damage(FileKind::input));
}

TEST_F(Healing, noise_is_damage_in_every_kind_of_text_file) {
  using enum FileKind;
  for (const FileKind kind : {settings, encryption_keys, input, state, record}) {
    EXPECT_TRUE(diagnose_difference({kind,
                                     {"1", "secret: abc\n"},
                                     {"2", "secre\x91\xe3\x07\xc0\xfe\x88\n"},
                                     {},
                                     [](const Bytes&) { return true; }},
                                    world_.entropy));
  }
}

TEST(ScrubInterval, is_zero_or_at_least_a_second) {
  EXPECT_TRUE(node::load_config(settings_with("2h", "0s"), ini_path, {}));
  EXPECT_TRUE(node::load_config(settings_with("2h", "1s"), ini_path, {}));
  EXPECT_FALSE(node::load_config(settings_with("2h", "999ms"), ini_path, {}));
}

}  // namespace
}  // namespace tripod::management
