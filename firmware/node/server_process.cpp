#include "firmware/node/server_process.h"

#include "firmware/node/provisioning/join.h"

namespace tripod::node {

Task<int> ServerProcess::run(Config config) {
  Scope heartbeats(dependencies_.world.executor);
  if (dependencies_.send_heartbeat) heartbeats.spawn(send_heartbeats());
  Result<> started;
  starting_.spawn(start(std::move(config), &started));
  co_await starting_.join();
  if (started) {
    dependencies_.on_started();
    co_await stop_.wait();
    if (machine_goes_down_) co_await node_->shut_down_pods();
  } else if (!is_asked_to_stop_) {
    exit_code_ = dependencies_.complain(started.error().message);
  }
  if (node_) co_await node_->stop();
  heartbeats.cancel();
  co_await heartbeats.join();
  co_return exit_code_;
}

void ServerProcess::stop(bool machine_goes_down) {
  machine_goes_down_ = machine_goes_down;
  is_asked_to_stop_ = true;
  stop_.notify();
  starting_.cancel();
}

boards::Heartbeat ServerProcess::health() const {
  if (node_) return node_->health();
  if (waits_for_.empty()) return {boards::Health::starting, "starting"};
  return {boards::Health::waiting, waits_for_};
}

Task<void> ServerProcess::start(Config config, Result<>* outcome) {
  const os::World world = dependencies_.world;
  *outcome =
      co_await prepare(world, &config, [this](std::string text) { waits_for_ = std::move(text); });
  if (!*outcome) co_return;
  auto created = Node::create(world, config, dependencies_.memory_bytes);
  if (!created) {
    *outcome = std::unexpected(created.error());
    co_return;
  }
  node_ = std::move(*created);
  dependencies_.equip(*node_, config);
  node_->on_end([this](Error why) {
    exit_code_ = dependencies_.complain(why.message);
    stop_.notify();
  });
  *outcome = co_await node_->start();
}

Task<void> ServerProcess::send_heartbeats() {
  while (dependencies_.send_heartbeat(health())) {
    if (!co_await async::sleep_for(dependencies_.world.clock, boards::heartbeat_interval)) break;
  }
}

}  // namespace tripod::node
