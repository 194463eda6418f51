#pragma once
// Which objects of a cluster move to tripod. An object is the user's own unless something shows
// that it is not, because one that is wrongly left out is lost. Pure.

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "platform/json/json.h"

namespace tripod::migration {

enum class Origin : std::uint8_t {
  user,
  cluster,    // the old cluster's own, such as Nodes and default roles
  component,  // a part of something that tripod replaces, such as Longhorn
};

struct Classification {
  Origin origin = Origin::user;
  std::string_view component = {};  // its name in the table of dependencies
  /// The left-out components that this object of Flux or Argo CD would install again.
  std::vector<std::string_view> reinstalls = {};

  bool is_left_out() const { return origin != Origin::user; }
  /// Why it is left out: "it is a part of Longhorn".
  std::string reason() const;
};

/// One entry for each object, in their order. `objects` are all of a cluster, as the API gave them
/// and with apiVersion and kind. StorageClasses and PersistentVolumes are never part of a
/// component: storage.h decides about them.
std::vector<Classification> classify(std::span<const json::Value> objects);

}  // namespace tripod::migration
