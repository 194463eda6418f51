#include "firmware/apiserver/health.h"

#include <algorithm>
#include <format>

#include "platform/async/sync.h"

namespace tripod::apiserver {

namespace {

constexpr Duration read_patience = std::chrono::seconds(2);
constexpr Duration refresh_interval = std::chrono::seconds(2);
constexpr Duration read_counts_for = std::chrono::seconds(10);

Task<Result<>> read_revision(etcd::Client* etcd) {
  auto revision = co_await etcd->read_revision();
  if (!revision) co_return fail(ErrorCode::unavailable, revision.error().message);
  co_return Result<>{};
}

std::string_view root_of(std::string_view path) {
  for (std::string_view root : {"/healthz", "/livez", "/readyz"}) {
    if (path == root || (path.starts_with(root) && path[root.size()] == '/')) return root;
  }
  return {};
}

}  // namespace

Task<Result<>> EtcdCheck::run() {
  const MonotonicTime now = clock_.now();
  if (!read_at_ || now >= *read_at_ + read_counts_for || !etcd_.hears_leader()) {
    read_at_.reset();
    co_return co_await read(read_patience);
  }
  if (now >= *read_at_ + refresh_interval && !refreshes_ && !scope_.cancelled()) {
    refreshes_ = true;
    scope_.spawn(refresh());
  }
  co_return Result<>{};
}

Task<Result<>> EtcdCheck::read(Duration timeout) {
  const MonotonicTime begun = clock_.now();
  CO_TRY(co_await async::with_timeout(clock_, timeout, read_revision(&etcd_)));
  read_at_ = std::max(begun, read_at_.value_or(begun));
  co_return Result<>{};
}

Task<void> EtcdCheck::refresh() {
  if (!co_await read(read_counts_for)) read_at_.reset();
  refreshes_ = false;
}

std::vector<HealthCheck> post_start_checks(const StartProgress& progress) {
  std::vector<HealthCheck> checks;
  const auto add = [&](std::string name, const std::function<bool()>& holds) {
    checks.push_back({std::move(name), true, [holds] { return check_condition(holds()); }});
  };
  const std::string hook = "poststarthook/";
  for (const char* name :
       {"start-apiserver-admission-initializer", "generic-apiserver-start-informers",
        "start-apiextensions-informers", "start-apiextensions-controllers",
        "start-service-ip-repair-controllers", "start-cluster-authentication-info-controller",
        "start-kube-aggregator-informers", "apiservice-registration-controller",
        "apiservice-status-local-available-controller",
        "apiservice-status-remote-available-controller", "apiservice-openapi-controller",
        "kube-apiserver-autoregistration"})
    add(hook + name, progress.started);
  add(hook + "crd-informer-synced", progress.definitions_loaded);
  add("autoregister-completion", progress.definitions_loaded);  // discovery has every local group
  add(hook + "storage-readiness", progress.caches_filled);
  for (const char* name : {"start-system-namespaces-controller", "bootstrap-controller",
                           "rbac/bootstrap-roles", "scheduling/bootstrap-system-priority-classes"})
    add(hook + name, progress.bootstrapped);
  return checks;
}

Task<Result<>> check_condition(bool holds) {
  if (!holds) co_return fail(ErrorCode::unavailable, "not yet");
  co_return Result<>{};
}

bool Health::is_health_path(std::string_view path) {
  return !root_of(path).empty();
}

Task<kube::Outcome<Reply>> Health::serve(const RequestInfo* info) const {
  const std::string_view root = root_of(info->path);
  std::string_view single = std::string_view(info->path).substr(root.size());
  if (single.starts_with('/')) single.remove_prefix(1);
  const std::vector<std::string_view> excluded = info->query.all("exclude");
  std::vector<std::string> unknown(excluded.begin(), excluded.end());
  std::string text;
  bool found = single.empty();
  bool failed = false;
  for (const HealthCheck& check : checks_) {
    if (root != "/readyz" && !check.live) continue;
    if (!single.empty() && check.name != single) continue;
    found = true;
    std::erase(unknown, check.name);
    if (std::ranges::find(excluded, check.name) != excluded.end()) {
      text += std::format("[+]{} excluded: ok\n", check.name);
      continue;
    }
    if (auto passed = co_await check.run(); passed) {
      text += std::format("[+]{} ok\n", check.name);
    } else {
      failed = true;
      text += std::format("[-]{} failed: reason withheld\n", check.name);
    }
  }
  if (!found) co_return text_reply("404 page not found\n", 404);
  if (!single.empty()) {
    if (failed)
      co_return text_reply(std::format("internal server error: {} failed\n", single), 500);
    co_return text_reply("ok");
  }
  for (const std::string& name : unknown) {
    text += std::format("warn: some health checks cannot be excluded: no matches for {}\n",
                        kube::go_quote(name));
  }
  if (failed) co_return text_reply(std::format("{}{} check failed\n", text, root.substr(1)), 500);
  if (!info->query.has("verbose")) co_return text_reply("ok");
  co_return text_reply(std::format("{}{} check passed\n", text, root.substr(1)));
}

}  // namespace tripod::apiserver
