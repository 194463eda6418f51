#include "firmware/controllers/endpoints/endpoints.h"

#include "firmware/controllers/endpoints/ports.h"
#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/ownership/names.h"
#include "platform/json/items.h"
#include "platform/json/memory.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view service_name_label = "kubernetes.io/service-name";
constexpr std::string_view managed_by_label = "endpointslice.kubernetes.io/managed-by";
constexpr std::string_view manager = "endpointslice-controller.k8s.io";
constexpr std::string_view headless_label = "service.kubernetes.io/headless";
constexpr std::size_t addresses_max = 1000;
/// Of the parsed ports of all subsets of one Endpoints object, which etcd has to accept.
constexpr std::size_t subset_ports_bytes_max = std::size_t{2} << 20U;

const json::Object* selector_of(const json::Value& service) {
  const json::Object* selector = json::get_object(service, "spec", "selector");
  return selector && !selector->empty() &&
                 json::get_string(service, "spec", "type") != "ExternalName"
             ? selector
             : nullptr;
}

bool is_headless(const json::Value& service) {
  return json::get_string(service, "spec", "clusterIP") == "None";
}
bool publishes_not_ready(const json::Value& service) {
  return json::get_bool(service, "spec", "publishNotReadyAddresses");
}

json::Value target_ref(const json::Value& pod) {
  json::Object reference;
  reference["kind"] = "Pod";
  reference["namespace"] = kube::namespace_of(pod);
  reference["name"] = kube::name_of(pod);
  reference["uid"] = kube::uid_of(pod);
  return reference;
}

struct Subset {
  std::map<std::string, json::Value> ready;  // by ip
  std::map<std::string, json::Value> not_ready;
};

json::Array values_of(std::map<std::string, json::Value> map) {
  json::Array all;
  for (auto& [ip, value] : map) all.push_back(std::move(value));
  return all;
}

void copy_labels(const json::Value& service, json::Value& object) {
  if (const json::Object* labels = json::get_object(service, "metadata", "labels")) {
    for (const auto& [key, value] : *labels) {
      if (key == headless_label) continue;
      kube::set_label(object, std::string_view(key.data(), key.size()), json::as_string(value));
    }
  }
  if (is_headless(service)) kube::set_label(object, headless_label, "");
}

/// Who should send to the endpoint, if the service prefers short ways. Null: anybody.
json::Value hints_for(const json::Value& service, std::string_view node, std::string_view zone) {
  if (wants_zone_hints(service)) return {};  // the annotation goes first
  const std::string_view wish = json::get_string(service, "spec", "trafficDistribution");
  json::Object hints;
  const auto add = [&](std::string_view field, std::string_view name) {
    if (!name.empty()) hints[field] = json::Array{json::Object{{"name", name}}};
  };
  if (wish == "PreferClose" || wish == "PreferSameZone" || wish == "PreferSameNode")
    add("forZones", zone);
  if (wish == "PreferSameNode") add("forNodes", node);
  return hints.empty() ? json::Value() : json::Value(std::move(hints));
}

/// By which DNS finds one pod of a service; empty: not by a name of its own.
std::string_view host_name(const json::Value& service, const json::Value& pod) {
  const bool is_here = json::get_string(pod, "spec", "subdomain") == kube::name_of(service);
  return is_here ? json::get_string(pod, "spec", "hostname") : std::string_view();
}

/// "IPv4", "IPv6", or both.
std::vector<std::string_view> families_of(const json::Value& service) {
  std::vector<std::string_view> families;
  for (const json::Value& family : json::items_of(service, "spec", "ipFamilies"))
    families.push_back(json::as_string(family));
  if (families.empty()) families.emplace_back("IPv4");
  return families;
}

/// Empty: the pod has none of that family.
std::string_view ip_of(const json::Value& pod, std::string_view family) {
  const auto fits = [family](std::string_view ip) {
    return ip.contains(':') == (family == "IPv6");
  };
  if (const std::string_view first = json::get_string(pod, "status", "podIP"); fits(first))
    return first;
  for (const json::Value& one : json::items_of(pod, "status", "podIPs"))
    if (const std::string_view ip = json::get_string(one, "ip"); fits(ip)) return ip;
  return {};
}

json::Value slice_endpoint(const json::Value& service, const json::Value& pod, std::string_view ip,
                           const ZoneOf& zone_of) {
  const bool terminating = kube::is_deleting(pod);
  const bool serving = kube::is_pod_ready(pod);
  json::Object conditions;
  const bool is_ready = publishes_not_ready(service) || (serving && !terminating);
  conditions["ready"] = is_ready;
  conditions["serving"] = serving;
  conditions["terminating"] = terminating;
  json::Object endpoint;
  endpoint["addresses"] = json::Array{json::Value(ip)};
  endpoint["conditions"] = std::move(conditions);
  if (const std::string_view host = host_name(service, pod); !host.empty())
    endpoint["hostname"] = host;
  endpoint["targetRef"] = target_ref(pod);
  const std::string_view node = json::get_string(pod, "spec", "nodeName");
  if (node.empty()) return endpoint;
  const std::string zone = zone_of(node);
  endpoint["nodeName"] = node;
  if (!zone.empty()) endpoint["zone"] = zone;
  json::Value hints = is_ready ? hints_for(service, node, zone) : json::Value();
  if (!hints.is_null()) endpoint["hints"] = std::move(hints);
  return endpoint;
}

json::Value make_slice(const json::Value& service, std::string_view family, json::Array ports,
                       json::Array endpoints, std::uint64_t slot) {
  json::Value slice = json::Object();
  const std::string name = slot_name(kube::name_of(service), kube::uid_of(service), slot);
  json::set(slice, {"metadata", "name"}, json::Value(name));
  json::set(slice, {"metadata", "generateName"}, json::Value(name.substr(0, name.size() - 5)));
  json::set(slice, {"metadata", "namespace"}, json::Value(kube::namespace_of(service)));
  copy_labels(service, slice);
  kube::set_label(slice, service_name_label, kube::name_of(service));
  kube::set_label(slice, managed_by_label, manager);
  json::ensure_array(slice, {"metadata", "ownerReferences"})
      .push_back(controller_reference(kube::resources::services, service));
  json::Object& fields = slice.as_object();
  fields["addressType"] = family;
  fields["endpoints"] = std::move(endpoints);
  fields["ports"] = std::move(ports);
  return slice;
}

bool has_hints(const std::vector<kube::ObjectPtr>& slices, std::string_view family) {
  for (const kube::ObjectPtr& slice : slices) {
    if (json::get_string(*slice, "addressType") != family) continue;
    for (const json::Value& endpoint : json::items_of(*slice, "endpoints"))
      if (json::find(endpoint, "hints")) return true;
  }
  return false;
}

/// Events say when hints begin, and why there are none.
void share_among_zones(const ServiceView& view, std::vector<json::Value>& slices,
                       Decision& decision) {
  for (const std::string_view family : families_of(*view.service)) {
    const Result<> added = add_zone_hints(slices, family, view.zones);
    if (added && has_hints(view.slices, family)) continue;
    decision.notes.push_back(
        note(kube::resources::services, *view.service,
             added ? kube::EventType::normal : kube::EventType::warning,
             added ? "TopologyAwareHintsEnabled" : "TopologyAwareHintsDisabled",
             std::format("{}, addressType: {}",
                         added ? "Topology Aware Hints has been enabled" : added.error().message,
                         family)));
  }
}

}  // namespace

bool SliceBudget::admit(const json::Value& slice) {
  if (bytes_ >= bytes_max) {
    is_exceeded_ = true;
    return false;
  }
  bytes_ += json::memory_bytes(slice) - json::memory_bytes(*json::find(slice, "endpoints"));
  return true;
}

void SliceBudget::report(const kube::Resource& resource, const json::Value& source,
                         Decision& decision) const {
  if (!is_exceeded_) return;
  decision.notes.push_back(
      note(resource, source, kube::EventType::warning, "TooManyEndpointSlices",
           std::format("Some endpoints were left out: the ports, labels and annotations of all "
                       "EndpointSlices together would take more than {} MiB",
                       bytes_max >> 20U)));
}

void write_difference(const kube::Resource& resource, const kube::ObjectPtr& current,
                      json::Value wanted, std::initializer_list<std::string_view> fields,
                      Decision& decision) {
  if (!current) {
    decision.writes.push_back(create(resource, std::move(wanted)));
    return;
  }
  json::Value updated = *current;
  for (std::string_view field : fields) {
    if (json::Value* value = json::find(wanted, field)) {
      updated.as_object()[field] = *value;
    } else {
      json::erase(updated.as_object(), field);
    }
  }
  if (const json::Value* labels = json::find(wanted, "metadata", "labels")) {
    json::set(updated, {"metadata", "labels"}, *labels);
  } else {
    json::erase(updated, {"metadata", "labels"});
  }
  if (json::equal_semantic(current.get(), &updated)) return;
  decision.writes.push_back(update(resource, std::move(updated)));
}

json::Value make_endpoints(const json::Value& service, const std::vector<kube::ObjectPtr>& pods) {
  const TargetPorts targets(service);
  std::map<TargetPorts::Resolution, Subset> subsets;
  std::size_t count = 0;
  for (const kube::ObjectPtr& pod : pods) {
    const std::string_view ip = ip_of(*pod, families_of(service).front());
    const bool terminating = kube::is_deleting(*pod) && !publishes_not_ready(service);
    if (ip.empty() || terminating || kube::is_pod_finished(*pod) || ++count > addresses_max)
      continue;
    json::Object address;
    address["ip"] = ip;
    if (const std::string_view host = host_name(service, *pod); !host.empty())
      address["hostname"] = host;
    if (std::string_view node = json::get_string(*pod, "spec", "nodeName"); !node.empty())
      address["nodeName"] = node;
    address["targetRef"] = target_ref(*pod);
    Subset& subset = subsets[targets.resolve(*pod)];
    const bool ready = publishes_not_ready(service) || kube::is_pod_ready(*pod);
    (ready ? subset.ready : subset.not_ready)[std::string(ip)] = std::move(address);
  }
  json::Value endpoints = json::Object();
  json::set(endpoints, {"metadata", "name"}, json::Value(kube::name_of(service)));
  json::set(endpoints, {"metadata", "namespace"}, json::Value(kube::namespace_of(service)));
  copy_labels(service, endpoints);
  kube::set_label(endpoints, "endpoints.kubernetes.io/managed-by", "endpoint-controller");
  json::Array all;
  std::size_t ports_bytes = 0;
  for (auto& [resolution, subset] : subsets) {
    if (ports_bytes >= subset_ports_bytes_max) break;
    json::Value ports = targets.ports(resolution);
    const bool has_ports = !ports.get_array().empty();
    if (!has_ports && !json::items_of(service, "spec", "ports").empty()) continue;
    ports_bytes += json::memory_bytes(ports);
    json::Object one;
    if (!subset.ready.empty()) one["addresses"] = values_of(std::move(subset.ready));
    if (!subset.not_ready.empty())
      one["notReadyAddresses"] = values_of(std::move(subset.not_ready));
    if (has_ports) one["ports"] = std::move(ports);
    all.push_back(std::move(one));
  }
  if (!all.empty()) endpoints.as_object()["subsets"] = std::move(all);
  return endpoints;
}

std::vector<json::Value> make_endpoint_slices(const json::Value& service,
                                              const std::vector<kube::ObjectPtr>& pods,
                                              const ZoneOf& zone_of, std::size_t endpoints_max,
                                              SliceBudget* budget) {
  using Group = std::map<std::string, json::Value>;  // endpoints by ip
  const TargetPorts targets(service);
  std::vector<std::string_view> families = families_of(service);
  std::ranges::sort(families);
  std::vector<json::Value> slices;
  const auto add = [&](std::string_view family, json::Array ports, json::Array endpoints) {
    json::Value slice =
        make_slice(service, family, std::move(ports), std::move(endpoints), slices.size());
    if (budget != nullptr && !budget->admit(slice)) return false;
    slices.push_back(std::move(slice));
    return true;
  };
  for (const std::string_view family : families) {
    std::map<TargetPorts::Resolution, Group> groups;
    for (const kube::ObjectPtr& pod : pods) {
      const std::string_view ip = ip_of(*pod, family);
      if (ip.empty() || kube::is_pod_finished(*pod)) continue;
      groups[targets.resolve(*pod)][std::string(ip)] = slice_endpoint(service, *pod, ip, zone_of);
    }
    if (groups.empty()) add(family, {}, {});  // one empty slice says that there is nothing
    for (auto& [resolution, group] : groups) {
      const json::Array ports = targets.ports(resolution);
      json::Array endpoints;
      std::size_t left = group.size();
      for (auto& [ip, endpoint] : group) {
        endpoints.push_back(std::move(endpoint));
        if (--left > 0 && endpoints.size() < endpoints_max) continue;
        if (!add(family, ports, std::exchange(endpoints, {}))) return slices;
      }
    }
  }
  return slices;
}

Decision reconcile_endpoints(const ServiceView& view, std::size_t endpoints_max) {
  Decision decision;
  if (!view.service) {
    // Slices go by their owner reference; Endpoints have none.
    const bool ours =
        view.endpoints &&
        kube::label(*view.endpoints, "endpoints.kubernetes.io/managed-by") == "endpoint-controller";
    if (ours && !kube::is_deleting(*view.endpoints)) {
      decision.writes.push_back(remove(kube::resources::endpoints, *view.endpoints));
    }
    return decision;
  }
  if (!selector_of(*view.service) || kube::is_deleting(*view.service)) return decision;
  write_difference(kube::resources::endpoints, view.endpoints,
                   make_endpoints(*view.service, view.pods), {"subsets"}, decision);
  std::map<std::string_view, kube::ObjectPtr> known;
  for (const kube::ObjectPtr& slice : view.slices) known[kube::name_of(*slice)] = slice;
  SliceBudget budget;
  auto slices =
      make_endpoint_slices(*view.service, view.pods, view.zone_of, endpoints_max, &budget);
  budget.report(kube::resources::services, *view.service, decision);
  if (wants_zone_hints(*view.service)) share_among_zones(view, slices, decision);
  for (json::Value& slice : slices) {
    auto current = known.extract(kube::name_of(slice));
    const bool same_family =
        !current.empty() && json::get_string(*current.mapped(), "addressType") ==
                                json::get_string(slice, "addressType");
    if (!current.empty() && !same_family) {  // immutable
      decision.writes.push_back(remove(kube::resources::endpoint_slices, *current.mapped()));
      decision.look_again_in(std::chrono::milliseconds(50));
      continue;
    }
    write_difference(kube::resources::endpoint_slices, current.empty() ? nullptr : current.mapped(),
                     std::move(slice), {"endpoints", "ports"}, decision);
  }
  for (const auto& [name, slice] : known)
    decision.writes.push_back(remove(kube::resources::endpoint_slices, *slice));
  return decision;
}

EndpointsController::EndpointsController(Hub& hub, int endpoints_max)
    : Controller(hub, "endpoint", "endpoint-controller"),
      endpoints_max_(static_cast<std::size_t>(std::max(1, endpoints_max))),
      services_(hub.informer(kube::resources::services).store()),
      endpoints_(hub.informer(kube::resources::endpoints).store()),
      slices_(hub.informer(kube::resources::endpoint_slices).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      nodes_(hub.informer(kube::resources::nodes).store()) {
  services_.add_handler([this](const kube::Change& change) {
    const std::string key = kube::key_of(change.latest());
    if (change.now && selector_of(*change.now)) {
      selectors_.insert_or_assign(
          key, kube::LabelSelector::from_map(json::find(*change.now, "spec", "selector")));
    } else {
      selectors_.erase(key);
    }
    queue().add(key);
  });
  endpoints_.add_handler(
      [this](const kube::Change& change) { queue().add(kube::key_of(change.latest())); });
  slices_.add_index("service", [](const json::Value& slice, std::vector<std::string>& out) {
    if (kube::label(slice, managed_by_label) != manager) return;
    out.push_back(
        kube::make_key(kube::namespace_of(slice), kube::label(slice, service_name_label)));
  });
  slices_.add_handler([this](const kube::Change& change) {
    if (kube::label(change.latest(), managed_by_label) != manager) return;
    queue().add(kube::make_key(kube::namespace_of(change.latest()),
                               kube::label(change.latest(), service_name_label)));
  });
  pods_.add_handler([this](const kube::Change& change) { on_pod(change); });
  nodes_.add_handler([this](const kube::Change& change) { on_node(change); });
}

void EndpointsController::on_node(const kube::Change& change) {
  const auto share = [](const kube::ObjectPtr& node) {
    return node ? share_of(*node) : std::nullopt;
  };
  const std::string_view before = change.before ? kube::label(*change.before, zone_label) : "";
  const bool moved = change.now && before != kube::label(*change.now, zone_label);
  if (!moved && share(change.before) == share(change.now)) return;
  // Without shares, no service has asked for them since the last change.
  if (!std::exchange(zones_, std::nullopt) && !moved) return;
  for (const std::string& key : services_.keys()) {
    if (moved || wants_zone_hints(*services_.get(key))) queue().add(key);
  }
}

void EndpointsController::on_pod(const kube::Change& change) {
  const auto selects = [&](const kube::LabelSelector& selector) {
    return (change.before && selector.matches(kube::labels_of(*change.before))) ||
           (change.now && selector.matches(kube::labels_of(*change.now)));
  };
  const std::string prefix = std::string(kube::namespace_of(change.latest())) + "/";
  for (auto each = selectors_.lower_bound(prefix);
       each != selectors_.end() && each->first.starts_with(prefix); ++each) {
    if (selects(each->second)) queue().add(each->first);
  }
}

Decision EndpointsController::reconcile(const std::string& key, WallTime) {
  ServiceView view{.key = key,
                   .service = services_.get(key),
                   .endpoints = endpoints_.get(key),
                   .slices = slices_.by_index("service", key),
                   .pods = {},
                   .zone_of =
                       [this](std::string_view name) {
                         const kube::ObjectPtr node = nodes_.get(name);
                         return node ? std::string(kube::label(*node, zone_label)) : "";
                       },
                   .zones = {}};
  if (view.service && wants_zone_hints(*view.service)) {
    if (!zones_) zones_ = zone_shares(nodes_.list());
    view.zones = *zones_;
  }
  if (view.service && selector_of(*view.service)) {
    view.pods = pods_.list_namespace(
        kube::namespace_of(*view.service),
        kube::LabelSelector::from_map(json::find(*view.service, "spec", "selector")));
  }
  return reconcile_endpoints(view, endpoints_max_);
}

}  // namespace tripod::controllers
