// Settings that are valid on each board, and wrong for the cluster.

#include <map>
#include <set>

#include "firmware/health/rules/rules.h"
#include "firmware/kube/values/cidr.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

void check_agreement(const ClusterFacts& facts, const std::string& name, Problems& found) {
  std::map<std::string, std::vector<std::string>> boards_by_digest;
  for (const BoardFacts& board : facts.boards) {
    const auto& settings = board.status.shared_settings;
    if (!settings || board.is_removed || !protocol::has_setting(board.role, name)) continue;
    const auto given = std::ranges::find(*settings, name, &protocol::SettingDigest::name);
    boards_by_digest[given == settings->end() ? "" : given->digest].push_back(board.name);
  }
  if (boards_by_digest.size() < 2) return;
  std::set<std::string> groups;
  for (const auto& [digest, boards] : boards_by_digest)
    groups.insert("(" + join(boards, ", ") + ")");
  found.push_back(
      {CheckId::settings_differ,
       {},
       std::format("{} differs between the boards {}", name, join(groups, " and ")),
       {remedy::get_setting(name).after("compare the values"),
        remedy::choose_setting(name, "VALUE", "choose the value").after("set one on all boards")}});
}

/// `entry`: an address, "FIRST-LAST", or a CIDR.
bool is_within(std::string_view entry, const std::vector<kube::Cidr>& networks) {
  return std::ranges::all_of(split(entry, '-'), [&](std::string_view end) {
    const auto range = end.contains('/') ? kube::parse_cidr(trim(end)) : kube::parse_ip(trim(end));
    return range && std::ranges::any_of(networks, [&](const kube::Cidr& network) {
             return network.bits <= range->bits && network.contains(*range);
           });
  });
}

void check_pool(const ClusterFacts& facts, Problems& found) {
  std::vector<kube::Cidr> networks;
  std::set<std::string> entries;
  for (const BoardFacts& board : facts.boards) {
    if (board.is_removed) continue;
    entries.insert(board.status.load_balancer_pool.begin(), board.status.load_balancer_pool.end());
    for (const std::string& address : board.status.network.addresses) {
      if (const auto network = kube::parse_cidr(address)) networks.push_back(*network);
    }
  }
  std::erase_if(entries, [&](const std::string& entry) { return is_within(entry, networks); });
  if (entries.empty()) return;
  found.push_back(
      {CheckId::pool_outside_network,
       {},
       std::format(
           "the load-balancer pool {} is in no network of the boards, so nothing answers there",
           join(entries, ", ")),
       {remedy::choose_setting("services.load-balancer-pool", "FIRST-LAST",
                               "choose addresses for applications")}});
}

}  // namespace

void check_settings(const ClusterFacts& facts, Problems& found) {
  std::set<std::string> names;
  std::set<std::string> passwords;
  for (const BoardFacts& board : facts.boards) {
    if (board.status.console && !board.is_removed)
      passwords.insert(board.status.console->password_id);
    if (!board.status.shared_settings) continue;
    for (const protocol::SettingDigest& each : *board.status.shared_settings)
      names.insert(each.name);
  }
  // A rotation changes this file on one board after the other, and has its own remedy.
  if (is_rotation_open(facts)) names.erase("apiserver.client-ca-file");
  for (const std::string& name : names) check_agreement(facts, name, found);
  check_pool(facts, found);
  if (passwords.size() < 2) return;
  found.push_back({CheckId::console_passwords_differ,
                   {},
                   "the boards do not have the same password for the console",
                   {remedy::enable_console(), remedy::disable_console().after("or")}});
}

}  // namespace tripod::health
