#include "firmware/controllers/shell/pod_memory.h"

#include "platform/json/items.h"
#include "platform/json/memory.h"

namespace tripod::controllers {
namespace {

/// How many PersistentVolumeClaims and ResourceClaims are made for this pod alone.
std::uint64_t own_claims_of(const json::Value& pod) {
  const auto owner = kube::controller_of(pod);
  const bool is_stateful = owner && owner->kind == "StatefulSet";
  std::uint64_t count = 0;
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (json::find(volume, "ephemeral") != nullptr ||
        (is_stateful && json::find(volume, "persistentVolumeClaim") != nullptr))
      ++count;
  }
  for (const json::Value& claim : json::items_of(pod, "spec", "resourceClaims")) {
    if (json::find(claim, "resourceClaimTemplateName") != nullptr) ++count;
  }
  return count;
}

/// What a pod counts whose cached document takes `document_bytes`.
std::uint64_t cost_of(const json::Value& pod, std::uint64_t document_bytes) {
  return std::max(document_bytes, PodMemory::object_bytes_min) +
         own_claims_of(pod) * PodMemory::object_bytes_min;
}

/// Of a new pod, without the bulk of what neither controllers nor scheduler keep.
std::uint64_t cached_bytes_of(const json::Value& pod) {
  std::size_t bytes = json::memory_bytes(pod);
  for (const std::string_view list : {"containers", "initContainers"}) {
    for (const json::Value& container : json::items_of(pod, "spec", list)) {
      for (const std::string_view field : {"args", "command", "env", "envFrom", "volumeMounts"}) {
        if (const json::Value* value = json::find(container, field))
          bytes -= json::memory_bytes(*value);
      }
    }
  }
  return bytes;
}

kube::ApiResult<> no_room(std::string_view what, std::uint64_t bytes_max) {
  return std::unexpected(kube::ApiError{
      .code = 507,
      .reason = "InsufficientStorage",
      .message = std::format("the board's memory has no room for more {}: the limit is {} MiB; use "
                             "fewer replicas or a smaller pod template",
                             what, bytes_max >> 20U),
      .retry_after = {}});
}

}  // namespace

PodMemory::PodMemory(kube::Store& pods, std::uint64_t bytes_max) : bytes_max_(bytes_max) {
  pods.add_handler([this](const kube::Change& change) { on_pod(change); });
}

void PodMemory::update(Owners::iterator owner, std::uint64_t pods, std::uint64_t pod_bytes) {
  const auto large_bytes_of = [](const Owner& of) {
    return of.pod_bytes < large_pod_bytes ? 0 : of.pods * of.pod_bytes;
  };
  bytes_ -= owner->second.pods * owner->second.pod_bytes;
  large_bytes_ -= large_bytes_of(owner->second);
  owner->second = {.pods = pods, .pod_bytes = std::max(owner->second.pod_bytes, pod_bytes)};
  bytes_ += owner->second.pods * owner->second.pod_bytes;
  large_bytes_ += large_bytes_of(owner->second);
  if (pods == 0) owners_.erase(owner);
}

void PodMemory::on_pod(const kube::Change& change) {
  const std::string_view before = change.before ? kube::controller_uid(*change.before) : "";
  const std::string_view now = change.now ? kube::controller_uid(*change.now) : "";
  if (before == now) return;
  if (const auto owner = owners_.find(before); owner != owners_.end())
    update(owner, owner->second.pods - 1, 0);
  if (now.empty()) return;
  const auto owner = owners_.try_emplace(std::string(now)).first;
  update(owner, owner->second.pods + 1, cost_of(*change.now, json::memory_bytes(*change.now)));
}

kube::ApiResult<> PodMemory::admit(const json::Value& pod) {
  const auto owner = owners_.find(kube::controller_uid(pod));
  if (owner == owners_.end()) return {};
  const std::uint64_t bytes = cost_of(pod, cached_bytes_of(pod));
  update(owner, owner->second.pods, bytes);
  if (bytes >= large_pod_bytes && large_bytes_ + bytes > bytes_max_)
    return no_room("large pods", bytes_max_);
  if (owner->second.pods * owner->second.pod_bytes + bytes > bytes_max_)
    return no_room("pods of this owner", bytes_max_);
  if ((bytes_ + bytes) / 3 > bytes_max_ / 2) return no_room("pods", bytes_max_ / 2 * 3);
  return {};
}

bool PodMemory::is_short_for(const Owner& owner) const {
  const std::uint64_t ample = bytes_max_ - bytes_max_ / 8;
  return owner.pods * owner.pod_bytes > ample || bytes_ / 3 > ample / 2 ||
         (owner.pod_bytes >= large_pod_bytes && large_bytes_ > ample);
}

bool PodMemory::is_short_for(const json::Value& pod) const {
  const auto owner = owners_.find(kube::controller_uid(pod));
  return owner != owners_.end() && is_short_for(owner->second);
}

bool PodMemory::is_short() const {
  return std::ranges::any_of(owners_, [&](const auto& each) { return is_short_for(each.second); });
}

}  // namespace tripod::controllers
