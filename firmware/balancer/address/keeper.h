#pragma once
// Keeps the address that all boards share on one of them: looks at the record, asks the holder
// whether it is there, moves as contest.h says, and has the address put onto the interface and
// taken off it.
//
// Lives on the loop thread; stop() before it dies.

#include <functional>
#include <string>
#include <vector>

#include "firmware/balancer/address/contest.h"
#include "firmware/balancer/front.h"
#include "platform/async/sync.h"
#include "platform/base/log.h"
#include "platform/base/metrics.h"
#include "platform/os/addresses.h"
#include "platform/os/board.h"

namespace tripod::balancer {

/// The record's place: all boards see the same.
class SharedRecord {
 public:
  struct Entry {
    std::int64_t version = 0;  // 0: there is none
    std::string text;
  };
  virtual ~SharedRecord() = default;
  /// Linearizable: not older than the call.
  virtual Task<Result<Entry>> read() = 0;
  /// If it still has that version. The new version, or 0: it had another one.
  virtual Task<Result<std::int64_t>> replace(std::int64_t version, std::string text) = 0;
  /// Called when it may have changed.
  virtual void observe(std::function<void()> changed) = 0;
};

class Keeper {
 public:
  struct Options {
    std::vector<std::string> addresses;  // "192.168.1.10/24"
    std::uint16_t port = 0;              // where clients come to
    Candidate self;
    bool preferred = false;
    Times times;
  };
  /// Borrowed, and what the board knows of itself and others.
  struct Means {
    SharedRecord& record;
    os::Addresses& addresses;
    Front& front;
    std::function<bool()> is_well;
    std::function<Task<Result<>>(os::Address)> ask;      // an API server
    std::function<bool()> leads = [] { return false; };  // whether this board leads the store
    /// Succeeds if the kernel there accepts a connection. Needed only with Times::extension.
    std::function<Task<Result<>>(os::Address)> connect = {};
    /// As Contest::allow_extension(); asked after each look.
    std::function<bool()> allows_extension = [] { return false; };
  };

  Keeper(Options options, Means means, os::World world, metrics::Registry& metrics);
  /// Without an address nobody lacks it: its gauge is no number.
  ~Keeper();

  void start();
  /// Hands the address over, if it is here: at once when another board is there to take it.
  Task<void> stop();
  /// The record names this board, as far as it knows.
  bool is_holder() const { return contest_.is_holder(); }
  /// The kernel has the address now.
  bool answers() const { return answers_ && clock_.now() < lapses_at_; }
  /// Who had it before, and may be about to stop; empty when nobody is known.
  const std::string& former_holder() const { return contest_.former_holder(); }

 private:
  Task<void> run();
  Task<void> watch_over_holder();
  Task<bool> is_paused(os::Address server, bool was_silent);
  Task<bool> look();
  Task<bool> move();
  Task<bool> write(Record record);
  void prolong();
  std::string take();
  Task<void> withdraw(Duration patience);
  void release();
  /// Empty: there is none any more.
  void say_trouble(std::string trouble);

  Options options_;
  std::vector<os::Address> places_;  // the addresses, with the port
  Means means_;
  os::Clock& clock_;
  Logger logger_;
  Contest contest_;
  metrics::Gauge& held_;
  async::Signal changed_;
  async::Signal moved_;  // run() has looked at the record, and has done what that asked for
  async::Oneshot<void> left_;
  bool answers_ = false;
  MonotonicTime lapses_at_{};     // when the kernel takes the address away, if nothing prolongs it
  int announcements_ = 0;         // still to be made
  std::string trouble_;           // as last logged
  Duration answer_timeout_;       // of the store, and of the holder
  Duration look_timeout_;         // longer after looks that failed
  MonotonicTime paused_until_{};  // how long a silent holder counts as paused
  Scope scope_;
};

}  // namespace tripod::balancer
