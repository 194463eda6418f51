#include "firmware/network/pods/addresses.h"

#include <algorithm>
#include <format>

namespace tripod::network {
namespace {

constexpr unsigned host_bits_max = 16;
constexpr std::uint32_t first_number = 2;  // behind the range itself and the gateway

std::size_t last_octet(const kube::Cidr& range) {
  return range.family == 4 ? 3 : 15;
}

/// How many addresses of the range are used.
std::uint32_t size_of(const kube::Cidr& range) {
  return 1U << std::min((range.family == 4 ? 32 : 128) - range.bits, host_bits_max);
}

kube::Cidr address_at(kube::Cidr range, std::uint32_t number) {
  range.address[last_octet(range)] |= static_cast<std::uint8_t>(number);
  range.address[last_octet(range) - 1] |= static_cast<std::uint8_t>(number >> 8U);
  range.bits = range.family == 4 ? 32 : 128;
  return range;
}

}  // namespace

Result<std::vector<kube::Cidr>> PodAddresses::choose(
    std::span<const kube::Cidr> ranges, const std::function<bool(const kube::Cidr&)>& is_taken) {
  std::vector<kube::Cidr> ips;
  for (const kube::Cidr& range : ranges) {
    const std::uint32_t broadcast = size_of(range) - 1;
    std::uint32_t& number = last_[range.family];
    bool found = false;
    for (std::uint32_t tried = first_number; tried < broadcast && !found; ++tried) {
      if (++number < first_number || number >= broadcast) number = first_number;
      found = !is_taken(address_at(range, number));
    }
    if (!found) {
      return fail(ErrorCode::exhausted,
                  std::format("all addresses of the node's range {}/{} are taken",
                              kube::address_text(range), range.bits));
    }
    ips.push_back(address_at(range, number));
  }
  return ips;
}

void PodAddresses::pass(std::span<const kube::Cidr> ranges, const kube::Cidr& ip) {
  for (const kube::Cidr& range : ranges) {
    if (!range.contains(ip)) continue;
    const std::uint32_t low = ip.address[last_octet(ip) - 1] * 256U + ip.address[last_octet(ip)];
    last_[range.family] = std::max(last_[range.family], low % size_of(range));
  }
}

}  // namespace tripod::network
