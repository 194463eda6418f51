#include "firmware/apiserver/auth/node_graph.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_references.h"
#include "platform/base/check.h"

namespace tripod::apiserver {

namespace {

constexpr std::string_view secrets = "secrets";
constexpr std::string_view claims = "persistentvolumeclaims";

/// Where a PersistentVolume names secrets that a kubelet needs.
constexpr std::pair<std::string_view, std::string_view> volume_secrets[] = {
    {"cephfs", "secretRef"},         {"cinder", "secretRef"},       {"csi", "nodeExpandSecretRef"},
    {"csi", "nodePublishSecretRef"}, {"csi", "nodeStageSecretRef"}, {"flexVolume", "secretRef"},
    {"iscsi", "secretRef"},          {"rbd", "secretRef"},          {"scaleIO", "secretRef"},
    {"storageos", "secretRef"}};

std::string key_of(std::string_view resource, std::string_view name_space, std::string_view name) {
  return std::format("{}/{}/{}", resource, name_space, name);
}

}  // namespace

std::vector<NodeGraph::User>::iterator NodeGraph::find_user(std::vector<User>& users,
                                                            const Nodes::value_type* node) {
  return std::ranges::lower_bound(users, node, std::less<>(), &User::node);
}

void NodeGraph::use(Pod& pod, const std::string& key) {
  Objects::value_type& object = *objects_.try_emplace(key).first;
  pod.uses.push_back(&object);
  const auto user = find_user(object.second, pod.node);
  if (user != object.second.end() && user->node == pod.node) {
    ++user->pods;
  } else {
    object.second.insert(user, {pod.node, 1});
  }
}

void NodeGraph::put(const json::Value& pod) {
  const std::string_view name_space = kube::namespace_of(pod);
  remove(name_space, kube::name_of(pod));
  const std::string_view node = json::get_string(pod, "spec", "nodeName");
  if (node.empty()) return;
  Nodes::value_type& on = *nodes_.try_emplace(std::string(node), 0).first;
  ++on.second;
  Pod& known = pods_[kube::key_of(pod)];
  known.node = &on;
  // A kubelet makes mirror pods itself: they must not give it anything.
  if (!kube::annotation(pod, "kubernetes.io/config.mirror").empty()) return;
  std::set<std::string> keys;
  if (const auto account = json::get_string(pod, "spec", "serviceAccountName"); !account.empty()) {
    keys.insert(key_of("serviceaccounts", name_space, account));
  }
  for (const kube::PodReference& reference : kube::references_of(pod)) {
    keys.insert(key_of(reference.resource, name_space, reference.name));
  }
  known.uses.reserve(keys.size());
  for (const std::string& key : keys) use(known, key);
}

void NodeGraph::remove(std::string_view name_space, std::string_view name) {
  const auto found = pods_.find(std::format("{}/{}", name_space, name));
  if (found == pods_.end()) return;
  const Pod& pod = found->second;
  for (Objects::value_type* object : pod.uses) {
    std::vector<User>& users = object->second;
    const auto user = find_user(users, pod.node);
    CHECK(user != users.end() && user->node == pod.node);
    if (--user->pods == 0) users.erase(user);
    if (users.empty()) objects_.erase(objects_.find(object->first));
  }
  if (--pod.node->second == 0) nodes_.erase(nodes_.find(pod.node->first));
  pods_.erase(found);
}

void NodeGraph::clear() {
  pods_.clear();
  objects_.clear();
  nodes_.clear();
}

void NodeGraph::put_volume(const json::Value& volume) {
  remove_volume(kube::name_of(volume));
  const json::Value* claim = json::find(volume, "spec", "claimRef");
  if (!claim) return;
  const std::string_view home = json::get_string(*claim, "namespace");
  Volume& known = volumes_[std::string(kube::name_of(volume))];
  known.claim = key_of(claims, home, json::get_string(*claim, "name"));
  const auto add = [&](std::string_view name_space, std::string_view name) {
    if (!name.empty())
      known.secrets.push_back(key_of(secrets, name_space.empty() ? home : name_space, name));
  };
  for (const auto& [source, reference] : volume_secrets) {
    if (const json::Value* found = json::find(volume, "spec", source, reference))
      add(json::get_string(*found, "namespace"), json::get_string(*found, "name"));
  }
  add(json::get_string(volume, "spec", "azureFile", "secretNamespace"),
      json::get_string(volume, "spec", "azureFile", "secretName"));
}

void NodeGraph::assign(std::string_view resource, std::string_view name_space,
                       std::string_view name, std::string_view node) {
  if (node.empty()) {
    assigned_.erase(key_of(resource, name_space, name));
  } else {
    assigned_.insert_or_assign(key_of(resource, name_space, name), std::string(node));
  }
}

void NodeGraph::clear_assigned(std::string_view resource) {
  const std::string prefix = std::format("{}/", resource);
  std::erase_if(assigned_, [&](const auto& entry) { return entry.first.starts_with(prefix); });
}

bool NodeGraph::is_used(std::string_view node, std::string_view key) const {
  const auto on = nodes_.find(node);
  const auto object = objects_.find(key);
  if (on == nodes_.end() || object == objects_.end()) return false;
  const auto& users = object->second;
  const auto user = std::ranges::lower_bound(users, &*on, std::less<>(), &User::node);
  return user != users.end() && user->node == &*on;
}

bool NodeGraph::relates(std::string_view node, std::string_view resource,
                        std::string_view name_space, std::string_view name) const {
  if (resource == "pods") {
    const auto pod = pods_.find(std::format("{}/{}", name_space, name));
    return pod != pods_.end() && pod->second.node->first == node;
  }
  if (resource == "persistentvolumes") {
    const auto volume = volumes_.find(name);
    return volume != volumes_.end() && is_used(node, volume->second.claim);
  }
  const std::string key = key_of(resource, name_space, name);
  if (const auto found = assigned_.find(key); found != assigned_.end())
    return found->second == node;
  return is_used(node, key) || std::ranges::any_of(volumes_, [&](const auto& volume) {
           return std::ranges::contains(volume.second.secrets, key) &&
                  is_used(node, volume.second.claim);
         });
}

}  // namespace tripod::apiserver
