#pragma once
// Who set which fields of an object: metadata.managedFields, read and written.

#include <optional>
#include <string>
#include <vector>

#include "firmware/kube/fields/set.h"

namespace tripod::kube::fields {

struct Manager {
  std::string name;
  bool applies = false;  // operation Apply; else Update
  std::string api_version;
  std::string subresource = {};
  std::string time = {};  // RFC 3339 in UTC, or empty
  Set fields = {};

  /// Somebody is one manager in all versions that he applies, but one in each that he updates. The
  /// text sorts managers as upstream does.
  std::string identity() const;
  /// "kubectl" with subresource "scale" using apps/v1
  std::string shown() const;
};

using Managers = std::vector<Manager>;

/// Fails, in upstream's words, on what no server writes. Nothing is an empty list.
Result<Managers> read_managers(const json::Value* managed_fields);
/// `others`: entries of other managers, as they were written before.
json::Array write_managers(const Managers& managers, json::Array others = {});

/// Null when there is none.
Manager* find_manager(Managers& managers, const std::string& identity);

inline constexpr std::size_t updates_max = 10;  // as upstream

/// The oldest updates become one, until there are no more than that.
void cap_updates(Managers& managers);

}  // namespace tripod::kube::fields
