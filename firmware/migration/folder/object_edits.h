#pragma once
// Carries a user's edits of an export's YAML files over to the saved objects. Pure.

#include <map>
#include <set>

#include "platform/json/json.h"

namespace tripod::operations {

struct ObjectEdits {
  std::set<std::string> outdated;            // the objects whose file has changed or is gone
  std::map<std::string, std::string> texts;  // of the changed and the new files, by path
};

struct EditedObjects {
  std::vector<json::Value> all;
  std::set<std::string> identities;  // of those that come from a changed or new file
};

/// An edited object keeps what its file does not show, such as its owners and field managers.
Result<EditedObjects> apply_object_edits(std::vector<json::Value> saved, const ObjectEdits& edits);

}  // namespace tripod::operations
