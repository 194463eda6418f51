#include "firmware/node/health/standalone_monitor.h"

#include "firmware/etcd/api/operations.h"
#include "firmware/health/remedies.h"
#include "firmware/node/damage/damage_record.h"

namespace tripod::node {
namespace {

constexpr std::string_view alert_records_prefix = "/tripod/alerts/";
constexpr std::string_view alert_records_end = "/tripod/alerts0";

}  // namespace

StandaloneMonitor::StandaloneMonitor(const Config& config, os::World world,
                                     const std::unique_ptr<etcd::Member>& member,
                                     ServerHealth& server, OwnStatus own_status)
    : config_(config),
      world_(world),
      member_(member),
      server_(server),
      own_status_(std::move(own_status)),
      notifier_(world, config.data_dir + "/alerts-told"),
      leader_seen_at_(world.clock.now()) {
  notifier_.configure(config.alerts);
}

Task<void> StandaloneMonitor::run() {
  while (co_await async::sleep_for(world_.clock, notifier_.interval())) {
    const health::ClusterFacts facts = co_await gather_facts();
    const health::Problems problems = health::diagnose(facts, world_.clock.wall_now());
    server_.set_problems(health::to_json(problems));
    const auto shared = co_await read_shared();
    if (!shared) continue;
    co_await notifier_.merge(*shared);
    const alerts::Duties duties{.all_alerts = sends_for_all(),
                                .heartbeat = member_ ? member_->is_leader() : facts.has_quorum,
                                .own_board = facts.boards.front().name};
    co_await notifier_.notify(&facts, &problems, duties);
    co_await write_shared(*shared);
  }
}

Task<void> StandaloneMonitor::report_damage(std::string why) {
  const std::string& name = config_.etcd.options.name;
  return notifier_.send_now({health::CheckId::data_damaged,
                             {name},
                             std::move(why),
                             {health::remedy::replace_board(name)}});
}

Task<health::ClusterFacts> StandaloneMonitor::gather_facts() {
  protocol::Status status = co_await own_status_();
  status.alerts = notifier_.report();
  const auto free_bytes = co_await async::run_on(world_.storage_lane, [&] {
    status.damage = read_damage(world_.storage, config_.data_dir);
    return world_.storage.free_bytes(config_.external_etcd() ? config_.data_dir
                                                             : config_.etcd.options.data_dir);
  });
  // The disk's size is not known here, so only the absolute threshold applies.
  if (free_bytes) status.disk = {.total_bytes = *free_bytes + 1, .free_bytes = *free_bytes};
  health::ClusterFacts facts{.has_quorum = member_ && member_->leader() != 0, .is_managed = false};
  if (status.external_etcd) facts.has_quorum = status.external_etcd->has_leader;
  facts.boards.push_back(
      {.name = config_.external_etcd() ? config_.name : config_.etcd.options.name,
       .role = config_.external_etcd() ? BoardRole::apiserver : BoardRole::member,
       .status = std::move(status)});
  if (!member_) co_return facts;
  for (const etcd::Member::Neighbour& other : member_->neighbours()) {
    facts.boards.push_back(
        {.name = other.name.empty() ? std::format("member {:x}", other.id) : other.name,
         .absence = other.connected ? health::Absence::only_etcd : health::Absence::silent,
         .error = "etcd has no connection to it"});
  }
  facts.voters.resize(facts.boards.size());
  co_return facts;
}

/// When an election takes too long, the lowest id among those that hear one another sends.
bool StandaloneMonitor::sends_for_all() {
  if (!member_) return config_.external_etcd();
  if (member_->leader() != 0) {
    leader_seen_at_ = world_.clock.now();
    return member_->is_leader();
  }
  return world_.clock.now() - leader_seen_at_ > config_.alerts.patience &&
         std::ranges::none_of(member_->neighbours(), [&](const etcd::Member::Neighbour& other) {
           return other.connected && other.id < member_->id();
         });
}

Task<Result<alerts::Records>> StandaloneMonitor::read_shared() {
  alerts::Records records;
  if (!member_ || config_.alerts.webhook.empty()) co_return records;
  const auto found = co_await member_->range({.key = Bytes(alert_records_prefix),
                                              .range_end = Bytes(alert_records_end),
                                              .serializable = member_->leader() == 0},
                                             etcd::Credentials::board());
  if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
  records.reserve(found->kvs.size());
  for (const etcd::KeyValue& each : found->kvs)
    records.push_back(alerts::decode_record(each.value));
  co_return records;
}

/// What fails is tried again in the next round.
Task<void> StandaloneMonitor::write_shared(alerts::Records shared) {
  using alerts::AlertRecord;
  if (!member_ || member_->leader() == 0 || config_.alerts.webhook.empty()) co_return;
  const alerts::Records own = notifier_.report().records;
  for (const AlertRecord& record : own) {
    const auto stored = std::ranges::find(shared, record.key(), &AlertRecord::key);
    if (stored != shared.end() && stored->sequence >= record.sequence) continue;
    // Alerts must go out also while etcd is full.
    etcd::TxnRequest txn{.exemption = etcd::AlarmExemption::no_space};
    txn.success.push_back(
        etcd::put_op(Bytes(alert_records_prefix) + record.key(), alerts::encode_record(record)));
    if (!co_await member_->txn(std::move(txn), etcd::Credentials::board())) co_return;
  }
  for (const AlertRecord& record : shared) {
    const bool has_expired =
        !record.is_firing() && !std::ranges::contains(own, record.key(), &AlertRecord::key);
    if (!has_expired || !member_->is_leader()) continue;
    std::ignore = co_await member_->delete_range(
        {.key = Bytes(alert_records_prefix) + record.key()}, etcd::Credentials::board());
  }
}

}  // namespace tripod::node
