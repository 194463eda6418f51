#pragma once
// Which volume a claim gets, as upstream's persistentvolume binder decides it. Pure. Each look
// takes one step, a change of the volume first, then of the claim; that change brings the next.

#include "firmware/controllers/shell/decision.h"

namespace tripod::controllers {

struct ClaimView {
  kube::ObjectPtr claim;
  std::vector<kube::ObjectPtr> volumes;  // all of them
  std::vector<kube::ObjectPtr> classes;  // StorageClasses
  kube::ObjectPtr node;                  // that the scheduler has chosen for the first pod, or null
  /// Asked for a volume in place of the class's provisioner. If it is empty, nobody is asked yet.
  std::optional<std::string_view> provisioner = {};
};
Decision bind_claim(const ClaimView& view);

struct VolumeView {
  kube::ObjectPtr volume;
  kube::ObjectPtr claim;  // that spec.claimRef names, or null
};
Decision settle_volume(const VolumeView& view);

/// "default/data" of spec.claimRef, or empty.
std::string claim_of(const json::Value& volume);
/// The volume names the claim: by name, and by uid if it has one.
bool is_for(const json::Value& volume, const json::Value& claim);

}  // namespace tripod::controllers
