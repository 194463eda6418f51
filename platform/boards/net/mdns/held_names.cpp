#include "platform/boards/net/mdns/held_names.h"

#include <algorithm>
#include <ranges>

namespace tripod::boards {
namespace {

std::vector<Ip> ips_of_entry(const os::MulticastNames::Entry& entry) {
  std::vector<Ip> ips;
  for (const std::string& text : entry.addresses) {
    if (const auto ip = parse_ip(text)) ips.push_back(*ip);
  }
  return ips;
}

}  // namespace

Result<> HeldNames::publish(const Entries& entries) {
  withdraw_outdated(entries);
  std::vector<OwnAddress> own;
  Result<> outcome;
  for (const auto& [name, entry] : entries) {
    for (const Ip& ip : ips_of_entry(entry)) recent_.add(ip);
    if (!entry.is_held) continue;
    if (own.empty()) own = TRY(own_addresses());
    if (Result<> announced = announce(name, entry, own); !announced) outcome = std::move(announced);
  }
  std::erase_if(responders_, [this](const auto& each) {
    return !std::ranges::contains(announced_ | std::views::values, each.first, &Announced::link);
  });
  return outcome;
}

bool HeldNames::is_taken(const std::string& name) const {
  const auto found = announced_.find(name);
  return found != announced_.end() &&
         responders_.at(found->second.link)->holder_of(name) == MdnsHolder::stranger;
}

void HeldNames::withdraw_outdated(const Entries& entries) {
  for (auto each = announced_.begin(); each != announced_.end();) {
    const auto& [name, announced] = *each;
    const auto entry = entries.find(name);
    const bool is_valid = entry != entries.end() && entry->second.addresses == announced.addresses;
    if (is_valid && entry->second.is_held) {
      ++each;
      continue;
    }
    MdnsResponder& responder = *responders_.at(announced.link);
    if (!is_valid) responder.send_goodbye(name);
    responder.remove_name(name);
    each = announced_.erase(each);
  }
}

Result<> HeldNames::announce(const std::string& name, const Entry& entry,
                             const std::vector<OwnAddress>& own) {
  std::vector<Ip> ips = ips_of_entry(entry);
  if (ips.empty() || ips.front().is_loopback()) return {};  // no other machine could reach it
  const auto held =
      std::ranges::find(own, ips.front(), [](const OwnAddress& each) { return each.address.ip; });
  if (held == own.end())
    return fail(ErrorCode::not_found, "no interface has the address " + ips.front().to_string());
  MdnsResponder* responder = TRY(responder_on(held->link));
  if (const auto before = announced_.find(name); before != announced_.end()) {
    if (before->second.link == held->link.index) return {};
    responders_.at(before->second.link)->remove_name(name);
  }
  responder->announce_name(name, std::move(ips));
  announced_[name] = {entry.addresses, held->link.index};
  return {};
}

Result<MdnsResponder*> HeldNames::responder_on(const Link& link) {
  if (!responders_.contains(link.index)) {
    MdnsResponder::Options options{
        .link = link.index,
        .interface = link.name,
        .conflict = [this](const Ip& other) { return !recent_.contains(other); },
        .draw = [this] { return static_cast<std::uint32_t>(entropy_.next()); },
        .takes_unicast_queries = false,
        .denies_other_types = true};
    auto opened = TRY(MdnsResponder::open(std::move(options), loop_));
    responders_[link.index] = std::move(opened);
  }
  return responders_.at(link.index).get();
}

}  // namespace tripod::boards
