// What a kubelet may write, as Kubernetes' NodeRestriction has it: its own Node without taints and
// foreign labels, its own Lease, CSINode, ResourceSlices and certificate requests, mirror pods on
// itself that use nothing, the status, tokens and certificates of its own pods, and the size of
// their claims. Others pass.

#include <algorithm>
#include <format>
#include <set>
#include <span>

#include "firmware/apiserver/admission/plugins/node_references.h"
#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/apiserver/auth/node_authorizer.h"
#include "firmware/kube/address_leases.h"
#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_references.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"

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

bool changes(const Write& write, json::Path path) {
  return !json::equal_semantic(json::find(*write.old, path), json::find(write.object, path));
}

/// "node "n1" " and `what`.
std::unexpected<kube::StatusError> refuse(const Write& write, Text node, Text what) {
  return write.refuse(std::format("node {} {}", kube::go_quote(node), what));
}

/// The object as it is stored, or else as it is asked for.
const json::Value& subject_of(const Write& write) {
  return write.old ? *write.old : write.object;
}

bool is_on(const json::Value& object, Text node) {
  return json::get_string(object, "spec", "nodeName") == node;
}

// Nodes

kube::Outcome<> check_own_node(Write& write, Text node) {
  if (write.object_name() == node) return {};
  return refuse(
      write, node,
      std::format("is not allowed to modify node {}", kube::go_quote(write.object_name())));
}

/// An owner that is not there would have the Node collected, and made anew without its taints.
kube::Outcome<> check_new_node(Write& write, Text node) {
  TRY(check_own_node(write, node));
  if (json::get_object(write.object, "spec", "configSource"))
    return refuse(write, node, "is not allowed to create pods with a non-nil configSource");
  if (!json::items_of(write.object, "metadata", "ownerReferences").empty())
    return refuse(write, node, "is not allowed to modify ownerReferences");
  const std::string labels = foreign_labels(nullptr, &write.object);
  if (labels.empty()) return {};
  return refuse(write, node, std::format("is not allowed to set the following labels: {}", labels));
}

kube::Outcome<> check_node_update(Write& write, Text node) {
  if (json::get_object(write.object, "spec", "configSource") &&
      changes(write, {"spec", "configSource"})) {
    return refuse(write, node,
                  "is not allowed to update configSource to a new non-nil configSource");
  }
  if (changes(write, {"spec", "taints"}))
    return refuse(write, node, "is not allowed to modify taints");
  if (changes(write, {"metadata", "ownerReferences"}))
    return refuse(write, node, "is not allowed to modify ownerReferences");
  const std::string labels = foreign_labels(write.old, &write.object);
  if (labels.empty()) return {};
  return write.refuse(std::format("is not allowed to modify labels: {}", labels));
}

// Pods

/// Otherwise a controller whose selector matches the pod would adopt it, and delete others for it.
kube::Outcome<> check_mirror_owner(Write& write, Text node) {
  const auto owners = json::items_of(write.object, "metadata", "ownerReferences");
  if (owners.size() > 1)
    return refuse(write, node, "can only create pods with a single owner reference set to itself");
  if (owners.empty() || json::get_string(owners[0], "apiVersion") != "v1" ||
      json::get_string(owners[0], "kind") != "Node" || json::get_string(owners[0], "name") != node)
    return refuse(write, node, "can only create pods with an owner reference set to itself");
  if (!json::get_bool(owners[0], "controller")) {
    return refuse(write, node,
                  "can only create pods with a controller owner reference set to itself");
  }
  if (json::get_bool(owners[0], "blockOwnerDeletion"))
    return refuse(write, node, "must not set blockOwnerDeletion on an owner reference");
  const json::Value* stored = write.cluster.find(nodes, {}, node);
  if (!stored) return std::unexpected(kube::errors::not_found({"", "node"}, node));
  const Text uid = json::get_string(owners[0], "uid");
  if (uid == kube::uid_of(*stored)) return {};
  if (!write.cluster.is_confirmed(nodes, *stored)) return {};  // to be asked again
  return write.refuse(
      std::format("node {} UID mismatch: expected {} got {}", node, uid, kube::uid_of(*stored)));
}

kube::Outcome<> check_new_pod(Write& write, Text node) {
  if (!is_mirror_pod(write.object)) {
    return write.refuse(std::format(
        "pod does not have \"kubernetes.io/config.mirror\" annotation, node {} can only create "
        "mirror pods",
        kube::go_quote(node)));
  }
  if (!is_on(write.object, node))
    return refuse(write, node, "can only create pods with spec.nodeName set to itself");
  TRY(check_mirror_owner(write, node));
  const Text referenced = kube::first_api_reference(write.object);
  if (referenced.empty()) return {};
  return refuse(write, node, std::format("can not create pods that reference {}", referenced));
}

std::unexpected<kube::StatusError> refuse_pod_subresource(const Write& write) {
  return write.refuse(
      std::format("unexpected pod subresource {}, only 'status' and 'eviction' are allowed",
                  kube::go_quote(write.context.subresource)));
}

kube::Outcome<> check_own_pod(Write& write, Text node) {
  const Text subresource = write.context.subresource;
  if (!subresource.empty() && subresource != "status") return refuse_pod_subresource(write);
  if (subresource.empty() && write.operation != Operation::remove) {
    return write.refuse(
        std::format("unexpected operation \"{}\", node {} can only create and delete mirror pods",
                    name_of(write.operation), kube::go_quote(node)));
  }
  if (is_on(*write.old, node)) return {};
  return refuse(write, node,
                std::format("can only {} pods with spec.nodeName set to itself",
                            subresource.empty() ? "delete" : "update pod status for"));
}

/// The claims in a pod's status decide which ResourceClaims the node may read.
kube::Outcome<> check_pod_status(Write& write, Text node) {
  if (changes(write, {"metadata", "labels"}))
    return refuse(write, node, "cannot update labels through pod status");
  if (changes(write, {"status", "resourceClaimStatuses"}))
    return refuse(write, node, "cannot update resource claim statues");  // Kubernetes' spelling
  if (changes(write, {"status", "extendedResourceClaimStatus"}))
    return refuse(write, node, "cannot update extended resource claim status");
  return {};
}

kube::Outcome<> check_pod_request(Write& write, Text node) {
  if (write.context.subresource != "eviction") return refuse_pod_subresource(write);
  const json::Value* pod = write.cluster.find(pods, write.name_space, write.name);
  if (!pod) return std::unexpected(kube::errors::not_found({"", "pod"}, write.name));
  if (is_on(*pod, node) || !write.cluster.is_confirmed(pods, *pod)) return {};
  return write.refuse(
      std::format("node {} can only evict pods with spec.nodeName set to itself", node));
}

// PersistentVolumeClaims

kube::Outcome<> check_claim_subresource(Write& write, Text /*node*/) {
  if (write.context.subresource == "status") return {};
  return write.refuse("may only update PVC status");
}

/// Without what a kubelet writes when it expands a volume, and what the server maintains.
json::Value fixed_part_of(json::Value claim) {
  for (const Text key :
       {"capacity", "conditions", "allocatedResources", "allocatedResourceStatuses"})
    json::erase(claim, {"status", key});
  for (const Text key : {"resourceVersion", "managedFields"}) json::erase(claim, {"metadata", key});
  for (const Text key : {"apiVersion", "kind"}) json::erase(claim, {key});
  return claim;
}

kube::Outcome<> check_claim_status(Write& write, Text node) {
  const json::Value before = fixed_part_of(*write.old);
  const json::Value after = fixed_part_of(write.object);
  if (json::equal_semantic(&before, &after)) return {};
  return refuse(write, node,
                "is not allowed to update fields other than status.quantity and status.conditions");
}

// Tokens

kube::Outcome<> check_audience(Write& write, const json::Value& pod) {
  const auto audiences = json::items_of(write.object, "spec", "audiences");
  if (audiences.size() > 1) return write.refuse("node may only request 0 or 1 audiences");
  const Text audience = audiences.empty() ? Text() : json::as_string(audiences[0]);
  if (uses_audience(pod, audience, write.cluster) || write.cluster.lacks() ||
      write.cluster.may_in(write.name_space, "request-serviceaccounts-token-audience",
                           {"", audience}, write.name))
    return {};
  return write.refuse(
      std::format("audience {} not found in pod spec volume, {} is not authorized to request "
                  "tokens for this audience",
                  kube::go_quote(audience), write.context.user.user));
}

kube::Outcome<> check_token(Write& write, Text node) {
  if (write.context.subresource != "token") return {};
  const auto bound = [&write](Text key) {
    return json::get_string(write.object, "spec", "boundObjectRef", key);
  };
  if (bound("apiVersion") != "v1" || bound("kind") != "Pod" || bound("name").empty())
    return write.refuse("node requested token not bound to a pod");
  if (bound("uid").empty())
    return write.refuse("node requested token with a pod binding without a uid");
  const json::Value* pod = write.cluster.find(pods, write.name_space, bound("name"));
  if (!pod) return std::unexpected(kube::errors::not_found({"", "pod"}, bound("name")));
  const bool is_same = bound("uid") == kube::uid_of(*pod);
  if (is_same && is_on(*pod, node)) return check_audience(write, *pod);
  if (!write.cluster.is_confirmed(pods, *pod)) return {};  // to be asked again
  if (is_same)
    return write.refuse("node requested token bound to a pod scheduled on a different node");
  return write.refuse(
      std::format("the UID in the bound object reference ({}) does not match the UID in record. "
                  "The object might have been deleted and then recreated",
                  bound("uid")));
}

// Objects that are named after the node, or name it

kube::Outcome<> check_lease(Write& write, Text node) {
  if (write.operation == Operation::update &&
      kube::is_address_lease(write.name_space, write.object_name()))
    return {};
  if (write.name_space != "kube-node-lease")
    return write.refuse("can only access leases in the \"kube-node-lease\" system namespace");
  if (write.object_name() == node) return {};
  return write.refuse("can only access node lease with the same name as the requesting node");
}

kube::Outcome<> check_csi_node(Write& write, Text node) {
  if (write.object_name() == node) return {};
  return write.refuse("can only access CSINode with the same name as the requesting node");
}

/// Updates are the authorizer's matter, and cannot change the node.
kube::Outcome<> check_slice(Write& write, Text node) {
  if (write.operation == Operation::update || is_on(subject_of(write), node)) return {};
  return write.refuse(
      std::format("can only {} ResourceSlice with the same NodeName as the requesting node",
                  write.old ? "delete" : "create"));
}

kube::Outcome<> check_certificate_request(Write& write, Text node) {
  const Text signer = json::get_string(write.object, "spec", "signerName");
  if (signer != "kubernetes.io/kubelet-serving" &&
      signer != "kubernetes.io/kube-apiserver-client-kubelet")
    return {};
  const auto pem = from_base64(json::get_string(write.object, "spec", "request"));
  const auto request = pki::describe_request(pem.value_or(Bytes()));
  if (!request)
    return write.refuse(std::format("unable to parse csr: {}", request.error().message));
  if (request->common_name == write.context.user.user) return {};
  return write.refuse(std::format("can only create a node CSR with CN=system:node:{}", node));
}

// Certificates of pods

/// The object that a PodCertificateRequest names in the fields `role`Name and `role`UID.
kube::Outcome<const json::Value*> find_named(Write& write, const kube::GroupResource& resource,
                                             Text role) {
  const Text name = json::get_string(write.object, "spec", std::format("{}Name", role));
  const Text uid = json::get_string(write.object, "spec", std::format("{}UID", role));
  if (name.empty()) return write.refuse(std::format("spec.{}Name is missing", role));
  const json::Value* found =
      write.cluster.find(resource, resource == nodes ? Text() : write.name_space, name);
  if (!found) return std::unexpected(kube::errors::not_found(resource, name));
  if (kube::uid_of(*found) == uid || !write.cluster.is_confirmed(resource, *found)) return found;
  return write.refuse(std::format("spec.{}UID is {}, but {} has the UID {}", role,
                                  kube::go_quote(uid), kube::go_quote(name), kube::uid_of(*found)));
}

bool mounts_certificate_of(const json::Value& pod, Text signer) {
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    for (const json::Value& source : json::items_of(volume, "projected", "sources"))
      if (json::get_string(source, "podCertificate", "signerName") == signer) return true;
  }
  return false;
}

kube::Outcome<> check_pod_certificate_request(Write& write, Text node) {
  const auto asked = [&write](Text key) { return json::get_string(write.object, "spec", key); };
  if (asked("nodeName") != node)
    return refuse(write, node, "can only request certificates with spec.nodeName set to itself");
  TRY(find_named(write, nodes, "node"));
  const json::Value& pod = *TRY(find_named(write, pods, "pod"));
  if (!is_on(pod, node) && write.cluster.is_confirmed(pods, pod))
    return refuse(write, node, "can only request certificates for pods that are bound to it");
  if (is_mirror_pod(pod)) return refuse(write, node, "cannot request certificates for mirror pods");
  if (asked("serviceAccountName") != json::get_string(pod, "spec", "serviceAccountName"))
    return write.refuse("spec.serviceAccountName differs from that of the pod");
  TRY(find_named(write, {"", "serviceaccounts"}, "serviceAccount"));
  std::string signer(asked("signerName"));
  if (mounts_certificate_of(pod, signer) || write.cluster.lacks()) return {};
  std::ranges::replace(signer, '/', ':');
  if (write.cluster.may_in(write.name_space, "request-serviceaccounts-podcertificate-signer",
                           {pod_certificate_requests.group, signer}, asked("serviceAccountName")))
    return {};
  return write.refuse(
      std::format("pod {} does not mount a podCertificate projected volume for signer {}",
                  kube::go_quote(kube::key_of(pod)), kube::go_quote(asked("signerName"))));
}

kube::Outcome<> refuse_change(Write& write, Text node) {
  return refuse(write, node, "can only create objects of this type");
}

using Check = kube::Outcome<> (*)(Write& write, Text node);

/// A null check allows everything.
struct Restriction {
  kube::GroupResource resource;
  Check create = nullptr;
  Check stored = nullptr;   // of an update or a deletion, before its body is looked at
  Check update = nullptr;   // of the object as it is asked for
  Check request = nullptr;  // a POST to a subresource
};

constexpr Restriction restrictions[] = {
    {.resource = nodes,
     .create = check_new_node,
     .stored = check_own_node,
     .update = check_node_update},
    {.resource = pods,
     .create = check_new_pod,
     .stored = check_own_pod,
     .update = check_pod_status,
     .request = check_pod_request},
    {.resource = volume_claims,
     .create = check_claim_subresource,
     .stored = check_claim_subresource,
     .update = check_claim_status},
    {.resource = {"", "serviceaccounts"}, .request = check_token},
    {.resource = {"coordination.k8s.io", "leases"}, .create = check_lease, .stored = check_lease},
    {.resource = {"storage.k8s.io", "csinodes"},
     .create = check_csi_node,
     .stored = check_csi_node},
    {.resource = {"resource.k8s.io", "resourceslices"},
     .create = check_slice,
     .stored = check_slice},
    {.resource = {"certificates.k8s.io", "certificatesigningrequests"},
     .create = check_certificate_request},
    {.resource = pod_certificate_requests,
     .create = check_pod_certificate_request,
     .stored = refuse_change},
};

kube::Outcome<> run(Check Restriction::* which, Write& write) {
  const Identity& user = write.context.user;
  if (user.user == "system:node:" && user.in_group("system:nodes")) {
    return write.refuse(
        std::format("could not determine node from user {}", kube::go_quote(user.user)));
  }
  const Text node = node_of(user);
  if (node.empty()) return {};
  const auto* found =
      std::ranges::find(restrictions, write.row.group_resource(), &Restriction::resource);
  if (found == std::end(restrictions) || found->*which == nullptr) return {};
  return (found->*which)(write, node);
}

}  // namespace

kube::Outcome<> check_node_touches(Write& write) {
  return write.old ? run(&Restriction::stored, write) : kube::Outcome<>();
}

kube::Outcome<> check_node_writes(Write& write) {
  return run(write.old ? &Restriction::update : &Restriction::create, write);
}

kube::Outcome<> check_node_requests(Write& write) {
  return write.operation == Operation::create ? run(&Restriction::request, write)
                                              : kube::Outcome<>();
}

}  // namespace tripod::apiserver::admission
