#include "tests/sim/failover/server.h"

#include "platform/json/items.h"

namespace tripod::storage::sim {

Server::Server(Setup setup)
    : setup_(std::move(setup)),
      queue_(setup_.hardware.queue().simulation()),
      replicas_(setup_.kernel, world(), setup_.hooks),
      etcd_(setup_.etcd, queue_.simulation(), clock_, setup_.connectivity),
      transport_(setup_.api, clock_, setup_.connectivity),
      api_(transport_, clock_, {}),
      nodes_(api_, world().entropy, Logger(world().log, "nodes"), kube::resources::nodes, {}),
      fencing_(fencing_options(), api_, nodes_.store(), Logger(world().log, "fencing"), metrics_),
      storage_(
          setup_.options,
          {.etcd = etcd_,
           .api = api_,
           .nodes = nodes_,
           .replicas = replicas_,
           .metrics = metrics_,
           .membership = [this] { return Membership{setup_.etcd.history, {"a", "b", "c"}}; },
           .pods = {[](const std::string&) {},
                    [this](const std::string& uid, const std::string&) { evicted_.insert(uid); },
                    {},
                    [this](const std::string&) { return setup_.folder_in_use; }}},
          world()),
      asked_(setup_.kernel.users) {
  scope_.spawn(nodes_.run());
  scope_.spawn(fencing_.run());
  scope_.spawn(storage_.run());
  scope_.spawn(run_kubelet());
}

os::World Server::world() {
  const os::World board = setup_.hardware.world();
  return {queue_,
          clock_,
          board.network,
          board.storage,
          board.storage_lane,
          board.log_lane,
          board.crypto_lane,
          board.entropy,
          board.board,
          board.log};
}

fencing::Agent::Options Server::fencing_options() {
  return {.node = setup_.options.board,
          .enabled = true,
          .has_quorum = setup_.connectivity.has_quorum,
          .pings =
              [this](std::string_view node) {
                if (setup_.pings(node)) {
                  answered_pings_.emplace(node);
                  return fencing::Pings::answered;
                }
                return answered_pings_.contains(std::string(node)) ? fencing::Pings::silent
                                                                   : fencing::Pings::never;
              },
          .kill_replaced_pods = [this] { return kill_replaced_pods(); }};
}

void Server::kill() {
  queue_.power_off();
  queue_.set_paused(true);  // what the shared stores still send never runs
}

std::string Server::assigned_pod() const {
  const Pod& pod = setup_.pod;
  return pod.board == setup_.options.board && !pod.evicted && !shuts_down_ ? pod.uid : "";
}

void Server::release_all_but(const std::string& uid) {
  if (setup_.kernel.device.pod != uid) setup_.kernel.device.pod.clear();
  // A process that waits for a write ends only with it.
  if (setup_.kernel.device.write) return;
  for (const std::string& other : std::exchange(asked_, {})) {
    if (other == uid) asked_.insert(other);
    if (other != uid) storage_.release(other);
  }
}

Task<Result<>> Server::kill_replaced_pods() {
  release_all_but(assigned_pod());
  co_return Result<>();
}

Task<void> Server::run_kubelet() {
  while (co_await async::sleep_for(clock_, Milliseconds(500))) {
    std::string& running = setup_.kernel.device.pod;
    if (evicted_.contains(running)) running.clear();
    if (!setup_.connectivity.has_quorum()) continue;
    if (evicted_.contains(setup_.pod.uid)) setup_.pod.evicted = true;
    const std::string uid = assigned_pod();
    release_all_but(uid);
    if (uid.empty() || running == uid) continue;
    asked_.insert(uid);
    if (co_await storage_.acquire(std::string(volume_name), uid) && !shuts_down_)
      setup_.kernel.device.pod = uid;
  }
}

void Server::shut_down() {
  if (!std::exchange(shuts_down_, true)) scope_.spawn(run_shutdown());
}

Task<void> Server::run_shutdown() {
  co_await fencing_.shut_down();
  setup_.kernel.device.pod.clear();
  co_await storage_.shut_down(clock_.now());
  has_shut_down_ = true;
}

json::Value Server::describe_volume() const {
  const json::Value list = storage_.list().value_or(json::Value());
  const auto volumes = json::items_of(list, "volumes");
  return volumes.empty() ? json::Value() : volumes[0];
}

void Server::request(std::string method, std::string path, Bytes body,
                     std::function<void(Result<Routes::Reply>)> done) {
  queue_.post([this, method = std::move(method), path = std::move(path), body = std::move(body),
               done = std::move(done)] { scope_.spawn(answer(method, path, body, done)); });
}

Task<void> Server::answer(std::string method, std::string path, Bytes body,
                          std::function<void(Result<Routes::Reply>)> done) {
  done(co_await storage_.routes().handle(std::move(method), std::string(volume_name) + path,
                                         std::move(body)));
}

}  // namespace tripod::storage::sim
