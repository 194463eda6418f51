#include "firmware/migration/transfer/transfer_pod.h"

#include <algorithm>
#include <format>

#include "firmware/kube/client/resource.h"
#include "firmware/kube/object.h"
#include "firmware/migration/transfer/claim_scripts.h"
#include "platform/async/sync.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds transfer_keepalive_interval{10};
constexpr std::chrono::seconds pod_report_interval{10};
constexpr std::chrono::seconds image_failure_timeout{20};  // the kubelet tries again after 10 s
constexpr std::chrono::seconds pod_removal_timeout{90};
constexpr std::chrono::seconds tool_probe_timeout{15};

std::string path_of_pods(std::string_view name_space, std::string_view name = {}) {
  return kube::path_of(kube::resources::pods, name_space, name, "");
}

std::string path_of_pod(const json::Value& pod) {
  return path_of_pods(kube::namespace_of(pod), kube::name_of(pod));
}

std::string transfer_pod_title(const json::Value& pod) {
  return "the transfer pod " + kube::key_of(pod);
}

/// Polls often at first, because the application may be stopped meanwhile.
Task<Result<>> pause_between_polls(const Context* context, Duration waited) {
  return async::sleep_for(
      context->world.clock,
      std::clamp<Duration>(waited / 20, std::chrono::milliseconds(40), std::chrono::seconds(1)));
}

/// The deletion is graceful, so the pod's processes have ended when it is gone.
Task<Result<>> delete_pod_and_wait(const Context* context, objects::ObjectApi* api,
                                   json::Value pod) {
  const json::Value options =
      json::Object{{"preconditions", json::Object{{"uid", kube::uid_of(pod)}}}};
  const auto deleted = co_await api->send("DELETE " + path_of_pod(pod), options);
  if (!deleted && deleted.error() != ErrorCode::not_found && deleted.error() != ErrorCode::conflict)
    co_return wrap("deleting " + transfer_pod_title(pod), deleted.error());
  const MonotonicTime begun = context->world.clock.now();
  while (true) {
    const json::Value found = CO_TRY(co_await api->find(path_of_pod(pod)));
    if (kube::uid_of(found) != kube::uid_of(pod)) co_return Result<>{};
    const Duration waited = context->world.clock.now() - begun;
    if (waited > context->timeout) {
      co_return fail(ErrorCode::timeout,
                     std::format("{} does not end; check that its node {} is up",
                                 transfer_pod_title(pod), text_at(found, "spec", "nodeName")));
    }
    CO_TRY(co_await pause_between_polls(context, waited));
  }
}

/// Lists the pods at `path`, which has a query, and removes the chosen ones.
Task<Result<>> delete_chosen_pods(const Context* context, objects::ObjectApi* api, std::string path,
                                  std::function<bool(const json::Value&)> is_chosen) {
  const json::Value pods = CO_TRY(co_await api->send("GET " + path));
  for (const json::Value& pod : json::items_of(pods, "items")) {
    if (is_chosen(pod)) CO_TRY(co_await delete_pod_and_wait(context, api, pod));
  }
  co_return Result<>{};
}

std::string path_of_transfer_pods(std::string_view name_space) {
  return path_of_pods(name_space) + "?labelSelector=" + http::percent_encode(transfer_label);
}

}  // namespace

TransferPod::TransferPod(const Context& context, Session session, json::Value manifest)
    : context_(context),
      session_(std::move(session)),
      manifest_(std::move(manifest)),
      api_(context, session_),
      keepalives_(context.world.executor) {
  CHECK(!kube::name_of(manifest_).empty() && !kube::label(manifest_, transfer_label).empty());
}

/// The pod first goes without resources, so that a LimitRange can give it its defaults.
Task<Result<json::Value>> TransferPod::submit(std::string query) {
  const std::string name_space(kube::namespace_of(manifest_));
  const std::string request = "POST " + path_of_pods(name_space) + query;
  auto created = co_await api_.send(request, manifest_);
  if (created || created.error() != ErrorCode::denied) co_return created;
  const auto quotas =
      co_await api_.list(kube::path_of(kube::resources::resource_quotas, name_space, "", ""));
  if (quotas && !quotas->empty()) {
    add_resources_for_quotas(manifest_, *quotas);
    created = co_await api_.send(request, manifest_);
    if (created) co_return created;
  }
  constexpr std::string_view level = "pod-security.kubernetes.io/enforce";
  const auto space =
      co_await api_.find(kube::path_of(kube::resources::namespaces, "", name_space, ""));
  if (space && kube::label(*space, level) == "restricted") {
    created.error().message += std::format(
        "; tar must run as root, so allow that for the time of the copy: kubectl label --overwrite "
        "namespace {} {}=baseline",
        name_space, level);
  }
  co_return created;
}

Task<Result<>> TransferPod::check_admission() {
  const auto tried = co_await submit("?dryRun=All");
  // The name is checked after admission.
  if (tried || tried.error() == ErrorCode::conflict) co_return Result<>{};
  co_return wrap("the cluster refuses " + transfer_pod_title(manifest_), tried.error());
}

Task<Result<>> TransferPod::create() {
  may_exist_ = true;
  // The name is also taken if the request was repeated because its answer was lost.
  for (int attempts_left = 3;; --attempts_left) {
    CO_TRY(co_await delete_by_name({}));
    auto created = co_await submit("");
    if (created) {
      object_ = std::move(*created);
      co_return Result<>{};
    }
    if (created.error() != ErrorCode::conflict || attempts_left == 0)
      co_return wrap("creating " + transfer_pod_title(manifest_), created.error());
  }
}

/// With a `uid`, it spares a pod by which another run has replaced this one.
Task<Result<>> TransferPod::delete_by_name(std::string uid) {
  const json::Value found = CO_TRY(co_await api_.find(path_of_pod(manifest_)));
  if (kube::label(found, transfer_label).empty() || (!uid.empty() && kube::uid_of(found) != uid))
    co_return Result<>{};
  co_return co_await delete_pod_and_wait(&context_, &api_, found);
}

Task<Result<TransferPodState>> TransferPod::read_state() {
  CHECK(!object_.is_null(), "create() comes first");
  json::Value found = CO_TRY(co_await api_.find(path_of_pod(manifest_)));
  if (kube::uid_of(found) != kube::uid_of(object_)) co_return transfer_pod_state(nullptr);
  object_ = std::move(found);
  co_return transfer_pod_state(object_);
}

/// Only events say why a volume cannot be attached or mounted.
Task<std::string> TransferPod::latest_warning() {
  const auto events = co_await api_.send_once(
      std::format("GET {}?fieldSelector=type%3DWarning,involvedObject.uid%3D{}",
                  kube::path_of(kube::resources::events, kube::namespace_of(object_), "", ""),
                  kube::uid_of(object_)));
  if (!events || json::items_of(*events, "items").empty()) co_return "";
  const auto time_of = [](const json::Value& event) { return text_at(event, "lastTimestamp"); };
  co_return text_at(*std::ranges::max_element(json::items_of(*events, "items"), {}, time_of),
                    "message");
}

Task<Result<>> TransferPod::wait_until_running() {
  using enum TransferPodState::Phase;
  const std::string title = transfer_pod_title(manifest_);
  const MonotonicTime begun = context_.world.clock.now();
  Duration image_deadline = context_.timeout;
  Duration next_report = std::min(pod_report_interval, context_.timeout);
  std::string reported;
  while (true) {
    const TransferPodState state = CO_TRY(co_await read_state());
    if (state.phase == running) break;
    if (state.phase == ended)
      co_return fail(ErrorCode::closed, std::format("{} did not start: {}", title, state.reason));
    const Duration waited = context_.world.clock.now() - begun;
    if (state.phase == image_failed) {
      if (waited >= image_deadline) {
        co_return fail(ErrorCode::invalid, std::format("{} cannot use its image: {}; {}", title,
                                                       state.reason, transfer_image_remedy));
      }
      image_deadline = std::min<Duration>(image_deadline, waited + image_failure_timeout);
    }
    if (waited >= next_report) {
      next_report = std::min<Duration>(waited + pod_report_interval, context_.timeout);
      std::string reason = co_await latest_warning();
      if (reason.empty()) reason = state.reason;
      if (const std::string node = text_at(object_, "spec", "nodeName"); reason.empty())
        reason = node.empty() ? "the scheduler has not given it a node"
                              : std::format("its node {} has not reported it", node);
      if (waited >= context_.timeout) {
        co_return fail(ErrorCode::timeout, std::format("{} did not start within {} s: {}", title,
                                                       context_.timeout.count(), reason));
      }
      if (reason != reported) context_.progress(std::format("waiting for {}: {}", title, reason));
      reported = std::move(reason);
    }
    CO_TRY(co_await pause_between_polls(&context_, waited));
  }
  if (keepalives_.idle()) keepalives_.spawn(send_keepalives());
  co_return co_await probe_tools();
}

Task<Result<>> TransferPod::probe_tools() {
  const ExecRequest request{.command = {"sh", "-c", tool_probe_script()}};
  const MonotonicTime deadline = context_.world.clock.now() + tool_probe_timeout;
  auto probed = co_await exec(request);
  while (!probed && probed.error() == ErrorCode::unavailable &&
         context_.world.clock.now() < deadline) {
    CO_TRY(co_await context_.pause());
    CO_TRY(co_await check_running());
    probed = co_await exec(request);
  }
  const Result<TransferTools> tools = probed.and_then(read_tool_probe);
  if (!tools) co_return wrap(transfer_pod_title(manifest_), tools.error());
  tools_ = *tools;
  co_return Result<>{};
}

/// A failure needs no handling here: if it lasts, the pod ends, and check_running() says so.
Task<void> TransferPod::send_keepalives() {
  const ExecRequest request{.command = {"sh", "-c", std::string(transfer_keepalive_script)},
                            .inactivity_timeout = transfer_keepalive_interval};
  while (co_await async::sleep_for(context_.world.clock, transfer_keepalive_interval))
    std::ignore = co_await exec(request);
}

Task<Result<>> TransferPod::start() {
  CO_TRY(co_await create());
  co_return co_await wait_until_running();
}

Task<Result<>> TransferPod::check_running() {
  const TransferPodState state = CO_TRY(co_await read_state());
  if (state.phase == TransferPodState::Phase::running) co_return Result<>{};
  co_return fail(ErrorCode::closed,
                 std::format("{} has ended: {}", transfer_pod_title(manifest_), state.reason));
}

Task<Result<ExecResult>> TransferPod::exec(ExecRequest request) const {
  request.name_space = kube::namespace_of(manifest_);
  request.pod = kube::name_of(manifest_);
  request.container = transfer_container;
  return exec_in_pod(session_, std::move(request));
}

Task<void> TransferPod::shut_down(Result<>* outcome) {
  keepalives_.cancel();
  co_await keepalives_.join();
  if (may_exist_) {
    *outcome = co_await async::with_timeout(context_.world.clock, pod_removal_timeout,
                                            delete_by_name(std::string(kube::uid_of(object_))));
  }
  may_exist_ = false;
  co_await api_.close();
}

Task<Result<>> TransferPod::remove() {
  Result<> outcome;
  Scope uncancelled(context_.world.executor);
  uncancelled.spawn(shut_down(&outcome));
  co_await uncancelled.join();
  if (!outcome) co_return wrap("removing " + transfer_pod_title(manifest_), outcome.error());
  co_return outcome;
}

Task<Result<>> TransferPod::remove_other_writers(std::string claim) {
  return delete_chosen_pods(&context_, &api_, path_of_transfer_pods(kube::namespace_of(manifest_)),
                            [this, claim = std::move(claim)](const json::Value& pod) {
                              return kube::name_of(pod) != kube::name_of(manifest_) &&
                                     kube::label(pod, transfer_label) ==
                                         kube::label(manifest_, transfer_label) &&
                                     !claim_mount_path(pod, claim).empty();
                            });
}

Task<Result<>> remove_transfer_pods(const Context* context, Session session, std::string purpose) {
  objects::ObjectApi api(*context, session);
  Result<> removed = co_await delete_chosen_pods(
      context, &api, path_of_transfer_pods(""),
      [&](const json::Value& pod) { return kube::label(pod, transfer_label) == purpose; });
  co_await api.close();
  co_return removed;
}

}  // namespace tripod::operations
