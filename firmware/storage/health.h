#pragma once
// How a volume is, for people. Pure.

#include "firmware/storage/decide.h"

namespace tripod::storage {

struct Health {
  /// Creating, Healthy, Degraded, Damaged, Unavailable, Lost, Recovering or Deleting.
  std::string_view state;
  std::string message = {};
  int current_copies = 0;  // on boards that are up
};

Health health_of(const Record& record, const Boards& boards, std::string_view history);

/// Something that the owner should act on, whatever the state is.
struct Warning {
  std::string_view reason;  // of its event
  std::string message;
  std::string fix;
};
/// What a board's jobs for the volume are doing.
struct Activity {
  bool repairs = false;
  std::string growth_error = {};  // why the space for a larger copy is not set aside
};
/// Those that `self` is to report: no two boards report the same one.
std::vector<Warning> warnings_of(const Record& record, const Boards& boards, std::string_view self,
                                 const os::ReplicaState& local, const Activity& activity);

}  // namespace tripod::storage
