#include "firmware/migration/checks/ranges.h"

#include <algorithm>
#include <cctype>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/dependencies.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::migration {
namespace {

constexpr Patterns pod_range_options = "*cluster-cidr *cluster_cidr clusterCIDR podSubnet*";
constexpr Patterns service_range_options =
    "*service-cidr *service_cidr *service-cluster-ip-range serviceSubnet*";

/// Keeps the first range of each family.
void add_range(std::vector<kube::Cidr>& ranges, const std::optional<kube::Cidr>& range) {
  if (range && !std::ranges::contains(ranges, range->family, &kube::Cidr::family))
    ranges.push_back(*range);
}

/// The range of the usual size around an address.
std::optional<kube::Cidr> usual_range(std::string_view address, unsigned ipv6_bits) {
  auto range = kube::parse_ip(address);
  if (!range) return range;
  range->bits = range->family == 4 ? 16 : ipv6_bits;
  std::ranges::fill(std::span(range->address).subspan(range->bits / 8), 0);
  return range;
}

/// Reads options from flags, YAML or JSON alike: the ranges follow the option's name.
void read_range_options(std::string_view text, ClusterRanges& ranges) {
  std::vector<kube::Cidr>* option = nullptr;
  for (const std::string_view line : split(text, '\n')) {
    for (std::string_view word : words_of(cut(line, '#').first, "-_.:/")) {
      if (word == "-" || word == ":") continue;
      if (const auto range = kube::parse_cidr(word); range && option != nullptr) {
        add_range(*option, range);
        continue;
      }
      if (word.ends_with(':')) word.remove_suffix(1);
      option = nullptr;
      if (matches_any(pod_range_options, word)) option = &ranges.pods;
      if (matches_any(service_range_options, word)) option = &ranges.services;
    }
  }
}

/// The first zone of CoreDNS's plugin `kubernetes`, or the value of an option.
void read_domain(std::string_view text, Patterns options, ClusterRanges& ranges) {
  for (const std::string_view line : split(text, '\n')) {
    const auto words = words_of(cut(line, '#').first, "-_.{$");
    for (std::size_t i = 1; i < words.size() && ranges.domain.empty(); ++i) {
      if (matches_any(options, words[i - 1]) && !matches_any("*{* *$* -*", words[i]))
        ranges.domain = words[i].substr(0, words[i].find_last_not_of('.') + 1);
    }
  }
}

ClusterRanges without_defaults(ClusterRanges ranges) {
  if (ranges.pods.size() == 1 && range_text(ranges.pods[0]) == default_pod_range)
    ranges.pods.clear();
  std::erase_if(ranges.services,
                [](const kube::Cidr& range) { return range_text(range) == default_service_range; });
  if (ranges.domain == "cluster.local") ranges.domain.clear();
  return ranges;
}

}  // namespace

ClusterRanges ranges_of_cluster(const Inventory& objects) {
  const auto setting = [&](std::string_view config_map, std::string_view key) {
    return json::get_string(objects.get("ConfigMap", "kube-system", config_map), "data", key);
  };
  ClusterRanges ranges;
  const json::Value& first = objects.get("ServiceCIDR.networking.k8s.io", "", "kubernetes");
  for (const json::Value& range : json::items_of(first, "spec", "cidrs"))
    add_range(ranges.services, kube::parse_cidr(json::as_string(range)));
  read_domain(setting("coredns", "Corefile"), "kubernetes", ranges);
  read_domain(setting("kubeadm-config", "ClusterConfiguration"), "dnsDomain", ranges);
  read_range_options(setting("kubeadm-config", "ClusterConfiguration"), ranges);
  for (const std::size_t node : objects.of_kind("Node"))
    read_range_options(kube::annotation(objects[node], "k3s.io/node-args"), ranges);
  for (const std::size_t pod : objects.of_kind("Pod")) {
    if (kube::label(objects[pod], "tier") == "control-plane")
      read_range_options(json::serialize(objects[pod]), ranges);
  }

  const json::Value& api = objects.get("Service", "default", "kubernetes");
  add_range(ranges.services, usual_range(json::get_string(api, "spec", "clusterIP"), 112));
  for (const std::size_t node : objects.of_kind("Node")) {
    for (const json::Value& part : json::items_of(objects[node], "spec", "podCIDRs"))
      add_range(ranges.pods, usual_range(cut(json::as_string(part), '/').first, 56));
  }
  // Calico's default range covers most home networks, which would then be unreachable.
  for (const std::size_t node : objects.of_kind("Node")) {
    for (const json::Value& each : json::items_of(objects[node], "status", "addresses")) {
      const auto ip = kube::parse_ip(json::get_string(each, "address"));
      std::erase_if(ranges.pods,
                    [&](const kube::Cidr& range) { return ip && range.contains(*ip); });
    }
  }
  return without_defaults(std::move(ranges));
}

ClusterRanges ranges_of_manifests(std::span<const ManifestFile> files) {
  ClusterRanges ranges;
  for (const ManifestFile& file : files) {
    if (file.text.contains("stringData")) continue;  // what is found here gets printed
    read_range_options(file.text, ranges);
    read_domain(file.text, "--cluster-domain cluster-domain", ranges);
  }
  add_range(ranges.pods, kube::parse_cidr("10.42.0.0/16"));
  add_range(ranges.services, kube::parse_cidr("10.43.0.0/16"));
  return without_defaults(std::move(ranges));
}

std::string range_text(const kube::Cidr& range) {
  return std::format("{}/{}", kube::address_text(range), range.bits);
}

std::vector<std::string_view> words_of(std::string_view text, std::string_view joining) {
  std::vector<std::string_view> words;
  std::size_t begin = 0;
  for (std::size_t i = 0; i <= text.size(); ++i) {
    if (i < text.size() &&
        (std::isalnum(static_cast<unsigned char>(text[i])) != 0 || joining.contains(text[i])))
      continue;
    if (i > begin) words.push_back(text.substr(begin, i - begin));
    begin = i + 1;
  }
  return words;
}

}  // namespace tripod::migration
