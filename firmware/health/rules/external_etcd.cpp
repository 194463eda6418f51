// The endpoints of an external etcd, as the API servers see them.

#include <map>

#include "firmware/health/diagnose.h"
#include "firmware/health/rules/rules.h"
#include "firmware/protocol/requests/settings.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

using protocol::EndpointReport;
using protocol::PeerReport;

bool is_endpoint_of(const EndpointReport& endpoint, const PeerReport& member) {
  return endpoint.url == member.client_url || endpoint.member_id == member.id;
}

/// Such a board has a problem of its own, as has a list of endpoints that is out of date.
bool is_explained_by_board(const ClusterFacts& facts, const BoardFacts& observer,
                           const EndpointReport& endpoint) {
  if (facts.has_foreign_etcd()) return false;
  const protocol::MemberReport* leader = facts.leader_view();
  if (leader == nullptr || leader->alarms > 0) return true;
  for (const PeerReport& member : leader->members) {
    if (is_endpoint_of(endpoint, member))
      return !member.connected || is_server_down(facts.find(member.name));
  }
  return !updated_etcd_servers(facts, observer).empty();
}

Problem endpoint_problem(const ClusterFacts& facts, const EndpointReport& endpoint,
                         const std::vector<std::string>& observers) {
  Problem problem{CheckId::etcd_endpoint_down, {endpoint.url}};
  if (!endpoint.failure.empty()) {
    problem.message = "this etcd server does not answer " + join(observers, ", ");
    problem.remedies = {remedy::advice("check that it runs, and that those boards can reach it")};
    problem.cause = endpoint.failure;
  } else {
    problem.message = endpoint.has_leader ? "this etcd server reports an alarm or an error"
                                          : "this etcd server has no leader";
    problem.remedies = {remedy::advice("read its log")};
    problem.cause = join(endpoint.errors, "; ");
  }
  if (!facts.has_foreign_etcd()) return problem;
  problem.remedies.push_back(
      remedy::external("etcdctl endpoint status --cluster -w table", "ask etcd about its members"));
  if (!endpoint.failure.empty())
    problem.remedies.push_back(
        remedy::choose_setting("apiserver.etcd-servers", "URL,...", "list the present servers")
            .after("if it has been replaced"));
  return problem;
}

}  // namespace

std::string updated_etcd_servers(const ClusterFacts& facts, const BoardFacts& board) {
  const protocol::MemberReport* leader = facts.leader_view();
  if (leader == nullptr || facts.has_foreign_etcd() || !board.status.external_etcd) return "";
  const std::vector<EndpointReport>& endpoints = board.status.external_etcd->endpoints;
  std::vector<std::string> urls;
  bool lacks_member = false;
  bool reaches_all = true;
  for (const PeerReport& member : leader->members) {
    if (member.client_url.empty()) return "";  // it is joining, or runs release 0.4.0
    if (member.learner) continue;
    urls.push_back(member.client_url);
    if (std::ranges::any_of(endpoints, [&](auto& each) { return is_endpoint_of(each, member); }))
      continue;
    // An endpoint with a host name says only by its answer whose it is.
    lacks_member = lacks_member || member.connected;
    reaches_all = false;
  }
  const auto is_stray = [&](const EndpointReport& each) {
    return std::ranges::none_of(leader->members,
                                [&](const auto& member) { return is_endpoint_of(each, member); });
  };
  if (!lacks_member && !(reaches_all && std::ranges::any_of(endpoints, is_stray))) return "";
  std::ranges::sort(urls);
  return join(urls, ",");
}

void check_external_etcd(const ClusterFacts& facts, Problems& found) {
  struct Sighting {
    const EndpointReport* report = nullptr;
    std::vector<std::string> observers;
  };
  std::map<std::string, Sighting> unhealthy;
  for (const BoardFacts& board : facts.boards) {
    if (!board.status.external_etcd || board.is_removed) continue;
    for (const EndpointReport& endpoint : board.status.external_etcd->endpoints) {
      if (endpoint.is_healthy() || is_explained_by_board(facts, board, endpoint)) continue;
      Sighting& sighting = unhealthy[endpoint.url];
      if (sighting.report == nullptr || !endpoint.failure.empty()) sighting.report = &endpoint;
      if (!endpoint.failure.empty()) sighting.observers.push_back(board.name);
    }
    const std::string servers = updated_etcd_servers(facts, board);
    if (servers.empty()) continue;
    const protocol::SetConfig update{.settings = {"apiserver.etcd-servers=" + servers},
                                     .boards = protocol::TextList{board.name}};
    found.push_back({CheckId::etcd_servers_outdated,
                     {board.name},
                     "its apiserver.etcd-servers are not the present members of etcd",
                     {remedy::ready_to_run(update, "update the list")}});
  }
  for (const auto& [url, sighting] : unhealthy)
    found.push_back(endpoint_problem(facts, *sighting.report, sighting.observers));
}

}  // namespace tripod::health
