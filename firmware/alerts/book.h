#pragma once
// What a board has to tell now. Pure; time comes with each call.
//
// What only one board can know, it tells. Of the rest the leader tells. When there has been
// none for as long as a thing has to last, the one with the lowest member's id tells, of those
// that still hear one another. All boards know what was told (notifier.h), so that nobody hears
// of a thing twice, whoever restarts or leads.
//
// A thing has to last for a while before it is told. Damaged data do not mend: they are told at
// once. So are ends. A degraded volume has to last five times as long.

#include <map>
#include <span>

#include "firmware/alerts/findings.h"

namespace tripod::alerts {

struct Alert {
  Finding finding;
  WallTime began;
  std::optional<WallTime> ended = {};

  const Subject& subject() const { return finding.subject; }
};

class Book {
 public:
  struct Moment {
    MonotonicTime now;
    WallTime wall;
  };

  explicit Book(Duration patience) : patience_(patience) {}

  /// `told`: by any board, and not said to be over. What is returned comes again until it is among
  /// them, or was over and no longer is.
  std::vector<Alert> look(const Facts& facts, std::span<const Alert> told, Moment at);

 private:
  bool lasts(const Subject& subject, MonotonicTime now) const;
  /// For all boards.
  bool speaks(const Facts& facts, MonotonicTime now) const;

  Duration patience_;
  std::map<Subject, Moment> since_;  // without a break
};

}  // namespace tripod::alerts
