#pragma once
// What becomes of a cluster's StorageClasses and of the data of its claims. Pure.

#include <array>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>

#include "platform/json/json.h"

namespace tripod::migration {

/// Who provides a volume on tripod.
enum class StorageTarget : std::uint8_t {
  kept,  // the same driver as before
  local,
  replicated,
};
constexpr auto names_of(StorageTarget) {
  return std::array{"kept", "local", "replicated"};
}

enum class ClaimData : std::uint8_t {
  copied,
  external,   // they stay on a server outside the cluster, so the PersistentVolume must move too
  block,      // a raw device, which has no files to save
  unbound,    // the claim has no volume
  ephemeral,  // the claim lasts only as long as its pod
};
constexpr auto names_of(ClaimData) {
  return std::array{"copied", "external", "block", "unbound", "ephemeral"};
}

struct ClaimPlan {
  ClaimData data = ClaimData::copied;
  StorageTarget target = StorageTarget::kept;
  std::string storage_class = {};
  std::string volume = {};  // the name of its PersistentVolume
  std::string reason = {};  // why the data are not copied: "its files stay on nas:/photos"
  std::int64_t capacity_bytes = 0;
  bool is_static = false;  // its volume was made by hand
  bool is_shared = false;  // it asks for ReadWriteMany or ReadOnlyMany
};

struct StoragePlan {
  std::map<std::string, StorageTarget, std::less<>> classes;  // by name
  std::map<std::string, ClaimPlan, std::less<>> claims;       // by "namespace/name"
};

/// Has every StorageClass and every claim of `objects`. A share whose server is a node or a Service
/// of the cluster is copied, because that server ends with the cluster.
StoragePlan plan_storage(std::span<const json::Value> objects);

}  // namespace tripod::migration
