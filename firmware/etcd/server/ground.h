#pragma once
// What all parts of a member share: its identity, its state, and the clock, disk and options it
// uses. Outlives them.

#include "firmware/etcd/mvcc/store.h"
#include "firmware/etcd/options.h"
#include "firmware/etcd/server/origin/bootstrap.h"
#include "firmware/etcd/server/origin/repair_marks.h"
#include "platform/async/task.h"
#include "platform/base/metrics.h"
#include "platform/os/board.h"

namespace tripod::etcd {

struct Ground {
  Ground(const os::World& given, Options wanted, Origin known, metrics::Registry& registry)
      : world(given),
        options(std::move(wanted)),
        origin(std::move(known)),
        metrics(registry),
        log(given.log, "etcd"),
        scope(given.executor) {}

  MemberId self() const { return origin.self; }
  std::string state_path() const { return options.data_dir + "/state.db"; }
  RepairMarks marks() const { return {world.storage, options.data_dir}; }
  /// Leaves that repair to the next start. Blocks.
  void mark(RepairMark repair, std::string_view reason) const {
    if (const auto set = marks().set(repair, reason); !set)
      log.error("cannot note the damage for the next start", LogField("why", set.error().message));
  }
  /// What etcd gives a request before it says "request timed out".
  Duration request_patience() const {
    return std::chrono::seconds(5) + 2 * options.election_timeout;
  }

  os::World world;
  Options options;
  Origin origin;
  metrics::Registry& metrics;
  Logger log;
  std::unique_ptr<Store> store;  // there before any part is
  Scope scope;                   // of what runs beside the calls; cancelled when the member stops
  bool stopping = false;
  /// Called when a read that the member can do without has met damage in state.db.
  std::function<void()> on_damaged_read = [] {};
};

}  // namespace tripod::etcd
