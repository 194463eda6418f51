#include "firmware/node/health/app_monitor.h"

#include "firmware/alerts/formats.h"
#include "firmware/kube/client/pager.h"
#include "firmware/node/config/registries.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::node {
namespace {

using Use = protocol::HostedServer::Use;

constexpr int scan_page_objects = 50;
/// After a scan, the next one waits so long for each object.
constexpr Duration scan_pause_per_object = Milliseconds(10);
constexpr Duration scan_wait_max = std::chrono::seconds(1);
constexpr Duration app_report_age_max = std::chrono::minutes(10);
constexpr int event_lookups_max = 10;
constexpr std::size_t event_bytes_max = 300;
constexpr std::int64_t nfs_port = 2049;
constexpr std::int64_t smb_port = 445;

constexpr std::string_view unread_by_scans = R"({"metadata": {"managedFields": null},
    "status": {"images": null},
    "spec": {"jobTemplate": {"spec": {"template": null}}, "template": {"spec": null},
             "volumeClaimTemplates": null,
             "volumes": null, "affinity": null, "tolerations": null,
             "containers": {"env": null, "args": null, "command": null, "volumeMounts": null}}})";

void add_url(std::vector<health::NeededServer>& servers, Use use, const Result<https::Url>& url) {
  if (url) servers.push_back({use, url->host, url->port});
}

void add_backup_server(std::vector<health::NeededServer>& servers, const BackupSection& backup) {
  const auto target = parse_backup_target(backup.target);
  if (backup.target.empty() || !target) return;
  if (target->kind == BackupTarget::Kind::nfs) {
    servers.push_back({Use::backups, target->host, nfs_port});
  } else if (target->kind == BackupTarget::Kind::smb) {
    const std::string rest = target->url.substr(target->url.find("//"));
    if (const auto url = https::parse_web_url("http:" + rest.substr(0, rest.find('/', 2))))
      servers.push_back({Use::backups, url->host, url->has_port ? url->port : smb_port});
  } else if (target->kind != BackupTarget::Kind::folder) {
    add_url(servers, Use::backups,
            https::parse_web_url(target->url.empty() ? backup.s3_endpoint : target->url));
  }
}

Task<Result<>> wait_for_scan(async::Oneshot<void> scanned) {
  co_return co_await scanned;
}

}  // namespace

std::vector<health::NeededServer> needed_servers(const Config& config) {
  std::vector<health::NeededServer> servers;
  if (const auto request = alerts::request_for(config.alerts.webhook))
    add_url(servers, Use::alerts, request->url);
  add_backup_server(servers, config.backup);
  if (const auto mirrors = parse_mirrors(config.registries.mirrors)) {
    for (const kubelet::RegistryPlace& mirror : *mirrors)
      add_url(servers, Use::registry, https::parse_web_url(mirror.urls.front()));
  }
  return servers;
}

AppMonitor::AppMonitor(os::World world, const Config& config, http::Transport& transport)
    : world_(world),
      patience_(config.alerts.patience),
      needed_(needed_servers(config)),
      virtual_ips_(config.balancer.virtual_ip),
      api_(transport, world.clock, {.user_agent = "tripod/health"}),
      unread_(*json::parse(unread_by_scans)),
      addresses_(world) {}

Task<void> AppMonitor::run() {
  while (co_await asked_.wait()) {
    objects_ = 0;
    // This board may not have led for a while.
    if (world_.clock.now() - scanned_at_ > app_report_age_max) history_.clear();
    auto scanned = co_await scan();
    failure_ = scanned ? std::nullopt : std::optional(scanned.error());
    if (scanned) {
      last_ = std::move(*scanned);
      scanned_at_ = world_.clock.now();
    }
    next_scan_at_ = world_.clock.now() + objects_ * scan_pause_per_object;
    for (async::Oneshot<void>& waiter : std::exchange(waiters_, {})) waiter.set();
  }
}

Task<Result<std::optional<protocol::AppReport>>> AppMonitor::report() {
  if (world_.clock.now() >= next_scan_at_) {
    if (waiters_.empty()) asked_.notify();
    std::ignore = co_await async::with_timeout(world_.clock, scan_wait_max,
                                               wait_for_scan(waiters_.emplace_back()));
  }
  if (world_.clock.now() - scanned_at_ > app_report_age_max) last_.reset();
  if (!last_ && failure_) co_return std::unexpected(*failure_);
  co_return last_;
}

Task<Result<>> AppMonitor::list(kube::Resource resource,
                                std::function<void(const json::Value&)> visit) {
  kube::Pager pager(api_, resource, "", {.limit = scan_page_objects, .unread = &unread_});
  auto has_page = co_await pager.next();
  for (; has_page.value_or(false); has_page = co_await pager.next()) {
    for (const json::Value& item : pager.items()) visit(item);
    objects_ += std::ssize(pager.items());
  }
  // Its API group may be turned off.
  if (has_page || has_page.error().is_not_found()) co_return Result<>{};
  co_return fail(ErrorCode::unavailable, has_page.error().message);
}

Task<Result<protocol::AppReport>> AppMonitor::scan() {
  health::WorkloadScan workloads(world_.clock.wall_now(), patience_, history_);
  health::ServerScan servers;
  for (const std::string& address : virtual_ips_)
    servers.add_node_address(address.substr(0, address.find('/')));
  for (const kube::Resource& resource : {kube::resources::services, kube::resources::ingresses})
    CO_TRY(co_await list(resource, [&](const json::Value& each) { servers.add(resource, each); }));
  for (const kube::Resource& resource : health::WorkloadScan::resources()) {
    CO_TRY(co_await list(resource, [&](const json::Value& each) {
      servers.add(resource, each, workloads.add(resource, each));
    }));
  }
  protocol::AppReport report;
  history_ = workloads.finish(report);
  int lookups = 0;
  for (protocol::TroubledApp& app : report.troubled) {
    if (app.is_lasting && app.cause.empty() && !app.is_muted && ++lookups <= event_lookups_max)
      co_await add_warning_event(&app);
  }
  std::vector<health::NeededServer> needed = needed_;
  std::ranges::move(servers.registries(), std::back_inserter(needed));
  // Public registries name no port, and are not looked up.
  for (health::NeededServer& server : needed) {
    if (server.port != 0) server.addresses = co_await addresses_.refresh(server.host);
  }
  report.servers = servers.find(needed);
  co_return report;
}

/// A missing ConfigMap, a failing probe and a refused pod are only in events.
Task<void> AppMonitor::add_warning_event(protocol::TroubledApp* app) {
  const std::string name = app->pod.empty() ? app->id.substr(app->id.rfind('/') + 1) : app->pod;
  const auto events = co_await api_.list(
      kube::resources::events, app->id.substr(0, app->id.find('/')),
      {.field_selector = "type=Warning,involvedObject.name=" + name, .limit = scan_page_objects});
  if (!events) co_return;
  const auto all = json::items_of(*events, "items");
  const auto last = std::ranges::max_element(all, {}, kube::revision_of);
  if (last != all.end())
    app->cause = to_utf8(json::get_string(*last, "message").substr(0, event_bytes_max));
}

}  // namespace tripod::node
