#pragma once
// Which replicated volumes keep a rollout from restarting the next board. Pure.

#include <chrono>
#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::update {

struct Resyncs {
  /// Their second copy is not current yet. A restart of the first one would leave no usable copy.
  std::vector<std::string> claims;
  /// How long they take at the lowest rate of a resync.
  std::chrono::seconds duration_max{0};
  /// These have no second copy that could become current.
  std::vector<std::string> single;
};

/// Of the answer to GET /tripod/v1/volumes.
Resyncs find_resyncs(const json::Value& list);

}  // namespace tripod::update
