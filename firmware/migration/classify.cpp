#include "firmware/migration/classify.h"

#include <algorithm>
#include <format>
#include <map>
#include <set>

#include "firmware/kube/object.h"
#include "firmware/migration/dependencies.h"
#include "firmware/migration/objects/charts.h"
#include "firmware/migration/objects/inventory.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/check.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::migration {
namespace {

/// These run beside a component's own containers.
constexpr Patterns sidecar_images = "sig-storage/* k8scsi/* frrouting/frr kube-rbac-proxy";
constexpr Patterns storage_kinds =
    "PersistentVolumeClaim PersistentVolume StorageClass.storage.k8s.io";

/// An entry is empty if the object that was named does not exist.
using Relatives = std::vector<std::optional<std::size_t>>;

/// What one chart has installed.
struct Installation {
  ChartReference chart = {};
  std::vector<std::size_t> members = {};
  int revision = -1;  // of the release, from which `chart` is
};

bool is_component(const Dependency* row) {
  return row != nullptr && row->origin == Origin::component;
}

const Dependency* component_of_any_image(const json::Value& workload) {
  for (const std::string_view image : images_of(workload)) {
    const Dependency* row = recognize(&Dependency::images, image);
    if (is_component(row)) return row;
  }
  return nullptr;
}

/// The CSI driver without which the object has no meaning, or empty.
std::string_view driver_of(const json::Value& object, const Inventory& objects) {
  constexpr std::string_view content_kind = "VolumeSnapshotContent.snapshot.storage.k8s.io";
  const std::string kind = group_kind_of(object);
  if (kind == "CSIDriver.storage.k8s.io") return kube::name_of(object);
  if (kind == "VolumeSnapshotClass.snapshot.storage.k8s.io")
    return json::get_string(object, "driver");
  if (kind == content_kind) return json::get_string(object, "spec", "driver");
  if (kind != "VolumeSnapshot.snapshot.storage.k8s.io") return {};
  const std::string_view content =
      json::get_string(object, "status", "boundVolumeSnapshotContentName");
  return json::get_string(objects.get(content_kind, "", content), "spec", "driver");
}

/// Null if no row names the object, its driver or all its images.
const Dependency* left_out_by_signs(const json::Value& object, const Inventory& objects) {
  const Dependency* driver = recognize(&Dependency::provisioners, driver_of(object, objects));
  if (is_component(driver)) return driver;
  if (const Dependency* row = recognize_object(object))
    return row->origin == Origin::user ? nullptr : row;

  const bool runs_nothing_else = std::ranges::all_of(images_of(object), [](std::string_view image) {
    return is_component(recognize(&Dependency::images, image)) ||
           matches_path_end(sidecar_images, image);
  });
  return runs_nothing_else ? component_of_any_image(object) : nullptr;
}

/// Whether the user's data or objects may depend on it, whoever has installed it.
bool outlives_its_installer(const json::Value& object) {
  const std::string kind = group_kind_of(object);
  const Dependency* row = recognize_object(object);
  return matches_any(storage_kinds, kind) || kind == "Namespace" || !defined_kind(object).empty() ||
         (kind == "ServiceAccount" && kube::name_of(object) == "default") ||
         (row != nullptr && row->origin == Origin::user && installed_charts(object).empty());
}

class Classifier {
 public:
  explicit Classifier(std::span<const json::Value> objects)
      : objects_(objects), rows_(objects.size()), users_(objects.size()) {}

  std::vector<Classification> run() {
    mark_by_signs();
    for (const auto& [key, installation] : installations()) mark_installation(installation);
    mark_dependents();
    keep_required();
    mark_namespaces();

    std::vector<Classification> result(objects_.size());
    for (std::size_t i = 0; i < objects_.size(); ++i) {
      if (rows_[i] == nullptr) continue;
      CHECK(rows_[i]->origin != Origin::user);
      result[i] = {.origin = rows_[i]->origin, .component = rows_[i]->name};
      if (is_component(rows_[i])) note_reinstalls(i, rows_[i]->name, result);
    }
    // Such a class gets another provisioner. Only that of local-path works as it is written.
    for (const std::size_t index : objects_.of_kind("StorageClass.storage.k8s.io")) {
      const Dependency* row =
          recognize(&Dependency::provisioners, json::get_string(objects_[index], "provisioner"));
      if (is_component(row) && row != &dependency("local-path"))
        note_reinstalls(index, row->name, result);
    }
    return result;
  }

 private:
  void mark_by_signs() {
    for (std::size_t i = 0; i < objects_.size(); ++i) {
      const json::Value& object = objects_[i];
      const Dependency* row = left_out_by_signs(object, objects_);
      const std::string kind = group_kind_of(object);
      if (kind == "PersistentVolumeClaim") continue;
      if (!is_component(row) || (!matches_any(storage_kinds, kind) && kind != "Namespace"))
        rows_[i] = row;
      if (is_made_by_workload(object)) continue;
      if (pod_of(object) != nullptr) workloads_[kube::namespace_of(object)].push_back(i);
      for (const std::string& id : required_ids(object)) {
        if (const auto required = objects_.index_of(id)) users_[*required].emplace_back(i);
      }
    }
    // Only their default bindings tell the accounts of Kubernetes' controllers from a user's.
    for (std::size_t i = 0; i < objects_.size(); ++i) {
      constexpr std::string_view prefix = "system:controller:";
      const std::string_view name = kube::name_of(objects_[i]);
      if (rows_[i] == nullptr || !name.starts_with(prefix)) continue;
      const std::string id = object_id("ServiceAccount", "kube-system", name.substr(prefix.size()));
      if (const auto account = objects_.index_of(id)) rows_[*account] = rows_[i];
    }
  }

  /// An object may be in three: by its release, by its subchart's label, and by Flux or Argo CD.
  std::map<std::string, Installation> installations() const {
    std::map<std::string, Installation> found;
    for (std::size_t i = 0; i < objects_.size(); ++i) {
      const json::Value& object = objects_[i];
      if (is_release_secret(object)) {
        const std::string_view name = kube::label(object, "name");
        ChartReference chart = stored_chart(object).value_or(ChartReference{std::string(name)});
        // Flux may store a release in another namespace than that of its objects.
        if (chart.name_space.empty()) chart.name_space = kube::namespace_of(object);
        Installation& release = found[std::format("release {}/{}", chart.name_space, name)];
        release.members.push_back(i);
        const int revision = to_number<int>(kube::label(object, "version")).value_or(0);
        if (revision > release.revision) {
          release.revision = revision;
          release.chart = std::move(chart);
        }
        continue;
      }
      const std::string release = release_of(object);
      if (!release.empty()) found["release " + release].members.push_back(i);
      if (const auto label = kube::label(object, "helm.sh/chart"); !label.empty()) {
        Installation& labelled = found[std::format(
            "label {} {} {}", label, release, kube::label(object, "app.kubernetes.io/instance"))];
        labelled.members.push_back(i);
        // A label counts only beside a workload, because it is easily copied to other objects.
        if (pod_of(object) != nullptr)
          labelled.chart = {chart_name(label), std::string(kube::namespace_of(object))};
      }
      for (const std::size_t applier : objects_.appliers_of(i))
        found[std::format("applier {}", applier)].members.push_back(i);
      if (const auto charts = installed_charts(object); charts.size() == 1) {
        Installation& applied = found[std::format("applier {}", i)];
        applied.members.push_back(i);
        applied.chart = charts.front();
      }
    }
    return found;
  }

  /// Marks all members, if the chart is a component's and runs nothing but components.
  void mark_installation(const Installation& installation) {
    const std::string sign = installation.chart.sign();
    const Dependency* row = recognize(&Dependency::charts, sign);
    for (const std::size_t member : installation.members) {
      if (pod_of(objects_[member]) == nullptr || is_made_by_workload(objects_[member])) continue;
      const Dependency* running =
          rows_[member] != nullptr ? rows_[member] : component_of_any_image(objects_[member]);
      if (running == nullptr) return;
      // Only the image tells k3s's Traefik from the user's own.
      if (matches_path_end(running->charts, sign)) row = running;
    }
    if (!is_component(row)) return;
    for (const std::size_t member : installation.members) {
      if (rows_[member] == nullptr && !outlives_its_installer(objects_[member]))
        rows_[member] = row;
    }
  }

  Relatives selected_workloads(const json::Value& object, const json::Object* selector) const {
    Relatives selected;
    const auto candidates = workloads_.find(kube::namespace_of(object));
    if (candidates == workloads_.end()) return selected;
    for (const std::size_t workload : candidates->second) {
      if (selects(selector, objects_[workload])) selected.emplace_back(workload);
    }
    return selected;
  }

  /// Those for whose sake the object exists. A Secret that only a component mounts has none,
  /// because it may hold the user's credentials.
  Relatives served_objects(std::size_t index) const {
    const json::Value& object = objects_[index];
    const std::string kind = group_kind_of(object);
    if (matches_any("ConfigMap ServiceAccount *Role.rbac.authorization.k8s.io", kind))
      return users_[index];
    if (kind == "Service")
      return selected_workloads(object, json::get_object(object, "spec", "selector"));
    if (kind == "PodDisruptionBudget.policy")
      return selected_workloads(object,
                                json::get_object(object, "spec", "selector", "matchLabels"));

    Relatives served;
    const auto add = [&](std::string_view other_kind, std::string_view name_space,
                         std::string_view name) {
      if (name_space.empty()) name_space = kube::namespace_of(object);
      served.push_back(objects_.index_of(object_id(other_kind, name_space, name)));
    };
    const auto add_service = [&](const json::Value& parent, std::string_view key) {
      add("Service", json::get_string(parent, key, "service", "namespace"),
          json::get_string(parent, key, "service", "name"));
    };
    if (kind == "Endpoints") add("Service", "", kube::name_of(object));
    if (kind == "EndpointSlice.discovery.k8s.io")
      add("Service", "", kube::label(object, "kubernetes.io/service-name"));
    if (kind == "Secret")
      add("ServiceAccount", "", kube::annotation(object, "kubernetes.io/service-account.name"));
    if (kind == "APIService.apiregistration.k8s.io") add_service(object, "spec");
    for (const json::Value& hook : json::items_of(object, "webhooks"))
      add_service(hook, "clientConfig");
    for (const json::Value& subject : json::items_of(object, "subjects"))
      add(json::get_string(subject, "kind"), json::get_string(subject, "namespace"),
          json::get_string(subject, "name"));
    return served;
  }

  /// Null unless all relatives are parts of components, and no other release has the object.
  const Dependency* common_component(const json::Value& object, const Relatives& relatives) const {
    const std::string release = release_of(object);
    const Dependency* row = nullptr;
    for (const auto& relative : relatives) {
      if (!relative || !is_component(rows_[*relative])) return nullptr;
      if (release.empty() || release == release_of(objects_[*relative])) row = rows_[*relative];
    }
    return row;
  }

  void mark_dependents() {
    std::vector<std::pair<std::size_t, Relatives>> candidates;
    for (std::size_t i = 0; i < objects_.size(); ++i) {
      if (rows_[i] != nullptr || outlives_its_installer(objects_[i])) continue;
      Relatives owners;
      for (const auto& owner : kube::owners_of(objects_[i]))
        owners.push_back(objects_.index_of_uid(owner.uid));
      candidates.emplace_back(i, owners.empty() ? served_objects(i) : std::move(owners));
    }
    for (bool has_changed = true; has_changed;) {
      has_changed = false;
      for (const auto& [index, relatives] : candidates) {
        if (rows_[index] != nullptr) continue;
        rows_[index] = common_component(objects_[index], relatives);
        has_changed = has_changed || rows_[index] != nullptr;
      }
    }
  }

  /// Takes back the parts that the user's objects need, and the rights of such an account.
  void keep_required() {
    std::set<std::size_t> kept;
    const auto is_users = [&](const auto& index) { return index && rows_[*index] == nullptr; };
    const auto is_kept = [&](const auto& index) { return index && kept.contains(*index); };
    for (bool has_changed = true; has_changed;) {
      has_changed = false;
      for (std::size_t i = 0; i < objects_.size(); ++i) {
        if (!is_component(rows_[i])) continue;
        const bool is_binding = json::find(objects_[i], "roleRef") != nullptr;
        if (is_binding ? std::ranges::none_of(served_objects(i), is_kept)
                       : std::ranges::none_of(users_[i], is_users))
          continue;
        rows_[i] = nullptr;
        kept.insert(i);
        has_changed = true;
      }
    }
  }

  void mark_namespaces() {
    std::map<std::string_view, const Dependency*> components;
    std::set<std::string_view> in_use;
    for (std::size_t i = 0; i < objects_.size(); ++i) {
      const std::string_view name_space = kube::namespace_of(objects_[i]);
      if (is_component(rows_[i])) components.emplace(name_space, rows_[i]);
      if (rows_[i] == nullptr && !matches_any("ServiceAccount/*/default", object_id(objects_[i])))
        in_use.insert(name_space);
    }
    for (const auto& [name, row] : components) {
      const auto name_space = objects_.index_of(object_id("Namespace", "", name));
      const auto workloads = workloads_.find(name);
      if (!name_space || rows_[*name_space] != nullptr || in_use.contains(name) ||
          workloads == workloads_.end())
        continue;
      rows_[*name_space] = row;
      if (const auto account = objects_.index_of(object_id("ServiceAccount", name, "default")))
        rows_[*account] = row;
    }
  }

  void note_reinstalls(std::size_t part, std::string_view name,
                       std::vector<Classification>& result) const {
    for (std::vector pending{part}; !pending.empty();) {
      const std::size_t applied = pending.back();
      pending.pop_back();
      for (const std::size_t applier : objects_.appliers_of(applied)) {
        auto& names = result[applier].reinstalls;
        if (rows_[applier] != nullptr || std::ranges::contains(names, name)) continue;
        names.push_back(name);
        // The parent of an Application would turn its automated sync on again.
        if (kube::kind_of(objects_[applier]).group == "argoproj.io") pending.push_back(applier);
      }
    }
  }

  Inventory objects_;
  std::vector<const Dependency*> rows_;  // null for the user's own
  std::vector<Relatives> users_;         // those that have it among their required_ids()
  std::map<std::string_view, std::vector<std::size_t>> workloads_;  // by namespace
};

}  // namespace

std::string Classification::reason() const {
  if (origin == Origin::user) return {};
  if (origin == Origin::cluster) return "it belongs to the old cluster itself";
  return std::format("it is a part of {}", component);
}

std::vector<Classification> classify(std::span<const json::Value> objects) {
  return Classifier(objects).run();
}

}  // namespace tripod::migration
