#include <gtest/gtest.h>

#include "firmware/etcd/server/history/report.h"
#include "platform/sim/disk.h"

namespace tripod::etcd {
namespace {

using Kind = Epoch::Kind;

constexpr Epoch founding{.term = 1, .index = 1, .nonce = 11, .kind = Kind::first};

HistoryReport report(std::uint64_t committed, std::uint64_t term, std::vector<Epoch> epochs) {
  HistoryReport made{.term = term, .committed = {{committed}, {term}}, .base = 0};
  made.last = made.committed;
  for (const Epoch& epoch : epochs) made.epochs[epoch.term] = epoch;
  return made;
}

/// As either side sees it, with what the other sends.
bool conflict(const HistoryReport& one, const HistoryReport& other) {
  return find_conflict(one, *decode_report(encode(other))) ||
         find_conflict(other, *decode_report(encode(one)));
}

TEST(HistoryReport, a_member_that_lags_has_the_same_history) {
  EXPECT_FALSE(conflict(report(50, 3, {founding, {3, 40, 33}}), report(39, 1, {founding})));
  EXPECT_FALSE(conflict(report(50, 3, {founding, {3, 40, 33}}), report(0, 0, {})));
}

TEST(HistoryReport, an_uncommitted_term_or_a_deposed_leader_is_no_conflict) {
  HistoryReport deposed = report(30, 1, {founding, {2, 35, 22}});
  deposed.term = 2;
  deposed.leads = true;
  deposed.last = {{45}, {2}};
  EXPECT_FALSE(conflict(report(50, 3, {founding, {3, 40, 33}}), deposed));
}

TEST(HistoryReport, separate_foundings_conflict) {
  EXPECT_TRUE(conflict(report(9, 1, {founding}), report(5, 1, {{1, 1, 12, Kind::first}})));
  EXPECT_TRUE(conflict(report(9, 1, {founding}), report(5, 2, {{2, 1, 12, Kind::first}})));
}

TEST(HistoryReport, data_of_an_earlier_release_conflict_with_a_new_founding) {
  HistoryReport earlier = report(9000, 7, {});
  earlier.base.reset();
  EXPECT_TRUE(conflict(earlier, report(5, 1, {founding})));
  HistoryReport updated = report(9100, 8, {{8, 9050, 88, Kind::first}});
  updated.base.reset();
  EXPECT_FALSE(conflict(earlier, updated));
}

TEST(HistoryReport, a_fork_conflicts) {
  const HistoryReport survivor = report(50, 1, {founding});
  EXPECT_TRUE(conflict(survivor, report(45, 2, {founding, {2, 40, 22}})));
  HistoryReport elected = report(39, 1, {founding, {2, 40, 22}});
  elected.term = 2;
  EXPECT_FALSE(conflict(survivor, elected));
  elected.leads = true;
  EXPECT_TRUE(conflict(survivor, elected)) << "before it has committed anything";
}

TEST(HistoryReport, a_fork_behind_the_epochs_that_are_sent_conflicts) {
  std::vector<Epoch> many = {founding};
  for (std::uint64_t term = 2; term < 200; ++term) many.push_back({term, term * 10, term});
  const HistoryReport ahead = report(3000, 199, many);
  EXPECT_LT(encode(ahead).size(), 2000U);
  EXPECT_FALSE(conflict(ahead, report(25, 2, {founding, many[1]})));
  EXPECT_TRUE(conflict(ahead, report(35, 2, {founding, many[1]})));
}

TEST(HistoryReport, malformed_bytes_are_refused) {
  EXPECT_FALSE(decode_report("\x52\x05\x08"));
  EXPECT_FALSE(decode_report("\x52\x01\x08"));
}

TEST(Epochs, are_stored_without_a_revision_and_bounded) {
  sim::Random random(1);
  sim::Disk disk("epochs", random);
  auto store = Store::open("/state.db", disk.vfs_name(), 2, [] {});
  ASSERT_TRUE(store);
  EXPECT_EQ(initial_state_id(**store), 0U);
  const std::uint64_t terms = epochs_kept_max + 10;
  for (std::uint64_t term = 1; term <= terms; ++term) {
    const Epoch epoch{term, term, term * 7, term == 1 ? Kind::first : Kind::ordinary};
    const Bytes entry = encode_epoch_entry(epoch, 99);
    ASSERT_EQ(decode_epoch_entry(term, entry), epoch);
    ASSERT_FALSE(decode_epoch_entry(term + 1, entry));
    (*store)->apply(term, term, entry, {}, [](CommandId, const CommandReply&) {});
  }
  const Epochs epochs = load_epochs(**store);
  EXPECT_EQ(epochs.size(), epochs_kept_max + 1);
  EXPECT_EQ(epochs.at(1), (Epoch{1, 1, 7, Kind::first}));
  EXPECT_EQ(epochs.at(terms).nonce, terms * 7);
  EXPECT_EQ(initial_state_id(**store), 99U);
  EXPECT_EQ((*store)->space().revision(), 1);
  (*store)->commit();
  ASSERT_TRUE((*store)->db().make_durable());
  (*store)->close();
  ASSERT_TRUE((*store)->reopen("/state.db", disk.vfs_name()));
  EXPECT_EQ(load_epochs(**store), epochs);
}

}  // namespace
}  // namespace tripod::etcd
