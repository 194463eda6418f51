#include <algorithm>
#include <format>

#include "firmware/kubelet/pods/admission.h"
#include "firmware/migration/checks/checks.h"
#include "firmware/migration/objects/volumes.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::migration {
namespace {

/// Boards have these labels, or a workload that moves sets them again.
constexpr Patterns expected_labels =
    "*kubernetes.io/os *kubernetes.io/arch tripod.dev/* *feature.node.kubernetes.io/*";
/// Copies of other fields, and what a server or an agent has recorded.
constexpr Patterns recorded_fields =
    "managedFields ownerReferences kubectl.kubernetes.io/last-applied-configuration "
    "objectset.rio.cattle.io/applied volume.kubernetes.io/selected-node cni.projectcalico.org/* "
    "k8s.v1.cni.cncf.io/network*-status kube-vip.io/vipHost field.cattle.io/publicEndpoints";

class FieldChecker {
 public:
  FieldChecker(const Subject& subject, const Source& source, Findings& findings)
      : subject_(subject), source_(source), findings_(findings) {}

  void check(std::string_view key, const json::Value& value) {
    if (matches_any(recorded_fields, key)) return;
    if (key == "nodeSelectorTerms") check_node_terms(value);
    for (const json::Value& item : json::items_of(value)) check(key, item);
    if (value.is_object()) check_map(key, value);
    if (!json::as_string(value).empty()) check_text(key, json::as_string(value));
  }

 private:
  void check_text(std::string_view key, std::string_view text) {
    if (!is_in_text_ && matches_any("values valuesContent values.yaml patch", key)) {
      if (const auto inner = yaml::parse(text); inner && inner->value.is_object()) {
        is_in_text_ = true;
        check({}, inner->value);
        is_in_text_ = false;
        return;
      }
    }
    const std::string field = std::format("{}={}", key, text);
    for (const Dependency& row : dependencies()) {
      if (matches_any(row.fields, field)) findings_.add(&row, subject_, key);
    }
    check_addresses(text, subject_, source_, findings_);
    if (key == "image" || key == "repository")
      findings_.add(recognize(&Dependency::images, repository_of(text)), subject_);
    if (key == "provisioner") findings_.add(recognize(&Dependency::provisioners, text), subject_);
    if (key == "hostPath") check_host_path(text);
    if (key == "nodeName") check_node_label("kubernetes.io/hostname", text);
    if (key == "runtimeClassName") {
      const json::Value& runtime = source_.objects.get("RuntimeClass.node.k8s.io", "", text);
      if ((runtime.is_null() ? text : json::get_string(runtime, "handler")) != "crun")
        findings_.add("runtime-class", subject_, text);
    }
  }

  void check_map(std::string_view key, const json::Value& map) {
    const json::Value* enabled = json::find(map, "enabled");
    if (enabled != nullptr && *enabled == json::Value(false)) return;
    if (key == "hostPath" && !matches_any("*Device", json::get_string(map, "type")))
      check_host_path(json::get_string(map, "path"));
    if (key == "sysctls") check_sysctl(json::get_string(map, "name"));
    if (const auto share = share_of(map)) {
      const bool ends = source_.objects.is_in_cluster(share->server);
      findings_.add(ends ? "share-in-cluster" : "shares", subject_, share->location);
      findings_.not_saved.insert(subject_.remark(
          ends ? std::format("the share {}, whose server ends with the cluster", share->location)
               : share->not_copied()));
    }
    for (const auto& [name, value] : map.get_object()) {
      if (key == "nodeSelector" && value.is_string())
        check_node_label(name, json::as_string(value));
      check(name, value);
    }
  }

  void check_host_path(std::string_view written) {
    if (written.empty()) return;
    std::vector<std::string_view> folders = split(written, '/');
    std::erase(folders, "");
    const std::string path = "/" + join(folders, "/");
    const Dependency* row = recognize(&Dependency::host_paths, path);
    findings_.add(row, subject_, path);
    const bool is_data = row == nullptr || row == &dependency("second-disk");
    if (is_data) findings_.add("host-path", subject_, path);
    if (is_data || row == &dependency("distribution-folder"))
      findings_.not_saved.insert(subject_.remark("the host path " + path));
  }

  void check_node_label(std::string_view label, std::string_view value) {
    if (matches_any("*hostname metadata.name", label)) {
      if (!value.empty()) findings_.add("node-names", subject_, value);
    } else if (label == "node-role.kubernetes.io/control-plane") {
      if (!value.empty()) findings_.add("control-plane-label", subject_);
    } else if (!matches_any(expected_labels, label)) {
      findings_.add("node-labels", subject_, std::format("{}={}", label, value));
    }
  }

  /// The terms are alternatives, so one that a new board meets is enough.
  void check_node_terms(const json::Value& terms) {
    const auto check_term = [](const json::Value& term, FieldChecker& checker) {
      for (const std::string_view list : {"matchExpressions", "matchFields"}) {
        for (const json::Value& each : json::items_of(term, list)) {
          if (matches_any("NotIn DoesNotExist", json::get_string(each, "operator"))) continue;
          const std::string_view label = json::get_string(each, "key");
          const auto values = json::items_of(each, "values");
          if (values.empty() || std::ranges::contains(values, json::Value(""))) {
            checker.check_node_label(label, {});
            continue;
          }
          for (const json::Value& value : values)
            checker.check_node_label(label, json::as_string(value));
        }
      }
    };
    const auto is_met = [&](const json::Value& term) {
      Findings unmet;
      FieldChecker trial(subject_, source_, unmet);
      check_term(term, trial);
      return unmet.rows_of(subject_).empty();
    };
    if (std::ranges::any_of(json::items_of(terms), is_met)) return;
    for (const json::Value& term : json::items_of(terms)) check_term(term, *this);
  }

  void check_sysctl(std::string_view name) {
    if (name.empty()) return;
    json::Value pod = json::Object();
    json::ensure_array(pod, {"spec", "securityContext", "sysctls"})
        .push_back(json::Object{{"name", name}});
    if (kubelet::refusal_of(pod, {}, nullptr)) findings_.add("sysctls", subject_, name);
  }

  const Subject& subject_;
  const Source& source_;
  Findings& findings_;
  bool is_in_text_ = false;  // in YAML that a string holds
};

}  // namespace

void check_field(std::string_view key, const json::Value& value, const Subject& subject,
                 const Source& source, Findings& findings) {
  FieldChecker(subject, source, findings).check(key, value);
}

void check_addresses(std::string_view text, const Subject& subject, const Source& source,
                     Findings& findings) {
  const bool is_secret = subject.name.starts_with("Secret ");
  // An IPv4 address ends at a colon, and one of IPv6 does not.
  for (const std::string_view joining : {".-", ":"}) {
    for (const std::string_view word : words_of(text, joining)) {
      // A node's name such as "master" or "nas" is too common a word.
      if (word.find_first_of("-0123456789") == std::string_view::npos) continue;
      if (source.objects.is_node(word)) findings.add("node-names", subject, is_secret ? "" : word);
      const auto ip = kube::parse_ip(word);
      if (!ip) continue;
      for (const auto* ranges : {&source.ranges.pods, &source.ranges.services}) {
        for (const kube::Cidr& range : *ranges) {
          if (range.contains(*ip))
            findings.add("old-ranges", subject, is_secret ? "" : range_text(range));
        }
      }
    }
  }
}

}  // namespace tripod::migration
