#include "firmware/kube/quota/usage.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/match/selector.h"
#include "firmware/kube/object.h"
#include "platform/json/items.h"

namespace tripod::kube {

namespace {

constexpr GroupResource pods{"", "pods"};
constexpr GroupResource services{"", "services"};
constexpr GroupResource claims{"", "persistentvolumeclaims"};
constexpr GroupResource resource_claims{"resource.k8s.io", "resourceclaims"};
constexpr std::string_view by_class = ".storageclass.storage.k8s.io/";
constexpr std::string_view by_device_class = ".deviceclass.resource.k8s.io/devices";
constexpr std::int64_t claim_devices_max = 32;

/// Counted under their own name, too.
constexpr std::string_view named[] = {
    "configmaps", "persistentvolumeclaims", "replicationcontrollers", "resourcequotas", "secrets",
    "services"};
constexpr std::string_view compute[] = {"cpu", "memory", "ephemeral-storage"};
/// What each container must say when a quota limits it.
constexpr std::string_view demanded[] = {"cpu",    "limits.cpu",   "limits.memory",
                                         "memory", "requests.cpu", "requests.memory"};

template <std::size_t size>
bool is_among(const std::string_view (&list)[size], std::string_view wanted) {
  return std::ranges::find(list, wanted) != std::end(list);
}

std::string count_name(const GroupResource& resource) {
  return "count/" + resource.to_string();
}

/// Devices of a class, or neither of Kubernetes' own nor a request of it.
bool is_extended(std::string_view name) {
  if (name.starts_with("deviceclass.resource.kubernetes.io/")) return true;
  return name.contains('/') && !name.contains("kubernetes.io/") && !name.starts_with("requests.");
}

/// Under the names that quotas use.
void add_compute(Amounts& usage, const Amounts& requests, const Amounts& limits) {
  for (const auto& [name, amount] : requests) {
    const bool known = is_among(compute, name) || name.starts_with("hugepages-");
    if (known) usage[name] += amount;
    if (known || is_extended(name)) usage["requests." + name] += amount;
  }
  for (const auto& [name, amount] : limits) {
    if (is_among(compute, name)) usage["limits." + name] += amount;
  }
}

/// It still holds what it asked for.
bool is_running(const json::Value& pod, WallTime now) {
  if (is_pod_finished(pod)) return false;
  const auto ends = time_at(pod, {"metadata", "deletionTimestamp"});
  const auto grace = json::get_int(pod, "metadata", "deletionGracePeriodSeconds");
  // In seconds: the grace period may be too long for any finer unit.
  return !ends || !grace || std::chrono::ceil<std::chrono::seconds>(now - *ends).count() <= *grace;
}

/// The spec with the larger of what each container asks for and what it has: after a resize, a
/// container keeps its old amounts until the kubelet has changed them.
json::Value with_held_amounts(const json::Value& pod, json::Value spec) {
  constexpr std::string_view lists[][2] = {{"containers", "containerStatuses"},
                                           {"initContainers", "initContainerStatuses"}};
  for (const auto& [list, statuses] : lists) {
    if (!json::get_array(spec, list)) continue;
    std::map<std::string_view, const json::Value*> by_name;
    for (const json::Value& status : json::items_of(pod, "status", statuses))
      by_name.emplace(json::get_string(status, "name"), &status);
    for (json::Value& container : json::ensure_array(spec, {list})) {
      const auto found = by_name.find(json::get_string(container, "name"));
      if (found == by_name.end()) continue;
      const json::Value& status = *found->second;
      for (const std::string_view which : {"requests", "limits"}) {
        Amounts most = amounts_of(json::find(container, "resources", which));
        raise(most, amounts_of(json::find(status, "resources", which)));
        if (which == "requests") raise(most, amounts_of(json::find(status, "allocatedResources")));
        json::set(container, {"resources", which}, to_json(most));
      }
    }
  }
  return spec;
}

void add_pod(Amounts& usage, const json::Value& pod, WallTime now) {
  const json::Value* spec = json::find(pod, "spec");
  if (!spec || !is_running(pod, now)) return;
  usage["pods"] = Quantity::from_int(1);
  const json::Value held = with_held_amounts(pod, *spec);
  add_compute(usage, pod_amounts_with_overhead(held, "requests"),
              pod_amounts_with_overhead(held, "limits"));
}

/// The most devices of each class that the claim may get.
void add_devices(Amounts& usage, const json::Value& claim) {
  for (const json::Value& request : json::items_of(claim, "spec", "devices", "requests")) {
    const json::Value* exactly = json::find(request, "exactly");
    Amounts most;
    for (const json::Value& choice :
         exactly ? std::span(exactly, 1) : json::items_of(request, "firstAvailable")) {
      const bool all = json::get_string(choice, "allocationMode") == "All";
      Quantity& count =
          most[std::string(json::get_string(choice, "deviceClassName")).append(by_device_class)];
      count = std::max(count, Quantity::from_int(all ? claim_devices_max
                                                     : json::get_int(choice, "count").value_or(1)));
    }
    add(usage, most);
  }
}

void add_service(Amounts& usage, const json::Value& service) {
  const std::string_view type = json::get_string(service, "spec", "type");
  const json::Array* ports = json::get_array(service, "spec", "ports");
  const json::Value* allocates = json::find(service, "spec", "allocateLoadBalancerNodePorts");
  const bool all = !allocates || !allocates->is_bool() || allocates->get_bool();
  std::int64_t count = 0;
  for (std::size_t i = 0; ports && i < ports->size(); ++i) {
    if (type == "NodePort" || (type == "LoadBalancer" &&
                               (all || json::get_int((*ports)[i], "nodePort").value_or(0) != 0)))
      ++count;
  }
  usage["services.nodeports"] = Quantity::from_int(count);
  usage["services.loadbalancers"] = Quantity::from_int(type == "LoadBalancer" ? 1 : 0);
}

void add_claim(Amounts& usage, const json::Value& claim) {
  const std::string_view old = annotation(claim, "volume.beta.kubernetes.io/storage-class");
  const std::string storage_class(old.empty() ? json::get_string(claim, "spec", "storageClassName")
                                              : old);
  const auto storage = [&claim](json::Path path) {
    const json::Value* text = json::find(claim, path);
    const auto amount = text ? Quantity::parse(json::as_string(*text)) : Quantity();
    return Quantity::from_int(amount.value_or(Quantity()).value(),
                              amount.value_or(Quantity()).format());
  };
  // While it grows, the larger of what it has and what it asks for.
  const Quantity size = std::max(storage({"spec", "resources", "requests", "storage"}),
                                 storage({"status", "allocatedResources", "storage"}));
  usage["requests.storage"] = size;
  if (storage_class.empty()) return;
  usage[storage_class + std::string(by_class) + "persistentvolumeclaims"] = Quantity::from_int(1);
  usage[storage_class + std::string(by_class) + "requests.storage"] = size;
}

bool reaches_other_namespaces(const json::Value& pod) {
  const auto reaches = [](const json::Value& term) {
    const json::Array* names = json::get_array(term, "namespaces");
    return (names && !names->empty()) || json::find(term, "namespaceSelector");
  };
  for (std::string_view kind : {"podAffinity", "podAntiAffinity"}) {
    const json::Value* rules = json::find(pod, "spec", "affinity", kind);
    if (!rules) continue;
    const json::Array* required =
        json::get_array(*rules, "requiredDuringSchedulingIgnoredDuringExecution");
    if (required && std::ranges::any_of(*required, reaches)) return true;
    const json::Array* preferred =
        json::get_array(*rules, "preferredDuringSchedulingIgnoredDuringExecution");
    for (std::size_t i = 0; preferred && i < preferred->size(); ++i) {
      const json::Value* term = json::find((*preferred)[i], "podAffinityTerm");
      if (term && reaches(*term)) return true;
    }
  }
  return false;
}

/// `value` is what the object has, or empty: In, NotIn, Exists, DoesNotExist.
bool fits(const json::Value& expression, std::string_view value) {
  const std::string_view op = json::get_string(expression, "operator");
  const json::Array* values = json::get_array(expression, "values");
  const bool listed = values && std::ranges::any_of(*values, [value](const json::Value& one) {
                        return json::as_string(one) == value;
                      });
  if (op == "In") return !value.empty() && listed;
  if (op == "NotIn") return value.empty() || !listed;
  return op == "DoesNotExist" ? value.empty() : !value.empty();
}

/// While a claim changes its class, it counts for the old one and the new one.
bool fits_attributes(const json::Value& expression, const json::Value& claim) {
  bool has_any = false;
  for (const std::string_view name :
       {json::get_string(claim, "spec", "volumeAttributesClassName"),
        json::get_string(claim, "status", "currentVolumeAttributesClassName"),
        json::get_string(claim, "status", "modifyVolumeStatus",
                         "targetVolumeAttributesClassName")}) {
    if (!name.empty() && fits(expression, name)) return true;
    has_any = has_any || !name.empty();
  }
  return !has_any && fits(expression, "");
}

bool is_in_scope(const json::Value& expression, const GroupResource& resource,
                 const json::Value& object) {
  const std::string_view scope = json::get_string(expression, "scopeName");
  if (resource == claims && scope == "VolumeAttributesClass")
    return fits_attributes(expression, object);
  if (resource != pods) return false;
  const bool ends = json::get_int(object, "spec", "activeDeadlineSeconds").has_value();
  if (scope == "Terminating") return ends;
  if (scope == "NotTerminating") return !ends;
  if (scope == "BestEffort") return qos_class(object) == "BestEffort";
  if (scope == "NotBestEffort") return qos_class(object) != "BestEffort";
  if (scope == "PriorityClass")
    return fits(expression, json::get_string(object, "spec", "priorityClassName"));
  return scope == "CrossNamespacePodAffinity" && reaches_other_namespaces(object);
}

}  // namespace

bool is_counted(const GroupResource& resource) {
  return resource.resource != "events";
}

bool is_charged_for_changes(const GroupResource& resource) {
  return resource == services || resource == claims || resource == pods ||
         resource == resource_claims;
}

Amounts usage_of(const GroupResource& resource, const json::Value& object, WallTime now) {
  Amounts usage;
  usage[count_name(resource)] = Quantity::from_int(1);
  if (resource.group.empty() && is_among(named, resource.resource))
    usage[std::string(resource.resource)] = Quantity::from_int(1);
  if (resource == pods) add_pod(usage, object, now);
  if (resource == services) add_service(usage, object);
  if (resource == claims) add_claim(usage, object);
  if (resource == resource_claims) add_devices(usage, object);
  return usage;
}

bool is_taken_by(const GroupResource& resource, std::string_view amount) {
  if (amount == count_name(resource)) return true;
  if (resource.group.empty() && is_among(named, resource.resource) && amount == resource.resource)
    return true;
  if (resource == resource_claims) return amount.ends_with(by_device_class);
  if (resource == services) return amount.starts_with("services.");
  if (resource == claims) return amount == "requests.storage" || amount.contains(by_class);
  if (resource != pods || amount.starts_with("count/") || amount.contains(by_class)) return false;
  if (amount == "pods" || is_among(compute, amount) || amount.starts_with("hugepages-"))
    return true;
  if (amount.starts_with("limits.")) return is_among(compute, amount.substr(7));
  return amount.starts_with("requests.") && amount != "requests.storage";
}

bool is_selected(const json::Value& quota, const GroupResource& resource,
                 const json::Value& object) {
  if (const json::Array* scopes = json::get_array(quota, "spec", "scopes")) {
    for (const json::Value& scope : *scopes) {
      const json::Value expression = {{"scopeName", scope}, {"operator", "Exists"}};
      if (!is_in_scope(expression, resource, object)) return false;
    }
  }
  const json::Array* expressions =
      json::get_array(quota, "spec", "scopeSelector", "matchExpressions");
  return !expressions || std::ranges::all_of(*expressions, [&](const json::Value& expression) {
    return is_in_scope(expression, resource, object);
  });
}

std::string missing_amounts(const json::Value& pod, const Amounts& hard) {
  const json::Value* spec = json::find(pod, "spec");
  if (!spec || json::find(*spec, "resources")) return {};
  std::map<std::string, std::set<std::string>> missing;
  for (std::string_view list : {"containers", "initContainers"}) {
    const json::Array* containers = json::get_array(*spec, list);
    for (std::size_t i = 0; containers && i < containers->size(); ++i) {
      const json::Value& one = (*containers)[i];
      Amounts said;
      add_compute(said, amounts_of(json::find(one, "resources", "requests")),
                  amounts_of(json::find(one, "resources", "limits")));
      for (const auto& [name, limit] : hard) {
        if (is_among(demanded, name) && !said.contains(name))
          missing[name].emplace(json::get_string(one, "name"));
      }
    }
  }
  std::string text;
  for (const auto& [name, containers] : missing) {
    text += std::format("{}{} for: ", text.empty() ? "" : "; ", name);
    std::string_view comma;
    for (const std::string& container : containers) {
      text += std::format("{}{}", comma, container);
      comma = ",";
    }
  }
  return text;
}

Amounts masked(const Amounts& amounts, const Amounts& names) {
  Amounts some;
  for (const auto& [name, amount] : amounts) {
    if (names.contains(name)) some.emplace(name, amount);
  }
  return some;
}

}  // namespace tripod::kube
