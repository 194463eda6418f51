#include "firmware/migration/objects/inventory.h"

#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::migration {

Inventory::Inventory(std::span<const json::Value> objects)
    : objects_(objects), appliers_(objects.size()) {
  for (std::size_t i = 0; i < size(); ++i) {
    by_id_.emplace(object_id(objects[i]), i);
    by_uid_.emplace(kube::uid_of(objects[i]), i);
    by_kind_[group_kind_of(objects[i])].push_back(i);
  }
  by_uid_.erase("");
  index_hosts();
  index_appliers();
}

void Inventory::index_hosts() {
  for (const std::size_t node : of_kind("Node")) {
    node_hosts_.insert(kube::name_of(objects_[node]));
    for (const json::Value& address : json::items_of(objects_[node], "status", "addresses"))
      node_hosts_.insert(json::get_string(address, "address"));
  }
  for (const std::size_t index : of_kind("Service")) {
    const json::Value& service = objects_[index];
    if (json::get_object(service, "spec", "selector") == nullptr) continue;
    service_addresses_.insert(json::get_string(service, "spec", "clusterIP"));
    for (const json::Value& each : json::items_of(service, "status", "loadBalancer", "ingress"))
      service_addresses_.insert(json::get_string(each, "ip"));
  }
  // kube-vip's address is on one of the nodes.
  for (const std::size_t pod : of_kind("Pod")) {
    for (const json::Value& container : json::items_of(objects_[pod], "spec", "containers")) {
      if (!repository_of(json::get_string(container, "image")).contains("kube-vip")) continue;
      for (const json::Value& variable : json::items_of(container, "env")) {
        const std::string_view name = json::get_string(variable, "name");
        if (name == "address" || name == "vip_address")
          service_addresses_.insert(json::get_string(variable, "value"));
      }
    }
  }
  node_hosts_.erase("");
  service_addresses_.erase("");
}

void Inventory::index_appliers() {
  const auto link = [&](std::optional<std::size_t> object, std::optional<std::size_t> applier) {
    if (object && applier) appliers_[*object].insert(*applier);
  };
  std::map<std::string_view, std::size_t> applications;
  for (const std::size_t index : of_kind("Application.argoproj.io")) {
    applications.emplace(kube::name_of(objects_[index]), index);
    for (const json::Value& each : json::items_of(objects_[index], "status", "resources")) {
      const kube::GroupKind kind{json::get_string(each, "group"), json::get_string(each, "kind")};
      link(index_of(object_id(kind.to_string(), json::get_string(each, "namespace"),
                              json::get_string(each, "name"))),
           index);
    }
    const auto owner = kube::controller_of(objects_[index]);
    if (owner && owner->kind == "ApplicationSet") link(index, index_of_uid(owner->uid));
  }
  for (std::size_t i = 0; i < size(); ++i) {
    const json::Value& object = objects_[i];
    for (const std::string_view kind :
         {"Kustomization.kustomize.toolkit.fluxcd.io", "HelmRelease.helm.toolkit.fluxcd.io"}) {
      const std::string_view group = cut(kind, '.').second;
      link(i, index_of(object_id(kind, kube::label(object, std::format("{}/namespace", group)),
                                 kube::label(object, std::format("{}/name", group)))));
    }
    const std::string_view tracking = kube::annotation(object, "argocd.argoproj.io/tracking-id");
    const auto application = applications.find(cut(tracking, ':').first);
    if (application != applications.end()) link(i, application->second);
  }
}

std::optional<std::size_t> Inventory::index_of(std::string_view id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? std::nullopt : std::optional(found->second);
}

std::optional<std::size_t> Inventory::index_of_uid(std::string_view uid) const {
  const auto found = by_uid_.find(uid);
  return found == by_uid_.end() ? std::nullopt : std::optional(found->second);
}

const json::Value& Inventory::get(std::string_view group_kind, std::string_view name_space,
                                  std::string_view name) const {
  const auto index = index_of(object_id(group_kind, name_space, name));
  return index ? objects_[*index] : absent_;
}

std::span<const std::size_t> Inventory::of_kind(std::string_view group_kind) const {
  const auto found = by_kind_.find(group_kind);
  if (found == by_kind_.end()) return {};
  return found->second;
}

bool Inventory::is_in_cluster(std::string_view host) const {
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  const std::string name = lower(host);
  const auto labels = split(name, '.');
  if (is_node(name) || is_node(labels[0]) || service_addresses_.contains(name)) return true;
  if (name == "localhost" || name == "127.0.0.1" || name == "::1") return true;
  return labels.size() > 1 &&
         json::get_object(get("Service", labels[1], labels[0]), "spec", "selector") != nullptr;
}

}  // namespace tripod::migration
