#include "firmware/controllers/addresses/address_pool.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"

namespace tripod::controllers {
namespace {

using kube::Cidr;

unsigned bits_of(const Cidr& ip) {
  return ip.family == 4 ? 32 : 128;
}

/// The first or the last address of a range.
Cidr end_of(Cidr range, bool last) {
  for (unsigned bit = range.bits; bit < bits_of(range); ++bit) {
    const unsigned mask = 1U << (7 - bit % 8);
    std::uint8_t& byte = range.address[bit / 8];
    byte = static_cast<std::uint8_t>(last ? byte | mask : byte & ~mask);
  }
  range.bits = bits_of(range);
  return range;
}

Cidr successor(Cidr ip) {
  for (std::size_t i = bits_of(ip) / 8; i-- > 0 && ++ip.address[i] == 0;) continue;
  return ip;
}

}  // namespace

bool AddressPool::Range::contains(const Cidr& ip) const {
  if (ip.family != first.family || ip.address < first.address || ip.address > last.address) {
    return false;
  }
  if (!is_cidr) return true;
  return ip.family == 4 ? ip.address[3] != 0 && ip.address[3] != 255 : ip.address != first.address;
}

std::optional<AddressPool::Range> AddressPool::parse_entry(std::string_view entry) {
  if (const auto cidr = kube::parse_cidr(entry)) {
    return Range{end_of(*cidr, false), end_of(*cidr, true), cidr->bits < bits_of(*cidr)};
  }
  const std::vector<std::string_view> ends = split(entry, '-');
  const auto first = kube::parse_ip(trim(ends.front()));
  const auto last = kube::parse_ip(trim(ends.back()));
  if (ends.size() > 2 || !first || !last || first->family != last->family) return std::nullopt;
  return Range{*first, *last};
}

Result<AddressPool> AddressPool::parse(const std::vector<std::string>& entries) {
  AddressPool pool;
  for (const std::string& entry : entries) {
    const auto wrong = [&](std::string_view why) {
      return fail(ErrorCode::invalid, std::format("\"{}\": {}", entry, why));
    };
    const auto range = parse_entry(entry);
    if (!range) {
      return wrong("expected addresses such as 192.168.1.200-192.168.1.220 or 192.168.1.192/27");
    }
    if (range->last.address < range->first.address)
      return wrong("expected the lower address first");
    for (const Cidr& end : {range->first, range->last}) {
      if (!kube::is_mapped(end) && (kube::is_global_unicast(end) || kube::is_loopback(end)))
        continue;
      return wrong("expected addresses that a machine on the boards' network can have");
    }
    pool.ranges_.push_back(*range);
  }
  return pool;
}

bool AddressPool::contains(const Cidr& ip) const {
  return std::ranges::any_of(ranges_, [&](const Range& range) { return range.contains(ip); });
}

bool AddressPool::overlaps(const Cidr& other) const {
  return std::ranges::any_of(ranges_, [&](const Range& range) {
    return range.first.family == other.family &&
           range.first.address <= end_of(other, true).address &&
           range.last.address >= end_of(other, false).address;
  });
}

bool AddressPool::has_family(int family) const {
  return std::ranges::any_of(ranges_,
                             [&](const Range& range) { return range.first.family == family; });
}

std::optional<Cidr> AddressPool::first_free(
    int family, const std::function<bool(const Cidr&)>& is_taken) const {
  for (const Range& range : ranges_) {
    if (range.first.family != family) continue;
    for (Cidr ip = range.first;; ip = successor(ip)) {
      if (range.contains(ip) && !is_taken(ip)) return ip;
      if (ip.address == range.last.address) break;
    }
  }
  return std::nullopt;
}

}  // namespace tripod::controllers
