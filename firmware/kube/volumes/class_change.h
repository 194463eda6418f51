#pragma once
// How a claim's change from local-path to replicated appears in the API. The protocol is in
// firmware/storage/api/README.md. Pure.

#include "firmware/kube/object.h"
#include "firmware/kube/volumes/claim_hold.h"

namespace tripod::kube::class_change {

/// On a claim: the volume that it is about to get. It never outlasts the claim's hold.
inline constexpr std::string_view target_annotation = "tripod.dev/moving-to";
/// On a claim: why its last change has failed.
inline constexpr std::string_view failure_annotation = "tripod.dev/move-failure";
/// On the new PersistentVolume: the old one, until one of the two is released.
inline constexpr std::string_view source_annotation = "tripod.dev/copy-of";
/// In claimRef.uid, it releases a volume although its claim still exists.
inline constexpr std::string_view replaced_uid = "replaced";

inline constexpr std::string_view interrupted = "it was interrupted";

inline std::string_view bound_volume(const json::Value& claim) {
  return json::get_string(claim, "spec", "volumeName");
}

/// Empty unless a change is under way. Meanwhile no kubelet gives the claim to a new pod.
inline std::string_view pending_volume(const json::Value& claim) {
  const std::string_view target = annotation(claim, target_annotation);
  return target == bound_volume(claim) ? "" : target;
}

/// This update gives a bound claim another volume. It may change the class and the size, too.
inline bool is_rebinding(const json::Value& claim, const json::Value& old) {
  const std::string_view target = annotation(claim, target_annotation);
  return !target.empty() && target == bound_volume(claim) && !bound_volume(old).empty() &&
         target != bound_volume(old);
}

/// Lets its pods start. A change that is under way thereby fails, for that reason.
inline void release(json::Value& claim, std::string_view failure) {
  if (!pending_volume(claim).empty()) set_annotation(claim, failure_annotation, failure);
  json::erase(claim, {"metadata", "annotations", target_annotation});
  release_claim_hold(claim);
}

/// The claim is bound to another volume, whatever this one's claimRef says.
inline bool has_other_volume(const json::Value& claim, const json::Value& volume) {
  return !bound_volume(claim).empty() && bound_volume(claim) != name_of(volume);
}

inline bool is_replaced(const json::Value& volume) {
  return json::get_string(volume, "spec", "claimRef", "uid") == replaced_uid;
}

}  // namespace tripod::kube::class_change
