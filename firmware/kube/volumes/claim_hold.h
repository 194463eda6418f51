#pragma once
// While a claim has this annotation, the scheduler places no pod that uses it. The value is the
// time at which the volume controller removes it, so that pods start again if its holder has died.
// Restores and changes of class (class_change.h) both take, renew and end it by these functions.

#include <algorithm>
#include <format>
#include <string_view>

#include "firmware/kube/object.h"
#include "platform/base/result.h"
#include "platform/base/time.h"
#include "platform/json/items.h"

namespace tripod::kube {

inline constexpr std::string_view held_until_annotation = "tripod.dev/held-until";
inline constexpr std::chrono::minutes claim_hold_duration{2};
/// A hold without an end, on a claim that lacks a part of its files. It does not apply to the pod
/// that brings them, which has this key as a label.
inline constexpr std::string_view import_hold_key = "tripod.dev/importing";

/// Of a claim that is to get the data of the backup with this time, and of its namespace.
inline constexpr std::string_view restoring_annotation = "tripod.dev/restoring-from";
/// Together with that, another hold without an end. Releases up to 0.4.0 may have left that one
/// alone on a claim that is in use.
inline constexpr std::string_view restore_hold_key = "tripod.dev/awaits-data";
/// With "true", no fsGroup changes the owners and modes of the claim's files.
inline constexpr std::string_view keep_modes_annotation = "tripod.dev/keep-modes";

inline bool is_claim_held(const json::Value& claim) {
  return !annotation(claim, held_until_annotation).empty();
}

/// Takes or renews the hold. `now` is the time of the boards.
inline void hold_claim(json::Value& claim, WallTime now) {
  set_annotation(claim, held_until_annotation, to_rfc3339(now + claim_hold_duration));
}

inline void release_claim_hold(json::Value& claim) {
  json::erase(claim, {"metadata", "annotations", held_until_annotation});
}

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

inline Result<> check_may_delete_for_hold(const json::Value& pod, std::string_view claim) {
  if (may_delete_for_hold(pod)) return {};
  return fail(ErrorCode::invalid,
              std::format("the pod {} uses {}, and might not start again; wait until it has ended, "
                          "or delete it",
                          name_of(pod), claim));
}

}  // namespace tripod::kube
