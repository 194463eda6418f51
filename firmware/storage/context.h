#pragma once
// What the parts of a board's storage agent share. Loop thread only.

#include "firmware/storage/decide.h"
#include "firmware/storage/record_store.h"
#include "platform/base/log.h"
#include "platform/os/board.h"

namespace tripod::storage {

class Volume;

struct Options {
  std::string board;
  Duration rebuild_delay = std::chrono::minutes(10);
  int resync_mib_per_second = 20;
  Duration verify_interval = {};  // zero: never
};

/// The kubelet, as far as volumes need it. The first two take a pod's uid, and may be repeated.
struct PodHooks {
  std::function<void(const std::string&)> retry_mount;
  std::function<void(const std::string&, std::string message)> evict;
  /// Removes unused images until `bytes` more leave 15 % of the disk free. False: they do not.
  /// If that `is_needed`, data that restores have replaced give way, too.
  std::function<Task<bool>(std::uint64_t bytes, bool is_needed)> make_room = {};
  /// Whether a pod has that folder of a local volume, even one that the API no longer knows.
  std::function<bool(const std::string&)> uses_folder = {};
};

struct Context {
  Options options;
  os::World world;
  os::Replicas& replicas;
  RecordStore& records;
  PodHooks pods;
  Logger log;
  std::map<std::string, std::shared_ptr<Volume>, std::less<>> volumes = {};
  Boards boards = {};
  std::set<std::string> gone = {};  // those that are fenced, or have been down for minutes
  std::map<std::string, std::string> addresses = {};  // by board
  std::string history = {};                           // of etcd; empty until all of this is known
  bool is_seen_up = false;                            // by the other boards
  async::Signal changed = {};                         // something that the API shows
  /// By volume: failures that have passed, until they are reported as events.
  std::map<std::string, std::string> incidents = {};

  /// With its primary here. `source`: the folder to fill it from, if any.
  Record new_record(std::string claim, std::string source, std::uint64_t size_bytes) const;
  void report_failure(const std::string& volume, std::string message);
  /// Null: it has neither a record nor a copy here.
  std::shared_ptr<Volume> find(std::string_view name) const;
};

/// The id of a copy that starts a new history of data.
std::int64_t new_generation(os::Entropy& entropy);

/// Has unused images removed, so that a copy can take `bytes` more.
Task<bool> make_room(Context* context, std::uint64_t bytes, bool is_needed);
/// Returns what it says. A job that does not end in time is killed.
Task<Result<std::string>> run_job(Context* context, os::ReplicaJob job);
Task<Result<os::CopyHeader>> inspect_copy(Context* context, std::string volume, std::int64_t copy);

}  // namespace tripod::storage
