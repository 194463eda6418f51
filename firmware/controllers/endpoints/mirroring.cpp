#include "firmware/controllers/endpoints/mirroring.h"

#include "firmware/controllers/endpoints/endpoints.h"
#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/ownership/names.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view service_name_label = "kubernetes.io/service-name";
constexpr std::string_view managed_by_label = "endpointslice.kubernetes.io/managed-by";
constexpr std::string_view manager = "endpointslicemirroring-controller.k8s.io";
constexpr std::string_view left_out[] = {"kubectl.kubernetes.io/last-applied-configuration",
                                         "endpoints.kubernetes.io/last-change-trigger-time"};
constexpr std::size_t addresses_max = 1000;  // of one subset

bool is_mirrored(const MirrorView& view) {
  if (!view.endpoints || !view.service || kube::is_deleting(*view.endpoints)) return false;
  const json::Value& endpoints = *view.endpoints;
  const json::Object* selector = json::get_object(*view.service, "spec", "selector");
  return (!selector || selector->empty()) &&
         kube::label(endpoints, "endpointslice.kubernetes.io/skip-mirror") != "true" &&
         kube::annotation(endpoints, "control-plane.alpha.kubernetes.io/leader").empty();
}

json::Value make_endpoint(const json::Value& address, bool ready) {
  json::Object endpoint;
  endpoint["addresses"] = json::Array{json::Value(json::get_string(address, "ip"))};
  endpoint["conditions"] = json::Object{{"ready", ready}};
  for (std::string_view field : {"hostname", "nodeName", "targetRef"}) {
    if (const json::Value* value = json::find(address, field)) endpoint[field] = *value;
  }
  return endpoint;
}

json::Value make_slice(const json::Value& endpoints, std::string_view family,
                       const json::Value* ports, json::Array addresses, std::uint64_t slot) {
  json::Value slice = json::Object();
  const std::string name = slot_name(kube::name_of(endpoints), kube::uid_of(endpoints), slot);
  json::set(slice, {"metadata", "name"}, json::Value(name));
  json::set(slice, {"metadata", "generateName"}, json::Value(name.substr(0, name.size() - 5)));
  json::set(slice, {"metadata", "namespace"}, json::Value(kube::namespace_of(endpoints)));
  for (std::string_view field : {"labels", "annotations"}) {
    const json::Value* value = json::find(endpoints, "metadata", field);
    if (value && value->is_object()) json::set(slice, {"metadata", field}, *value);
  }
  for (std::string_view key : left_out) json::erase(slice, {"metadata", "annotations", key});
  kube::set_label(slice, service_name_label, kube::name_of(endpoints));
  kube::set_label(slice, managed_by_label, manager);
  json::ensure_array(slice, {"metadata", "ownerReferences"})
      .push_back(controller_reference(kube::resources::endpoints, endpoints));
  json::Object& fields = slice.as_object();
  fields["addressType"] = family;
  fields["endpoints"] = std::move(addresses);
  fields["ports"] = ports && ports->is_array() ? *ports : json::Value(json::Array());
  return slice;
}

std::vector<json::Value> make_slices(const json::Value& endpoints, std::size_t endpoints_max,
                                     SliceBudget& budget) {
  std::vector<json::Value> slices;
  const json::Array* subsets = json::get_array(endpoints, "subsets");
  for (std::size_t i = 0; subsets && i < subsets->size(); ++i) {
    const json::Value& subset = (*subsets)[i];
    std::map<std::string_view, json::Array> families;
    std::size_t count = 0;
    for (std::string_view list : {"addresses", "notReadyAddresses"}) {
      const json::Array* all = json::get_array(subset, list);
      for (std::size_t j = 0; all && j < all->size() && count < addresses_max; ++j, ++count) {
        const bool is_ipv6 = json::get_string((*all)[j], "ip").contains(':');
        families[is_ipv6 ? "IPv6" : "IPv4"].push_back(
            make_endpoint((*all)[j], list == "addresses"));
      }
    }
    for (const auto& [family, addresses] : families) {
      for (std::size_t from = 0; from < addresses.size(); from += endpoints_max) {
        const auto begin = addresses.begin() + static_cast<std::ptrdiff_t>(from);
        const auto size = std::min(endpoints_max, addresses.size() - from);
        json::Value slice = make_slice(
            endpoints, family, json::find(subset, "ports"),
            json::Array(begin, begin + static_cast<std::ptrdiff_t>(size)), slices.size());
        if (!budget.admit(slice)) return slices;
        slices.push_back(std::move(slice));
      }
    }
  }
  return slices;
}

}  // namespace

Decision mirror_endpoints(const MirrorView& view, std::size_t endpoints_max) {
  Decision decision;
  std::map<std::string_view, kube::ObjectPtr> known;
  for (const kube::ObjectPtr& slice : view.slices) known[kube::name_of(*slice)] = slice;
  std::vector<json::Value> wanted;
  if (is_mirrored(view)) {
    SliceBudget budget;
    wanted = make_slices(*view.endpoints, endpoints_max, budget);
    budget.report(kube::resources::endpoints, *view.endpoints, decision);
  }
  for (json::Value& slice : wanted) {
    const auto found = known.find(kube::name_of(slice));
    const kube::ObjectPtr current = found == known.end() ? nullptr : found->second;
    if (current &&
        json::get_string(*current, "addressType") != json::get_string(slice, "addressType")) {
      decision.look_again_in(std::chrono::milliseconds(50));  // immutable: it goes first
      continue;
    }
    if (current) known.erase(found);
    write_difference(kube::resources::endpoint_slices, current, std::move(slice),
                     {"endpoints", "ports"}, decision);
  }
  for (const auto& [name, slice] : known)
    decision.writes.push_back(remove(kube::resources::endpoint_slices, *slice));
  return decision;
}

MirroringController::MirroringController(Hub& hub, int endpoints_max)
    : Controller(hub, "endpoint_slice_mirroring", "endpoint-slice-mirroring-controller"),
      endpoints_max_(static_cast<std::size_t>(std::max(1, endpoints_max))),
      services_(hub.informer(kube::resources::services).store()),
      endpoints_(hub.informer(kube::resources::endpoints).store()),
      slices_(hub.informer(kube::resources::endpoint_slices).store()) {
  for (kube::Store* store : {&services_, &endpoints_}) {
    store->add_handler(
        [this](const kube::Change& change) { queue().add(kube::key_of(change.latest())); });
  }
  slices_.add_index("mirrored", [](const json::Value& slice, std::vector<std::string>& out) {
    if (kube::label(slice, managed_by_label) != manager) return;
    out.push_back(
        kube::make_key(kube::namespace_of(slice), kube::label(slice, service_name_label)));
  });
}

Decision MirroringController::reconcile(const std::string& key, WallTime) {
  return mirror_endpoints({.endpoints = endpoints_.get(key),
                           .service = services_.get(key),
                           .slices = slices_.by_index("mirrored", key)},
                          endpoints_max_);
}

}  // namespace tripod::controllers
