#pragma once
// Which board answers at the address that all boards share. Pure: looks at the record, answers of
// the holder and the time go in; what to write, and whether this board may answer, come out.
//
// Two boards never answer, because:
//
// 1. A board prolongs the address only within `look_max` after it began a look (or a write that
//    succeeded) by which it is the holder and nobody has claimed the address. Each time the kernel
//    gets it for `lifetime`, and takes it away by itself at most `lateness_max` later, also when
//    the process is frozen or dead. So whoever answers has begun such a look within the last
//    tenure().
// 2. Looks are linearizable: one that begins after a claim was written shows the claim. So the
//    holder has stopped answering tenure() after that, unless it wrote the claim away.
// 3. The claimant becomes the holder only claim() after it saw its claim in the record, by a write
//    that fails if the record was touched since. claim() is longer than tenure() by more than
//    clocks differ in speed. Only monotonic clocks count, and only differences on one board: wall
//    clocks may jump.
// 4. A holder that gives the address up removes it first and writes afterwards. From then on it is
//    another candidate (Candidate::tenure), so that a late answer to an old write or look gives
//    nothing back.
//
// 5. Slow boards extend these times. A holder uses only an extension that it has seen in the
//    record, the record's does not shrink while the board stays the holder, and a claimant waits
//    by it. Older releases do not, so the caller allows one only in a cluster without them.
//
// What this rests on, and what else is done about it: a kernel that is later than `lateness_max`
// (an idle core may sleep past it), and a process that is frozen between its look at the clock and
// its call to the kernel. Hence whoever takes the address without having been given it asks first
// whether somebody answers there, and whoever prolonged it looks at the clock again.

#include <chrono>
#include <cstdint>
#include <optional>

#include "firmware/balancer/address/record.h"
#include "platform/base/time.h"

namespace tripod::balancer {

struct Times {
  // Of the holder. Just under two heartbeats of a quiet store: a look does for the second one.
  Duration look_interval = Milliseconds(380);
  Duration look_max = Milliseconds(200);  // a look that took longer proves nothing
  std::chrono::seconds lifetime{1};
  std::chrono::seconds extension{0};  // of the lifetime, which this board wants because it is slow
  Duration lateness_max = Milliseconds(300);
  Duration successor_patience = Milliseconds(300);  // of a board that stops
  Duration courtesy = Milliseconds(100);  // of the board that leads the store: others succeed first
  Duration head_start = std::chrono::seconds(1);  // of the designated board, when nobody is holder
  // Before it takes over again, it is well for so long, and the address has not moved.
  Duration settling = std::chrono::seconds(10);
  Duration forgiving = std::chrono::minutes(5);

  /// For boards whose store elects after so long.
  static Times for_election_timeout(Duration timeout);
  /// With a lifetime that is so much longer, half of which a look may take.
  Times extended(std::chrono::seconds by) const;

  Duration tenure() const { return look_max + lifetime + lateness_max; }
  Duration claim() const { return tenure() + tenure() / 20; }
};

/// What to do next.
struct Move {
  enum class Kind : std::uint8_t {
    none,
    write,
    take_over,  // write, not before `when`, and only if nobody answers at the address
    give_up,    // stop answering, say gave_up(), then write
  };
  Kind kind = Kind::none;
  Record record = {};
  MonotonicTime when = {};
};

class Contest {
 public:
  /// `preferred`: this is the designated board. There should be one; of two, the one that has the
  /// address keeps it.
  Contest(Candidate self, bool preferred, Times times);

  /// What a look showed that began at `began` and ended now; or a write of ours that succeeded.
  void saw(std::int64_t version, Record record, MonotonicTime began, MonotonicTime now);
  /// Whether the holder answered when it was asked. Counts while this board is well itself.
  void heard(bool answered, MonotonicTime now);
  /// Whether this board can serve.
  void set_well(bool well, MonotonicTime now);
  /// Whether this board leads the store, which it would have to hand over with the address.
  void set_leads(bool leads) { leads_ = leads; }
  /// Whether every board that could claim the address reads the record's extension.
  void allow_extension(bool allowed) { extension_allowed_ = allowed; }
  /// The kernel refuses the address: others have their turn, each time for longer. From now on this
  /// is a board like the others, or it would take the address from one that can have it.
  void cannot(MonotonicTime now);
  /// This board stops.
  void leave(MonotonicTime now);
  void gave_up() { ++self_.tenure; }

  Move next(MonotonicTime now) const;
  /// Whether to answer, from now on for lifetime().
  bool may_answer(MonotonicTime now) const;
  std::chrono::seconds lifetime() const { return holder_times().lifetime; }
  bool is_holder() const { return record_.holder == self_; }
  /// This board stops, and the record needs it no more.
  bool has_left() const;
  /// When to look again, if nothing happens before.
  Duration pause(MonotonicTime now) const;

  const Record& record() const { return record_; }
  /// The board that had the address before the holder; empty when this one has not seen it.
  const std::string& former_holder() const { return former_holder_; }
  std::int64_t version() const { return version_; }

 private:
  Move next_of_holder(MonotonicTime now) const;
  Move next_of_claimant(MonotonicTime now) const;
  bool takes_back(MonotonicTime now) const;
  bool wants(MonotonicTime now) const;
  std::chrono::seconds wanted_extension() const;
  Times holder_times() const;
  /// The record with this board as its holder.
  Record own_record() const;
  /// How long a claim has to stand.
  Duration claim_time() const;
  /// The record still names a tenure that this process has given up.
  bool is_former_holder() const;

  Candidate self_;
  std::uint64_t first_tenure_;  // of this process
  bool preferred_;
  bool leads_ = false;
  bool extension_allowed_ = false;
  Times times_;

  std::int64_t version_ = -1;  // nothing seen yet
  Record record_;
  std::string former_holder_;
  MonotonicTime began_;       // of the last look
  MonotonicTime held_since_;  // when this holder was first seen
  MonotonicTime since_;       // when this version was first seen
  int misses_ = 0;            // answers of the holder that did not come, in a row
  int answers_ = 0;           // that came, in a row, since patience last shrank
  int patience_;              // how many are silence
  MonotonicTime refuted_;     // when a holder last said that it is well
  std::optional<MonotonicTime> well_since_;
  std::optional<MonotonicTime> leaving_since_;
  std::optional<MonotonicTime> late_since_;  // every look since then took too long
  MonotonicTime unable_until_;
  Duration unable_pause_;  // the next one
};

}  // namespace tripod::balancer
