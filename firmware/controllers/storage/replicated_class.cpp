#include "firmware/controllers/storage/replicated_class.h"

#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view replicated_class_name = "replicated";
constexpr kube::Resource csi_driver_resource{"storage.k8s.io", "v1", "csidrivers", "CSIDriver",
                                             false};

}  // namespace

ReplicatedClassController::ReplicatedClassController(Hub& hub)
    : Controller(hub, "replicated_class", std::string(kube::replicated::driver)),
      claims_(hub.informer(kube::resources::claims).store()),
      classes_(hub.informer(kube::resources::storage_classes).store()),
      drivers_(hub.informer(csi_driver_resource).store()) {
  hub.informer(kube::resources::nodes).store().add_handler([this](const kube::Change& change) {
    const json::Value& node = change.latest();
    const std::string name(kube::name_of(node));
    const std::string_view problem = kube::annotation(node, kube::replicated::problem_annotation);
    const auto before = problems_;
    problems_.erase(name);
    if (change.now && (!problem.empty() || kube::replicated::holds_copies(node)))
      problems_[name] = problem;
    if (problems_ != before) enqueue_all();
  });
  claims_.add_handler([this](const kube::Change& change) {
    if (!change.before && !problems_.empty()) queue().add(kube::key_of(*change.now));
  });
  for (kube::Store* store : {&classes_, &drivers_})
    store->add_handler([this](const kube::Change&) { enqueue_all(); });
}

void ReplicatedClassController::enqueue_all() {
  if (problems_.empty()) return;
  queue().add(std::string(replicated_class_name));
  for (const std::string& key : claims_.keys()) queue().add(key);
}

Decision ReplicatedClassController::make_class() const {
  namespace names = kube::replicated;
  Decision decision;
  if (!drivers_.contains(names::driver)) {
    decision.writes.push_back(create(
        csi_driver_resource, json::Object{{"metadata", json::Object{{"name", names::driver}}},
                                          {"spec", json::Object{{"attachRequired", false}}}}));
  }
  if (classes_.contains(replicated_class_name)) return decision;
  const json::Object has_label{{"key", names::node_label}, {"values", json::Array{"true"}}};
  decision.writes.push_back(create(
      kube::resources::storage_classes,
      json::Object{{"metadata", json::Object{{"name", replicated_class_name}}},
                   {"provisioner", names::driver},
                   {"volumeBindingMode", "WaitForFirstConsumer"},
                   {"allowVolumeExpansion", true},
                   {"allowedTopologies", json::Array{json::Object{{"matchLabelExpressions",
                                                                   json::Array{has_label}}}}}}));
  return decision;
}

Decision ReplicatedClassController::reconcile(const std::string& key, WallTime) {
  if (key == replicated_class_name) return make_class();
  Decision decision;
  const kube::ObjectPtr claim = claims_.get(key);
  const kube::ObjectPtr storage_class =
      claim ? classes_.get(kube::storage_class_of(*claim)) : nullptr;
  const auto able =
      std::ranges::count_if(problems_, [](const auto& board) { return board.second.empty(); });
  if (able >= 2 || !storage_class ||
      json::get_string(*storage_class, "provisioner") != kube::replicated::driver ||
      !json::get_string(*claim, "spec", "volumeName").empty())
    return decision;
  std::string message =
      std::format("a replicated volume needs two boards that can hold a copy, and {} can",
                  able == 0 ? "none" : "only one");
  for (const auto& [board, problem] : problems_)
    if (!problem.empty()) message += std::format("; {}: {}", board, problem);
  decision.notes.push_back(note(kube::resources::claims, *claim, kube::EventType::warning,
                                "ProvisioningFailed", message));
  decision.look_again_in(std::chrono::minutes(10));  // events expire
  return decision;
}

}  // namespace tripod::controllers
