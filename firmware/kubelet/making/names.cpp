#include "firmware/kubelet/making/names.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/dns/resolv_conf.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t name_bytes_max = 63;
constexpr std::size_t searches_max = 32;

std::vector<std::string> strings(const json::Value& object, std::string_view list) {
  std::vector<std::string> out;
  const json::Array* given = json::get_array(object, list);
  for (std::size_t i = 0; given != nullptr && i < given->size(); ++i)
    out.emplace_back(json::as_string((*given)[i]));
  return out;
}

/// An option of the pod replaces one of the same name.
void set_options(std::vector<std::string>& options, std::span<const json::Value> own) {
  std::map<std::string_view, const json::Value*> latest;  // by name
  for (const json::Value& option : own) latest[json::get_string(option, "name")] = &option;
  std::erase_if(options, [&](std::string_view one) {
    return latest.contains(one) || latest.contains(one.substr(0, one.find(':')));
  });
  for (const json::Value& option : own) {
    const std::string_view name = json::get_string(option, "name");
    const std::string_view value = json::get_string(option, "value");
    if (latest[name] == &option)
      options.push_back(value.empty() ? std::string(name) : std::format("{}:{}", name, value));
  }
}

/// A pod with hostnameOverride has no domain. Its subdomain then only names its DNS record.
/// With setHostnameAsFQDN, which Kubernetes refuses, it keeps the name that release 0.3.0 gave it.
std::string_view host_subdomain_of(const json::Value& pod) {
  if (!json::get_string(pod, "spec", "hostnameOverride").empty() &&
      !json::get_bool(pod, "spec", "setHostnameAsFQDN"))
    return {};
  return json::get_string(pod, "spec", "subdomain");
}

}  // namespace

std::string host_name_of(const json::Value& pod) {
  std::string_view name = json::get_string(pod, "spec", "hostnameOverride");
  if (name.empty()) name = json::get_string(pod, "spec", "hostname");
  if (name.empty()) name = kube::name_of(pod);
  name = name.substr(0, name_bytes_max);
  while (name.ends_with('-') || name.ends_with('.')) name.remove_suffix(1);
  return std::string(name);
}

std::string full_host_name_of(const json::Value& pod, std::string_view cluster_domain) {
  const std::string name = host_name_of(pod);
  const std::string_view subdomain = host_subdomain_of(pod);
  if (subdomain.empty() || !json::get_bool(pod, "spec", "setHostnameAsFQDN")) return name;
  return std::format("{}.{}.{}.svc.{}", name, subdomain, kube::namespace_of(pod), cluster_domain);
}

std::string hosts_text(const json::Value& pod, const std::vector<std::string>& ips,
                       std::string_view cluster_domain, std::string_view machines) {
  std::string text;
  if (json::get_bool(pod, "spec", "hostNetwork")) {
    text = std::format("# Kubernetes-managed hosts file (host network).\n{}", machines);
  } else {
    text =
        "# Kubernetes-managed hosts file.\n127.0.0.1\tlocalhost\n"
        "::1\tlocalhost ip6-localhost ip6-loopback\nfe00::0\tip6-localnet\n"
        "fe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n";
    const std::string name = host_name_of(pod);
    const std::string_view subdomain = host_subdomain_of(pod);
    const std::string full = subdomain.empty()
                                 ? ""
                                 : std::format("{}.{}.{}.svc.{}\t", name, subdomain,
                                               kube::namespace_of(pod), cluster_domain);
    for (const std::string& ip : ips) text += std::format("{}\t{}{}\n", ip, full, name);
  }
  const json::Array* aliases = json::get_array(pod, "spec", "hostAliases");
  if (aliases == nullptr || aliases->empty()) return text;
  text += "\n# Entries added by HostAliases.\n";
  for (const json::Value& alias : *aliases) {
    text += std::format("{}\t{}\n", json::get_string(alias, "ip"),
                        join(strings(alias, "hostnames"), "\t"));
  }
  return text;
}

bool uses_cluster_dns(const json::Value& pod) {
  const std::string_view policy = json::get_string(pod, "spec", "dnsPolicy");
  return policy == "ClusterFirstWithHostNet" ||
         (policy == "ClusterFirst" && !json::get_bool(pod, "spec", "hostNetwork"));
}

std::string resolver_text(const json::Value& pod, const std::vector<std::string>& cluster_dns,
                          std::string_view cluster_domain, std::string_view machines) {
  const std::string_view policy = json::get_string(pod, "spec", "dnsPolicy");
  auto resolver = dns::ResolvConf::parse(machines);
  // systemd-resolved writes "search ." for none, and musl resolves nothing with that in a list.
  std::erase(resolver.searches, ".");
  if (policy == "None") {
    resolver = {};
  } else if (uses_cluster_dns(pod) && !cluster_dns.empty()) {
    const std::vector<std::string> outside = std::exchange(resolver.searches, {});
    resolver = {.nameservers = cluster_dns,
                .searches = {std::format("{}.svc.{}", kube::namespace_of(pod), cluster_domain),
                             std::format("svc.{}", cluster_domain), std::string(cluster_domain)},
                .options = {"ndots:5"}};
    dns::add_new(resolver.searches, outside);
  }
  if (const json::Value* own = json::find(pod, "spec", "dnsConfig")) {
    dns::add_new(resolver.nameservers, strings(*own, "nameservers"));
    dns::add_new(resolver.searches, strings(*own, "searches"));
    set_options(resolver.options, json::items_of(*own, "options"));
  }
  resolver.searches.resize(std::min(resolver.searches.size(), searches_max));
  return resolver.to_text();
}

}  // namespace tripod::kubelet
