#include <gtest/gtest.h>

#include "firmware/migration/transfer/archive_inspector.h"
#include "firmware/migration/transfer/pod_manifest.h"
#include "firmware/migration/transfer/progress.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

Bytes tar_entry(char type, std::string_view path, BytesView content = {},
                std::string_view target = {}) {
  Bytes header(512, '\0');
  const auto put = [&](std::size_t at, std::string_view text) {
    header.replace(at, text.size(), text);
  };
  put(0, path);
  put(124, std::format("{:011o}", content.size()));
  put(148, "        ");
  header[156] = type;
  put(157, target);
  unsigned sum = 0;
  for (const char byte : header) sum += static_cast<unsigned char>(byte);
  put(148, std::format("{:07o}", sum));
  return header + Bytes(content) + Bytes((512 - content.size() % 512) % 512, '\0');
}

/// `text` has 6 to 95 bytes.
Bytes pax_record(std::string_view text) {
  return std::format("{} {}\n", text.size() + 4, text);
}

const Bytes tar_end(1024, '\0');

Result<ArchiveSummary> inspect_bytes(BytesView bytes) {
  ArchiveInspector inspector;
  for (std::size_t at = 0; at < bytes.size(); at += 333) TRY(inspector.add(bytes.substr(at, 333)));
  return inspector.finish();
}

TEST(ClaimArchive, the_checksum_is_that_of_cksum) {
  archive::Cksum sum;
  EXPECT_EQ(sum.value(), 4294967295U);
  sum.add("123456789");
  EXPECT_EQ(sum.value(), 930766865U);
  for (int i = 0; i < 10; ++i) sum.add("The quick brown fox jumps over the lazy dog\xff");
  EXPECT_EQ(sum.value(), 4107133848U);
}

TEST(ClaimArchive, is_counted_and_may_have_links_that_point_anywhere) {
  const Bytes bytes = tar_entry('5', "./") + tar_entry('0', "./a", Bytes(4097, 'x')) +
                      tar_entry('1', "./b", "", "./a") + tar_entry('2', "./c", "", "/etc") +
                      tar_entry('0', "./c../..d", "x") + tar_entry('6', "./fifo") + tar_end;
  const ArchiveSummary summary = inspect_bytes(bytes).value();
  EXPECT_EQ(summary.sha256, to_hex(sha256(bytes)));
  EXPECT_EQ(summary.size_bytes, bytes.size());
  EXPECT_EQ(summary.unpacked_bytes, 4U * 4096);
  EXPECT_EQ(summary.files, 5U);
  EXPECT_EQ(summary.folders, 1U);
  EXPECT_FALSE(summary.needs_gnu_tar);
}

TEST(ClaimArchive, may_have_a_file_with_very_many_holes) {
  constexpr std::uint64_t parts = 70'000;
  Bytes map = pax_record("GNU.sparse.size=99000000000") + pax_record("GNU.sparse.numblocks=70000");
  for (std::uint64_t part = 0; part < parts; ++part)
    map += pax_record(std::format("GNU.sparse.offset={}", part << 20)) +
           pax_record("GNU.sparse.numbytes=1");
  const ArchiveSummary summary =
      inspect_bytes(tar_entry('x', "x", map) + tar_entry('0', "disk", Bytes(parts, 'x')) + tar_end)
          .value();
  EXPECT_EQ(summary.unpacked_bytes, parts * 4096);
  EXPECT_TRUE(summary.needs_gnu_tar);
}

TEST(ClaimArchive, is_refused_wherever_it_is_cut) {
  const Bytes bytes = tar_entry('0', "a", "x") + tar_entry('5', "b/") + Bytes(512, '\0');
  EXPECT_TRUE(inspect_bytes(bytes));
  for (std::size_t size = 0; size < bytes.size(); size += 64)
    EXPECT_FALSE(inspect_bytes(bytes.substr(0, size))) << size;
}

TEST(ClaimArchive, is_refused_if_it_could_write_outside) {
  const Bytes link = tar_entry('2', "./a/link", "", "/outside");
  const Bytes file = tar_entry('0', "file");
  const Bytes upwards = pax_record("path=../file");
  const std::pair<Bytes, std::string_view> cases[] = {
      {tar_entry('0', "/file"), "absolute"},
      {tar_entry('0', "a/../../file"), "\"..\""},
      {tar_entry('x', "x", upwards) + file, "\"..\""},
      {tar_entry('L', "x", "../file") + file, "\"..\""},
      {link + tar_entry('0', "a//./link/file"), "through the symbolic link"},
      {link + tar_entry('5', "a/link/"), "same path"},
      {link + tar_entry('1', "b", "", "a/link") + tar_entry('0', "b/file"),
       "through the symbolic link b"},
      {link + tar_entry('1', "b", "", "a/link/file"), "a hard link"},
      {tar_entry('1', "b", "", "../file"), "a hard link"},
      {tar_entry('2', ".", "", "/outside"), "root folder"},
      {tar_entry('3', "tty"), "device"},
      {tar_entry('D', "dump"), "not known"},
      {tar_entry('g', "x", upwards) + file, "global"},
      {tar_entry('x', "x", upwards) + tar_entry('L', "x", "file") + file, "several"},
      {tar_entry('0', "folder/", file), "has content"},
      {tar_entry('2', "link", file, "x"), "has content"},
      {tar_end + file, "follows its end"}};
  for (const auto& [bytes, reason] : cases) {
    const auto inspected = inspect_bytes(bytes + tar_end);
    ASSERT_FALSE(inspected) << reason;
    EXPECT_TRUE(inspected.error().message.contains(reason)) << inspected.error().message;
  }
}

TEST(TransferPodManifest, a_reader_cannot_write_and_gets_only_the_resources_that_quotas_need) {
  json::Value pod = transfer_pod_manifest(
      {.name_space = "shop", .name = "copy", .purpose = "export", .claims = {"a", "b"}});
  add_resources_for_quotas(pod,
                           {json::parse(R"({"spec":{"hard":{"limits.memory":"1Gi"}}})").value()});
  const json::Value& container = json::items_of(pod, "spec", "containers").front();
  const json::Value& mount = json::items_of(container, "volumeMounts").back();
  EXPECT_EQ(text_at(mount, "mountPath"), claim_mount_path(pod, "b"));
  EXPECT_TRUE(json::get_bool(mount, "readOnly"));
  EXPECT_EQ(claim_mount_path(pod, "c"), "");
  EXPECT_EQ(json::serialize(container.at("resources")),
            R"({"limits":{"memory":"128Mi"},"requests":{"memory":"32Mi"}})");
}

TEST(TransferPodManifest, the_status_says_why_the_pod_does_not_run) {
  using enum TransferPodState::Phase;
  const auto container = [](std::string_view state) {
    return std::format(R"("containerStatuses":[{{"name":"transfer","state":{}}}])", state);
  };
  const std::pair<std::string, TransferPodState> cases[] = {
      {container(R"({"running":{}})"), {running}},
      {container(R"({"waiting":{"reason":"ErrImagePull"}})"), {image_failed, "ErrImagePull"}},
      {container(R"({"terminated":{"reason":"Error","message":"no sh"}})"),
       {ended, "Error: no sh"}},
      {R"("phase":"Failed","reason":"Evicted",)" + container(R"({"running":{}})"),
       {ended, "Evicted"}},
      {R"("conditions":[{"type":"PodScheduled","status":"False","reason":"Unschedulable"}])",
       {starting, "Unschedulable"}}};
  for (const auto& [status, expected] : cases) {
    const TransferPodState state =
        transfer_pod_state(json::parse(R"({"status":{)" + status + "}}").value());
    EXPECT_EQ(state.phase, expected.phase) << status;
    EXPECT_EQ(state.reason, expected.reason);
  }
}

TEST(TransferProgressLine, gives_the_time_left_while_the_total_holds) {
  EXPECT_EQ(describe_transfer(1'200'000'000, 2'000'000'000, 40'000'000),
            "1.2 GB of 2.0 GB (60%), 40 MB/s, 20 s left");
  EXPECT_EQ(describe_transfer(0, 600'000, 1000), "0 B of 600 kB (0%), 1.0 kB/s, 10 min left");
  EXPECT_EQ(describe_transfer(3000, 2000, 500), "3.0 kB, 500 B/s");
}

}  // namespace
}  // namespace tripod::operations
