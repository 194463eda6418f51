#include "firmware/apiserver/admission/plugins/node_references.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {

namespace {

using Text = std::string_view;

constexpr kube::GroupResource csi_drivers{"storage.k8s.io", "csidrivers"};

/// Kubelets mount these in-tree volume types through CSI drivers.
constexpr std::pair<Text, Text> migrated_drivers[] = {
    {"awsElasticBlockStore", "ebs.csi.aws.com"},
    {"azureDisk", "disk.csi.azure.com"},
    {"azureFile", "file.csi.azure.com"},
    {"cinder", "cinder.csi.openstack.org"},
    {"gcePersistentDisk", "pd.csi.storage.gke.io"},
    {"portworxVolume", "pxd.portworx.com"},
    {"vsphereVolume", "csi.vsphere.vmware.com"},
};

/// `source` is a pod's volume or the spec of a PersistentVolume.
Text driver_in(const json::Value& source) {
  for (const auto& [type, driver] : migrated_drivers)
    if (json::get_object(source, type)) return driver;
  return json::get_string(source, "csi", "driver");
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
