// Volumes, their claims, and the classes that they and ingresses have without naming one.

#include <algorithm>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "firmware/kube/validation/warnings.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/rancher_classes.h"
#include "firmware/kube/volumes/shared_claims.h"
#include "firmware/kube/volumes/storage_class.h"

namespace tripod::apiserver::admission {

namespace {

constexpr kube::GroupResource ingresses{"networking.k8s.io", "ingresses"};
constexpr kube::GroupResource ingress_classes{"networking.k8s.io", "ingressclasses"};
constexpr kube::GroupResource attributes_classes{"storage.k8s.io", "volumeattributesclasses"};

/// The class that one of the annotations marks; of several, the newest, and then the first by name.
const json::Value* default_class(Cluster& cluster, const kube::GroupResource& resource,
                                 std::initializer_list<std::string_view> marks) {
  const json::Value* found = nullptr;
  for (const json::Value* one : cluster.list(resource, {})) {
    bool is_default = false;
    for (std::string_view mark : marks)
      is_default = is_default || kube::annotation(*one, mark) == "true";
    if (!is_default) continue;
    if (!found || kube::created_at(*one) > kube::created_at(*found)) found = one;
  }
  return found;
}

kube::Quantity size_of(const json::Value& claim) {
  return kube::Quantity::parse(json::get_string(claim, "spec", "resources", "requests", "storage"))
      .value_or(kube::Quantity());
}

void add_shared_claim_warning(Cluster& cluster, const json::Value& deployment,
                              const json::Value& claim, std::vector<std::string>& warnings) {
  const std::string_view name = kube::storage_class_of(claim);
  const json::Value* found = name.empty() ? nullptr : cluster.find(storage_classes, {}, name);
  std::string warning = found ? kube::shared_claim_warning(deployment, claim, *found) : "";
  if (!warning.empty()) warnings.push_back(std::move(warning));
}

}  // namespace

kube::Outcome<> warn_of_shared_claims(Write& write) {
  constexpr kube::GroupResource deployments{"apps", "deployments"};
  constexpr std::size_t objects_max = 64;
  std::vector<std::string> warnings;
  if (write.is_of(deployments) && write.operation != Operation::remove) {
    std::vector<std::string> names = kube::claims_shared_in_updates(write.object);
    names.resize(std::min(names.size(), objects_max));
    for (const std::string& name : names) {
      if (const json::Value* claim = write.cluster.find(volume_claims, write.name_space, name))
        add_shared_claim_warning(write.cluster, write.object, *claim, warnings);
    }
  }
  // A manifest may have the claim after its Deployment.
  if (write.creates(volume_claims) &&
      write.cluster.may_in(write.name_space, "list", deployments, {})) {
    for (const json::Value* one : write.cluster.list(deployments, write.name_space, objects_max)) {
      if (std::ranges::contains(kube::claims_shared_in_updates(*one), kube::name_of(write.object)))
        add_shared_claim_warning(write.cluster, *one, write.object, warnings);
    }
  }
  if (!write.cluster.lacks())
    write.warnings.insert(write.warnings.end(), warnings.begin(), warnings.end());
  return {};
}

kube::Outcome<> set_storage_class(Write& write) {
  if (!write.creates(volume_claims)) return {};
  const json::Object* annotations = json::get_object(write.object, "metadata", "annotations");
  const bool annotated =
      annotations && annotations->contains("volume.beta.kubernetes.io/storage-class");
  // "" is a statement as well: none.
  if (annotated || json::find(write.object, "spec", "storageClassName")) return {};
  const json::Value* found = default_class(write.cluster, storage_classes,
                                           {"storageclass.kubernetes.io/is-default-class",
                                            "storageclass.beta.kubernetes.io/is-default-class"});
  if (found) {
    json::set(write.object, {"spec", "storageClassName"},
              json::Value(json::String(kube::name_of(*found))));
  }
  return {};
}

kube::Outcome<> set_ingress_class(Write& write) {
  if (!write.creates(ingresses)) return {};
  const json::Object* annotations = json::get_object(write.object, "metadata", "annotations");
  if ((annotations && annotations->contains("kubernetes.io/ingress.class")) ||
      json::find(write.object, "spec", "ingressClassName"))
    return {};
  const json::Value* found = default_class(write.cluster, ingress_classes,
                                           {"ingressclass.kubernetes.io/is-default-class"});
  if (found) {
    json::set(write.object, {"spec", "ingressClassName"},
              json::Value(json::String(kube::name_of(*found))));
  }
  return {};
}

kube::Outcome<> warn_of_replaced_class(Write& write) {
  if (write.old && write.is_of(storage_classes) &&
      kube::rancher_classes::replaces_built_in(write.object, *write.old)) {
    write.warnings.emplace_back(
        "this replaces the built-in class local-path. If local-path-provisioner is installed, it "
        "makes the new volumes, and backups have none of their files. To undo it, delete the "
        "class");
  }
  return {};
}

kube::Outcome<> protect_storage(Write& write) {
  if (write.creates(volumes)) kube::add_finalizer(write.object, "kubernetes.io/pv-protection");
  if (write.creates(volume_claims))
    kube::add_finalizer(write.object, "kubernetes.io/pvc-protection");
  if (write.creates(attributes_classes))
    kube::add_finalizer(write.object, "kubernetes.io/vac-protection");
  return {};
}

kube::Outcome<> check_claim_growth(Write& write) {
  if (!write.old || !write.is_of(volume_claims) || size_of(write.object) <= size_of(*write.old))
    return {};
  if (kube::class_change::is_rebinding(write.object, *write.old)) return {};
  if (json::get_string(*write.old, "status", "phase") != "Bound")
    return write.refuse("Only bound persistent volume claims can be expanded");
  const std::string_view name = kube::storage_class_of(write.object);
  const json::Value* found = name.empty() || name != kube::storage_class_of(*write.old)
                                 ? nullptr
                                 : write.cluster.find(storage_classes, {}, name);
  if (found && json::get_bool(*found, "allowVolumeExpansion")) return {};
  return write.refuse(
      "only dynamically provisioned pvc can be resized and the storageclass that provisions the "
      "pvc must support resize");
}

kube::Outcome<> warn_of_dropped_source(Write& write) {
  const json::Value* spec = json::find(write.object, "spec");
  if (!write.creates(volume_claims) || spec == nullptr) return {};
  const std::string_view why = kube::data_source_warning(*spec);
  std::string warning = "spec.dataSource: " + std::string(why);
  if (!why.empty() && !std::ranges::contains(write.warnings, warning))
    write.warnings.push_back(std::move(warning));
  return {};
}

}  // namespace tripod::apiserver::admission
