#pragma once
// Gives the saved objects of a namespace another one. Pure.

#include <set>

#include "platform/json/json.h"

namespace tripod::operations::objects {

struct NamespaceRename {
  std::string from;
  std::string to;
  std::set<std::string> namespaced_kinds = {};  // as kind_name() has them
};

/// Changes the fields that are known to name the object's own namespace. A release of Helm also
/// forgets its objects outside the namespace, or `helm uninstall` would delete the original's.
/// Fails if such a release cannot be read; the rest of the object is changed then.
Result<> rename_namespace(json::Value& object, const NamespaceRename& rename);
/// A sentence for each thing that the renamed object still shares with the original.
std::vector<std::string> ties_to_original(const json::Value& object, std::string_view from);
/// Whether it has a controller such as Flux or Argo CD install into that namespace. Deleting a copy
/// of it could delete what the original has installed.
bool manages_namespace(const json::Value& object, std::string_view name);

}  // namespace tripod::operations::objects
