// What of a pod changes through its subresources: status, ephemeral containers, resources.

#include <format>

#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/object.h"
#include "firmware/kube/validation/parts.h"
#include "firmware/kube/validation/pods/pods.h"

namespace tripod::kube::validation {

namespace {

bool is_mirror(const json::Value& pod) {
  return !annotation(pod, "kubernetes.io/config.mirror").empty();
}

const json::Value* find_named(const Named& named, std::string_view name) {
  const auto found = named.find(name);
  return found == named.end() ? nullptr : found->second;
}

/// Such rules may start one container again, or all.
bool has_restart_rules(const json::Value& pod) {
  for (std::string_view list : {"containers", "initContainers"}) {
    for (const auto& [name, container] : by_name(json::get_array(pod, "spec", list))) {
      if (json::find(*container, "restartPolicyRules")) return true;
    }
  }
  return false;
}

/// A container that has ended for good does not run again.
void check_ended(const Scope& pod, const json::Value& old, std::string_view specs,
                 std::string_view list) {
  const std::string_view usual = json::get_string(old, "spec", "restartPolicy");
  const json::Array* before = json::get_array(old, "status", list);
  if (usual == "Always" || !before || has_restart_rules(old)) return;
  const Named containers = by_name(json::get_array(old, "spec", specs));
  const Named statuses = by_name(json::get_array(pod.value, "status", list));
  for (std::size_t i = 0; i < before->size(); ++i) {
    const std::string_view name = json::get_string((*before)[i], "name");
    const json::Value* ended = json::find((*before)[i], "state", "terminated");
    const auto now = statuses.find(name);
    if (!ended || now == statuses.end() || json::find(*now->second, "state", "terminated"))
      continue;
    const auto own = containers.find(name);
    std::string_view policy =
        own == containers.end() ? usual : json::get_string(*own->second, "restartPolicy");
    if (policy.empty()) policy = usual;
    const bool failed = json::get_int(*ended, "exitCode").value_or(0) != 0;
    if (policy == "Always" || (policy == "OnFailure" && failed)) continue;
    pod.add(forbidden(FieldPath("status").child(list).index(i).child("state"),
                      "may not be transitioned to non-terminated state"));
  }
}

/// One of each family at most.
void check_addresses(const Scope& status, std::string_view list) {
  std::set<int> families;
  bool is_repeated = false;
  status.each(list, [&](const Scope& one, std::size_t) {
    const std::string_view ip = one.text("ip");
    for (const std::string& complaint : check_ip(ip)) one.add(invalid(one.path, ip, complaint));
    is_repeated = !families.insert(ip_family(ip)).second || is_repeated;
  });
  if (is_repeated) {
    status.add(invalid(status.path.child(list), *status.find(list),
                       "may specify no more than one IP for each IP family"));
  }
}

void check_reported(const Scope& status, const json::Value& old) {
  status.each("hostIPs", [&status](const Scope& one, std::size_t place) {
    if (place == 0 && one.text("ip") != status.text("hostIP"))
      one.check("ip", {"must be equal to `hostIP`"});
  });
  check_addresses(status, "podIPs");
  check_addresses(status, "hostIPs");
  const std::string_view before = json::get_string(old, "status", "qosClass");
  if (const std::string_view now = status.text("qosClass");
      !before.empty() && !now.empty() && now != before && now != qos_class(old))
    status.check("qosClass", {std::string(immutable_wording)});
  const Named claims = by_name(json::get_array(old, "spec", "resourceClaims"));
  status.each("resourceClaimStatuses", [&claims](const Scope& claim, std::size_t) {
    if (!claims.contains(claim.text("name")))
      claim.check("name", {"must match the name of an entry in `spec.resourceClaims`"});
  });
  status.each("conditions", [](const Scope& condition, std::size_t) {
    for (const std::string& complaint : check_qualified_name(condition.text("type")))
      condition.add(invalid(condition.path.child("Type"), condition.text("type"), complaint));
  });
}

void check_pod_status(const Scope& pod, const json::Value& old) {
  pod.with("status", [&old](const Scope& status) { check_reported(status, old); });
  check_ended(pod, old, "containers", "containerStatuses");
  check_ended(pod, old, "initContainers", "initContainerStatuses");
  const std::string_view node = json::get_string(pod.value, "status", "nominatedNodeName");
  if (node.empty()) return;
  for (const std::string& complaint : check_dns1123_subdomain(node))
    pod.add(invalid("status.nominatedNodeName", node, complaint));
}

/// What a container that was put into a running pod cannot have.
constexpr std::string_view unfit_fields[] = {"lifecycle",      "livenessProbe", "ports",
                                             "readinessProbe", "resizePolicy",  "restartPolicy",
                                             "startupProbe"};

void check_ephemeral(const Named& targets, const Scope& container) {
  container.each("volumeMounts", [](const Scope& mount, std::size_t) {
    for (std::string_view key : {"subPath", "subPathExpr"}) {
      if (!mount.text(key).empty())
        mount.add(forbidden(mount.path.child(key), "cannot be set for an Ephemeral Container"));
    }
  });
  const std::string_view target = container.text("targetContainerName");
  if (!target.empty() && !targets.contains(target))
    container.add(not_found(container.path.child("targetContainerName"), target));
  for (std::string_view field : unfit_fields) {
    if (container.has(field)) {
      container.add(
          forbidden(container.path.child(field), "cannot be set for an Ephemeral Container"));
    }
  }
  const json::Object* resources = json::get_object(container.value, "resources");
  if (resources && !resources->empty()) {
    container.add(
        forbidden(container.path.child("resources"), "cannot be set for an Ephemeral Container"));
  }
}

void check_ephemeral_update(const Scope& pod, const json::Value& old) {
  if (is_mirror(old)) {
    pod.add(forbidden("", "static pods do not support ephemeral containers"));
    return;
  }
  const Named now = by_name(json::get_array(pod.value, "spec", "ephemeralContainers"));
  const json::Array* before = json::get_array(old, "spec", "ephemeralContainers");
  for (std::size_t i = 0; before && i < before->size(); ++i) {
    const std::string_view name = json::get_string((*before)[i], "name");
    const json::Value* kept = find_named(now, name);
    if (kept && json::equal_semantic(kept, &(*before)[i])) continue;
    pod.add(forbidden("spec.ephemeralContainers",
                      std::format("existing ephemeral containers {} may not be {}\n",
                                  go_quote(name), kept ? "changed" : "removed")));
  }
  check_what_is_new(pod, &old, [](const Scope& one) {
    one.with("spec", [](const Scope& spec) {
      Named targets = by_name(json::get_array(spec.value, "containers"));
      targets.merge(by_name(json::get_array(spec.value, "initContainers")));
      spec.each("ephemeralContainers",
                [&](const Scope& container, std::size_t) { check_ephemeral(targets, container); });
    });
  });
}

/// Amounts may change, not go; and only those of cpu and memory.
void check_resized(const Scope& container, const json::Value& before) {
  for (std::string_view list : {"requests", "limits"}) {
    const json::Object* old = json::get_object(before, "resources", list);
    const json::Object* now = json::get_object(container.value, "resources", list);
    const FieldPath path = container.path.child("resources").child(list);
    for (const json::Object* some : {old, now}) {
      if (!some) continue;
      for (const auto& [key, amount] : *some) {
        const std::string_view name = key;
        const json::Value* other = some == old ? (now ? now->if_contains(name) : nullptr)
                                               : (old ? old->if_contains(name) : nullptr);
        if (other && json::equal(*other, amount)) continue;
        if (name != "cpu" && name != "memory") {
          container.add(forbidden("spec", "only cpu and memory resources are mutable"));
          return;
        }
        if (some == old && !other)
          container.add(forbidden(path, std::format("resource {} cannot be removed", list)));
      }
    }
  }
}

void check_resize(const Scope& pod, const json::Value& old) {
  if (is_mirror(old)) {
    pod.add(forbidden("", "static pods cannot be resized"));
    return;
  }
  if (qos_class(pod.value) != qos_class(old)) {
    pod.add(
        invalid("spec", qos_class(old), "Pod QOS Class may not change as a result of resizing"));
  }
  pod.with("spec", [&old](const Scope& spec) {
    if (const json::Value* before = json::find(old, "spec")) check_resized(spec, *before);
    for (std::string_view list : {"initContainers", "containers"}) {
      const Named stored = by_name(json::get_array(old, "spec", list));
      spec.each(list, [&](const Scope& container, std::size_t) {
        const json::Value* before = find_named(stored, container.text("name"));
        if (before) check_resized(container, *before);
      });
    }
  });
}

}  // namespace

bool check_pod_part(const Scope& pod, const json::Value& old, std::string_view subresource) {
  check_annotations_update(pod, old);
  if (subresource == "status") check_pod_status(pod, old);
  if (subresource == "ephemeralcontainers") check_ephemeral_update(pod, old);
  if (subresource == "resize") check_resize(pod, old);
  return subresource == "ephemeralcontainers" || subresource == "resize";
}

}  // namespace tripod::kube::validation
