// Volumes, their claims, and the classes that they and ingresses have without naming one.

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "firmware/kube/storage_class.h"
#include "firmware/kube/values/quantity.h"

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

}  // namespace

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

}  // namespace tripod::apiserver::admission
