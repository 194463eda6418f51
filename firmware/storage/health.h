#pragma once
// How a volume is, for people. Pure.

#include "firmware/storage/decide.h"

namespace tripod::storage {

struct Health {
  /// Creating, Healthy, Degraded, Unavailable, Lost, Recovering or Deleting.
  std::string_view state;
  std::string message = {};
  int current_copies = 0;  // on boards that are up
};

Health health_of(const Record& record, const Boards& boards, std::string_view history);

}  // namespace tripod::storage
