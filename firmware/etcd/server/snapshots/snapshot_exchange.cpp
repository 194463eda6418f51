#include "firmware/etcd/server/snapshots/snapshot_exchange.h"

#include <format>

#include "platform/async/sync.h"

namespace tripod::etcd {

SnapshotExchange::SnapshotExchange(Ground& ground, Consensus& consensus, Housekeeper& housekeeper,
                                   Snapshots& snapshots, std::function<void()> installed)
    : ground_(ground),
      consensus_(consensus),
      housekeeper_(housekeeper),
      snapshots_(snapshots),
      installed_(std::move(installed)),
      sender_(ground.world, snapshots, *this, ground.metrics),
      receiver_(ground.world, received_path(ground.options), ground.origin.cluster, ground.self(),
                *this, ground.metrics) {
  housekeeper.log_wanted_from = [this] { return sender_.oldest(); };
}

std::string SnapshotExchange::received_path(const Options& options) {
  return options.data_dir + "/state.db.received";
}

void SnapshotExchange::on_message(const raft::Message& message) {
  if (const auto* piece = std::get_if<raft::InstallSnapshot>(&message.body)) {
    receiver_.on_piece(message.from, *piece);
  } else {
    sender_.on_answer(message.from, std::get<raft::InstallSnapshotResponse>(message.body));
  }
}

void SnapshotExchange::send(raft::NodeId to, raft::MessageBody body) {
  Replica& replica = consensus_.replica();
  replica.send({{ground_.self()}, to, replica.raft().term(), std::move(body)});
}

bool SnapshotExchange::leads() const {
  return !ground_.stopping && consensus_.leads();
}

void SnapshotExchange::report(raft::NodeId to, bool delivered) {
  consensus_.replica().report_snapshot(to, delivered);
}

/// The power may go at any point: until the file has its new name the old state is there, whole,
/// and the log goes on from it; afterwards the new one, which says itself that the log may be
/// behind it (installed_snapshot()).
Task<bool> SnapshotExchange::install(raft::SnapshotMeta meta, std::string path) {
  Store& store = *ground_.store;
  Replica& replica = consensus_.replica();
  const auto wanted = [&] {
    return !ground_.stopping && !store.applying() && !replica.ahead_of_log() &&
           !consensus_.leads() && meta.last.index > replica.raft().committed();
  };
  async::Oneshot<void> committed = housekeeper_.committed();  // also of an entry that deletes much
  if (!co_await committed || !wanted()) co_return false;
  co_await housekeeper_.pause();
  co_await snapshots_.hold();
  bool installed = false;
  if (wanted()) {
    auto replaced = replace_state(path);
    installed = replaced.has_value();
    if (!replaced) {
      ground_.log.warn("a snapshot cannot take the place of the state",
                       LogField("reason", replaced.error().to_string()));
    }
  }
  if (auto resumed = housekeeper_.resume(ground_.state_path()); !resumed) {
    fatal(std::format("etcd state: {}", resumed.error().to_string()));
  }
  snapshots_.release();
  if (!installed) co_return false;
  ++installed_count_;
  replica.installed(meta);
  consensus_.requests().reads.applied({store.applied_index()});
  installed_();
  co_return true;
}

/// Within one turn: nobody sees the member without a state.
Result<> SnapshotExchange::replace_state(const std::string& path) {
  Store& store = *ground_.store;
  // With nothing left in the WAL, the database file alone is the old state, also of entries that
  // were applied since the last commit.
  store.commit();
  TRY(store.db().make_durable());
  TRY(ground_.marks().set(RepairMark::confirm_copy, "state.db came from the leader"));
  store.close();
  auto done = put_in_place(ground_.world.storage, path, ground_.state_path());
  if (done) done = store.reopen(ground_.state_path(), ground_.world.storage.vfs_name());
  if (!done) {
    fatal(std::format("etcd state: putting a snapshot in its place: {}", done.error().to_string()));
  }
  return {};
}

Task<void> SnapshotExchange::stop() {
  co_await sender_.stop();
  co_await receiver_.stop();
}

}  // namespace tripod::etcd
