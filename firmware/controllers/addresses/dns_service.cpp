#include "firmware/controllers/addresses/dns_service.h"

#include "firmware/controllers/addresses/service_ranges.h"
#include "firmware/kube/values/cidr.h"

namespace tripod::controllers {
namespace {

constexpr const char* service_key = "kube-system/kube-dns";
constexpr std::uint8_t host_number = 10;

/// Its kubelet is this program, which alone runs containers by crun directly.
bool answers_dns(const kube::ObjectPtr& node) {
  return node && json::get_string(*node, "status", "nodeInfo", "containerRuntimeVersion")
                     .starts_with("crun://");
}

std::optional<std::string> tenth_address(const json::Value& range) {
  const json::Array* cidrs = json::get_array(range, "spec", "cidrs");
  if (cidrs == nullptr || cidrs->empty()) return std::nullopt;
  const auto cidr = kube::parse_cidr(json::as_string(cidrs->front()));
  if (!cidr) return std::nullopt;
  kube::Cidr ip = *cidr;
  ip.address[ip.family == 4 ? 3 : 15] |= host_number;
  const bool is_large_enough = cidr->bits + 4 <= (ip.family == 4 ? 32U : 128U);
  return is_large_enough ? std::optional(kube::address_text(ip)) : std::nullopt;
}

json::Value make_service(std::string_view ip) {
  json::Value service = kube::make_object({"", "v1", "Service"}, "kube-system", "kube-dns");
  kube::set_label(service, "k8s-app", "kube-dns");
  json::set(service, {"spec", "clusterIP"}, json::Value(ip));
  json::set(service, {"spec", "selector", "k8s-app"}, json::Value("kube-dns"));
  for (const auto& [name, protocol] : {std::pair{"dns", "UDP"}, {"dns-tcp", "TCP"}}) {
    json::ensure_array(service, {"spec", "ports"})
        .push_back(json::Object{{"name", name}, {"protocol", protocol}, {"port", 53}});
  }
  return service;
}

}  // namespace

DnsServiceController::DnsServiceController(Hub& hub)
    : Controller(hub, "dns_service", "dns-service-controller"),
      services_(hub.informer(kube::resources::services).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      ranges_(hub.informer(service_cidrs).store()),
      addresses_(hub.informer(ip_addresses).store()) {
  nodes_.add_handler([this](const kube::Change& change) {
    if (answers_dns(change.now) && !answers_dns(change.before)) queue().add(service_key);
  });
  ranges_.add_handler([this](const kube::Change&) { queue().add(service_key); });
  services_.add_handler([this](const kube::Change& change) {
    if (change.now || kube::key_of(*change.before) != service_key) return;
    not_before_ = this->hub().clock().now() + grace;
    queue().add(service_key);
  });
}

Decision DnsServiceController::reconcile(const std::string&, WallTime) {
  Decision decision;
  const kube::ObjectPtr range = ranges_.get("kubernetes");
  if (services_.contains(service_key) || !range) return decision;
  const auto ip = tenth_address(*range);
  if (!ip || std::ranges::none_of(nodes_.list(), answers_dns)) return decision;
  if (const Duration left = not_before_ - hub().clock().now(); left > Duration::zero()) {
    decision.look_again_in(left);
  } else if (addresses_.contains(*ip)) {  // another Service has it, probably somebody's own DNS
    decision.look_again_in(grace);
  } else {
    decision.writes.push_back(create(kube::resources::services, make_service(*ip)));
  }
  return decision;
}

}  // namespace tripod::controllers
