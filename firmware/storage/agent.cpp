#include "firmware/storage/agent.h"

#include <format>

#include "firmware/kube/nodes/fencing.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/storage/api/objects.h"
#include "firmware/storage/volume.h"
#include "platform/async/child_scope.h"
#include "platform/json/items.h"

namespace tripod::storage {
namespace {

constexpr Duration poll_period = std::chrono::milliseconds(500);
constexpr Duration announce_period = std::chrono::seconds(2);
/// The pods of a board whose server is down keep their volumes as long as their place.
constexpr Duration eviction_delay = std::chrono::minutes(6);
constexpr Duration unmount_timeout = std::chrono::seconds(5);

Task<void> stop_volume(Context* context, std::string name) {
  const auto stopped = co_await run_job(context, {.verb = Verb::stop, .volume = name});
  if (!stopped)
    context->log.warn("not detached", LogField("volume", name),
                      LogField("error", stopped.error().message));
}

}  // namespace

Agent::Agent(Options options, Dependencies dependencies, os::World world)
    : dependencies_(std::move(dependencies)),
      records_(dependencies_.etcd, world.clock,
               [this](const std::string& name) { on_record(name); }),
      context_{std::move(options),     world,
               dependencies_.replicas, records_,
               dependencies_.pods,     Logger(world.log, "storage")},
      class_changes_(context_, dependencies_.api),
      routes_(context_, dependencies_.api, class_changes_) {
  // At once, so that the kubelet can release what pods of an earlier server hold.
  std::ignore = find_volumes();  // run() tries again, and reports the error
  dependencies_.nodes.store().add_handler([this](const kube::Change& change) { on_node(change); });
  dependencies_.metrics.on_collect([this] { set_metrics(); });
}

Result<> Agent::find_volumes() {
  for (const std::string& name : TRY(context_.replicas.volumes())) {
    if (!context_.volumes.contains(name))
      context_.volumes[name] = std::make_shared<Volume>(context_, name);
  }
  return {};
}

Task<void> Agent::run() {
  auto probed = co_await run_job(&context_, {.verb = Verb::probe});
  while (!probed && probed.error() != ErrorCode::unsupported) {
    if (!co_await async::sleep_for(context_.world.clock, std::chrono::seconds(10))) co_return;
    probed = co_await run_job(&context_, {.verb = Verb::probe});
  }
  problem_ = probed ? "" : probed.error().message;
  if (const Result<> found = find_volumes(); !found && probed) problem_ = found.error().message;
  if (!dependencies_.membership().boards.contains(context_.options.board))
    problem_ = "[etcd] name differs from [node] name";
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(serve());
  scope.spawn(announce());
  co_await scope.join();
}

Task<void> Agent::serve() {
  Provisioner provisioner(context_, dependencies_.api, class_changes_);
  async::ChildScope scope(co_await async::current_scope());
  workers_ = &scope;
  for (const auto& [name, volume] : context_.volumes) scope.spawn(run_volume(name));
  scope.spawn(records_.run());
  scope.spawn(class_changes_.run());
  if (problem_ == "") scope.spawn(provisioner.run());
  std::string seen;
  while (co_await async::sleep_for(context_.world.clock,
                                   context_.volumes.empty() ? announce_period : poll_period) &&
         !scope.cancelled()) {
    if (context_.volumes.empty()) continue;
    update_boards();
    routes_.expire();
    const std::string now = context_.replicas.fingerprint();
    if (std::exchange(seen, now) != now) wake_all();
  }
  co_await scope.join();
  workers_ = nullptr;
}

/// Keeps the label and the annotation on this board's Node.
Task<void> Agent::announce() {
  while (co_await async::sleep_for(context_.world.clock, announce_period)) {
    update_boards();
    const std::string problem = problem_.value_or("");
    const NodeFacts& own = nodes_[context_.options.board];
    if (!dependencies_.nodes.store().contains(context_.options.board) ||
        (own.holds_copies == problem.empty() && own.problem == problem))
      continue;
    json::Value patch = json::Object();
    json::set(patch, {"metadata", "labels", kube::replicated::node_label},
              problem.empty() ? json::Value("true") : json::Value());
    json::set(patch, {"metadata", "annotations", kube::replicated::problem_annotation},
              problem.empty() ? json::Value() : json::Value(problem));
    std::ignore =
        co_await dependencies_.api.patch(kube::resources::nodes, {}, context_.options.board,
                                         kube::PatchType::merge, std::move(patch));
  }
}

Task<void> Agent::run_volume(std::string name) {
  const auto volume = context_.find(name);
  co_await volume->run();
  if (workers_->cancelled()) co_return;
  context_.volumes.erase(name);
  on_record(name);
}

void Agent::on_record(const std::string& name) {
  update_boards();
  context_.changed.notify();
  if (const auto volume = context_.find(name)) return volume->wake();
  if (workers_ == nullptr || workers_->cancelled() || records_.get(name).version == 0) return;
  context_.volumes[name] = std::make_shared<Volume>(context_, name);
  workers_->spawn(run_volume(name));
}

void Agent::on_node(const kube::Change& change) {
  const json::Value& node = change.latest();
  const std::string name(kube::name_of(node));
  const std::string_view problem = kube::annotation(node, kube::replicated::problem_annotation);
  if (!kube::replicated::holds_copies(node) && problem.empty() && !nodes_.contains(name)) return;
  NodeFacts& facts = nodes_[name];
  facts.holds_copies = kube::replicated::holds_copies(node);
  facts.problem = problem;
  facts.is_stopping = kube::fencing::phase_of(node) == kube::fencing::Phase::stopping;
  facts.is_fenced = kube::fencing::phase_of(node) == kube::fencing::Phase::fenced;
  const bool is_down = !change.now || !problem.empty() || facts.is_fenced ||
                       kube::condition_status(node, "Ready") == "Unknown";
  if (name == context_.options.board && !std::exchange(context_.is_seen_up, !is_down))
    context_.changed.notify();
  if (std::exchange(facts.is_down, is_down) != is_down) facts.since = context_.world.clock.now();
  for (const json::Value& address : json::items_of(node, "status", "addresses")) {
    if (json::get_string(address, "type") != "InternalIP") continue;
    context_.addresses[name] = json::get_string(address, "address");
    break;
  }
  update_boards();
}

void Agent::update_boards() {
  const Membership members = dependencies_.membership();
  if (members.history == 0 || !records_.has_synced() || !dependencies_.nodes.has_synced()) return;
  const MonotonicTime now = context_.world.clock.now();
  Boards boards;
  std::set<std::string> gone;
  for (const std::string& name : members.boards) {
    NodeFacts& node = nodes_[name];
    if (node.since == MonotonicTime()) node.since = now;
    // A holder stays one when somebody deletes its Node or its label.
    const auto is_held = [&](const auto& entry) {
      return entry.second.record && entry.second.record->copy_of(name);
    };
    const bool is_self = name == context_.options.board;
    if (!is_self && node.problem.empty() && !node.holds_copies &&
        std::ranges::none_of(records_.entries(), is_held))
      continue;
    if (!is_self && node.is_down && (node.is_fenced || now - node.since >= eviction_delay))
      gone.insert(name);
    const Duration delay =
        std::max(context_.options.rebuild_delay, node.is_fenced ? Duration() : eviction_delay);
    boards[name] = (is_self ? problem_ == "" : !node.is_down) ? Presence::up
                   : now - node.since < delay                 ? Presence::down
                                                              : Presence::overdue;
  }
  std::string history = std::format("{:016x}", members.history);
  if (boards == context_.boards && gone == context_.gone && history == context_.history) return;
  context_.gone = std::move(gone);
  context_.boards = std::move(boards);
  context_.history = std::move(history);
  context_.changed.notify();
  wake_all();
}

void Agent::wake_all() {
  for (const auto& [name, volume] : context_.volumes) volume->wake();
}

Task<Result<std::string>> Agent::acquire(std::string volume, std::string pod_uid) {
  if (problem_ && !problem_->empty()) co_return fail(ErrorCode::unsupported, *problem_);
  const auto found = context_.find(volume);
  if (!found)
    co_return fail(ErrorCode::not_found,
                   std::format("the replicated volume {} is not known", volume));
  co_return co_await found->acquire(std::move(pod_uid));
}

void Agent::release(const std::string& pod_uid) {
  for (const auto& [name, volume] : context_.volumes) volume->release(pod_uid);
}

Task<void> Agent::shut_down(MonotonicTime pods_end_by) {
  if (workers_ == nullptr || context_.volumes.empty()) co_return;
  for (const auto& [name, volume] : context_.volumes) volume->shut_down();
  const auto is_about_to_unmount = [this](const auto& entry) {
    const std::optional<Record>& record = entry.second.record;
    if (!record || !record->mounted) return false;
    if (record->primary.board == context_.options.board) return true;
    const NodeFacts& primary = nodes_[record->primary.board];
    return primary.is_stopping && !primary.is_down;
  };
  os::Clock& clock = context_.world.clock;
  const MonotonicTime deadline = std::max(clock.now(), pods_end_by) + unmount_timeout;
  while (clock.now() < deadline && std::ranges::any_of(records_.entries(), is_about_to_unmount))
    if (!co_await async::sleep_for(clock, poll_period)) co_return;
  if (workers_ != nullptr) workers_->cancel();
  async::ChildScope scope(co_await async::current_scope());
  const auto timer = clock.call_at(clock.now() + 2 * unmount_timeout, [&] { scope.cancel(); });
  for (const auto& [name, volume] : context_.volumes) scope.spawn(stop_volume(&context_, name));
  co_await scope.join();
}

Result<json::Value> Agent::list() const {
  if (!records_.has_synced() || (context_.history.empty() && !records_.entries().empty()))
    return fail(ErrorCode::unavailable, "the state of the volumes is not known yet");
  json::Array volumes;
  for (const auto& [name, entry] : records_.entries()) {
    const Health health =
        entry.record ? health_of(*entry.record, context_.boards, context_.history)
                     : Health{"Unavailable", "its record has an unknown format; update the boards"};
    volumes.push_back(
        describe(name, entry.record.value_or(Record{.claim = name}), health, context_.boards));
    if (const auto volume = context_.find(name); volume && entry.record)
      add_local_facts(volumes.back(), volume->local(), volume->warnings(*entry.record));
  }
  return json::Object{{"supported", problem_ == ""}, {"volumes", std::move(volumes)}};
}

void Agent::set_metrics() {
  dependencies_.metrics.remove_families("tripod_volume_");
  for (const auto& [name, entry] : records_.entries()) {
    if (!entry.record || entry.record->phase != Phase::ready || context_.history.empty()) continue;
    const auto [name_space, claim] = kube::split_key(entry.record->claim);
    const metrics::Labels labels{{"namespace", std::string(name_space)},
                                 {"persistentvolumeclaim", std::string(claim)},
                                 {"volume", name}};
    const auto set = [&](std::string_view family, std::string_view help, auto value) {
      dependencies_.metrics.gauge(family, help, labels).set(static_cast<double>(value));
    };
    set("tripod_volume_current_copies", "Copies with every write, on boards that are up.",
        health_of(*entry.record, context_.boards, context_.history).current_copies);
    set("tripod_volume_size_bytes", "Size of a replicated volume.", entry.record->size_bytes);
    if (const auto volume = context_.find(name); volume && volume->local().active)
      set("tripod_volume_out_of_sync_bytes", "What a resync has yet to compare.",
          volume->local().out_of_sync_bytes);
  }
}

}  // namespace tripod::storage
