#include "firmware/controllers/nodes/pod_ranges.h"

#include <set>

namespace tripod::controllers {
namespace {

/// The part's place among all of the cluster: the bits between the two prefixes.
std::uint32_t index_of(const PodRange& range, const kube::Cidr& part) {
  std::uint32_t index = 0;
  for (unsigned bit = range.cluster.bits; bit < range.node_bits; ++bit)
    index = index << 1U | (part.address[bit / 8] >> (7 - bit % 8) & 1U);
  return index;
}

kube::Cidr part_at(const PodRange& range, std::uint32_t index) {
  kube::Cidr part = range.cluster;
  part.bits = range.node_bits;
  for (unsigned bit = range.node_bits; bit-- > range.cluster.bits; index >>= 1U) {
    if ((index & 1U) != 0) part.address[bit / 8] |= static_cast<std::uint8_t>(1U << (7 - bit % 8));
  }
  return part;
}

std::set<std::uint32_t> taken_parts(const std::vector<kube::ObjectPtr>& nodes,
                                    const PodRange& range) {
  std::set<std::uint32_t> taken;
  for (const kube::ObjectPtr& node : nodes) {
    const json::Array* present = json::get_array(*node, "spec", "podCIDRs");
    for (std::size_t i = 0; present && i < present->size(); ++i) {
      const auto part = kube::parse_cidr(json::as_string((*present)[i]));
      if (!part || !range.cluster.contains(*part) || part->bits < range.cluster.bits) continue;
      // One that is larger than ours are, from before a change of the settings, takes several.
      const std::uint32_t first = index_of(range, *part);
      const unsigned larger_by = range.node_bits - std::min(part->bits, range.node_bits);
      for (std::uint32_t more = 0; more < 1U << larger_by; ++more) taken.insert(first + more);
    }
  }
  return taken;
}

}  // namespace

Result<std::vector<PodRange>> parse_pod_ranges(const std::vector<std::string>& cluster,
                                               int node_bits_ipv4, int node_bits_ipv6) {
  constexpr unsigned parts_bits_max = 16;
  std::vector<PodRange> ranges;
  for (const std::string& text : cluster) {
    const auto range = kube::parse_cidr(text);
    if (!range) {
      return fail(
          ErrorCode::invalid,
          std::format("\"{}\": expected a range of addresses, for example 10.244.0.0/16", text));
    }
    const auto bits = static_cast<unsigned>(range->family == 4 ? node_bits_ipv4 : node_bits_ipv6);
    if (bits <= range->bits || bits - range->bits > parts_bits_max) {
      return fail(
          ErrorCode::invalid,
          std::format("{} cannot be parted into ranges of /{}, one for each node", text, bits));
    }
    if (std::ranges::contains(ranges, range->family,
                              [](const PodRange& each) { return each.cluster.family; }))
      return fail(ErrorCode::invalid, "expected one range of IPv4 and one of IPv6 at most");
    ranges.push_back({.cluster = *range, .node_bits = bits});
  }
  return ranges;
}

std::string to_text(const kube::Cidr& range) {
  return std::format("{}/{}", kube::address_text(range), range.bits);
}

Decision assign_pod_ranges(const json::Value& node, const std::vector<kube::ObjectPtr>& nodes,
                           const std::vector<PodRange>& ranges) {
  Decision decision;
  if (!json::get_string(node, "spec", "podCIDR").empty()) return decision;
  json::Array parts;
  for (const PodRange& range : ranges) {
    const std::set<std::uint32_t> taken = taken_parts(nodes, range);
    std::uint32_t free = 0;
    while (taken.contains(free)) ++free;
    if (free >> (range.node_bits - range.cluster.bits) != 0) {
      decision.notes.push_back(
          note(kube::resources::nodes, node, kube::EventType::normal, "CIDRNotAvailable",
               std::format("Node {} status is now: CIDRNotAvailable", kube::name_of(node))));
      return decision;
    }
    parts.push_back(json::String(to_text(part_at(range, free))));
  }
  json::Value body = json::Object();
  json::set(body, {"spec", "podCIDR"}, parts[0]);
  json::set(body, {"spec", "podCIDRs"}, std::move(parts));
  decision.writes.push_back(patch(kube::resources::nodes, node, std::move(body)));
  return decision;
}

PodRangeController::PodRangeController(Hub& hub, std::vector<PodRange> ranges)
    : Controller(hub, "node_ipam", "cidrAllocator"),
      ranges_(std::move(ranges)),
      nodes_(hub.informer(kube::resources::nodes).store()) {
  nodes_.add_handler([this](const kube::Change& change) {
    if (change.now && json::get_string(*change.now, "spec", "podCIDR").empty())
      queue().add(std::string(kube::name_of(*change.now)));
  });
}

Decision PodRangeController::reconcile(const std::string& key, WallTime) {
  const kube::ObjectPtr node = nodes_.get(key);
  return node ? assign_pod_ranges(*node, nodes_.list(), ranges_) : Decision();
}

}  // namespace tripod::controllers
