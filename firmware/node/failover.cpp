#include "firmware/node/failover.h"

#include "firmware/kube/status.h"
#include "firmware/kubelet/volumes/replaced_data.h"
#include "platform/async/child_scope.h"

namespace tripod::node {
namespace {

constexpr std::string_view volumes_path = "/tripod/v1/volumes";

fencing::Agent::Options fencing_options(const Config& config, PodRole& pods,
                                        const etcd::Member* member) {
  fencing::Agent::Options options{.node = config.name, .enabled = config.kubelet.fencing};
  if (member != nullptr) options.has_quorum = [member] { return member->leader() != 0; };
  options.pings = [&peers = pods.network().peers()](std::string_view node) {
    if (!peers.has_answered(node))
      return peers.alive(node) ? fencing::Pings::unknown : fencing::Pings::never;
    return peers.alive(node) ? fencing::Pings::answered : fencing::Pings::silent;
  };
  options.kill_replaced_pods = [&pods] { return pods.kubelet().kill_deleted_pods(); };
  return options;
}

storage::Membership membership_of(const etcd::Member& member) {
  storage::Membership members{member.history_id(), {member.options().name}};
  for (const etcd::Member::Neighbour& other : member.neighbours())
    if (!other.name.empty()) members.boards.insert(other.name);
  return members;
}

apiserver::Extension::Answer error_answer(const Error& error) {
  constexpr std::tuple<ErrorCode, int, std::string_view> statuses[] = {
      {ErrorCode::invalid, 400, "BadRequest"},
      {ErrorCode::denied, 403, "Forbidden"},
      {ErrorCode::not_found, 404, "NotFound"},
      {ErrorCode::conflict, 409, "Conflict"},
      {ErrorCode::unavailable, 503, "ServiceUnavailable"},
      {ErrorCode::no_space, 507, "InsufficientStorage"}};
  for (const auto& [code, status, reason] : statuses)
    if (error == code) return {status, kube::errors::generic(status, reason, error.message).status};
  return {500, kube::errors::generic(500, "InternalError", error.message).status};
}

}  // namespace

Failover::Failover(const Config& config, Dependencies dependencies, os::World world)
    : pods_(dependencies.pods),
      fencing_api_(dependencies.api, world.clock, {.user_agent = "tripod/fencing"}),
      storage_api_(dependencies.api, world.clock,
                   {.user_agent = "tripod/storage", .texts = std::move(dependencies.texts)}),
      fencing_(fencing_options(config, pods_, dependencies.member), fencing_api_,
               pods_.network().nodes().store(), Logger(world.log, "fencing"),
               dependencies.metrics) {
  if (dependencies.member == nullptr || dependencies.replicas == nullptr) return;
  kubelet::Kubelet& kubelet = pods_.kubelet();
  storage_.emplace(
      storage::Options{config.name, config.storage.rebuild_delay,
                       config.storage.resync_mib_per_second, config.storage.verify_interval},
      storage::Agent::Dependencies{
          .etcd = *dependencies.etcd,
          .api = storage_api_,
          .nodes = pods_.network().nodes(),
          .replicas = *dependencies.replicas,
          .metrics = dependencies.metrics,
          .membership = [member = dependencies.member] { return membership_of(*member); },
          .pods = {std::bind_front(&kubelet::Kubelet::resync_pod, &kubelet),
                   std::bind_front(&kubelet::Kubelet::evict_pod, &kubelet),
                   [&kubelet](std::uint64_t bytes, bool is_needed) {
                     return kubelet::make_room_for_copy(&kubelet.commons(), bytes, is_needed);
                   },
                   [&kubelet](const std::string& path) {
                     return kubelet.commons().volume_users.contains(path);
                   }}},
      world);
  kubelet.commons().replicated = this;
}

Task<void> Failover::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(fencing_.run());
  if (storage_) scope.spawn(storage_->run());
  co_await scope.join();
}

Task<void> Failover::shut_down() {
  const MonotonicTime pods_end_by =
      storage_api_.clock().now() + pods_.kubelet().commons().options.shutdown_grace_period;
  co_await fencing_.shut_down();
  co_await pods_.shut_down_pods();
  if (storage_) co_await storage_->shut_down(pods_end_by);
}

json::Value Failover::volumes() const {
  if (!storage_) return nullptr;
  if (const Result<json::Value> listed = storage_->list()) return *json::find(*listed, "volumes");
  return storage_->began_empty() ? json::Value() : json::Value("unknown");
}

Task<Result<std::string>> Failover::acquire(std::string volume, std::string pod_uid) {
  return storage()->acquire(std::move(volume), std::move(pod_uid));
}

void Failover::release(const std::string& pod_uid) {
  storage()->release(pod_uid);
}

Task<apiserver::Extension::Answer> VolumeService::answer(Request request) {
  if (request.path != volumes_path && !request.path.starts_with(std::string(volumes_path) + "/"))
    co_return co_await next_.answer(std::move(request));
  if (!std::ranges::contains(request.groups, "system:masters"))
    co_return error_answer(
        {ErrorCode::denied, "only system:masters may access the data of volumes"});
  if (!failover_) co_return error_answer({ErrorCode::unavailable, "the board is starting"});
  storage::Agent* storage = failover_->storage();
  if (storage == nullptr)
    co_return error_answer({ErrorCode::not_found, "this board has no replicated volumes"});
  if (request.path == volumes_path) {
    auto listed =
        request.method == "GET" ? storage->list() : fail(ErrorCode::invalid, "expected GET");
    co_return listed ? Answer{200, std::move(*listed)} : error_answer(listed.error());
  }
  auto reply = co_await storage->routes().handle(
      request.method, request.path.substr(volumes_path.size() + 1), std::move(request.body));
  co_return reply ? Answer{200, std::move(reply->document), std::move(reply->binary)}
                  : error_answer(reply.error());
}

}  // namespace tripod::node
