#include "firmware/apiserver/auth/node_authorizer.h"

#include <format>
#include <optional>

#include "firmware/apiserver/auth/rules.h"
#include "firmware/kube/address_leases.h"
#include "firmware/kube/bootstrap/token.h"
#include "firmware/kube/match/selector.h"

namespace tripod::apiserver {

namespace {

struct Asked {
  std::string_view node;
  const RequestInfo& info;
  const NodeGraph& graph;
};

/// Why not, which may be empty; nothing: it may.
using Objection = std::optional<std::string>;

Objection any(const Asked&) {
  return std::nullopt;
}

Objection unless(bool holds, std::string_view why) {
  return holds ? std::nullopt : Objection(why);
}

Objection unrelated(const Asked& asked) {
  return std::format("no relationship found between node '{}' and this object", asked.node);
}

/// An object that a pod of the node uses; by its name, in one namespace. Never a bootstrap token:
/// boards become members by it.
Objection used(const Asked& asked) {
  const RequestInfo& info = asked.info;
  if (info.name_space.empty()) return "can only read namespaced object of this type";
  if (info.name.empty()) return "No Object name found";
  const bool is_token = info.resource == "secrets" && info.name_space == "kube-system" &&
                        info.name.starts_with(kube::token_secret_prefix);
  if (!is_token && asked.graph.relates(asked.node, info.resource, info.name_space, info.name))
    return std::nullopt;
  return unrelated(asked);
}

/// A cluster-scoped object that a pod of the node uses, or that names the node.
Objection related(const Asked& asked) {
  if (asked.info.name.empty()) return "No Object name found";
  const bool relates = asked.graph.relates(asked.node, asked.info.resource, {}, asked.info.name);
  return relates ? std::nullopt : unrelated(asked);
}

Objection own_node(const Asked& asked) {
  if (asked.info.name == asked.node) return std::nullopt;
  return std::format("node '{}' cannot read {}, only its own Node object", asked.node,
                     asked.info.name.empty() ? "all nodes" : std::format("'{}'", asked.info.name));
}

Objection own_changes(const Asked& asked) {
  return unless(asked.info.name == asked.node, {});
}

/// An object that has the node's name. Of one that is made the name is not known yet.
bool is_own_named(const Asked& asked) {
  return asked.info.verb == "create" || asked.info.name == asked.node;
}

Objection own_csi_node(const Asked& asked) {
  return unless(is_own_named(asked),
                "can only access CSINode with the same name as the requesting node");
}

Objection own_lease(const Asked& asked) {
  if (asked.info.name_space != "kube-node-lease")
    return "can only access leases in the \"kube-node-lease\" system namespace";
  return unless(is_own_named(asked),
                "can only access node lease with the same name as the requesting node");
}

/// Which node holds the address of a LoadBalancer Service.
Objection address_lease(const Asked& asked) {
  const RequestInfo& info = asked.info;
  if (info.verb == "update") return unless(kube::is_address_lease(info.name_space, info.name), {});
  return unless(info.name_space == kube::address_lease_namespace &&
                    info.query.get("labelSelector") == kube::address_lease_label,
                {});
}

bool selects_own(const Asked& asked) {
  const auto selector = kube::FieldSelector::parse(asked.info.query.get("fieldSelector"));
  return selector && selector->exact("spec.nodeName") == asked.node;
}

/// The pods bound to the node: all at once by a field selector, or one by its name.
Objection own_pods(const Asked& asked) {
  const bool one = asked.info.verb == "get" || !asked.info.name.empty();
  if (asked.info.verb != "get" && selects_own(asked)) return std::nullopt;
  return one ? used(asked) : "can only list/watch pods with spec.nodeName field selector";
}

/// What its devices offer, all at once.
Objection own_slices(const Asked& asked) {
  return unless(selects_own(asked),
                "can only list/watch/deletecollection resourceslices with nodeName field selector");
}

Objection own_certificate_requests(const Asked& asked) {
  return unless(selects_own(asked),
                "can only list/watch podcertificaterequests with nodeName field selector");
}

struct NodeRule {
  Rule rule;
  Objection (*objects)(const Asked&);
};

constexpr NodeRule rules[] = {
    {{read_verbs, "core", "services"}, any},
    {{"get", "core", "endpoints"}, any},
    {{"create update patch", "core events.k8s.io", "events"}, any},
    {{read_verbs, "node.k8s.io", "runtimeclasses"}, any},
    {{read_verbs, "storage.k8s.io", "csidrivers"}, any},
    {{"get", "core", "persistentvolumes"}, related},
    {{"get", "storage.k8s.io", "volumeattachments"}, related},
    {{"get", "resource.k8s.io", "resourceclaims"}, used},
    {{"create get list watch", "certificates.k8s.io", "certificatesigningrequests"}, any},
    {{read_verbs, "certificates.k8s.io", "clustertrustbundles"}, any},
    {{"create", "certificates.k8s.io", "podcertificaterequests"}, any},
    {{"get", "certificates.k8s.io", "podcertificaterequests"}, used},
    {{"list watch", "certificates.k8s.io", "podcertificaterequests"}, own_certificate_requests},
    {{"get create update patch delete", "storage.k8s.io", "csinodes"}, own_csi_node},
    {{"create", "core", "nodes"}, any},
    {{read_verbs, "core", "nodes"}, own_node},
    {{"update patch", "core", "nodes nodes/status"}, own_changes},
    {{"list watch update", "coordination.k8s.io", "leases"}, address_lease},
    {{"get create update patch delete", "coordination.k8s.io", "leases"}, own_lease},
    {{read_verbs, "core", "pods"}, own_pods},
    {{"create delete", "core", "pods"}, any},
    {{"update patch", "core", "pods/status"}, any},
    {{"create", "core", "pods/eviction"}, any},
    {{read_verbs, "core", "secrets configmaps"}, used},
    {{"get", "core", "persistentvolumeclaims"}, used},
    {{"update patch", "core", "persistentvolumeclaims/status"}, used},
    {{"get", "core", "serviceaccounts"}, used},
    {{"create", "core", "serviceaccounts/token"}, used},
    {{"create", "resource.k8s.io", "resourceslices"}, any},
    {{"get update patch delete", "resource.k8s.io", "resourceslices"}, related},
    {{"list watch deletecollection", "resource.k8s.io", "resourceslices"}, own_slices},
    // How a kubelet checks its own callers.
    {{"create", "authentication.k8s.io", "tokenreviews"}, any},
    {{"create", "authorization.k8s.io", "subjectaccessreviews localsubjectaccessreviews"}, any},
};

/// Why a request is refused whose verb or subresource no rule has. The first match counts.
struct Explanation {
  Words verbs;
  Words groups;
  Words resources;  // with any subresource
  std::string_view reason;
};

constexpr std::string_view only_get = "can only get individual resources of this type";
constexpr Explanation explanations[] = {
    {read_verbs, "core", "secrets configmaps", "cannot read subresource"},
    {"*", "core", "secrets configmaps", "can only read resources of this type"},
    {"get", "core", "persistentvolumes persistentvolumeclaims", "cannot get subresource"},
    {"*", "core", "persistentvolumes persistentvolumeclaims", only_get},
    {"get", "storage.k8s.io", "volumeattachments", "cannot get subresource"},
    {"*", "storage.k8s.io", "volumeattachments", only_get},
    {"get", "resource.k8s.io", "resourceclaims", "cannot get subresource"},
    {"*", "resource.k8s.io", "resourceclaims", only_get},
    {"*", "core", "serviceaccounts", "can only create tokens for individual service accounts"},
    {"*", "coordination.k8s.io", "leases",
     "can only get, create, update, patch, or delete a node lease"},
    {"*", "storage.k8s.io", "csinodes", "can only get, create, update, patch, or delete a CSINode"},
};

std::string_view explain(const RequestInfo& info) {
  if (info.group.empty() && info.resource == "persistentvolumeclaims" &&
      info.subresource == "status")
    return "can only get/update/patch this type";
  const std::string_view group = info.group.empty() ? std::string_view("core") : info.group;
  for (const Explanation& each : explanations) {
    if (has_word(each.verbs, info.verb) && has_word(each.groups, group) &&
        has_word(each.resources, info.resource))
      return each.reason;
  }
  return {};
}

}  // namespace

std::string_view node_of(const Identity& identity) {
  constexpr std::string_view prefix = "system:node:";
  if (!identity.user.starts_with(prefix) || !identity.in_group("system:nodes")) return {};
  return std::string_view(identity.user).substr(prefix.size());
}

bool depends_on_pods(const RequestInfo& info) {
  constexpr Words namespaced =
      "pods secrets configmaps persistentvolumeclaims serviceaccounts resourceclaims "
      "podcertificaterequests";
  constexpr Words cluster_scoped = "persistentvolumes volumeattachments resourceslices";
  return info.is_resource && !info.name.empty() &&
         has_word(info.name_space.empty() ? cluster_scoped : namespaced, info.resource);
}

bool may_node(std::string_view node, const RequestInfo& info, const NodeGraph& graph,
              std::string* reason) {
  const Asked asked{node, info, graph};
  std::string why;
  for (const NodeRule& each : rules) {
    if (!each.rule.allows(info)) continue;
    auto objection = each.objects(asked);
    if (!objection) return true;
    why = std::move(*objection);
  }
  if (reason) *reason = why.empty() ? std::string(explain(info)) : std::move(why);
  return false;
}

}  // namespace tripod::apiserver
