#include "firmware/node/member_status.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/local_client.h"
#include "firmware/etcd/server/upkeep/space_recovery.h"
#include "firmware/node/provisioning/board_records.h"
#include "firmware/protocol/data_position.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

std::vector<std::string> corrupt_members(const etcd::Member& member) {
  std::vector<std::string> names;
  for (const etcd::AlarmMember& alarm : member.alarms(etcd::AlarmType::corrupt)) {
    if (alarm.member_id == member.id()) names.push_back(member.options().name);
    for (const etcd::Member::Neighbour& other : member.neighbours()) {
      if (other.id == alarm.member_id) names.push_back(other.name);
    }
  }
  return names;
}

std::optional<protocol::AlarmReport> alarm_details(const etcd::Member& member) {
  const auto status = member.status();
  if (!status || member.alarms().empty()) return std::nullopt;
  return protocol::AlarmReport{
      .corrupt = !member.alarms(etcd::AlarmType::corrupt).empty(),
      .over_quota = member.has_quota_alarm(),
      .disk_full = member.no_space(),
      .size_bytes = status->db_size,
      .resume_bytes = etcd::size_to_resume(status->db_size_quota, member.options()),
      .quota_bytes = status->db_size_quota,
      .corrupt_members = corrupt_members(member)};
}

}  // namespace

protocol::PeerReport report_peer(const etcd::MemberInfo& member, bool is_connected) {
  return {.id = std::format("{:x}", member.id),
          .name = member.name,
          .peer_url = member.peer_urls.empty() ? "" : member.peer_urls[0],
          .client_url = member.client_urls.empty() ? "" : member.client_urls[0],
          .learner = member.is_learner,
          .started = !member.client_urls.empty(),
          .connected = is_connected};
}

Task<json::Value> member_status(etcd::Member* member, const Config* config, json::Value volumes) {
  if (member == nullptr) co_return nullptr;
  const auto listed = co_await member->member_list({}, etcd::Credentials::board());
  if (!listed) co_return nullptr;
  etcd::LocalClient store(*member);
  auto records = co_await read_board_records(&store, RecordRead::serializable);
  const std::vector<etcd::Member::Neighbour> peers = member->neighbours();
  const metrics::Histogram& syncs =
      member->metrics().histogram("etcd_disk_wal_fsync_duration_seconds", "", {});
  const auto status = member->status();
  protocol::MemberReport report{.has_leader = member->has_quorum(),
                                .leads = member->is_leader(),
                                .applied_index = member->applied_index(),
                                .alarms = member->alarms().size(),
                                .alarm_details = alarm_details(*member),
                                .syncs = syncs.count(),
                                .sync_s = syncs.sum(),
                                .size_bytes = status ? status->db_size : 0,
                                .quota_bytes = status ? status->db_size_quota : 0,
                                .virtual_ip = join(config->balancer.virtual_ip, ", "),
                                .cluster_id = std::format("{:016x}", listed->header.cluster_id),
                                .volumes = std::move(volumes)};
  if (records) report.records = std::move(*records);
  for (const etcd::MemberInfo& each : listed->members) {
    const auto peer = std::ranges::find(peers, each.id, &etcd::Member::Neighbour::id);
    report.members.push_back(report_peer(each, peer == peers.end() || peer->connected));
  }
  const protocol::DataPosition position{
      .term = member->last_term(), .index = member->last_index(), .revision = member->revision()};
  json::Value answer = json::write_fields(report);
  json::set(answer, {"position"}, json::write_fields(position));
  co_return answer;
}

Task<json::Value> worker_status(std::string cluster_id) {
  co_return json::write_fields(protocol::MemberReport{.cluster_id = std::move(cluster_id)});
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
