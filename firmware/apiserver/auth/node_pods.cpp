#include "firmware/apiserver/auth/node_pods.h"

#include <algorithm>

#include "platform/base/check.h"

namespace tripod::apiserver {

namespace {

constexpr kube::GroupResource pods{"", "pods"};
constexpr kube::GroupResource volumes{"", "persistentvolumes"};
constexpr kube::GroupResource attachments{"storage.k8s.io", "volumeattachments"};
constexpr kube::GroupResource slices{"resource.k8s.io", "resourceslices"};
constexpr kube::GroupResource pod_requests{"certificates.k8s.io", "podcertificaterequests"};

std::size_t node_field_of(const Resource& row) {
  const auto found = std::ranges::find(row.fields, "spec.nodeName", &SelectableField::path);
  CHECK(found != row.fields.end());
  return static_cast<std::size_t>(found - row.fields.begin());
}

/// A bound pod gains references only through ephemeral containers and generated claims. Searching
/// its text for their keys spares parsing the pod on every change of its status.
bool may_change_references(const StoredObject& pod) {
  const auto text = pod.json.read();
  return (*text).contains("\"ephemeralContainers\"") || (*text).contains("esourceClaimStatus");
}

}  // namespace

NodePods::NodePods(const Sources& sources)
    : sources_(sources),
      attachments_(graph_, attachments.resource),
      slices_(graph_, slices.resource),
      pod_requests_(graph_, pod_requests.resource),
      node_field_(node_field_of(sources.of(pods)->resource())) {
  sources.of(pods)->set_observer(*this);
  sources.of(volumes)->set_observer(volumes_);
  sources.of(attachments)->set_observer(attachments_);
  sources.of(slices)->set_observer(slices_);
  sources.of(pod_requests)->set_observer(pod_requests_);
}

Task<bool> NodePods::catch_up(std::string resource) const {
  for (const kube::GroupResource* assigned : {&attachments, &slices, &pod_requests}) {
    if (resource == assigned->resource)
      co_return (co_await sources_.catch_up(*assigned)).has_value();
  }
  if (!co_await sources_.catch_up(pods)) co_return false;
  co_return (co_await sources_.catch_up(volumes)).has_value();
}

std::string_view NodePods::node_of(const StoredObject* pod) const {
  return pod ? std::string_view(pod->fields[node_field_]) : std::string_view();
}

void NodePods::on_load(const Cache::Objects& objects) {
  graph_.clear();
  for (const auto& [key, pod] : objects) on_change(pod.get(), nullptr);
}

void NodePods::on_change(const StoredObject* now, const StoredObject* before) {
  if (node_of(now) == node_of(before) &&
      (node_of(now).empty() || (!may_change_references(*now) && !may_change_references(*before))))
    return;
  if (node_of(now).empty()) {
    graph_.remove(before->name_space, before->name);
    return;
  }
  const auto pod = json::parse(*now->json.read());
  CHECK(pod.has_value());
  graph_.put(*pod);
}

void NodePods::Volumes::on_load(const Cache::Objects& objects) {
  graph_.clear_volumes();
  for (const auto& [key, volume] : objects) on_change(volume.get(), nullptr);
}

void NodePods::Volumes::on_change(const StoredObject* now, const StoredObject* before) {
  if (now == nullptr) {
    graph_.remove_volume(before->name);
    return;
  }
  const auto volume = json::parse(*now->json.read());
  CHECK(volume.has_value());
  graph_.put_volume(*volume);
}

void NodePods::Assigned::on_load(const Cache::Objects& objects) {
  graph_.clear_assigned(resource_);
  for (const auto& [key, object] : objects) on_change(object.get(), nullptr);
}

void NodePods::Assigned::on_change(const StoredObject* now, const StoredObject* before) {
  if (now == nullptr) {
    graph_.assign(resource_, before->name_space, before->name, {});
    return;
  }
  const auto object = json::parse(*now->json.read());
  CHECK(object.has_value());
  graph_.assign(resource_, now->name_space, now->name,
                json::get_string(*object, "spec", "nodeName"));
}

}  // namespace tripod::apiserver
