#include "platform/boards/replication/drbd.h"

#include <gtest/gtest.h>

namespace tripod::boards::replication {
namespace {

constexpr std::string_view proc_drbd = R"(version: 8.4.11 (api:1/proto:86-101)
srcversion: 0

700: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
    ns:8 nr:0 dw:8 dr:0 al:1 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
701: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----
    ns:8 nr:0 dw:8 dr:0 al:1 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
702: cs:Unconfigured
703: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----
    ns:0 nr:8 dw:8 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:d oos:2048
704: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   s-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
705: cs:Connected ro:Primary/Secondary ds:UpToDate/Diskless C r-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:4
706: cs:VerifyS ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:8
)";

TEST(Drbd, only_two_current_disks_on_one_connection_are_in_sync) {
  using enum os::ReplicaState::Link;
  const auto read = [](std::string_view minor) {
    os::ReplicaState state;
    EXPECT_TRUE(parse_drbd_status(proc_drbd, minor, state));
    return std::tuple(state.link, state.primary, state.suspended, state.consistent,
                      state.out_of_sync_bytes);
  };
  EXPECT_EQ(read("700"), std::tuple(in_sync, true, false, true, 0U));
  EXPECT_EQ(read("701"), std::tuple(connecting, true, true, true, 0U));
  EXPECT_EQ(read("703"), std::tuple(syncing, false, false, false, 2U << 20));
  EXPECT_EQ(read("704"), std::tuple(none, true, true, true, 0U));
  EXPECT_EQ(read("705"), std::tuple(syncing, true, false, true, 4096U));
  EXPECT_EQ(read("706"), std::tuple(in_sync, true, false, true, 8192U));
  os::ReplicaState state;
  for (const char* minor : {"702", "70", "0", ""})
    EXPECT_FALSE(parse_drbd_status(proc_drbd, minor, state));
}

TEST(Drbd, a_dropped_peer_and_a_comparison_are_seen) {
  for (const char* minor : {"700", "701", "703", "705", "706"}) {
    os::ReplicaState state;
    parse_drbd_status(proc_drbd, minor, state);
    EXPECT_EQ(state.peer_dropped, minor == std::string_view("705")) << minor;
    EXPECT_EQ(state.verifying, minor == std::string_view("706")) << minor;
  }
}

TEST(Drbd, the_generations_of_a_header_lack_the_role) {
  const auto header = parse_copy_header(
      "ioctl(md_fd, BLKSSZGET) returned -1, assuming hard_sect_size is 512 Byte\n"
      "FFFFFFFFFFFFFFFF:0000000000000015:0000000000000000:0000000000000000:1:1:0:0:0:0:0");
  ASSERT_TRUE(header);
  EXPECT_EQ(std::tuple(header->generation, header->base, header->consistent),
            std::tuple(INT64_MAX, 10, true));
  EXPECT_FALSE(parse_copy_header("No valid meta data found"));
}

}  // namespace
}  // namespace tripod::boards::replication
