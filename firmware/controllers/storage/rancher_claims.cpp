#include "firmware/controllers/storage/rancher_claims.h"

#include <algorithm>
#include <format>

#include "firmware/controllers/storage/local_volumes.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/rancher_classes.h"
#include "firmware/kube/volumes/storage_class.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

namespace rancher = kube::rancher_classes;

constexpr const char* rancher_index = "rancher-provisioner";
/// On a class: "true" if its provisioner runs where it cannot be recognized.
constexpr std::string_view external_provisioner_annotation = "tripod.dev/external-provisioner";
/// A manifest may have its claims before the provisioner.
constexpr Duration rancher_install_grace = std::chrono::seconds(5);
/// The pod of a deleted workload may work on its claims for so long.
constexpr Duration rancher_removal_grace = std::chrono::seconds(30);

std::string_view chosen_provisioner(const json::Value& claim) {
  return kube::annotation(claim, "volume.kubernetes.io/storage-provisioner");
}

/// Empty if the manifest leaves it to the default, or to a value from elsewhere.
std::string_view configured_provisioner(const json::Value& container) {
  std::string_view name;
  for (const json::Value& variable : json::items_of(container, "env")) {
    if (json::get_string(variable, "name") == "PROVISIONER_NAME")
      name = json::get_string(variable, "value");
  }
  std::string_view previous;
  for (const char* list : {"command", "args"}) {
    for (const json::Value& item : json::items_of(container, list)) {
      const std::string_view word = json::as_string(item);
      if (previous == "--provisioner-name") name = word;
      if (word.starts_with("--provisioner-name=")) name = word.substr(word.find('=') + 1);
      previous = word;
    }
  }
  return name.contains("$(") ? "" : name;
}

/// The pod spec of a workload, if it runs that provisioner; else null.
const json::Value* rancher_pod_spec(const json::Value& object) {
  const json::Value* spec = json::find(object, "spec", "template", "spec");
  return spec != nullptr && runs_rancher_provisioner(*spec) ? spec : nullptr;
}

bool awaits_rancher_volume(const json::Value& claim, const json::Value& storage_class) {
  return json::get_string(storage_class, "provisioner") == rancher::provisioner &&
         json::get_string(claim, "spec", "volumeName").empty() && !kube::is_deleting(claim) &&
         (json::get_string(storage_class, "volumeBindingMode") != "WaitForFirstConsumer" ||
          !kube::annotation(claim, "volume.kubernetes.io/selected-node").empty());
}

Task<kube::ApiResult<bool>> may_create_volumes(kube::Client* api, std::string name_space,
                                               std::string account) {
  constexpr kube::Resource reviews{"authorization.k8s.io", "v1", "subjectaccessreviews",
                                   "SubjectAccessReview", false};
  json::Object spec{
      {"user", std::format("system:serviceaccount:{}:{}", name_space,
                           account.empty() ? "default" : account)},
      {"groups", json::Array{"system:serviceaccounts", "system:serviceaccounts:" + name_space,
                             "system:authenticated"}},
      {"resourceAttributes", json::Object{{"resource", "persistentvolumes"}, {"verb", "create"}}}};
  json::Value review = json::Object{
      {"apiVersion", reviews.api_version()}, {"kind", reviews.kind}, {"spec", std::move(spec)}};
  const json::Value answer = CO_TRY(co_await api->create(reviews, {}, std::move(review)));
  co_return json::get_bool(answer, "status", "allowed");
}

}  // namespace

bool runs_rancher_provisioner(const json::Value& pod_spec) {
  constexpr std::string_view program = "local-path-provisioner";
  return std::ranges::any_of(json::items_of(pod_spec, "containers"), [&](const json::Value& each) {
    const json::Array* command = json::get_array(each, "command");
    if (!json::get_string(each, "image").contains(program) &&
        (command == nullptr || command->empty() ||
         !json::as_string(command->front()).ends_with(program)))
      return false;
    const std::string_view name = configured_provisioner(each);
    return name.empty() || name == rancher::provisioner;
  });
}

bool is_taken_from_rancher(const json::Value& claim, const json::Value& storage_class) {
  return json::get_string(storage_class, "provisioner") == rancher::provisioner &&
         chosen_provisioner(claim) == kube::local_volume_jobs::provisioner;
}

RancherClaims::RancherClaims(Hub& hub, const std::function<void()>& changed)
    : hub_(hub),
      claims_(hub.informer(kube::resources::claims).store()),
      classes_(hub.informer(kube::resources::storage_classes).store()),
      volumes_(hub.informer(kube::resources::volumes).store()),
      pods_(hub.informer(kube::resources::pods).store()) {
  for (const kube::Resource* kind : {&kube::resources::deployments, &kube::resources::daemon_sets,
                                     &kube::resources::stateful_sets}) {
    kube::Store* store = workloads_.emplace_back(&hub.informer(*kind).store());
    store->add_index(rancher_index, [](const json::Value& object, std::vector<std::string>& out) {
      if (rancher_pod_spec(object) != nullptr) out.emplace_back(rancher::provisioner);
    });
    store->add_handler([changed](const kube::Change& change) {
      for (const kube::ObjectPtr& object : {change.before, change.now})
        if (object && rancher_pod_spec(*object) != nullptr) return changed();
    });
  }
}

/// A workload counts even while it has no pod. Outside the usual namespaces it needs the right to
/// create volumes, or any tenant could keep the claims of all others waiting.
Task<kube::ApiResult<bool>> RancherClaims::is_installed() {
  for (const kube::Store* store : workloads_) {
    for (const std::string& key : store->keys_by_index(rancher_index, rancher::provisioner)) {
      const kube::ObjectPtr workload = store->get(key);
      const json::Value* spec = workload ? rancher_pod_spec(*workload) : nullptr;
      if (spec == nullptr) continue;
      const std::string name_space(kube::namespace_of(*workload));
      if (name_space == "kube-system" || name_space == "local-path-storage") co_return true;
      const std::string account(json::get_string(*spec, "serviceAccountName"));
      const bool is_allowed =
          CO_TRY(co_await may_create_volumes(&hub_.client(), name_space, account));
      if (is_allowed) co_return true;
    }
  }
  co_return false;
}

Task<kube::ApiResult<bool>> RancherClaims::belongs_to_rancher(kube::ObjectPtr claim,
                                                              kube::ObjectPtr storage_class) {
  bool runs = kube::annotation(*storage_class, external_provisioner_annotation) == "true";
  if (!runs) runs = CO_TRY(co_await is_installed());
  co_return runs &&
      !(is_taken_from_rancher(*claim, *storage_class) && has_begun_volume(*claim, volumes_, pods_));
}

Task<kube::ApiResult<bool>> RancherClaims::is_misassigned(std::string key) {
  const kube::ObjectPtr claim = claims_.get(key);
  const kube::ObjectPtr storage_class =
      claim ? classes_.get(kube::storage_class_of(*claim)) : nullptr;
  if (!storage_class || !awaits_rancher_volume(*claim, *storage_class) ||
      !is_taken_from_rancher(*claim, *storage_class))
    co_return false;
  co_return co_await belongs_to_rancher(claim, storage_class);
}

Task<kube::ApiResult<RancherClaims::Choice>> RancherClaims::choose(std::string key) {
  const auto waiting = takeovers_.extract(key);
  const kube::ObjectPtr claim = claims_.get(key);
  const kube::ObjectPtr storage_class =
      claim ? classes_.get(kube::storage_class_of(*claim)) : nullptr;
  if (!storage_class || !awaits_rancher_volume(*claim, *storage_class)) co_return Choice{};
  constexpr Choice built_in{.provisioner = kube::local_volume_jobs::provisioner};
  const bool is_ranchers = CO_TRY(co_await belongs_to_rancher(claim, storage_class));
  // What has changed meanwhile has queued the claim again.
  const auto is_current = [](const kube::Store& store, const json::Value& object) {
    const kube::ObjectPtr current = store.get(kube::key_of(object));
    return current && *current == object;
  };
  if (!is_current(claims_, *claim) || !is_current(classes_, *storage_class))
    co_return Choice{.provisioner = ""};
  if (is_ranchers) co_return Choice{};
  if (is_taken_from_rancher(*claim, *storage_class)) co_return built_in;
  const MonotonicTime now = hub_.clock().now();
  const Duration grace = chosen_provisioner(*claim) == rancher::provisioner ? rancher_removal_grace
                                                                            : rancher_install_grace;
  const MonotonicTime due = waiting ? waiting.mapped() : now + grace;
  takeovers_.emplace(std::move(key), due);
  co_return due <= now ? built_in : Choice{.provisioner = "", .again_after = due - now};
}

}  // namespace tripod::controllers
