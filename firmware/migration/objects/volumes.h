#pragma once
// Reads where a PersistentVolume or the volumes of a StorageClass lie. Pure.

#include <optional>
#include <string>
#include <string_view>

#include "platform/json/json.h"

namespace tripod::migration {

struct Share {
  std::string server;
  std::string location;  // "nas:/photos" or "//nas/photos"

  /// What to say of a share whose server seems to be outside the cluster.
  std::string not_copied() const;
};

/// Of a PersistentVolume's spec, a pod's volume or a StorageClass, if it is on NFS or SMB.
std::optional<Share> share_of(const json::Value& source);
/// The path of a `hostPath` or `local` PersistentVolume, or empty.
std::string_view node_path_of(const json::Value& volume);
/// Empty for a volume without a driver that was made by hand.
std::string_view provisioner_of(const json::Value& volume);

}  // namespace tripod::migration
