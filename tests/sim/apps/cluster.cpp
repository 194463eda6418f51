#include "tests/sim/apps/cluster.h"

#include <algorithm>
#include <cstdlib>
#include <print>

#include "platform/json/items.h"
#include "tests/sim/failover/mirror.h"

namespace tripod::apps_sim {
namespace {

constexpr Duration device_period = Milliseconds(250);
constexpr Duration boot_time = std::chrono::seconds(10);
constexpr Duration settling_time = std::chrono::seconds(90);
constexpr etcd::Revision revisions_max = 10'000;

std::string describe_node(const json::Value& node) {
  return std::format("node {} {} {}", json::serialize(*kube::labels_of(node)),
                     json::serialize(*json::find(node, "spec")),
                     json::serialize(*json::find(node, "status", "allocatable")));
}

std::string describe_pod(const json::Value& pod) {
  const json::Value* scheduled = kube::condition(pod, "PodScheduled");
  return std::format("pod {} on \"{}\" ready={} deleting={} {}", kube::name_of(pod),
                     json::get_string(pod, "spec", "nodeName"), kube::is_pod_ready(pod),
                     kube::is_deleting(pod),
                     scheduled ? json::get_string(*scheduled, "message") : "");
}

apiserver::Options server_options() {
  apiserver::Options options;
  options.advertise_address = "10.0.0.1";
  return options;
}

}  // namespace

Cluster::Cluster(std::uint64_t seed, const Scenario& scenario)
    : simulation_(seed),
      server_(server_options(), etcd_, host_.world(), metrics_),
      api_(connect("owner", "system:masters"), host_.clock(), {}) {
  if (std::getenv("TRIPOD_TRACE") != nullptr) {
    simulation_.set_trace_observer([began = simulation_.now()](auto when, std::string_view line) {
      std::println("{:8.2f} {}", std::chrono::duration<double>(when - began).count(), line);
    });
  }
  const Result<> started = wait_for(server_.start());
  simulation_.run_for(boot_time);
  CHECK(started.has_value() && server_.ready());
  for (const BoardSpec& spec : scenario.boards) boards_.push_back(new Board(*this, spec));
  for (Board* each : boards_) each->start();
  step_devices();
  simulation_.run_for(boot_time);
  play(scenario);
}

void Cluster::play(const Scenario& scenario) {
  for (const auto& [resource, object] : scenario.objects) {
    simulation_.trace(std::format("create {} {}", resource.kind, json::serialize(object)));
    const auto created =
        wait_for(api_.create(resource, std::string(kube::namespace_of(object)), object));
    CHECK(created.has_value(), created.error().message);
    simulation_.run_for(Milliseconds(10));  // a quota admits nothing until it has a status
  }
  simulation_.run_for(settling_time);
  for (const auto& [resource, patch] : scenario.patches) {
    simulation_.trace(std::format("patch {} {}", resource.kind, json::serialize(patch)));
    const auto patched =
        wait_for(api_.patch(resource, std::string(kube::namespace_of(patch)),
                            std::string(kube::name_of(patch)), kube::PatchType::merge, patch));
    CHECK(patched.has_value(), patched.error().message);
  }
  for (const auto& [resource, object] : scenario.deletions) {
    simulation_.trace(std::format("delete {} {}", resource.kind, kube::name_of(object)));
    const auto removed = wait_for(api_.remove(resource, std::string(kube::namespace_of(object)),
                                              std::string(kube::name_of(object))));
    CHECK(removed.has_value(), removed.error().message);
  }
  if (!scenario.patches.empty()) simulation_.run_for(settling_time);
  if (scenario.board_off.empty()) return;
  cut_power(board(scenario.board_off));
  simulation_.run_for(failover_time_max);
}

http::Transport& Cluster::connect(std::string user, std::string group) {
  return transports_.emplace_back(host_.queue(), server_, std::move(user),
                                  std::vector{std::move(group)});
}

Board& Cluster::board(std::string_view name) const {
  const auto found = std::ranges::find(boards_, name, &Board::name);
  CHECK(found != boards_.end(), name);
  return **found;
}

void Cluster::cut_power(Board& board) {
  trace_state();
  simulation_.trace("cut the power of " + board.name());
  board.cut_power();
  int margin = 0;
  for (const Board* each : boards_)
    if (each->role() != Role::worker) margin += each->is_on() ? 1 : -1;
  if (margin <= 0) etcd_.failure = grpc::Status{grpc::StatusCode::unavailable, "no leader"};
}

void Cluster::trace_state() {
  if (!has_quorum()) return;
  for (const kube::Resource& resource : {kube::resources::nodes, kube::resources::pods}) {
    const json::Value list = wait_for(api_.list(resource, {})).value();
    for (const json::Value& object : json::items_of(list, "items"))
      simulation_.trace(resource == kube::resources::pods ? describe_pod(object)
                                                          : describe_node(object));
  }
}

bool Cluster::any_board_has(const std::string& image) const {
  return std::ranges::any_of(boards_, [&](const Board* each) {
    return each->is_on() && each->role() != Role::witness && each->kubelet().has_image(image);
  });
}

bool Cluster::has_all_writes(const std::string& volume) const {
  const auto written = acknowledged_.find(volume);
  if (written == acknowledged_.end()) return true;
  for (Board* each : boards_) {
    if (!each->is_on()) continue;
    for (const auto& [id, file] : each->disk().device(volume).kernel.card.files) {
      if (file->header.consistent &&
          std::ranges::equal(file->blocks, written->second, std::greater_equal()))
        return true;
    }
  }
  return false;
}

void Cluster::step_devices() {
  CHECK(etcd_.revision() < revisions_max, "something writes to etcd in a loop");
  for (Board* each : boards_) {
    if (!each->is_on()) continue;
    for (auto& [volume, device] : each->disk().devices()) step_device(volume, device);
  }
  simulation_.at(simulation_.now() + device_period, [this] { step_devices(); });
}

/// Pods write to their replicated volumes all the time.
void Cluster::step_device(const std::string& volume, VolumeDisk::Device& device) {
  storage::sim::Kernel& kernel = device.kernel;
  if (!kernel.device.state.active) return;
  Board* peer = kernel.device.peer.empty() ? nullptr : &board(kernel.device.peer);
  storage::sim::Mirror mirror(
      kernel, peer != nullptr && peer->is_on() ? &peer->disk().device(volume).kernel : nullptr);
  mirror.step_link();
  std::optional<storage::sim::PendingWrite> next;
  if (kernel.device.state.mounted && !kernel.users.empty())
    next = {.block = simulation_.random().below(storage::sim::block_count),
            .number = ++last_write_};
  if (const auto write = mirror.step_write(next)) {
    acknowledged_[volume].at(write->block) = write->number;
    device.written_at = simulation_.now();
  }
}

}  // namespace tripod::apps_sim
