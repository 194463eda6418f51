#pragma once
// The log of the supervisor and its server: the newest part in memory, and up to 1 MiB on the disk,
// where the next start finds it. Loop thread only.

#include "firmware/management/host.h"
#include "platform/async/sync.h"
#include "platform/json/json.h"
#include "platform/os/board.h"

namespace tripod::management {

class LogStore final : public LogSink {
 public:
  /// What is written to this sink goes to `world.log`, too.
  explicit LogStore(os::World world) : world_(world) {}

  /// The same world, with this as its log.
  os::World world() {
    const os::World& w = world_;
    return {w.executor, w.clock,       w.network, w.storage, w.storage_lane,
            w.log_lane, w.crypto_lane, w.entropy, w.board,   *this};
  }

  LogLevel level() const override { return world_.log.level(); }
  void write(LogLevel level, std::string_view component, std::string_view line) override;
  OpenFaults& faults() override { return world_.log.faults(); }
  void add(std::string_view line);

  /// Writes new lines to the disk, at most every ten seconds, and once more when it is cancelled.
  Task<void> persist(Layout layout);
  /// `source`: server, changes, previous or previous-kernel. `after`: 0, or the `next` of
  /// an earlier answer.
  Task<Result<json::Value>> read(Layout layout, std::string source, std::uint64_t after);
  /// Logs a change, also in a file of its own that outlasts restarts.
  Task<void> audit(Layout layout, std::string text);

 private:
  std::string_view since(std::uint64_t offset) const;

  os::World world_;
  std::string recent_;
  std::uint64_t end_ = 0;    // bytes since the start
  std::uint64_t saved_ = 0;  // of these, handed to the disk
  async::Signal added_;
};

}  // namespace tripod::management
