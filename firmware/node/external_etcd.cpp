#include "firmware/node/external_etcd.h"

#include <algorithm>
#include <format>
#include <ranges>

#include "firmware/node/member_status.h"
#include "firmware/node/provisioning/board_records.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

constexpr Duration endpoint_status_timeout = Milliseconds(1800);
constexpr Duration failed_endpoint_allowance = Milliseconds(200);
constexpr Duration membership_read_timeout = Milliseconds(800);
constexpr std::size_t endpoint_errors_max = 8;

std::string describe_failure(const grpc::Status& status) {
  const bool is_silent = status.code == grpc::StatusCode::cancelled ||
                         status.code == grpc::StatusCode::deadline_exceeded;
  if (is_silent) return "timed out";
  return status.message.empty() ? std::string(grpc::name_of(status.code)) : to_utf8(status.message);
}

}  // namespace

ExternalEtcd::ExternalEtcd(const Config& config, etcd::RemoteClient& remote, os::World world)
    : config_(config), remote_(remote), clock_(world.clock), scope_(world.executor) {
  for (const std::string& url : config.apiserver.etcd_servers)
    probes_.push_back({.last = {.url = url}});
}

Task<void> ExternalEtcd::probe(std::size_t index) {
  const auto status = co_await remote_.status_of(index, endpoint_status_timeout);
  protocol::EndpointReport report{.url = probes_[index].last.url};
  if (status) {
    report.member_id = std::format("{:x}", status->header.member_id);
    report.version = to_utf8(status->version);
    report.has_leader = status->leader != 0;
    report.leads = status->leader == status->header.member_id;
    report.size_bytes = status->db_size;
    for (const std::string& error : status->errors | std::views::take(endpoint_errors_max))
      report.errors.push_back(to_utf8(trim(error)));
  } else {
    report.failure = describe_failure(status.error());
  }
  probes_[index] = {.last = std::move(report)};
  probe_ended_.notify();
}

Task<Result<>> ExternalEtcd::wait_for_probes(bool include_failed) {
  const auto is_awaited = [&](const Probe& each) {
    return each.is_running && (include_failed || each.last.failure.empty());
  };
  while (std::ranges::any_of(probes_, is_awaited)) CO_TRY(co_await probe_ended_.wait());
  co_return Result<>{};
}

Task<Result<>> ExternalEtcd::read_membership(etcd::Client* store) {
  auto listed = co_await remote_.member_list({});
  if (!listed) co_return fail(ErrorCode::unavailable, listed.error().message);
  members_ = std::move(*listed);
  // Only a board with another prefix needs `store` for that.
  etcd::Client* source = store != nullptr ? store : &remote_;
  records_ = CO_TRY(co_await read_board_records(source, RecordRead::serializable));
  co_return Result<>{};
}

Task<protocol::MemberReport> ExternalEtcd::report(etcd::Client* store) {
  for (std::size_t i = 0; i < probes_.size() && !scope_.cancelled(); ++i) {
    if (!std::exchange(probes_[i].is_running, true)) scope_.spawn(probe(i));
  }
  std::ignore = co_await async::with_timeout(clock_, failed_endpoint_allowance,
                                             wait_for_probes(/*include_failed=*/true));
  std::ignore = co_await async::with_timeout(clock_, endpoint_status_timeout,
                                             wait_for_probes(/*include_failed=*/false));
  protocol::MemberReport report{.virtual_ip = join(config_.balancer.virtual_ip, ", ")};
  for (const Probe& each : probes_) {
    report.endpoints.push_back(each.last);
    report.has_leader = report.has_leader || each.last.has_leader;
    if (each.last.has_leader)
      report.alarms = std::max<std::uint64_t>(report.alarms, each.last.errors.size());
  }
  if (!scope_.cancelled() &&
      std::ranges::contains(report.endpoints, "", &protocol::EndpointReport::failure))
    std::ignore =
        co_await async::with_timeout(clock_, membership_read_timeout, read_membership(store));
  if (members_.header.cluster_id != 0)
    report.cluster_id = std::format("{:016x}", members_.header.cluster_id);
  report.records = records_;
  for (const etcd::MemberInfo& member : members_.members) {
    const auto serves = [id = std::format("{:x}", member.id)](const auto& endpoint) {
      return endpoint.member_id == id && endpoint.has_leader;
    };
    report.members.push_back(report_peer(member, std::ranges::any_of(report.endpoints, serves)));
  }
  co_return report;
}

Task<void> ExternalEtcd::stop() {
  scope_.cancel();
  co_await scope_.join();
}

}  // namespace tripod::node
