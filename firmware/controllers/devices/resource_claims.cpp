#include "firmware/controllers/devices/resource_claims.h"

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/ownership/names.h"
#include "firmware/controllers/shell/write_budget.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view pod_prefix = "pod/";
constexpr std::string_view claim_prefix = "claim/";
constexpr std::string_view by_claim = "resource-claim";
constexpr std::string_view by_template = "resource-claim-template";
constexpr std::string_view finalizer = "resource.kubernetes.io/delete-protection";
constexpr std::string_view made_for = "resource.kubernetes.io/pod-claim-name";
constexpr std::size_t notes_max = 25;  // the event recorder drops more about one object

template <typename Visit>
void each_claim(const json::Value& pod, const Visit& visit) {
  const json::Array* claims = json::get_array(pod, "spec", "resourceClaims");
  for (std::size_t i = 0; claims && i < claims->size(); ++i) visit((*claims)[i], i);
}

/// The names of the ResourceClaims that the pod's status lists, by their names in the pod. Empty:
/// none is needed.
std::map<std::string_view, std::string_view> generated_names(const json::Value& pod) {
  std::map<std::string_view, std::string_view> names;
  for (const json::Value& status : json::items_of(pod, "status", "resourceClaimStatuses"))
    names.emplace(json::get_string(status, "name"), json::get_string(status, "resourceClaimName"));
  return names;
}

json::Value from_template(const json::Value& pod, std::string_view name, std::size_t slot,
                          const json::Value& claim_template) {
  json::Value claim = json::Object();
  if (const json::Value* metadata = json::find(claim_template, "spec", "metadata"))
    json::set(claim, {"metadata"}, *metadata);
  if (const json::Value* spec = json::find(claim_template, "spec", "spec"))
    json::set(claim, {"spec"}, *spec);
  json::set(claim, {"metadata", "name"},
            json::Value(slot_name(std::format("{}-{}", kube::name_of(pod), name), kube::uid_of(pod),
                                  slot)));
  json::set(claim, {"metadata", "namespace"}, json::Value(kube::namespace_of(pod)));
  json::set(claim, {"metadata", "annotations", made_for}, json::Value(name));
  json::ensure_array(claim, {"metadata", "ownerReferences"})
      .push_back(controller_reference(kube::resources::pods, pod));
  return claim;
}

}  // namespace

std::vector<std::string> resource_claims_of(const json::Value& pod) {
  std::vector<std::string> names;
  const auto generated = generated_names(pod);
  each_claim(pod, [&](const json::Value& claim, std::size_t) {
    std::string_view name = json::get_string(claim, "resourceClaimName");
    const auto status = generated.find(json::get_string(claim, "name"));
    if (name.empty() && status != generated.end()) name = status->second;
    if (!name.empty()) names.emplace_back(name);
  });
  // The scheduler makes this one, for extended resources that a DeviceClass stands for.
  const std::string_view extended =
      json::get_string(pod, "status", "extendedResourceClaimStatus", "resourceClaimName");
  if (!extended.empty()) names.emplace_back(extended);
  return names;
}

Decision make_resource_claims(const json::Value& pod, const kube::Store& templates,
                              const kube::Store& claims) {
  Decision decision;
  json::Value body = json::Object();
  const auto generated = generated_names(pod);
  WriteBudget budget;  // the patch of the status puts the pod in the queue for the rest
  each_claim(pod, [&](const json::Value& wanted, std::size_t slot) {
    const std::string_view name = json::get_string(wanted, "name");
    const std::string_view template_name = json::get_string(wanted, "resourceClaimTemplateName");
    if (template_name.empty() || budget.is_spent()) return;
    if (const auto status = generated.find(name); status != generated.end()) {
      const std::string_view known = status->second;
      // None is needed, or it is there.
      if (known.empty() || claims.contains(kube::make_key(kube::namespace_of(pod), known))) return;
    }
    const kube::ObjectPtr claim_template =
        templates.get(kube::make_key(kube::namespace_of(pod), template_name));
    if (!claim_template) {
      if (decision.notes.size() == notes_max) return;
      decision.notes.push_back(
          note(kube::resources::pods, pod, kube::EventType::warning, "FailedResourceClaimCreation",
               std::format("PodResourceClaim {}: resource claim template \"{}\": "
                           "resourceclaimtemplate.resource.k8s.io \"{}\" not found",
                           name, template_name, template_name)));
      return;
    }
    Write made = create(resource_claims, from_template(pod, name, slot, *claim_template));
    made.on_failure =
        note(kube::resources::pods, pod, kube::EventType::warning, "FailedResourceClaimCreation",
             std::format("PodResourceClaim {}: ", name));
    json::ensure_array(body, {"status", "resourceClaimStatuses"})
        .push_back(json::Object{{"name", name}, {"resourceClaimName", made.name}});
    budget.add(decision.writes, std::move(made));
  });
  if (decision.writes.empty()) return decision;
  Write status = patch(kube::resources::pods, pod, std::move(body));
  status.subresource = "status";
  decision.writes.push_back(std::move(status));
  return decision;
}

std::optional<Write> reserve_claim(const json::Value& claim, const json::Value& pod) {
  if (json::get_string(pod, "spec", "nodeName").empty() || kube::is_deleting(claim) ||
      !json::get_object(claim, "status", "allocation"))
    return std::nullopt;
  for (const json::Value& user : json::items_of(claim, "status", "reservedFor")) {
    if (json::get_string(user, "uid") == kube::uid_of(pod)) return std::nullopt;
  }
  json::Value updated = claim;
  json::ensure_array(updated, {"status", "reservedFor"})
      .push_back(json::Object{
          {"resource", "pods"}, {"name", kube::name_of(pod)}, {"uid", kube::uid_of(pod)}});
  return update_status(resource_claims, std::move(updated));
}

bool is_done_with_devices(const json::Value& pod) {
  return kube::is_pod_finished(pod) ||
         (kube::is_deleting(pod) && json::get_string(pod, "spec", "nodeName").empty());
}

std::optional<json::Value> release_claim(
    const json::Value& claim, const std::function<bool(const json::Value& reference)>& uses) {
  const json::Array* references = json::get_array(claim, "status", "reservedFor");
  json::Array left;
  for (std::size_t i = 0; references && i < references->size(); ++i) {
    if (uses((*references)[i])) left.push_back((*references)[i]);
  }
  const bool fewer = references && left.size() < references->size();
  const json::Value* allocation = json::find(claim, "status", "allocation");
  // What was allocated for nobody stays so until it is deleted.
  const bool is_unwanted = kube::is_deleting(claim) && left.empty() && allocation;
  if (!fewer && !is_unwanted) return std::nullopt;
  json::Value updated = claim;
  if (left.empty()) {
    for (std::string_view field : {"reservedFor", "allocation", "devices"})
      json::erase(updated, {"status", field});
  } else {
    json::set(updated, {"status", "reservedFor"}, std::move(left));
  }
  return updated;
}

ResourceClaimController::ResourceClaimController(Hub& hub)
    : Controller(hub, "resource_claim", "resourceclaim-controller"),
      pods_(hub.informer(kube::resources::pods).store()),
      claims_(hub.informer(resource_claims).store()),
      templates_(hub.informer(claim_templates).store()) {
  pods_.add_index(std::string(by_claim), [](const json::Value& pod, std::vector<std::string>& out) {
    for (const std::string& name : resource_claims_of(pod))
      out.push_back(kube::make_key(kube::namespace_of(pod), name));
  });
  pods_.add_index(std::string(by_template),
                  [](const json::Value& pod, std::vector<std::string>& out) {
                    each_claim(pod, [&](const json::Value& claim, std::size_t) {
                      const auto name = json::get_string(claim, "resourceClaimTemplateName");
                      if (!name.empty())
                        out.push_back(kube::make_key(kube::namespace_of(pod), name));
                    });
                  });
  pods_.add_handler([this](const kube::Change& change) { on_pod(change); });
  claims_.add_handler([this](const kube::Change& change) {
    const std::string key = kube::key_of(change.latest());
    if (change.now) queue().add(std::format("{}{}", claim_prefix, key));
    if (change.now && change.before && json::get_object(*change.before, "status", "allocation"))
      return;
    for (const kube::ObjectPtr& pod : pods_.by_index(by_claim, key))
      queue().add(std::format("{}{}", pod_prefix, kube::key_of(*pod)));
  });
  templates_.add_handler([this](const kube::Change& change) {
    if (!change.now || change.before) return;
    for (const kube::ObjectPtr& pod : pods_.by_index(by_template, kube::key_of(*change.now)))
      queue().add(std::format("{}{}", pod_prefix, kube::key_of(*pod)));
  });
}

void ResourceClaimController::on_pod(const kube::Change& change) {
  const json::Value& pod = change.latest();
  const json::Array* wanted = json::get_array(pod, "spec", "resourceClaims");
  if (change.now && !is_done_with_devices(pod)) {
    if (wanted && !wanted->empty()) queue().add(std::format("{}{}", pod_prefix, kube::key_of(pod)));
    return;
  }
  for (const std::string& name : resource_claims_of(pod))
    queue().add(std::format("{}{}", claim_prefix, kube::make_key(kube::namespace_of(pod), name)));
}

Decision ResourceClaimController::reconcile(const std::string& key, WallTime) {
  const kube::ObjectPtr pod = pods_.get(std::string_view(key).substr(pod_prefix.size()));
  if (!pod || kube::is_deleting(*pod) || kube::is_pod_finished(*pod)) return {};
  Decision decision = make_resource_claims(*pod, templates_, claims_);
  WriteBudget budget;
  const std::vector<std::string> names = resource_claims_of(*pod);
  for (const std::string& name : std::set<std::string>(names.begin(), names.end())) {
    if (budget.is_spent()) {
      decision.look_again_in(Duration::zero());
      break;
    }
    const kube::ObjectPtr claim = claims_.get(kube::make_key(kube::namespace_of(*pod), name));
    if (auto reserved = claim ? reserve_claim(*claim, *pod) : std::nullopt)
      budget.add(decision.writes, std::move(*reserved));
  }
  return decision;
}

Task<kube::ApiResult<>> ResourceClaimController::sync(std::string key) {
  if (key.starts_with(pod_prefix)) return Controller::sync(std::move(key));
  return sync_claim(key.substr(claim_prefix.size()));
}

Task<kube::ApiResult<>> ResourceClaimController::write(Write what) {
  Decision decision;
  decision.writes.push_back(std::move(what));
  return hub().execute(std::move(decision), component());
}

Task<kube::ApiResult<bool>> ResourceClaimController::is_in_use(std::string ns,
                                                               json::Value reference) {
  if (json::get_string(reference, "resource") != "pods") co_return true;  // we know nothing of it
  const std::string name(json::get_string(reference, "name"));
  const std::string_view uid = json::get_string(reference, "uid");
  if (const kube::ObjectPtr pod = pods_.get(kube::make_key(ns, name)))
    co_return kube::uid_of(*pod) == uid && !is_done_with_devices(*pod);
  // The cache may not know a pod that is just being placed.
  auto live = co_await hub().client().get(kube::resources::pods, ns, name);
  if (!live && !live.error().is_not_found()) co_return std::unexpected(live.error());
  co_return live&& kube::uid_of(*live) == uid && !is_done_with_devices(*live);
}

Task<kube::ApiResult<>> ResourceClaimController::sync_claim(std::string key) {
  kube::ObjectPtr claim = claims_.get(key);
  if (!claim) co_return kube::ApiResult<>{};
  const std::string ns(kube::namespace_of(*claim));
  std::set<std::string> users;
  const json::Array* references = json::get_array(*claim, "status", "reservedFor");
  for (std::size_t i = 0; references && i < references->size(); ++i) {
    if (CO_TRY(co_await is_in_use(ns, (*references)[i])))
      users.emplace(json::get_string((*references)[i], "uid"));
  }
  const auto uses = [&users](const json::Value& reference) {
    return users.contains(std::string(json::get_string(reference, "uid")));
  };
  const bool was_allocated = json::find(*claim, "status", "allocation") != nullptr;
  if (auto released = release_claim(*claim, uses)) {
    CO_TRY(co_await write(update_status(resource_claims, std::move(*released))));
    claim = claims_.get(key);  // as it was written
    if (!claim) co_return kube::ApiResult<>{};
  }
  // Only who has just freed the devices may drop it: a scheduler sets it before it allocates.
  const bool is_free = users.empty() && !json::find(*claim, "status", "allocation");
  if (is_free && (was_allocated || kube::is_deleting(*claim)) &&
      kube::has_finalizer(*claim, finalizer)) {
    json::Value updated = *claim;
    kube::remove_finalizer(updated, finalizer);
    CO_TRY(co_await write(update(resource_claims, std::move(updated))));
  }
  // A claim that was made for a pod ends with it.
  const bool is_generated =
      !kube::annotation(*claim, made_for).empty() ||
      !kube::annotation(*claim, "resource.kubernetes.io/extended-resource-claim").empty();
  const auto owner = kube::controller_of(*claim);
  if (!is_generated || !owner || !users.empty() || kube::is_deleting(*claim))
    co_return kube::ApiResult<>{};
  const kube::ObjectPtr pod = pods_.get(kube::make_key(ns, owner->name));
  if (pod && (kube::uid_of(*pod) != owner->uid || is_done_with_devices(*pod)))
    co_return co_await write(remove(resource_claims, *claim));
  co_return kube::ApiResult<>{};
}

}  // namespace tripod::controllers
