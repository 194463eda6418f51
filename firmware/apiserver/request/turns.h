#pragma once
// Requests of one user take turns: only a few of them work at a time, so that whoever asks a
// thousand things at once makes the others wait for those few alone, and not for ever. A request
// that waits for its peer leaves meanwhile. Who leaves makes room from the loop's next pass on:
// most work without a pause, and a thousand that are ready at once would otherwise follow each
// other in one. Components of the cluster wait for nobody.
//
// Loop thread only; outlives the requests.

#include <deque>
#include <vector>

#include "platform/async/sync.h"
#include "platform/quota/ledger.h"

namespace tripod::apiserver {

class Turns {
 public:
  static constexpr std::ptrdiff_t at_once_max = 4;  // of one user
  /// Of one user. Each holds several KiB of coroutine frames, which no quota counts.
  static constexpr std::ptrdiff_t waiting_max = 512;

  Turns(os::Clock& clock, Duration patience) : clock_(clock), patience_(patience) {}

  class Turn {
   public:
    explicit Turn(Turns& turns) : turns_(turns) {}
    ~Turn() { leave(); }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    /// Returns when `owner` has less than at_once_max others at work. Fails with `timeout` when
    /// that takes longer than the patience, and with `exhausted` if waiting_max others wait.
    Task<Result<>> come(quota::Owner owner);
    /// The same after leave(), however many wait.
    Task<Result<>> again();
    /// The same if that needs no waiting; else false.
    bool come_at_once();
    void leave();
    bool works() const { return works_; }
    /// It waited so long for a seat, which is no work of this server.
    void add_wait(Duration wait) { waited_ += wait; }
    Duration waited() const { return waited_; }
    /// Waits for `task`, whose work costs nothing here: others work meanwhile.
    template <typename T>
    Task<T> aside(Task<T> task) {
      const bool worked = works_;
      leave();
      T value = co_await std::move(task);
      if (worked) std::ignore = co_await again();  // or the request was given up
      co_return value;
    }

   private:
    Turns& turns_;
    quota::Owner owner_;
    bool works_ = false;
    Duration waited_{};
  };

 private:
  struct Waiter {
    quota::Owner owner;
    async::Oneshot<void> called;
  };
  /// To the next one of that owner.
  void pass_on(const quota::Owner& owner);

  os::Clock& clock_;
  Duration patience_;
  std::vector<quota::Owner> working_;  // and those of left_
  std::vector<quota::Owner> left_;     // in this pass
  std::unique_ptr<os::Operation> next_pass_;
  std::deque<Waiter> waiting_;
};

}  // namespace tripod::apiserver
