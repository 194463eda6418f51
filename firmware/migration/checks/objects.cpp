#include <algorithm>
#include <format>

#include "firmware/apiserver/kinds/rows.h"
#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_files.h"
#include "firmware/kube/validation/unsupported.h"
#include "firmware/migration/checks/checks.h"
#include "firmware/migration/objects/charts.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/check.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::migration {
namespace {

class ObjectChecker {
 public:
  ObjectChecker(std::size_t index, const Source& source, Findings& findings)
      : source_(source),
        findings_(findings),
        object_(source.objects[index]),
        classification_(source.classifications[index]),
        subject_(source.subject(index)),
        kind_(group_kind_of(object_)) {}

  void check() {
    if (is_made_by_workload(object_) || is_release_secret(object_)) return;
    if (!classification_.is_left_out()) check_api();
    if (!defined_kind(object_).empty()) return;
    if (classification_.is_left_out()) return check_left_out();

    findings_.add(recognize_object(object_), subject_);
    for (const std::string_view component : classification_.reinstalls) add("reinstall", component);
    for (const ChartReference& chart : installed_charts(object_))
      findings_.add(recognize(&Dependency::charts, chart.sign()), subject_);
    if (!kube::annotation(object_, "kubernetes.io/config.mirror").empty()) add("static-pod");
    if (kind_ == "Secret") return check_secret();
    if (kind_ == "Endpoints" || kind_ == "EndpointSlice.discovery.k8s.io") return check_endpoints();
    if (kind_ == "PersistentVolume") return;  // check_claims() has it
    if (kind_ == "NetworkPolicy.networking.k8s.io") check_policy();
    const std::string_view external_name = json::get_string(object_, "spec", "externalName");
    if (source_.objects.is_node(external_name) ||
        source_.objects.is_node(cut(external_name, '.').first))
      add("host-programs", external_name);
    check_traefik_route();
    check_references();
    check_written_fields();
    if (const json::Value* pod = pod_of(object_)) check_unsaved_in_pod(*pod);
  }

 private:
  void add(std::string_view id, std::string_view detail = {}) {
    findings_.add(id, subject_, detail);
  }

  void check_left_out() {
    if (classification_.origin == Origin::cluster) {
      if (kind_ == "Namespace" && !source_.is_of_manifests) check_namespace_labels();
      return;
    }
    const auto rows = dependencies();
    const auto row = std::ranges::find(rows, classification_.component, &Dependency::name);
    CHECK(row != rows.end());
    if (row->id == "helm-chart") {
      for (const ChartReference& chart : installed_charts(object_)) {
        const Dependency* installed = recognize(&Dependency::charts, chart.sign());
        if (source_.is_of_manifests) findings_.add(installed, subject_);
        if (installed != nullptr && installed->origin == Origin::component) return;
      }
      if (source_.is_of_manifests) check_written_fields();
    }
    add(row->id);
    if (recognize_object(object_) == &dependency("snapshots")) add("snapshots");
    if (row->id == "local-path") check_local_path_config();
    if (row->id == "buckets") findings_.not_saved.insert(subject_.remark("its buckets"));
  }

  void check_namespace_labels() {
    const json::Object* labels = json::get_object(object_, "metadata", "labels");
    if (labels == nullptr) return;
    for (const auto& [key, value] : *labels) {
      if (!matches_any("kubernetes.io/metadata.name *fluxcd.io/* *cattle.io/*", key))
        add("namespace-labels",
            std::format("{}={}", std::string_view(key), json::as_string(value)));
    }
  }

  void check_local_path_config() {
    const auto config = json::parse(json::get_string(object_, "data", "config.json"));
    if (!config) return;
    for (const json::Value& node : json::items_of(*config, "nodePathMap")) {
      for (const json::Value& each : json::items_of(node, "paths")) {
        const std::string_view path = json::as_string(each);
        if (recognize(&Dependency::host_paths, path) != &dependency("distribution-folder"))
          add("local-path-folder", path);
      }
    }
  }

  void check_api() {
    const kube::GroupVersionKind kind = kube::kind_of(object_);
    if (kind.group.empty() && kind.version != "v1") return;  // the file of another tool
    bool is_built_in = kind.group == "extensions";
    bool is_served = false;
    for (const apiserver::Resource& row : apiserver::kinds::all_rows()) {
      is_built_in = is_built_in || row.kind.group == kind.group;
      is_served = is_served || (row.served && row.kind == kind);
    }
    if (is_built_in && !is_served) add("api-version", json::get_string(object_, "apiVersion"));
    if (!is_served) return;
    for (const std::string& warning : kube::unsupported_fields(kind, object_))
      add("unsupported-field", warning);
  }

  void check_secret() {
    for (const std::string_view field : {"data", "stringData"}) {
      const json::Object* values = json::get_object(object_, field);
      if (values == nullptr) continue;
      for (const auto& each : *values) {
        const std::string_view value = json::as_string(each.value());
        check_addresses(field == "data" ? from_base64(value).value_or("") : std::string(value),
                        subject_, source_, findings_);
      }
    }
  }

  /// Only addresses without a target were written by hand.
  void check_endpoints() {
    if (kube::controller_of(object_)) return;
    const auto check_address = [&](const json::Value& endpoint, std::string_view address) {
      if (json::find(endpoint, "targetRef") != nullptr) return;
      if (source_.objects.is_node(address)) return add("host-programs", address);
      check_addresses(address, subject_, source_, findings_);
    };
    for (const json::Value& subset : json::items_of(object_, "subsets")) {
      for (const json::Value& each : json::items_of(subset, "addresses"))
        check_address(each, json::get_string(each, "ip"));
    }
    for (const json::Value& each : json::items_of(object_, "endpoints")) {
      for (const json::Value& address : json::items_of(each, "addresses"))
        check_address(each, json::as_string(address));
    }
  }

  void check_traefik_route() {
    const auto check_entry_point = [&](std::string_view name) {
      if (!matches_any("web websecure", name))
        add("traefik-options", std::format("entry point {}", name));
    };
    std::ranges::for_each(
        words_of(kube::annotation(object_, "traefik.ingress.kubernetes.io/router.entrypoints"),
                 "-_"),
        check_entry_point);
    // k3s's own route to the dashboard is on an entry point that its Service does not expose.
    if (!kind_.contains(".traefik.") || release_of(object_) == "kube-system/traefik") return;
    for (const json::Value& name : json::items_of(object_, "spec", "entryPoints"))
      check_entry_point(json::as_string(name));
    if (json::find(object_, "spec", "plugin") != nullptr) add("traefik-options", "a plugin");
    for (const json::Value& route : json::items_of(object_, "spec", "routes")) {
      for (const std::string_view matcher : split(json::get_string(route, "match"), ')')) {
        if (matches_any("*Host(*,* *Path(*`,* *PathPrefix(*`,*", matcher))
          add("traefik-2", "match");
      }
      for (const json::Value& service : json::items_of(route, "services")) {
        if (json::get_string(service, "name") == "api@internal")
          add("traefik-options", "the dashboard");
      }
    }
  }

  void check_policy() {
    const auto names = [](const json::Value* selector, std::string_view word) {
      return selector != nullptr && json::serialize(*selector).contains(word);
    };
    for (const json::Value& rule : json::items_of(object_, "spec", "ingress")) {
      bool admits_old = false;
      bool admits_new = false;
      for (const json::Value& peer : json::items_of(rule, "from")) {
        const json::Value* pods = json::find(peer, "podSelector");
        const json::Value* namespaces = json::find(peer, "namespaceSelector");
        if (!json::equal_semantic(pods, nullptr) && !names(pods, "traefik")) continue;
        admits_old = admits_old || names(namespaces, "kube-system") || names(pods, "kube-system");
        admits_new = admits_new || names(namespaces, "\"ingress\"");
      }
      if (admits_old && !admits_new) add("traefik-namespace");
    }
  }

  void check_references() {
    const auto check_reference = [&](std::string_view kind, const json::Value& reference) {
      std::string_view name_space = json::get_string(reference, "namespace");
      if (name_space.empty()) name_space = kube::namespace_of(object_);
      const auto index = source_.objects.index_of(
          object_id(kind, name_space, json::get_string(reference, "name")));
      if (!index) return;
      const Classification& target = source_.classifications[*index];
      if (target.origin == Origin::component || !target.reinstalls.empty())
        add("dangling", source_.subject(*index).name);
    };
    for (const json::Value& each : json::items_of(object_, "spec", "dependsOn"))
      check_reference(kind_, each);
    for (const json::Value& route : json::items_of(object_, "spec", "routes")) {
      for (const json::Value& each : json::items_of(route, "services"))
        check_reference("Service", each);
    }
    for (const json::Value& rule : json::items_of(object_, "spec", "rules")) {
      for (const json::Value& each : json::items_of(rule, "backendRefs"))
        check_reference("Service", each);
      for (const json::Value& path : json::items_of(rule, "http", "paths")) {
        if (const json::Value* service = json::find(path, "backend", "service"))
          check_reference("Service", *service);
      }
    }
  }

  void check_unsaved_in_pod(const json::Value& pod) {
    if (std::ranges::contains(findings_.rows_of(subject_), &dependency("local-images")))
      findings_.not_saved.insert(subject_.remark("an image that only the old nodes have"));
    std::map<std::string_view, const json::Value*> volumes;
    for (const json::Value& volume : json::items_of(pod, "spec", "volumes"))
      volumes.emplace(json::get_string(volume, "name"), &volume);
    std::set<std::string_view> empty_dirs;
    for (const json::Value& container : json::items_of(pod, "spec", "containers")) {
      for (const json::Value& mount : json::items_of(container, "volumeMounts")) {
        const auto found = volumes.find(json::get_string(mount, "name"));
        if (found == volumes.end() || json::get_bool(mount, "readOnly")) continue;
        const json::Value& volume = *found->second;
        const std::string_view path = json::get_string(mount, "mountPath");
        if (json::find(volume, "emptyDir") != nullptr && !kube::is_scratch_path(path) &&
            json::get_string(volume, "emptyDir", "medium").empty())
          empty_dirs.insert(path);
        if (json::get_string(volume, "hostPath", "path") != "/") continue;
        add("host-path", "/");
        findings_.not_saved.insert(subject_.remark("the host path /"));
      }
    }
    if (!empty_dirs.empty() && !kind_.ends_with("Job.batch"))
      findings_.not_saved.insert(subject_.remark("emptyDir at " + join(empty_dirs, ", ")));
  }

  void check_written_fields() {
    json::Value written = object_;
    json::erase(written, {"status"});
    json::erase(written, {"metadata", "name"});
    if (!source_.is_of_manifests) {
      for (const std::string_view assigned : {"clusterIP", "clusterIPs", "nodeName"})
        json::erase(written, {"spec", assigned});
    }
    if (kind_ == "StorageClass.storage.k8s.io") json::erase(written, {"parameters"});
    // In a cluster, the objects of a release show what its values have made.
    if (source_.is_of_manifests || installed_charts(object_).empty())
      check_field({}, written, subject_, source_, findings_);
  }

  const Source& source_;
  Findings& findings_;
  const json::Value& object_;
  const Classification& classification_;
  Subject subject_;
  std::string kind_;
};

}  // namespace

void check_objects(const Source& source, Findings& findings) {
  for (std::size_t i = 0; i < source.objects.size(); ++i)
    ObjectChecker(i, source, findings).check();
}

}  // namespace tripod::migration
