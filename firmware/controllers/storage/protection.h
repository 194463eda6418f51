#pragma once
// A claim stays while a pod uses it, a volume while a claim does, and a VolumeAttributesClass while
// either does, though somebody has deleted them: upstream's three protection controllers. Pure.

#include "firmware/controllers/shell/decision.h"

namespace tripod::controllers {

inline constexpr kube::Resource attributes_classes{
    "storage.k8s.io", "v1", "volumeattributesclasses", "VolumeAttributesClass", false};

/// The write that sets or drops the finalizer, if one is due.
std::optional<Write> protect_claim(const json::Value& claim, bool in_use);
std::optional<Write> protect_volume(const json::Value& volume);
std::optional<Write> protect_attributes_class(const json::Value& attributes, bool in_use);

/// The write that updates the condition Unused of a bound claim, if one is due. `pods` name the
/// claim. A claim that was in use before this condition existed stays unchanged while that lasts.
std::optional<Write> report_claim_use(const json::Value& claim,
                                      const std::vector<kube::ObjectPtr>& pods, WallTime now);

/// Ends a hold (kube/volumes/claim_hold.h) whose time is over or invalid, or asks to be called
/// then.
Decision expire_hold(const json::Value& claim, WallTime now);

/// Adds the VolumeAttributesClasses that a volume or a claim has, asks for or is on its way to.
void attributes_classes_of(const json::Value& object, std::vector<std::string>& out);

/// Names of the claims that a pod uses.
std::vector<std::string> claims_of(const json::Value& pod);
/// Claims that the pod is to have and that live as long as it does (ephemeral volumes).
std::vector<json::Value> claims_to_make(const json::Value& pod);

}  // namespace tripod::controllers
