#include "firmware/controllers/storage/shared_claims.h"

#include "firmware/kube/volumes/shared_claims.h"
#include "firmware/kube/volumes/storage_class.h"

namespace tripod::controllers {
namespace {

constexpr const char* shared_claim_index = "shared-claim";

}  // namespace

SharedClaimController::SharedClaimController(Hub& hub)
    : Controller(hub, "shared_claims", "shared-claim-controller"),
      deployments_(hub.informer(kube::resources::deployments).store()),
      claims_(hub.informer(kube::resources::claims).store()),
      classes_(hub.informer(kube::resources::storage_classes).store()) {
  deployments_.add_index(
      shared_claim_index, [](const json::Value& deployment, std::vector<std::string>& out) {
        for (const std::string& claim : kube::claims_shared_in_updates(deployment))
          out.push_back(kube::make_key(kube::namespace_of(deployment), claim));
      });
  deployments_.add_handler([this](const kube::Change& change) {
    const auto generation = [](const json::Value& object) {
      return json::get_int(object, "metadata", "generation");
    };
    if (!change.now || (change.before && generation(*change.before) == generation(*change.now)))
      return;
    if (!kube::claims_shared_in_updates(*change.now).empty())
      queue().add(kube::key_of(*change.now));
  });
  claims_.add_handler([this](const kube::Change& change) {
    if (!change.now || (change.before && kube::storage_class_of(*change.before) ==
                                             kube::storage_class_of(*change.now)))
      return;
    for (const auto& one : deployments_.by_index(shared_claim_index, kube::key_of(*change.now)))
      queue().add(kube::key_of(*one));
  });
}

Decision SharedClaimController::reconcile(const std::string& key, WallTime) {
  Decision decision;
  const kube::ObjectPtr deployment = deployments_.get(key);
  if (!deployment) return decision;
  for (const std::string& name : kube::claims_shared_in_updates(*deployment)) {
    const kube::ObjectPtr claim =
        claims_.get(kube::make_key(kube::namespace_of(*deployment), name));
    const kube::ObjectPtr storage_class =
        claim ? classes_.get(kube::storage_class_of(*claim)) : nullptr;
    const std::string warning =
        storage_class ? kube::shared_claim_warning(*deployment, *claim, *storage_class) : "";
    if (warning.empty()) continue;
    decision.notes.push_back(note(kube::resources::deployments, *deployment,
                                  kube::EventType::warning, "SharedClaim", warning));
  }
  return decision;
}

}  // namespace tripod::controllers
