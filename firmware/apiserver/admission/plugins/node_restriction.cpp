// What a kubelet may write, as Kubernetes' NodeRestriction has it: its own Node without taints and
// foreign labels, its own Lease, mirror pods on itself that use nothing, and nobody else's pods.
// Others pass.

#include <algorithm>
#include <format>
#include <set>
#include <span>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/auth/node_authorizer.h"
#include "firmware/kube/address_leases.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver::admission {

namespace {

using Text = std::string_view;

/// Labels under kubernetes.io and k8s.io that a kubelet may set on its Node.
constexpr Text kubelet_labels[] = {
    "beta.kubernetes.io/arch",
    "beta.kubernetes.io/instance-type",
    "beta.kubernetes.io/os",
    "failure-domain.beta.kubernetes.io/region",
    "failure-domain.beta.kubernetes.io/zone",
    "kubernetes.io/arch",
    "kubernetes.io/hostname",
    "kubernetes.io/os",
    "node.kubernetes.io/instance-type",
    "topology.kubernetes.io/region",
    "topology.kubernetes.io/zone",
};
constexpr Text kubelet_domains[] = {"kubelet.kubernetes.io", "node.kubernetes.io"};
constexpr Text kubernetes_domains[] = {"kubernetes.io", "k8s.io"};
constexpr Text restricted_domains[] = {"node-restriction.kubernetes.io"};

/// The label's prefix is one of the domains, or below one.
bool is_under(Text label, std::span<const Text> domains) {
  const std::size_t slash = label.find('/');
  if (slash == label.npos) return false;
  const Text prefix = label.substr(0, slash);
  return std::ranges::any_of(domains, [&](Text domain) {
    return prefix == domain ||
           (prefix.ends_with(domain) && prefix[prefix.size() - domain.size() - 1] == '.');
  });
}

bool may_set_label(Text label) {
  if (is_under(label, restricted_domains)) return false;
  return !is_under(label, kubernetes_domains) || is_under(label, kubelet_domains) ||
         std::ranges::find(kubelet_labels, label) != std::end(kubelet_labels);
}

/// Those labels that differ and are not a kubelet's to set, comma-separated.
std::string foreign_labels(const json::Value* before, const json::Value* now) {
  static const json::Object none;
  const auto labels_of = [](const json::Value* node) -> const json::Object& {
    const json::Object* labels = node ? json::get_object(*node, "metadata", "labels") : nullptr;
    return labels ? *labels : none;
  };
  std::set<std::string> found;
  const auto compare = [&](const json::Object& left, const json::Object& right) {
    for (const auto& [label, value] : left) {
      const json::Value* other = right.if_contains(label);
      if (other && json::equal(*other, value)) continue;
      if (!may_set_label(label)) found.emplace(label);
    }
  };
  compare(labels_of(before), labels_of(now));
  compare(labels_of(now), labels_of(before));
  return join(found, ", ");
}

/// A kubelet's write under judgement.
struct Attempt {
  Text node;
  const Resource& resource;
  const json::Value& object;

  std::unexpected<kube::StatusError> refuse(Text why) const {
    return std::unexpected(
        kube::errors::forbidden(resource.group_resource(), kube::name_of(object), why));
  }
};

kube::Outcome<> check_own_node(const Attempt& attempt) {
  const Text name = kube::name_of(attempt.object);
  if (name == attempt.node) return {};
  return attempt.refuse(std::format("node {} is not allowed to modify node {}",
                                    kube::go_quote(attempt.node), kube::go_quote(name)));
}

kube::Outcome<> check_new_node(const Attempt& attempt) {
  TRY(check_own_node(attempt));
  const json::Array* owners = json::get_array(attempt.object, "metadata", "ownerReferences");
  if (owners && !owners->empty()) {
    return attempt.refuse(std::format("node {} is not allowed to modify ownerReferences",
                                      kube::go_quote(attempt.node)));
  }
  const std::string labels = foreign_labels(nullptr, &attempt.object);
  if (labels.empty()) return {};
  return attempt.refuse(std::format("node {} is not allowed to set the following labels: {}",
                                    kube::go_quote(attempt.node), labels));
}

kube::Outcome<> check_new_lease(const Attempt& attempt) {
  if (kube::namespace_of(attempt.object) != "kube-node-lease") {
    return attempt.refuse("can only access leases in the \"kube-node-lease\" system namespace");
  }
  if (kube::name_of(attempt.object) != attempt.node) {
    return attempt.refuse("can only access node lease with the same name as the requesting node");
  }
  return {};
}

kube::Outcome<> check_lease(const Attempt& attempt) {
  const bool is_of_address =
      kube::is_address_lease(kube::namespace_of(attempt.object), kube::name_of(attempt.object));
  return is_of_address ? kube::Outcome<>() : check_new_lease(attempt);
}

kube::Outcome<> check_csi_node(const Attempt& attempt) {
  if (kube::name_of(attempt.object) == attempt.node) return {};
  return attempt.refuse("can only access CSINode with the same name as the requesting node");
}

/// Else a controller whose selector it matches would count it among its own, and end others for it.
bool belongs_to_node(const Attempt& attempt) {
  const json::Array* owners = json::get_array(attempt.object, "metadata", "ownerReferences");
  if (!owners || owners->size() != 1) return false;
  const json::Value& owner = (*owners)[0];
  return json::get_string(owner, "apiVersion") == "v1" &&
         json::get_string(owner, "kind") == "Node" &&
         json::get_string(owner, "name") == attempt.node && json::get_bool(owner, "controller");
}

kube::Outcome<> check_new_pod(const Attempt& attempt) {
  const std::string node = kube::go_quote(attempt.node);
  if (kube::annotation(attempt.object, "kubernetes.io/config.mirror").empty()) {
    return attempt.refuse(std::format(
        "pod does not have \"kubernetes.io/config.mirror\" annotation, node {} can only create "
        "mirror pods",
        node));
  }
  if (json::get_string(attempt.object, "spec", "nodeName") != attempt.node) {
    return attempt.refuse(
        std::format("node {} can only create pods with spec.nodeName set to itself", node));
  }
  if (!belongs_to_node(attempt)) {
    return attempt.refuse(
        std::format("node {} can only create pods with an owner reference set to itself", node));
  }
  if (!json::get_string(attempt.object, "spec", "serviceAccountName").empty()) {
    return attempt.refuse(
        std::format("node {} can not create pods that reference a service account", node));
  }
  const std::vector<PodReference> references = references_of(attempt.object);
  if (references.empty()) return {};
  return attempt.refuse(std::format("node {} can not create pods that reference {}", node,
                                    references.front().resource));
}

kube::Outcome<> check_own_pod(const Attempt& attempt) {
  if (json::get_string(attempt.object, "spec", "nodeName") == attempt.node) return {};
  return attempt.refuse(
      std::format("node {} can only delete, evict or update the status of pods with spec.nodeName "
                  "set to itself",
                  kube::go_quote(attempt.node)));
}

struct Check {
  Text kind;
  kube::Outcome<> (*creates)(const Attempt&);
  kube::Outcome<> (*touches)(const Attempt&);
};

constexpr Check checks[] = {
    {"Node", check_new_node, check_own_node},
    {"Pod", check_new_pod, check_own_pod},
    {"Lease", check_new_lease, check_lease},
    {"CSINode", check_csi_node, check_csi_node},
};

kube::Outcome<> run(kube::Outcome<> (*Check::*which)(const Attempt&), const Write& write,
                    const json::Value& object) {
  const Text node = node_of(write.context.user);
  if (node.empty()) return {};
  for (const Check& check : checks) {
    if (check.kind == write.row.kind.kind) return (check.*which)({node, write.row, object});
  }
  return {};
}

}  // namespace

kube::Outcome<> check_node_touches(Write& write) {
  return write.old ? run(&Check::touches, write, *write.old) : kube::Outcome<>();
}

kube::Outcome<> check_node_creates(Write& write) {
  return write.old ? kube::Outcome<>() : run(&Check::creates, write, write.object);
}

kube::Outcome<> check_node_changes(Write& write) {
  const std::string node = kube::go_quote(node_of(write.context.user));
  if (!write.old || node.size() == 2) return {};
  const auto changes = [&](Text part, Text key) {
    return !json::equal_semantic(json::find(*write.old, part, key),
                                 json::find(write.object, part, key));
  };
  if (write.row.kind.kind == "Pod" && changes("metadata", "labels"))
    return write.refuse(std::format("node {} cannot update labels through pod status", node));
  if (write.row.kind.kind != "Node") return {};
  // An owner that is not there would have the Node collected, and made anew without its taints.
  if (changes("metadata", "ownerReferences"))
    return write.refuse(std::format("node {} is not allowed to modify ownerReferences", node));
  if (changes("spec", "taints"))
    return write.refuse(std::format("node {} is not allowed to modify taints", node));
  const std::string labels = foreign_labels(write.old, &write.object);
  if (labels.empty()) return {};
  return write.refuse(std::format("is not allowed to modify labels: {}", labels));
}

}  // namespace tripod::apiserver::admission
