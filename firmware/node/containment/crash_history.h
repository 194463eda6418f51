#pragma once
// What a board remembers about crashes, and what follows from it: which work is in quarantine, and
// how long the roles wait after a start. Pure.

#include <optional>
#include <string>
#include <vector>

#include "platform/base/time.h"
#include "platform/json/json.h"
#include "platform/os/crash_record.h"

namespace tripod::node {

/// Work that crashed a board. It is remembered for a while after its quarantine, so that another
/// crash gets a longer one.
struct Offender {
  std::string work_id;  // kube::Work::id()
  std::string board;    // where it crashed last
  os::ExitCause cause = os::ExitCause::crash;
  int crashes = 0;
  WallTime until;           // the end of its quarantine
  std::string fingerprint;  // of the object; empty until it has been read
  bool active = false;      // it is in quarantine
  bool reported = false;    // an event names it
};

/// Changes when a quarantine should end: with the spec, labels or annotations, when the object is
/// replaced or gone (null), and when its deletion waits for more than the garbage collector.
std::string fingerprint_of(const json::Value* object);

class CrashHistory {
 public:
  static constexpr std::chrono::minutes first_quarantine{5};
  static constexpr std::chrono::hours quarantine_max{24};
  /// How long an offender is remembered after its quarantine.
  static constexpr std::chrono::hours probation{1};
  /// Roles that have run this long end a series of crashes.
  static constexpr std::chrono::minutes stable_after{10};

  /// Reads what encode() wrote. Any other text gives an empty history.
  static CrashHistory decode(std::string_view text);
  /// Fits into the notes of a crash record; the oldest offenders are left out if necessary. Empty
  /// if there is nothing to remember.
  std::string encode() const;
  /// The active offenders, for other boards to adopt(). Empty if there are none.
  std::string encode_active() const;

  /// Once for each start of the process.
  void add_exit(const os::LastExit& exit, std::string_view board, WallTime now);
  /// Takes over the quarantines of another board, unless this one knows of as many crashes.
  void adopt(std::string_view text, WallTime now);
  /// The object of an offender is like this now. A change ends the quarantine.
  void observe(std::string_view work_id, std::string_view fingerprint, WallTime now);
  void set_reported(std::string_view work_id);
  /// Ends the quarantines whose time is over, and forgets old offenders.
  void expire(WallTime now);
  void end_crash_series() { crashes_in_a_row_ = 0; }

  /// Oldest first.
  const std::vector<Offender>& offenders() const { return offenders_; }
  int crashes_in_a_row() const { return crashes_in_a_row_; }
  /// How long controllers, scheduler and kubelet wait after etcd and the API server have started.
  std::chrono::seconds start_delay() const;

 private:
  /// The work to blame for this exit; empty if there is none.
  std::string blame(const os::LastExit& exit);
  Offender* find(std::string_view work_id);
  void put(Offender offender);

  std::vector<Offender> offenders_;
  int crashes_in_a_row_ = 0;
  std::string suspect_;  // the work that ran at the last exits, when that proves nothing yet
  int suspect_exits_ = 0;
};

}  // namespace tripod::node
