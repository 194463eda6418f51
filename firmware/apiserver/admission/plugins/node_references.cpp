#include "firmware/apiserver/admission/plugins/node_references.h"

#include <algorithm>
#include <format>
#include <set>
#include <span>

#include "firmware/apiserver/auth/node_graph.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {

namespace {

using Text = std::string_view;

constexpr kube::GroupResource csi_drivers{"storage.k8s.io", "csidrivers"};

/// A key of a volume or of a projected source, and what follows from it.
struct Source {
  Text key;
  Text meaning;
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
/// Kubelets mount these in-tree volume types through CSI drivers.
constexpr Source migrated_drivers[] = {
    {"awsElasticBlockStore", "ebs.csi.aws.com"},
    {"azureDisk", "disk.csi.azure.com"},
    {"azureFile", "file.csi.azure.com"},
    {"cinder", "cinder.csi.openstack.org"},
    {"gcePersistentDisk", "pd.csi.storage.gke.io"},
    {"portworxVolume", "pxd.portworx.com"},
    {"vsphereVolume", "csi.vsphere.vmware.com"},
};

Text meaning_of(const json::Value& object, std::span<const Source> sources) {
  for (const Source& source : sources) {
    if (json::get_object(object, source.key)) return source.meaning;
  }
  return {};
}

/// `source` is a pod's volume or the spec of a PersistentVolume.
Text driver_in(const json::Value& source) {
  const Text driver = json::get_string(source, "csi", "driver");
  return driver.empty() ? meaning_of(source, migrated_drivers) : driver;
}

Text driver_of(const json::Value& pod, const json::Value& volume, Cluster& cluster) {
  std::string name(json::get_string(volume, "persistentVolumeClaim", "claimName"));
  if (json::get_object(volume, "ephemeral"))
    name = std::format("{}-{}", kube::name_of(pod), json::get_string(volume, "name"));
  if (name.empty()) return driver_in(volume);
  const json::Value* claim = cluster.find(volume_claims, kube::namespace_of(pod), name);
  const json::Value* bound =
      claim ? cluster.find(volumes, {}, json::get_string(*claim, "spec", "volumeName")) : nullptr;
  const json::Value* spec = bound ? json::find(*bound, "spec") : nullptr;
  return spec ? driver_in(*spec) : Text();
}

}  // namespace

bool is_mirror_pod(const json::Value& pod) {
  return json::find(pod, "metadata", "annotations", "kubernetes.io/config.mirror") != nullptr;
}

std::string_view first_api_reference(const json::Value& pod) {
  if (!json::get_string(pod, "spec", "serviceAccountName").empty()) return "serviceaccounts";
  const std::vector<PodReference> references = references_of(pod);
  for (const Text resource : {"secrets", "configmaps"}) {
    if (std::ranges::contains(references, resource, &PodReference::resource)) return resource;
  }
  if (!json::items_of(pod, "spec", "resourceClaims").empty()) return "resourceclaims";
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (const Text found = meaning_of(volume, volume_references); !found.empty()) return found;
    for (const json::Value& source : json::items_of(volume, "projected", "sources")) {
      if (const Text found = meaning_of(source, projected_references); !found.empty()) return found;
    }
  }
  return {};
}

bool uses_audience(const json::Value& pod, std::string_view audience, Cluster& cluster) {
  const auto names_it = [audience](const json::Value& request) {
    return json::get_string(request, "audience") == audience;
  };
  const auto pod_volumes = json::items_of(pod, "spec", "volumes");
  for (const json::Value& volume : pod_volumes) {
    for (const json::Value& source : json::items_of(volume, "projected", "sources")) {
      const json::Value* token = json::find(source, "serviceAccountToken");
      if (token && names_it(*token)) return true;
    }
  }
  std::set<Text> drivers;
  for (const json::Value& volume : pod_volumes) drivers.insert(driver_of(pod, volume, cluster));
  return std::ranges::any_of(drivers, [&](Text name) {
    const json::Value* driver = cluster.find(csi_drivers, {}, name);
    return driver &&
           std::ranges::any_of(json::items_of(*driver, "spec", "tokenRequests"), names_it);
  });
}

}  // namespace tripod::apiserver::admission
