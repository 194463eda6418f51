#include "firmware/fencing/agent.h"

#include "platform/async/child_scope.h"

namespace tripod::fencing {
namespace {

constexpr int kills_max = 120;  // a minute
constexpr Duration write_timeout = std::chrono::seconds(3);

/// What a board may write to the Node of another one.
void check_foreign_change(const Observation& seen, Phase next) {
  CHECK(seen.has_quorum && !seen.version.empty());
  const bool is_resting = seen.phase == Phase::active || seen.phase == Phase::stopping;
  // A fence follows a suspicion that the node could have objected to, or an unfinished return.
  if (next == Phase::fenced) CHECK(seen.phase == Phase::suspected || seen.phase > Phase::fenced);
  if (next == Phase::suspected) CHECK(is_resting);
  // Only the node itself ends its isolation.
  if (next == Phase::active) CHECK(seen.phase == Phase::suspected);
  CHECK(next == Phase::fenced || next == Phase::suspected || next == Phase::active);
}

Task<Result<>> patch_node(kube::Client* api, std::string node, json::Value patch) {
  const auto done = co_await api->patch(kube::resources::nodes, {}, std::move(node),
                                        kube::PatchType::merge, std::move(patch));
  if (!done) co_return fail(ErrorCode::unavailable, done.error().message);
  co_return Result<>();
}

}  // namespace

Agent::Agent(Options options, kube::Client& api, kube::Store& nodes, Logger log,
             metrics::Registry& metrics)
    : options_(std::move(options)),
      api_(api),
      log_(std::move(log)),
      fenced_nodes_(metrics.gauge("tripod_fenced_nodes", "Other nodes that are fenced.")) {
  nodes.add_handler([this](const kube::Change& change) { on_node(change); });
}

void Agent::on_node(const kube::Change& change) {
  const std::string name(kube::name_of(change.latest()));
  Observation seen;
  if (change.now) {
    seen = {.phase = kube::fencing::phase_of(*change.now),
            .version = std::string(kube::resource_version_of(*change.now)),
            .is_unreachable = kube::condition_status(*change.now, "Ready") == "Unknown"};
  }
  if (change.before && kube::fencing::phase_of(*change.before) != seen.phase)
    log_.info("phase changed", LogField("node", name),
              LogField("phase", kube::fencing::phase_names[std::to_underlying(seen.phase)]));
  if (name == options_.node) {
    own_ = std::move(seen);
    return own_changed_.notify();
  }
  if (seen.phase == Phase::off) {
    others_.erase(name);
  } else {
    if (seen.phase == Phase::suspected && others_[name].seen.phase != Phase::suspected)
      others_[name].detector.on_suspected();
    others_[name].seen = std::move(seen);
    has_others_.notify();
  }
  fenced_nodes_.set(static_cast<double>(std::ranges::count_if(others_, [](const auto& other) {
    return kube::fencing::is_isolated(other.second.seen.phase);
  })));
}

Task<void> Agent::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(answer_for_itself());
  while (options_.has_quorum &&
         co_await (others_.empty() ? has_others_.wait()
                                   : async::sleep_for(api_.clock(), round_period))) {
    for (auto& [name, other] : others_) {
      other.seen.pings = options_.pings(name);
      other.seen.has_quorum = options_.has_quorum();
      const std::optional<Phase> next = other.detector.on_round(other.seen);
      if (next) check_foreign_change(other.seen, *next);
      if (next && !std::exchange(other.is_written, true))
        scope.spawn(change_other(name, *next, other.seen.version));
    }
  }
  co_await scope.join();
}

Phase Agent::resting_phase() const {
  if (!options_.enabled) return Phase::off;
  return shuts_down_ ? Phase::stopping : Phase::active;
}

Task<void> Agent::answer_for_itself() {
  int kills = 0;
  while (co_await own_changed_.wait()) {
    const Observation seen = own_;
    if (seen.version.empty() || seen.phase == resting_phase()) continue;
    Result<> done;
    if (seen.phase == Phase::fenced) {
      kills = 0;
      done = co_await write(options_.node, Phase::returned, seen.version);
    } else if (kube::fencing::is_isolated(seen.phase)) {
      done = co_await options_.kill_replaced_pods();
      // A killed process may stay in the kernel for good, as when a file server is gone.
      if (!done && done.error() == ErrorCode::timeout && ++kills > kills_max) done = {};
    }
    if (done && seen.phase != Phase::fenced && seen.phase != Phase::returned) {
      // The isolation ends only after the controller manager has deleted its last pod.
      CHECK(!kube::fencing::is_isolated(seen.phase) || seen.phase == Phase::released);
      done = co_await write(options_.node, resting_phase(), seen.version);
    }
    if (done) continue;
    if (!co_await async::sleep_for(api_.clock(), round_period)) co_return;
    own_changed_.notify();
  }
}

Task<void> Agent::change_other(std::string node, Phase phase, std::string version) {
  std::ignore = co_await write(node, phase, std::move(version));
  if (const auto other = others_.find(node); other != others_.end())
    other->second.is_written = false;
}

Task<Result<>> Agent::write(std::string node, Phase phase, std::string version) {
  return async::with_timeout(
      api_.clock(), write_timeout,
      patch_node(&api_, std::move(node), kube::fencing::phase_patch(phase, version)));
}

Task<void> Agent::shut_down() {
  shuts_down_ = true;
  own_changed_.notify();
  const MonotonicTime deadline = api_.clock().now() + write_timeout;
  while (own_.phase == Phase::active && api_.clock().now() < deadline)
    if (!co_await async::sleep_for(api_.clock(), std::chrono::milliseconds(20))) break;
}

}  // namespace tripod::fencing
