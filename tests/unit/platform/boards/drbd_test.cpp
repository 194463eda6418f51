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
  os::ReplicaState state;
  for (const char* minor : {"702", "70", "0", ""})
    EXPECT_FALSE(parse_drbd_status(proc_drbd, minor, state));
}

}  // namespace
}  // namespace tripod::boards::replication
