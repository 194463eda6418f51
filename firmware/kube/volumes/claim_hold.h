#pragma once
// While a claim has this annotation, the scheduler places no pod that uses it. The value is the
// time at which the volume controller removes it, so that pods start again if its holder has died.

#include <algorithm>
#include <string_view>

#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::kube {

inline constexpr std::string_view held_until_annotation = "tripod.dev/held-until";
inline constexpr std::chrono::minutes claim_hold_duration{2};
/// A hold without an end, on a claim that lacks a part of its files. It does not apply to the pod
/// that brings them, which has this key as a label.
inline constexpr std::string_view import_hold_key = "tripod.dev/importing";

/// The pod has not ended, and names that claim of its namespace.
inline bool is_user_of_claim(const json::Value& pod, std::string_view claim) {
  const auto names_it = [&](const json::Value& volume) {
    return json::get_string(volume, "persistentVolumeClaim", "claimName") == claim;
  };
  return !is_pod_finished(pod) &&
         std::ranges::any_of(json::items_of(pod, "spec", "volumes"), names_it);
}

/// Its controller replaces it, or it is ending anyway. A Job counts a deleted pod as failed.
inline bool may_delete_for_hold(const json::Value& pod) {
  const std::optional<OwnerReference> owner = controller_of(pod);
  return is_deleting(pod) || (owner && owner->kind != "Job");
}

}  // namespace tripod::kube
