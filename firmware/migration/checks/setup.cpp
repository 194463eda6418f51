#include <algorithm>
#include <format>

#include "firmware/controllers/addresses/address_annotations.h"
#include "firmware/controllers/addresses/address_pool.h"
#include "firmware/kube/dns/corefile.h"
#include "firmware/kube/object.h"
#include "firmware/migration/checks/checks.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/yaml/yaml.h"

namespace tripod::migration {
namespace {

using Arguments = std::vector<SetupArgument>;

void add_argument(Arguments& arguments, std::string_view name, std::string value,
                  std::string_view reason) {
  if (!value.empty())
    arguments.push_back({std::string(name), std::move(value), std::string(reason)});
}

void add_ranges(const Source& source, Findings& findings, Arguments& arguments) {
  add_argument(arguments, "kubelet.cluster-domain", source.ranges.domain,
               "Services keep their names.");
  if (source.is_of_manifests && !findings.has("old-ranges")) return;
  for (const kube::Cidr& range : source.ranges.services) {
    if (range.family == 4) {
      add_argument(arguments, service_range_argument, range_text(range),
                   "Services keep their cluster IPs.");
    } else {
      findings.add("service-ranges", Subject{"ServiceCIDR kubernetes"}, range_text(range));
    }
  }
  for (const std::size_t index : source.objects.of_kind("ServiceCIDR.networking.k8s.io")) {
    if (kube::name_of(source.objects[index]) == "kubernetes") continue;
    for (const json::Value& range : json::items_of(source.objects[index], "spec", "cidrs"))
      findings.add("service-ranges", source.subject(index), json::as_string(range));
  }
  std::vector<std::string> pods(source.ranges.pods.size());
  std::ranges::transform(source.ranges.pods, pods.begin(), range_text);
  add_argument(arguments, pod_range_argument, join(pods, ","),
               "Pods keep their range, which applications may trust.");
}

bool is_bundled_traefik(const Source& source, std::size_t index) {
  return source.classifications[index].component == dependency("traefik").name;
}

/// An export of some namespaces may have only its class.
bool has_own_traefik(const Source& source, const Findings& findings) {
  const auto is_own_class = [&](std::size_t index) {
    return !source.is_of_manifests && !source.classifications[index].is_left_out() &&
           json::get_string(source.objects[index], "spec", "controller") ==
               "traefik.io/ingress-controller";
  };
  return findings.has("own-traefik") ||
         std::ranges::any_of(source.objects.of_kind("IngressClass.networking.k8s.io"),
                             is_own_class);
}

/// The limits of the built-in Traefik matter only if it is to serve the routes.
bool needs_built_in_traefik(const Source& source, Findings& findings) {
  bool is_needed =
      !has_own_traefik(source, findings) &&
      (findings.has("traefik") || findings.has("traefik-kinds") || findings.has("traefik-2"));
  for (std::size_t i = 0; i < source.objects.size(); ++i)
    is_needed =
        is_needed || (is_bundled_traefik(source, i) && pod_of(source.objects[i]) != nullptr);
  if (!is_needed) {
    for (const std::string_view id :
         {"traefik", "traefik-2", "traefik-options", "traefik-namespace"})
      findings.remove(id);
  } else if (!findings.has("traefik")) {
    findings.add("traefik", Subject{"Traefik's routes"}, "no other Traefik is installed");
  }
  return is_needed;
}

/// The pools of MetalLB, Cilium and kube-vip.
std::vector<std::string> configured_pools(const Inventory& objects) {
  std::vector<std::string> entries;
  const auto add = [&](std::string_view written) {
    const std::string entry = join(split(written, ' '), "");
    if (controllers::AddressPool::parse({entry}) && !std::ranges::contains(entries, entry))
      entries.push_back(entry);
  };
  const auto add_all = [&](std::span<const json::Value> list) {
    for (const json::Value& each : list) add(json::as_string(each));
  };
  for (const std::size_t index : objects.of_kind("IPAddressPool.metallb.io"))
    add_all(json::items_of(objects[index], "spec", "addresses"));
  const json::Value& old_form = objects.get("ConfigMap", "metallb-system", "config");
  if (const auto config = yaml::parse(json::get_string(old_form, "data", "config"))) {
    for (const json::Value& pool : json::items_of(config->value, "address-pools"))
      add_all(json::items_of(pool, "addresses"));
  }
  for (const std::size_t index : objects.of_kind("CiliumLoadBalancerIPPool.cilium.io")) {
    for (const json::Value& block : json::items_of(objects[index], "spec", "blocks")) {
      const std::string_view start = json::get_string(block, "start");
      const std::string_view stop = json::get_string(block, "stop");
      add(json::get_string(block, "cidr"));
      add(stop.empty() ? std::string(start) : std::format("{}-{}", start, stop));
    }
  }
  if (const auto* data =
          json::get_object(objects.get("ConfigMap", "kube-system", "kubevip"), "data")) {
    for (const auto& each : *data)
      std::ranges::for_each(split(json::as_string(each.value()), ','), add);
  }
  return entries;
}

/// Those that it has, or else those that it asks for.
std::vector<std::string_view> load_balancer_addresses(const json::Value& service) {
  std::vector<std::string_view> addresses;
  for (const json::Value& each : json::items_of(service, "status", "loadBalancer", "ingress"))
    addresses.push_back(json::get_string(each, "ip"));
  for (const std::string_view name : controllers::address_annotations) {
    if (addresses.empty()) addresses = words_of(kube::annotation(service, name), ".:");
  }
  if (addresses.empty()) addresses.push_back(json::get_string(service, "spec", "loadBalancerIP"));
  return addresses;
}

void add_pool(const Source& source, bool has_ingress, Findings& findings, Arguments& arguments) {
  std::vector<std::string> entries = configured_pools(source.objects);
  const bool has_spare_addresses = !entries.empty();
  bool lacks_address = has_ingress && source.is_of_manifests;
  for (const std::size_t index : source.objects.of_kind("Service")) {
    const json::Value& service = source.objects[index];
    const bool has_other_class =
        json::find(service, "spec", "loadBalancerClass") != nullptr &&
        !is_replaced_balancer_class(json::get_string(service, "spec", "loadBalancerClass"));
    if (json::get_string(service, "spec", "type") != "LoadBalancer" || has_other_class) continue;
    for (const std::string_view address : load_balancer_addresses(service)) {
      const auto ip = kube::parse_ip(address);
      const auto pool = controllers::AddressPool::parse(entries);
      if (!ip || source.objects.is_node(address)) {
        if (ip) findings.add("service-address", source.subject(index), address);
        lacks_address = true;
      } else if (is_bundled_traefik(source, index)) {
        // The built-in Traefik starts before the import, and takes the first address.
        entries.emplace(entries.begin(), address);
      } else if (!pool || !pool->contains(*ip)) {
        entries.emplace_back(address);
      }
    }
  }
  const bool must_choose =
      (lacks_address && !has_spare_addresses) || (has_ingress && entries.empty());
  if (must_choose) entries.emplace(entries.begin(), "FIRST-LAST");
  add_argument(arguments, "--load-balancer-pool", join(entries, ","),
               must_choose
                   ? "Replace FIRST-LAST by free addresses of the boards' network that DHCP "
                     "does not give out."
                   : "LoadBalancer Services keep their addresses.");
}

void add_dns(const Source& source, Findings& findings, Arguments& arguments) {
  std::vector<const json::Value*> config_maps;
  Subject subject;
  for (const std::string_view name : {"coredns", "coredns-custom"}) {
    auto index = source.objects.index_of(object_id("ConfigMap", "kube-system", name));
    if (!index) index = source.objects.index_of(object_id("ConfigMap", "", name));
    if (!index) continue;
    config_maps.push_back(&source.objects[*index]);
    subject = source.subject(*index);
  }
  kube::CorednsTranslation dns = kube::translate_coredns(config_maps);
  if (!dns.forward_zones.empty() || !dns.hosts.empty()) findings.add("coredns-custom", subject);
  for (const std::string& rule : dns.untranslated) findings.add("coredns-plugins", subject, rule);
  for (std::string& host : dns.hosts) {
    constexpr std::string_view old_name = "=traefik.kube-system.svc";
    if (findings.has("traefik") && host.contains(old_name))
      host.replace(host.find(old_name), old_name.size(), "=traefik.ingress.svc");
  }
  add_argument(arguments, kube::dns_forward_zones_setting, join(dns.forward_zones, ","),
               "CoreDNS forwarded these zones.");
  add_argument(arguments, kube::dns_hosts_setting, join(dns.hosts, ","),
               "CoreDNS answered for these hosts.");
}

}  // namespace

std::vector<SetupArgument> check_setup(const Source& source, Findings& findings) {
  Arguments arguments;
  add_ranges(source, findings, arguments);
  const bool has_ingress = needs_built_in_traefik(source, findings);
  add_pool(source, has_ingress, findings, arguments);
  if (has_ingress)
    add_argument(arguments, "ingress.controller", "traefik", "It replaces the bundled Traefik.");
  add_dns(source, findings, arguments);
  add_argument(arguments, "kubelet.allowed-unsafe-sysctls",
               join(findings.details_of("sysctls"), ","), "Pods set these sysctls.");
  return arguments;
}

}  // namespace tripod::migration
