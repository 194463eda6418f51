#pragma once
// Takes the objects of a case through their life in a fresh cluster, as a user with the role
// `edit`: refused, created, run, read, changed by every kind of patch, and deleted.

#include "tests/property/generator.h"

namespace tripod::property {

struct Outcome {
  Budget::Usages usages;
  std::vector<std::string> refusals;  // of valid objects: by admission, or for their stored size
  std::size_t pods = 0;               // that reached a node
};

/// `data`: objects.json. `on_failure` hears of each exceeded bound, of an internal error, of an
/// object that cannot be deleted, and of a lost lease.
Outcome run_case(const json::Value& data, const Case& subject, const Limits& limits,
                 const Budget::Failure& on_failure);

}  // namespace tripod::property
