#pragma once
// The manifest of a transfer pod, and what its status means. Pure.

#include <chrono>
#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::operations {

inline constexpr std::string_view default_transfer_image = "docker.io/library/debian:13-slim";

/// Every transfer pod has this label. Its value is the pod's purpose.
inline constexpr std::string_view transfer_label = "tripod.dev/transfer";
inline constexpr std::string_view transfer_container = "transfer";
/// The pod ends by itself if this command has not run in it for `transfer_keepalive_timeout`.
inline constexpr std::string_view transfer_keepalive_script = "echo >/scratch/alive";
inline constexpr std::chrono::seconds transfer_keepalive_timeout{60};

enum class ClaimAccess : std::uint8_t { read, write };

struct TransferPodOptions {
  std::string name_space;
  std::string name;
  std::string purpose;  // "export", "import"
  std::string image{default_transfer_image};
  std::vector<std::string> claims = {};
  ClaimAccess access = ClaimAccess::read;
  /// For the extended attributes trusted.* and security.*. A pod that is refused goes without it.
  bool has_admin = false;
};

/// "tripod-export-1a2b3c4d5e6f7a8b". The same arguments give the same name.
std::string transfer_pod_name(std::string_view purpose, std::string_view subject);

/// With claims, the pod runs as root and meets the Pod Security level `baseline`, unless it
/// `has_admin`. Without, it meets `restricted`. The caller may add labels and rules for scheduling,
/// and change security contexts.
json::Value transfer_pod_manifest(const TransferPodOptions& options);

bool has_admin_capability(const json::Value& pod);
void drop_admin_capability(json::Value& pod);

/// Where a transfer pod has mounted the claim. Empty if it has not.
std::string claim_mount_path(const json::Value& pod, std::string_view claim);

/// Adds the requests and limits without which these ResourceQuotas refuse a pod.
void add_resources_for_quotas(json::Value& pod, const std::vector<json::Value>& quotas);

struct TransferPodState {
  enum class Phase : std::uint8_t { starting, image_failed, running, ended };
  Phase phase = Phase::starting;
  std::string reason = {};   // why it does not run; empty if its status does not say
  bool lacks_tools = false;  // its image could not start a program
};
TransferPodState transfer_pod_state(const json::Value& pod);

}  // namespace tripod::operations
