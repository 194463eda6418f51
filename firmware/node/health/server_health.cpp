#include "firmware/node/health/server_health.h"

#include "firmware/health/problem.h"
#include "firmware/kube/object.h"
#include "firmware/node/health/claim_listing.h"
#include "firmware/protocol/faults.h"

namespace tripod::node {
namespace {

/// A scan decrypts all Secrets. A board's keys change only when its server starts.
constexpr Duration key_scan_interval = std::chrono::hours(1);
constexpr Duration key_rescan_interval = std::chrono::seconds(5);
constexpr int key_scan_failures_max = 10;
/// Backends need a few health checks to rise after a start or an election.
constexpr Duration backends_down_max = std::chrono::seconds(15);
constexpr Duration problems_age_max = std::chrono::minutes(5);

std::vector<protocol::NodeReport> troubled_nodes(const json::Value& list) {
  constexpr std::size_t nodes_max = 100;
  std::vector<protocol::NodeReport> nodes;
  for (const json::Value& item : json::items_of(list, "items")) {
    const protocol::NodeReport each{
        .name = std::string(kube::name_of(item)),
        .is_ready = kube::condition_status(item, "Ready") == "True",
        .is_cordoned = json::get_bool(item, "spec", "unschedulable"),
        .was_drained = !kube::annotation(item, protocol::drained_annotation).empty()};
    if ((!each.is_ready || each.is_cordoned) && nodes.size() < nodes_max) nodes.push_back(each);
  }
  return nodes;
}

Task<Result<protocol::ClaimListing>> list_claims(kube::Client* api, const json::Value* nodes) {
  constexpr std::size_t claims_max = 1000;  // for the size of a report
  const auto volumes = co_await api->list(kube::resources::volumes, {}, {.resource_version = "0"});
  if (!volumes) co_return fail(ErrorCode::unavailable, volumes.error().message);
  if (json::items_of(*volumes, "items").size() > claims_max)
    co_return fail(ErrorCode::too_large, std::format("there are more than {}", claims_max));
  const auto claims = co_await api->list(kube::resources::claims, {}, {.resource_version = "0"});
  if (!claims) co_return fail(ErrorCode::unavailable, claims.error().message);
  protocol::ClaimListing listing = parse_claims(*claims, *volumes, {});
  note_absent_nodes(listing, *nodes);
  co_return listing;
}

}  // namespace

ServerHealth::ServerHealth(os::World world, metrics::Registry& metrics)
    : world_(world), metrics_(metrics), started_at_(world.clock.now()) {}

void ServerHealth::use_api(http::Transport& transport, const Config& config) {
  apps_.emplace(world_, config, transport);
  using Options = kube::Client::Options;
  // The supervisor waits three seconds for a report.
  nodes_api_.emplace(transport, world_.clock,
                     Options{.user_agent = "tripod/health", .timeout = std::chrono::seconds(2)});
  scan_api_.emplace(transport, world_.clock,
                    Options{.user_agent = "tripod/health", .timeout = std::chrono::minutes(1)});
}

Task<void> ServerHealth::run() {
  CHECK(scan_api_.has_value());
  int failures = 0;
  while (co_await asked_.wait()) {
    const auto found = co_await scan_api_->get_raw("/encryption/v1/unreadable");
    failures = found ? 0 : failures + 1;
    scan_failure_ = failures < key_scan_failures_max ? "" : found.error().message;
    if (found) json::read_fields(*found, unreadable_);
    const bool is_fine = found && unreadable_ && unreadable_->count == 0;
    if (!co_await async::sleep_for(world_.clock, is_fine ? key_scan_interval : key_rescan_interval))
      break;
  }
}

void ServerHealth::check_backends(const Roles& roles) {
  const MonotonicTime now = world_.clock.now();
  backends_down_since_ = roles.is_ready && !roles.why_no_backend.empty()
                             ? std::optional(backends_down_since_.value_or(now))
                             : std::nullopt;
  const bool lasts = now - backends_down_since_.value_or(now) >= backends_down_max;
  Logger(world_.log, "balancer")
      .set_fault(protocol::faults::balancer, lasts ? roles.why_no_backend : "");
}

Task<protocol::ServerReport> ServerHealth::report(Roles roles) {
  asked_.notify();
  check_backends(roles);
  protocol::ServerReport report{
      .uptime_s =
          std::chrono::floor<std::chrono::seconds>(world_.clock.now() - started_at_).count(),
      .holds_virtual_ip = roles.holds_virtual_ip,
      .faults = protocol::report_faults(world_.log.faults()),
      .unreadable = unreadable_};
  if (!scan_failure_.empty()) report.gaps.push_back("its keys cannot be checked: " + scan_failure_);
  if (!nodes_api_ || !roles.is_ready || !roles.lists_nodes) co_return report;
  const auto list =
      co_await nodes_api_->list(kube::resources::nodes, {}, {.resource_version = "0"});
  if (!list) {
    report.gaps.push_back("the Nodes cannot be listed: " + list.error().message);
    co_return report;
  }
  report.nodes = troubled_nodes(*list);
  const auto claims = co_await list_claims(&*nodes_api_, &*list);
  if (claims) report.claims = *claims;
  if (!claims) report.gaps.push_back("the claims cannot be listed: " + claims.error().message);
  auto apps = co_await apps_->report();
  if (apps) report.apps = std::move(*apps);
  if (!apps) report.gaps.push_back("the applications cannot be listed: " + apps.error().message);
  co_return report;
}

void ServerHealth::expect_problems(const std::string& board) {
  metrics_.on_collect([this, board] {
    if (problems_set_at_ && world_.clock.now() - *problems_set_at_ < problems_age_max) return;
    const health::Problem stale{.id = health::CheckId::facts_missing, .subject = {board}};
    health::set_problem_metric(metrics_, health::to_json({stale}));
  });
}

void ServerHealth::set_problems(const json::Value& problems) {
  problems_set_at_ = world_.clock.now();
  health::set_problem_metric(metrics_, problems);
}

}  // namespace tripod::node
