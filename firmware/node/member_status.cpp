#include "firmware/node/member_status.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/server/upkeep/space_recovery.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

/// Null without an alarm.
json::Value alarm_details(const etcd::Member& member) {
  const auto status = member.status();
  if (!status || member.alarms().empty()) return nullptr;
  return json::Object{
      {"corrupt", !member.alarms(etcd::AlarmType::corrupt).empty()},
      {"overQuota", member.has_quota_alarm()},
      {"diskFull", member.no_space()},
      {"sizeBytes", status->db_size},
      {"resumeBytes", etcd::size_to_resume(status->db_size_quota, member.options())},
      {"quotaBytes", status->db_size_quota}};
}

}  // namespace

Task<json::Value> member_status(etcd::Member* member, const Config* config, json::Value volumes) {
  if (member == nullptr) co_return nullptr;
  const auto listed = co_await member->member_list({}, etcd::Credentials::board());
  if (!listed) co_return nullptr;
  const std::vector<etcd::Member::Neighbour> peers = member->neighbours();
  json::Array members;
  for (const etcd::MemberInfo& each : listed->members) {
    const auto peer = std::ranges::find(peers, each.id, &etcd::Member::Neighbour::id);
    members.push_back(json::Object{{"id", std::format("{:x}", each.id)},
                                   {"name", each.name},
                                   {"peerURL", each.peer_urls.empty() ? "" : each.peer_urls[0]},
                                   {"learner", each.is_learner},
                                   {"started", !each.client_urls.empty()},
                                   {"connected", peer == peers.end() || peer->connected}});
  }
  const metrics::Histogram& syncs =
      member->metrics().histogram("etcd_disk_wal_fsync_duration_seconds", "", {});
  co_return json::Object{{"members", std::move(members)},
                         {"hasLeader", member->has_quorum()},
                         {"leads", member->is_leader()},
                         {"appliedIndex", member->applied_index()},
                         {"alarms", member->alarms().size()},
                         {"syncs", syncs.count()},
                         {"syncSeconds", syncs.sum()},
                         {"virtualIP", join(config->balancer.virtual_ip, ", ")},
                         {"volumes", std::move(volumes)},
                         {"alarmDetails", alarm_details(*member)},
                         {"clusterID", std::format("{:016x}", listed->header.cluster_id)}};
}

Task<void> record_new_address(etcd::Member* member) {
  const etcd::Options& options = member->options();
  const std::vector<std::string>& urls = options.initial_advertise_peer_urls;
  if (options.initial_cluster_state != "existing" || urls != options.listen_peer_urls) co_return;
  do {
    const auto listed = co_await member->member_list({}, etcd::Credentials::board());
    if (!listed) continue;
    const auto own = std::ranges::find(listed->members, member->id(), &etcd::MemberInfo::id);
    if (own == listed->members.end() ||
        std::ranges::find_first_of(urls, own->peer_urls) != urls.end())
      co_return;
    if (member->leader() != 0 &&
        co_await member->member_update({.id = member->id(), .peer_urls = urls},
                                       etcd::Credentials::board())) {
      co_return;
    }
  } while (co_await async::sleep_for(member->world().clock, std::chrono::seconds(1)));
}

}  // namespace tripod::node
