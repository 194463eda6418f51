#include "firmware/migration/transfer/transfer_pod.h"

#include <algorithm>
#include <format>

#include "firmware/claims/objects/discovery.h"
#include "firmware/kube/object.h"
#include "firmware/migration/transfer/claim_scripts.h"
#include "platform/async/sync.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds transfer_keepalive_interval{10};
constexpr Duration pod_poll_interval = Milliseconds(200);  // an application may be stopped
constexpr std::chrono::seconds pod_report_interval{10};
constexpr std::chrono::seconds image_failure_timeout{20};  // the kubelet tries again after 10 s
constexpr std::chrono::seconds pod_removal_timeout{90};
constexpr std::chrono::seconds tool_probe_timeout{15};

Task<Result<json::Value>> find_pod(kube::Client client, const json::Value& pod) {
  return find_object(std::move(client), resources::pods, std::string(kube::namespace_of(pod)),
                     std::string(kube::name_of(pod)));
}

std::string transfer_pod_title(const json::Value& pod) {
  return "the transfer pod " + kube::key_of(pod);
}

std::unexpected<Error> pod_ended(const std::string& what, const TransferPodState& state) {
  return explain(state.lacks_tools ? choose_other_image() : ErrorDetails(),
                 {ErrorCode::closed, what + ": " + state.reason});
}

/// The deletion is graceful, so the pod's processes have ended when it is gone.
Task<Result<>> delete_pod_and_wait(const Context* context, kube::Client client, json::Value pod) {
  if (const Result<> deleted = co_await delete_pod(client, pod); !deleted)
    co_return wrap("deleting " + transfer_pod_title(pod), deleted.error());
  for (Wait wait(*context, context->timeout, pod_poll_interval);;) {
    const json::Value found = CO_TRY(co_await find_pod(client, pod));
    if (kube::uid_of(found) != kube::uid_of(pod)) co_return Result<>{};
    CO_TRY(co_await wait.or_fail(
        fail(ErrorCode::timeout,
             std::format("{} does not end; check that its node {} is up", transfer_pod_title(pod),
                         text_at(found, "spec", "nodeName")))));
  }
}

}  // namespace

ErrorDetails choose_other_image() {
  return {.remedies = {remedy::advice(
              "use --image to name an image that has sh, GNU tar, find and coreutils")}};
}

Task<Result<>> delete_pod(kube::Client client, json::Value pod, kube::DeleteOptions options) {
  options.uid = kube::uid_of(pod);
  const auto answer = co_await client.remove(resources::pods, std::string(kube::namespace_of(pod)),
                                             std::string(kube::name_of(pod)), options);
  if (answer || answer.error().is_not_found() || answer.error().is_conflict()) co_return Result<>{};
  co_return std::unexpected(answer.error());
}

Task<Result<json::Array>> list_transfer_pods(kube::Client client, std::string ns,
                                             std::string purpose) {
  kube::ListOptions options;
  options.label_selector = std::format("{}={}", transfer_label, purpose);
  return list_objects(std::move(client), resources::pods, std::move(ns), std::move(options));
}

TransferPod::TransferPod(const Context& context, Session session, json::Value manifest)
    : context_(context),
      session_(std::move(session)),
      manifest_(std::move(manifest)),
      client_(session_.client(Retry::until_timeout)),
      keepalives_(context.world.executor) {
  CHECK(!kube::name_of(manifest_).empty() && !kube::label(manifest_, transfer_label).empty());
}

/// The pod first goes without resources, so that a LimitRange can give it its defaults.
Task<Result<json::Value>> TransferPod::submit(kube::Client client) {
  const std::string name_space(kube::namespace_of(manifest_));
  Result<json::Value> created = co_await client.create(resources::pods, name_space, manifest_);
  if (created || created.error() != ErrorCode::denied) co_return created;
  const auto quotas = co_await objects::list_all(client, resources::resource_quotas, name_space);
  if (quotas && !quotas->empty()) {
    add_resources_for_quotas(manifest_, *quotas);
    created = co_await client.create(resources::pods, name_space, manifest_);
    if (created) co_return created;
  }
  if (has_admin_capability(manifest_)) {
    drop_admin_capability(manifest_);
    created = co_await client.create(resources::pods, name_space, manifest_);
    if (created || created.error() != ErrorCode::denied) co_return created;
  }
  constexpr std::string_view level = "pod-security.kubernetes.io/enforce";
  const auto space = co_await client.get(resources::namespaces, "", name_space);
  if (space && kube::label(*space, level) == "restricted") {
    created.error().message += std::format(
        "; tar must run as root, so give the namespace {} the label {}=baseline for the time of "
        "the copy",
        name_space, level);
  }
  co_return created;
}

Task<Result<>> TransferPod::check_admission() {
  const auto tried = co_await submit(client_.with({.dry_run = true, .field_validation = "Warn"}));
  // The name is checked after admission.
  if (tried || tried.error() == ErrorCode::conflict) co_return Result<>{};
  co_return wrap("the cluster refuses " + transfer_pod_title(manifest_), tried.error());
}

Task<Result<>> TransferPod::create() {
  may_exist_ = true;
  // The name is also taken if the request was repeated because its answer was lost.
  for (int attempts_left = 3;; --attempts_left) {
    CO_TRY(co_await delete_by_name({}));
    auto created = co_await submit(client_);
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
  const json::Value found = CO_TRY(co_await find_pod(client_, manifest_));
  if (kube::label(found, transfer_label).empty() || (!uid.empty() && kube::uid_of(found) != uid))
    co_return Result<>{};
  co_return co_await delete_pod_and_wait(&context_, client_, found);
}

Task<Result<TransferPodState>> TransferPod::read_state() {
  CHECK(!object_.is_null(), "create() comes first");
  json::Value found = CO_TRY(co_await find_pod(client_, manifest_));
  if (kube::uid_of(found) != kube::uid_of(object_)) co_return transfer_pod_state(nullptr);
  object_ = std::move(found);
  co_return transfer_pod_state(object_);
}

/// Only events say why a volume cannot be attached or mounted.
Task<std::string> TransferPod::latest_warning() {
  kube::ListOptions options;
  options.field_selector = std::format("type=Warning,involvedObject.uid={}", kube::uid_of(object_));
  const auto events = co_await list_objects(session_.client(), resources::events,
                                            std::string(kube::namespace_of(object_)), options);
  if (!events || events->empty()) co_return "";
  const auto time_of = [](const json::Value& event) { return text_at(event, "lastTimestamp"); };
  co_return text_at(*std::ranges::max_element(*events, {}, time_of), "message");
}

Task<Result<>> TransferPod::wait_until_running() {
  using enum TransferPodState::Phase;
  const std::string title = transfer_pod_title(manifest_);
  MonotonicTime next_report = context_.world.clock.now() + pod_report_interval;
  std::optional<Wait> for_image;
  for (Wait wait(context_, context_.timeout, pod_poll_interval);;) {
    const TransferPodState state = CO_TRY(co_await read_state());
    if (state.phase == running) break;
    if (state.phase == ended) co_return pod_ended(title + " did not start", state);
    if (state.phase == image_failed) {
      if (!for_image) for_image.emplace(context_, image_failure_timeout);
      if (for_image->is_over() || wait.is_over())
        co_return refuse(choose_other_image(), "{} cannot use its image: {}", title, state.reason);
    }
    if (wait.is_over() || context_.world.clock.now() >= next_report) {
      next_report = context_.world.clock.now() + pod_report_interval;
      std::string reason = co_await latest_warning();
      if (reason.empty()) reason = state.reason;
      if (const std::string node = text_at(object_, "spec", "nodeName"); reason.empty())
        reason = node.empty() ? "the scheduler has not given it a node"
                              : std::format("its node {} has not reported it", node);
      if (wait.is_over()) {
        co_return fail(ErrorCode::timeout, std::format("{} did not start within {} s: {}", title,
                                                       context_.timeout.count(), reason));
      }
      wait.report(std::format("waiting for {}: {}", title, reason));
    }
    CO_TRY(co_await wait.next());
  }
  if (keepalives_.idle()) keepalives_.spawn(send_keepalives());
  co_return co_await probe_tools();
}

Task<Result<>> TransferPod::probe_tools() {
  const ExecRequest request{.command = {"sh", "-c", tool_probe_script()}};
  Wait wait(context_, tool_probe_timeout);
  auto probed = co_await exec(request);
  while (!probed && probed.error() == ErrorCode::unavailable && !wait.is_over()) {
    CO_TRY(co_await wait.next());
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
  co_return pod_ended(transfer_pod_title(manifest_) + " has ended", state);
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
}

Task<Result<>> TransferPod::remove() {
  Result<> outcome;
  co_await uncancelled(shut_down(&outcome));
  if (!outcome) co_return wrap("removing " + transfer_pod_title(manifest_), outcome.error());
  co_return outcome;
}

Task<Result<>> TransferPod::remove_other_writers(std::string claim) {
  const json::Array pods =
      CO_TRY(co_await list_transfer_pods(client_, std::string(kube::namespace_of(manifest_)),
                                         std::string(kube::label(manifest_, transfer_label))));
  for (const json::Value& pod : pods) {
    if (kube::name_of(pod) != kube::name_of(manifest_) && !claim_mount_path(pod, claim).empty())
      CO_TRY(co_await delete_pod_and_wait(&context_, client_, pod));
  }
  co_return Result<>{};
}

Task<Result<>> remove_transfer_pods(const Context* context, kube::Client client,
                                    std::string purpose) {
  const json::Array pods = CO_TRY(co_await list_transfer_pods(client, "", std::move(purpose)));
  for (const json::Value& pod : pods) CO_TRY(co_await delete_pod_and_wait(context, client, pod));
  co_return Result<>{};
}

}  // namespace tripod::operations
