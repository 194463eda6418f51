#include "firmware/kube/pods/pod_references.h"

#include <algorithm>
#include <format>
#include <map>
#include <span>

#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::kube {
namespace {

constexpr std::string_view secrets = "secrets";
constexpr std::string_view config_maps = "configmaps";
constexpr std::string_view claims = "persistentvolumeclaims";

/// Where a volume, a variable or the like names an object: place.holder.key.
struct NamingField {
  std::string_view resource;
  std::string_view holder;
  std::string_view key;
  std::string_view inner = {};  // place.holder.key.inner
};

constexpr NamingField volume_fields[] = {
    {secrets, "secret", "secretName"},
    {secrets, "azureFile", "secretName"},
    {secrets, "cephfs", "secretRef", "name"},
    {secrets, "cinder", "secretRef", "name"},
    {secrets, "csi", "nodePublishSecretRef", "name"},
    {secrets, "flexVolume", "secretRef", "name"},
    {secrets, "iscsi", "secretRef", "name"},
    {secrets, "rbd", "secretRef", "name"},
    {secrets, "scaleIO", "secretRef", "name"},
    {secrets, "storageos", "secretRef", "name"},
    {config_maps, "configMap", "name"},
    {claims, "persistentVolumeClaim", "claimName"},
};
constexpr NamingField projected_fields[] = {
    {secrets, "secret", "name"},
    {config_maps, "configMap", "name"},
};
constexpr NamingField variable_fields[] = {
    {secrets, "valueFrom", "secretKeyRef", "name"},
    {config_maps, "valueFrom", "configMapKeyRef", "name"},
};
constexpr NamingField variables_fields[] = {
    {secrets, "secretRef", "name"},
    {config_maps, "configMapRef", "name"},
};

/// A key of a volume or of a projected source, and what it refers to.
struct Source {
  std::string_view key;
  std::string_view meaning;
};

constexpr Source volume_references[] = {
    {"configMap", "configmaps (via configmap volumes)"},
    {"secret", "secrets (via secret volumes)"},
    {"csi", "csidrivers (via CSI volumes)"},
    {"glusterfs", "endpoints (via glusterFS volumes)"},
    {"persistentVolumeClaim", "persistentvolumeclaims"},
    {"ephemeral", "persistentvolumeclaims (via ephemeral volumes)"},
    {"azureFile", "secrets (via azureFile volumes)"},
};
constexpr Source projected_references[] = {
    {"configMap", "configmaps (via projected volumes)"},
    {"secret", "secrets (via projected volumes)"},
    {"serviceAccountToken", "serviceaccounts (via projected volumes)"},
    {"clusterTrustBundle", "clustertrustbundles"},
    {"podCertificate", "podcertificates"},
};

std::string_view meaning_of(const json::Value& object, std::span<const Source> sources) {
  for (const Source& source : sources) {
    if (json::get_object(object, source.key)) return source.meaning;
  }
  return {};
}

class Collector {
 public:
  void add(std::string_view resource, std::string_view name) {
    if (!name.empty()) found_.push_back({resource, std::string(name)});
  }

  template <std::size_t count>
  void read(const json::Value& place, const NamingField (&fields)[count]) {
    for (const NamingField& field : fields) {
      add(field.resource, field.inner.empty()
                              ? json::get_string(place, field.holder, field.key)
                              : json::get_string(place, field.holder, field.key, field.inner));
    }
  }

  template <std::size_t count>
  void read_each(const json::Array* places, const NamingField (&fields)[count]) {
    if (!places) return;
    for (const json::Value& place : *places) read(place, fields);
  }

  std::vector<PodReference> take() { return std::move(found_); }

 private:
  std::vector<PodReference> found_;
};

void read_volumes(const json::Value& pod, Collector& into) {
  const json::Array* volumes = json::get_array(pod, "spec", "volumes");
  if (!volumes) return;
  into.read_each(volumes, volume_fields);
  for (const json::Value& volume : *volumes) {
    into.read_each(json::get_array(volume, "projected", "sources"), projected_fields);
    if (json::find(volume, "ephemeral")) {  // its claim is made under this name
      into.add(claims, std::format("{}-{}", name_of(pod), json::get_string(volume, "name")));
    }
  }
}

/// Claims that are generated from a template have their names in the pod's status.
void read_resource_claims(const json::Value& pod, Collector& into) {
  constexpr std::string_view resource = "resourceclaims";
  constexpr std::string_view key = "resourceClaimName";
  std::map<std::string_view, std::string_view> generated;
  for (const json::Value& status : json::items_of(pod, "status", "resourceClaimStatuses"))
    generated.emplace(json::get_string(status, "name"), json::get_string(status, key));
  for (const json::Value& claim : json::items_of(pod, "spec", "resourceClaims")) {
    const std::string_view named = json::get_string(claim, key);
    into.add(resource, named.empty() ? generated[json::get_string(claim, "name")] : named);
  }
  into.add(resource, json::get_string(pod, "status", "extendedResourceClaimStatus", key));
}

}  // namespace

std::vector<PodReference> references_of(const json::Value& pod) {
  Collector into;
  if (const json::Array* pulls = json::get_array(pod, "spec", "imagePullSecrets")) {
    for (const json::Value& pull : *pulls) into.add(secrets, json::get_string(pull, "name"));
  }
  for (std::string_view list : {"containers", "initContainers", "ephemeralContainers"}) {
    const json::Array* containers = json::get_array(pod, "spec", list);
    if (!containers) continue;
    for (const json::Value& container : *containers) {
      into.read_each(json::get_array(container, "env"), variable_fields);
      into.read_each(json::get_array(container, "envFrom"), variables_fields);
    }
  }
  read_volumes(pod, into);
  read_resource_claims(pod, into);
  return into.take();
}

std::string_view first_api_reference(const json::Value& pod) {
  if (!json::get_string(pod, "spec", "serviceAccountName").empty()) return "serviceaccounts";
  const std::vector<PodReference> references = references_of(pod);
  for (const std::string_view resource : {"secrets", "configmaps"}) {
    if (std::ranges::contains(references, resource, &PodReference::resource)) return resource;
  }
  if (!json::items_of(pod, "spec", "resourceClaims").empty()) return "resourceclaims";
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (const std::string_view found = meaning_of(volume, volume_references); !found.empty())
      return found;
    for (const json::Value& source : json::items_of(volume, "projected", "sources")) {
      if (const std::string_view found = meaning_of(source, projected_references); !found.empty())
        return found;
    }
  }
  return {};
}

}  // namespace tripod::kube
