#include "firmware/kubelet/pod_worker.h"

#include <algorithm>
#include <format>
#include <ranges>
#include <set>

#include "firmware/kube/values/seconds.h"
#include "firmware/kubelet/devices/device_status.h"
#include "firmware/kubelet/doors/logs.h"
#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/making/signals.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/pods/status.h"
#include "firmware/kubelet/probing/backup_pause.h"
#include "firmware/kubelet/remains.h"
#include "firmware/kubelet/resize/allocation.h"
#include "firmware/kubelet/sandbox/pause.h"
#include "firmware/kubelet/sandbox/users.h"
#include "firmware/kubelet/static/manifest.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "platform/async/child_scope.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t message_bytes_max = 4096;
constexpr std::size_t log_tail_bytes_max = 8192;  // with the prefixes of its lines
constexpr Duration grace_min = std::chrono::seconds(2);
constexpr std::int64_t grace_by_default_s = 30;
constexpr Duration kill_patience = std::chrono::seconds(30);
constexpr Duration image_pause = std::chrono::seconds(5);
constexpr Duration failure_pause = std::chrono::milliseconds(500);
constexpr Duration retire_pause = std::chrono::seconds(2);
constexpr Duration refresh_pause = std::chrono::seconds(60);
constexpr Duration refresh_timeout = std::chrono::seconds(2);  // a container's start waits for it
constexpr int failures_max = 6;                                // that make the pause longer

/// "web_default(f3b2...)", as events have it.
std::string full_name(const json::Value& pod) {
  return std::format("{}_{}({})", kube::name_of(pod), kube::namespace_of(pod), kube::uid_of(pod));
}

Duration grace_of(std::int64_t seconds) {
  return std::max<Duration>(kube::saturating_seconds(seconds), grace_min);
}

/// The end of a log, as it was said.
std::string text_of(std::string_view log, bool from_begin) {
  if (!from_begin) log.remove_prefix(std::min(log.find('\n'), log.size() - 1) + 1);
  std::string text;
  constexpr std::size_t lines_max = 80;
  constexpr std::size_t text_bytes_max = 2048;
  const auto lines = split(log, '\n');  // the last one is empty
  for (std::string_view line : std::span(lines).last(std::min(lines.size(), lines_max + 1))) {
    const auto parts = parse_log_line(line);
    if (!parts) continue;
    text += parts->text;
    if (parts->whole) text += '\n';
  }
  return text.substr(text.size() - std::min(text.size(), text_bytes_max));
}

/// "3.log" and "3.log.20261223-051041": all but those of the last two runs.
void remove_old_logs(os::PodGround& ground, const std::string& folder, int latest) {
  for (const std::string& name : os::empty_on_error(ground.names_in(folder))) {
    const auto attempt = to_number<int>(std::string_view(name).substr(0, name.find('.')));
    if (attempt && *attempt < latest - 1)
      std::ignore = ground.remove_tree(std::format("{}/{}", folder, name));
  }
}

void count_termination(const Commons& commons, const Member* member, const RunEnd& end) {
  if (member == nullptr) return;
  const char* type = member->kind == Member::Kind::regular     ? "container"
                     : member->kind == Member::Kind::ephemeral ? "ephemeral_container"
                                                               : "init_container";
  commons.metrics->container_terminated(type, end.code, end.reason);
}

/// They are added while a pod runs, so they can take it beyond check_counts(). False: none was to
/// start.
bool skip_ephemeral_containers(const json::Value& pod, Steps& steps) {
  std::set<std::string_view> names;
  for (const Member& member : members_of(pod))
    if (member.kind == Member::Kind::ephemeral) names.insert(member.name);
  return std::erase_if(steps.start, [&](std::string_view name) { return names.contains(name); }) >
         0;
}

}  // namespace

PodWorker::PodWorker(Commons& commons, StatusWriter& statuses, kube::ObjectPtr pod, PodView view)
    : commons_(commons),
      statuses_(statuses),
      pod_(std::move(pod)),
      view_(std::move(view)),
      volumes_(commons),
      starter_(commons, volumes_),
      checker_(commons),
      since_(commons.world.clock.wall_now()) {
  if (view_.containers.empty()) pending_since_ = commons.world.clock.now();
}

void PodWorker::update(kube::ObjectPtr pod) {
  pod = keep_allocation(std::move(pod), *pod_);
  // Others say that a pod is not ready when they do not hear of its node; it is told anew then.
  const bool same =
      json::equal(*json::find(*pod_, "spec"), *json::find(*pod, "spec")) &&
      kube::generation_of(*pod_) == kube::generation_of(*pod) &&
      kube::is_deleting(*pod_) == kube::is_deleting(*pod) &&
      kube::condition_status(*pod_, "Ready") == kube::condition_status(*pod, "Ready") &&
      json::get_array(*pod, "spec", "readinessGates") == nullptr;
  const bool ended = must_end();
  const Duration patience = grace();
  const auto has_new = [&](std::string_view field) {
    return !json::equal_semantic(json::find(*pod_, "metadata", field),
                                 json::find(*pod, "metadata", field));
  };
  if (has_new("labels")) commons_.network.update(pod);
  if (volumes_ready_ && (has_new("labels") || has_new("annotations"))) {
    refresh_at_ = commons_.world.clock.now();
    woken_.notify();
  }
  pod_ = std::move(pod);
  const bool hurries = grace() < patience;  // it was deleted once more, with less time
  if (same && !hurries) return;
  if (must_end() && (!ended || hurries) && working_ != nullptr) working_->cancel();
  woken_.notify();
}

void PodWorker::remove() {
  const bool ended = must_end();
  removed_ = true;
  if (!ended && working_ != nullptr) working_->cancel();
  woken_.notify();
}

void PodWorker::evict(std::string message, bool at_once) {
  for (const auto& [name, own] : view_.containers) {
    if (!at_once || !own.runs()) continue;
    forbid_freezing(commons_, own.latest->id);
    commons_.containers.signal(commons_.container_folder(own.latest->id), signal_kill);
  }
  commons_.note(*pod_, kube::EventType::warning, "Evicted", message);
  view_.failed = {std::string(evicted), std::move(message)};
  if (working_ != nullptr) working_->cancel();
  woken_.notify();
}

void PodWorker::shut_down(Duration notice, Duration grace_max) {
  if (shutdown_) return;
  shutdown_ = Shutdown{notice, grace_max};
  if (working_ != nullptr) working_->cancel();
  woken_.notify();
}

Task<void> PodWorker::stop_for_shutdown() {
  const bool runs =
      std::ranges::any_of(view_.containers, [](const auto& entry) { return entry.second.runs(); });
  for (auto& [name, own] : view_.containers) own.ready = false;
  if (runs) report();
  if (runs && !co_await async::sleep_for(commons_.world.clock, shutdown_->notice)) co_return;
  co_await settle();
  shutdown_->is_reported = true;
  co_await stop_all();
  // A replicated volume cannot be detached while it is mounted anywhere.
  std::ignore = co_await unmount_volumes(&commons_, std::string(kube::uid_of(*pod_)));
  shutdown_->is_done = true;
}

void PodWorker::look() {
  ended_.notify();
  woken_.notify();
}

void PodWorker::report(bool ended) {
  if (shutdown_ && shutdown_->is_reported) return;
  json::Value status = make_status(*pod_, view_,
                                   {.host_ips = commons_.options.node_ips,
                                    .since = since_,
                                    .ended = ended,
                                    .now = commons_.world.clock.wall_now()});
  add_device_health(commons_, *pod_, status);
  if (pending_since_ && json::get_string(status, "phase") == "Running")
    commons_.metrics->pod_started(*std::exchange(pending_since_, std::nullopt));
  statuses_.set(*pod_, std::move(status));
}

void PodWorker::suspect_images(const Run& run) {
  commons_.images.suspect(run.image_id);
  for (const json::Value& volume : json::items_of(*pod_, "spec", "volumes"))
    commons_.images.suspect(json::get_string(volume, "image", "reference"));
}

void PodWorker::try_again(Duration pause) {
  const MonotonicTime when = commons_.world.clock.now() + pause;
  if (again_ && when >= again_at_) return;
  again_at_ = when;
  again_ = commons_.world.clock.call_at(when, [this] { woken_.notify(); });
}

Task<void> PodWorker::run() {
  async::ChildScope probing(co_await async::current_scope());
  probing_ = &probing;
  for (const auto& [name, own] : view_.containers)
    if (own.runs()) begin_probes(name);
  co_await live();
  probing.cancel();
  co_await probing.join();
  probing_ = nullptr;
}

Task<void> PodWorker::live() {
  async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    again_.reset();
    if (shutdown_) co_return co_await stop_for_shutdown();
    const bool ends = must_end();
    const MonotonicTime began = commons_.world.clock.now();
    const char* operation = ends ? "kill" : view_.placed ? "sync" : "create";
    {
      async::ChildScope working(scope);
      working_ = &working;
      working.spawn(ends ? finish() : sync());
      co_await working.join();
      working_ = nullptr;
    }
    if (scope.cancelled()) break;
    commons_.metrics->pod_synced(operation, began);
    if (!ends && must_end()) continue;
    if (ends && finished_) {
      if (removed_) {
        co_await clean();
        gone_ = !scope.cancelled();
        break;
      }
      statuses_.release(*pod_);
    }
    if (finished_ && !kube::is_deleting(*pod_) && !is_static(*pod_)) co_await retire();
    if (retired_) break;
    if (!co_await woken_.wait()) break;
  }
  again_.reset();
}

bool PodWorker::within_deadline() {
  const auto seconds = json::get_int(*pod_, "spec", "activeDeadlineSeconds");
  if (!seconds) return true;
  const WallTime since = kube::time_at(*pod_, {"status", "startTime"}).value_or(since_);
  const Duration left = kube::time_between(commons_.world.clock.wall_now(),
                                           since + kube::saturating_seconds(*seconds));
  if (left > Duration()) {
    try_again(left);
    return true;
  }
  view_.failed = {"DeadlineExceeded",
                  "Pod was active on the node longer than the specified deadline"};
  commons_.note(*pod_, kube::EventType::normal, view_.failed->reason, view_.failed->message);
  woken_.notify();
  return false;
}

/// ConfigMaps, Secrets and tokens change while a pod runs.
Task<void> PodWorker::refresh_volumes() {
  if (!volumes_.may_change()) co_return;
  const MonotonicTime now = commons_.world.clock.now();
  if (now >= refresh_at_) {
    if (std::exchange(refresh_at_, now + refresh_pause) != MonotonicTime())
      std::ignore = co_await volumes_.prepare(pod_, true);
  }
  try_again(refresh_at_ - now);
}

Task<bool> PodWorker::prepare_sandbox(Steps* steps) {
  const kube::ObjectPtr pod = pod_;
  const auto failed = [&](std::string_view reason, const Error& error) {
    if (error == ErrorCode::cancelled) return false;
    commons_.note(*pod, kube::EventType::warning, reason, error.message);
    failures_ = std::min(failures_ + 1, failures_max);
    try_again(failure_pause * (1 << failures_));
    report();
    return false;
  };
  if (const Result<> fits = check_counts(*pod); !fits) {
    if (!view_.placed) co_return failed("FailedCreatePodSandBox", fits.error());
    if (skip_ephemeral_containers(*pod, *steps)) {
      commons_.note(*pod, kube::EventType::warning, "Failed",
                    "Ephemeral containers are not started: " + fits.error().message);
    }
  }
  if (!volumes_ready_) {
    auto there = co_await make_folder();
    if (there) there = co_await volumes_.prepare(pod);
    if (!there && volumes_.exceeds_attach_limit() && !view_.placed) {
      view_.failed = {"VolumeAttachmentLimitExceeded",
                      "Pod was rejected: " + there.error().message};
      woken_.notify();
    }
    if (!there) co_return failed("FailedMount", there.error());
    volumes_ready_ = true;
  }
  if (!view_.placed) {
    const MonotonicTime began = commons_.world.clock.now();
    auto placed = co_await make_place();
    commons_.metrics->runtime_operation("run_podsandbox", began, placed.has_value());
    if (has_own_users(*pod)) commons_.metrics->user_namespace_pod_started();
    if (!placed) {
      if (has_own_users(*pod)) commons_.metrics->user_namespace_pod_failed();
      co_return failed(
          "FailedCreatePodSandBox",
          {placed.error().code, "Failed to create pod sandbox: " + placed.error().message});
    }
    report();
  }
  failures_ = 0;
  co_return true;
}

/// Without hooks and grace. The pod keeps its sandbox and volumes, and begins with its init
/// containers.
Task<void> PodWorker::restart_all() {
  const kube::ObjectPtr pod = pod_;
  std::vector<std::string> names;
  for (const Member& member : members_of(*pod))
    if (member.kind != Member::Kind::ephemeral && view_.of(member.name).latest)
      names.emplace_back(member.name);
  view_.restarts_all = true;
  report();
  for (const std::string& name : names) co_await stop(name, "", Duration());
  if (std::ranges::any_of(names, [&](const auto& name) { return view_.of(name).runs(); }))
    co_return;
  view_.restarts_all = false;
  for (const std::string& name : names) {
    ContainerView& own = view_.containers[name];
    own.again = own.earlier = own.latest->superseded = true;
  }
  for (const std::string& name : names) {
    const Run& run = *view_.of(name).latest;
    std::ignore = co_await commons_.write_record(commons_.container_folder(run.id) + "/record",
                                                 to_json(run, kube::uid_of(*pod)));
  }
  woken_.notify();
}

Task<void> PodWorker::sync() {
  co_await settle();
  const kube::ObjectPtr pod = pod_;
  if (!finished_ && !within_deadline()) co_return;
  if (finished_ || kube::is_pod_finished(*pod)) co_return co_await finish();
  if (must_restart_all(*pod, view_)) co_return co_await restart_all();
  Steps steps = next_steps(*pod, view_);
  if (steps.over) co_return co_await finish();
  if (!co_await prepare_sandbox(&steps)) co_return;
  for (const Steps::Stop& stop : steps.stop) {
    view_.containers[std::string(stop.container)].again =
        stop.replaced || outlives_a_kill(*pod, stop.container);
    co_await this->stop(std::string(stop.container), stop.why,
                        stop.replaced ? grace() : grace_after_probe(stop.container));
  }
  co_await resize();
  const async::ScopeCore& scope = co_await async::current_scope();
  for (std::string_view name : steps.start)
    if (!scope.cancelled()) co_await start(std::string(name));
  if (!steps.stop.empty()) woken_.notify();
  report();
  co_await refresh_volumes();
}

/// What the keeper of containers has written down of their ends.
Task<void> PodWorker::settle() {
  std::vector<std::pair<std::string, os::ContainerEnd>> ends;
  for (const auto& [name, own] : view_.containers) {
    if (!own.runs()) continue;
    if (auto end = commons_.containers.end_of(commons_.container_folder(own.latest->id)))
      ends.emplace_back(name, *end);
  }
  for (auto& [name, end] : ends) co_await settle_run(std::move(name), end);
  if (!ends.empty()) report();
}

Task<void> PodWorker::settle_run(std::string container, os::ContainerEnd end) {
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  const Run run = *view_.containers[container].latest;
  const std::string group = std::format("{}/{}", commons_.group_of(*pod), run.id);
  const auto use = co_await commons_.on_lane([&] { return commons_.ground.group_use(group); });
  // As after the reboot, if there is none: its code says nothing of whether its work was done.
  if (shutdown_ && shutdown_->is_reported) end.known = false;
  RunEnd ended{.code = end.known ? end.code : 137, .at = end.at};
  ended.message = co_await last_words(&run, find_member(members, container), ended.code);
  ended.reason = ended.code == 0 ? "Completed" : "Error";
  if (use && use->out_of_memory_kills > 0 && ended.code != 0) ended.reason = "OOMKilled";
  if (!end.known) ended.reason = "ContainerStatusUnknown";
  ContainerView& own = view_.containers[container];
  if (!own.runs() || own.latest->id != run.id) co_return;  // somebody else was quicker
  if (end.known && !ending_since_ && (end.code != 0 || own.unhealthy)) suspect_images(run);
  count_termination(commons_, find_member(members, container), ended);
  own.latest->end = std::move(ended);
  own.latest->again = own.again;
  own.latest->ended_with_pod = ending_since_ && !shutdown_;
  own.started = own.ready = false;
  own.unhealthy.reset();
  own.waiting.reset();
  std::ignore = co_await commons_.write_record(commons_.container_folder(run.id) + "/record",
                                               to_json(*own.latest, kube::uid_of(*pod)));
  co_await remove_run(&commons_, std::string(kube::uid_of(*pod)), run.id);
}

/// What the container left in its termination log; of one that failed, perhaps the end of its log.
Task<std::string> PodWorker::last_words(const Run* run, const Member* member, int code) {
  if (member == nullptr) co_return "";
  const std::string file = Starter::message_file(commons_, kube::uid_of(*pod_), run->id);
  const std::string log = Starter::log_file(commons_, *pod_, run->container, run->attempt);
  const bool by_log = code != 0 && json::get_string(member->spec, "terminationMessagePolicy") ==
                                       "FallbackToLogsOnError";
  co_return co_await commons_.on_lane([&]() -> std::string {
    os::PodGround& ground = commons_.ground;
    const auto said = ground.read_piece(file, 0, message_bytes_max);
    if ((said && !said->bytes.empty()) || !by_log) return said ? to_utf8(said->bytes) : "";
    const auto whole = ground.read_piece(log, 0, 0);
    if (!whole) return "";
    const std::uint64_t from =
        whole->size > log_tail_bytes_max ? whole->size - log_tail_bytes_max : 0;
    const auto tail = ground.read_piece(log, from, log_tail_bytes_max);
    return !tail || tail->bytes.empty() ? "" : to_utf8(text_of(tail->bytes, from == 0));
  });
}

Task<void> PodWorker::start(std::string container) {
  const kube::ObjectPtr pod = pod_;
  int attempt = 0;
  if (ContainerView& own = view_.containers[container]; own.latest) {
    RestartPause& pause = pauses_[container];
    const json::Value& spec = find_member(members_of(*pod), container)->spec;
    const std::optional<AppliedResources>& resources = own.latest->resources;
    if (own.latest->image != json::get_string(spec, "image") ||
        (resources && *resources != resources_to_apply(*pod, spec)))
      pause = {};
    if (const auto wait = pause.take(own.latest->end->at, commons_.world.clock.wall_now())) {
      own.waiting = {"CrashLoopBackOff",
                     std::format("back-off {} restarting failed container={} pod={}",
                                 duration_text(pause.pause()), container, full_name(*pod))};
      commons_.note(*pod, container, kube::EventType::warning, "BackOff",
                    std::format("Back-off restarting failed container {} in pod {}", container,
                                full_name(*pod)));
      co_return try_again(*wait);
    }
    attempt = std::min(own.latest->attempt, INT32_MAX - 1) + 1;
    // It may have ended to read its new configuration. It starts without the API server, too.
    std::ignore =
        co_await async::with_timeout(commons_.world.clock, refresh_timeout, volumes_.prepare(pod));
  }
  // It may mount a volume that no container has used so far.
  if (find_member(members_of(*pod), container)->kind == Member::Kind::ephemeral)
    std::ignore = co_await volumes_.prepare(pod);
  auto run = co_await starter_.start(
      {.pod = pod, .container = container, .attempt = attempt, .ips = view_.ips, .view = &view_});
  ContainerView& own = view_.containers[container];
  if (!run) {
    // Each report costs as much as the pod is large, and every container may fail again and again.
    const bool is_new = !own.waiting || own.waiting->reason != run.error().reason;
    own.waiting = run.error();
    if (is_new) report();
    co_return try_again(image_pause);
  }
  std::string forgotten;
  if (own.latest) {
    forgotten = std::exchange(own.before_id, own.latest->id);
    own.before = own.latest->end;
    own.before_started = own.latest->started;
  }
  own.latest = std::move(*run);
  own.waiting.reset();
  own.unhealthy.reset();
  own.again = own.earlier = false;
  if (own.latest->end) {
    suspect_images(*own.latest);
    if (attempt == 0 && has_own_users(*pod)) commons_.metrics->user_namespace_pod_failed();
    count_termination(commons_, find_member(members_of(*pod), container), *own.latest->end);
    report();
    co_await remove_run(&commons_, std::string(kube::uid_of(*pod)), own.latest->id);
    woken_.notify();
  } else {
    // It may have ended before this program knew that it is one of its own.
    if (commons_.containers.end_of(commons_.container_folder(own.latest->id))) woken_.notify();
    co_await begun(container);
  }
  if (!forgotten.empty()) co_await forget_run(container, forgotten, attempt);
}

/// Removes what is left of the run `id`, and the logs that are older than the last two runs.
Task<void> PodWorker::forget_run(std::string container, std::string id, int latest_attempt) {
  const std::string folder = commons_.container_folder(id);
  const std::string link = Starter::log_link(commons_, *pod_, container, id);
  const std::string logs = std::format("{}/{}", commons_.log_folder(*pod_), container);
  const std::string message = Starter::message_file(commons_, kube::uid_of(*pod_), id);
  std::ignore = co_await commons_.on_lane([&]() -> Result<> {
    remove_old_logs(commons_.ground, logs, latest_attempt);
    for (const std::string& file : {link, message}) TRY(commons_.ground.remove_tree(file));
    return commons_.ground.remove_tree(folder);
  });
}

/// Runs the container's last hook. What is left of the time it has.
Task<Duration> PodWorker::say_goodbye(const Run* run, Duration grace) {
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  const Member* member = find_member(members, run->container);
  const json::Value* hook =
      member == nullptr ? nullptr : json::find(member->spec, "lifecycle", "preStop");
  if (hook == nullptr) co_return grace;
  const MonotonicTime since = commons_.world.clock.now();
  const CheckedContainer checked{member->spec, commons_.container_folder(run->id),
                                 view_.ips.empty() ? "" : view_.ips.front(), true};
  const auto done = co_await checker_.check(hook, &checked, grace);
  if (!done && done.error() != ErrorCode::cancelled) {
    commons_.note(*pod, run->container, kube::EventType::warning, "FailedPreStopHook",
                  std::format("PreStopHook failed: {}", done.error().message));
  }
  co_return std::max(grace - (commons_.world.clock.now() - since), grace_min);
}

/// The others of the node cannot wait for one that is evicted.
Duration PodWorker::grace() const {
  if (view_.failed && view_.failed->reason == evicted) return grace_min;
  auto seconds = json::get_int(*pod_, "metadata", "deletionGracePeriodSeconds");
  if (!seconds) seconds = json::get_int(*pod_, "spec", "terminationGracePeriodSeconds");
  return std::min(grace_of(seconds.value_or(grace_by_default_s)),
                  shutdown_ ? shutdown_->grace_max : Duration::max());
}

/// A probe may say itself how long those have that fail it.
Duration PodWorker::grace_after_probe(std::string_view container) const {
  const std::vector<Member> members = members_of(*pod_);
  const Member* member = find_member(members, container);
  const std::string_view probe = view_.of(container).started ? "livenessProbe" : "startupProbe";
  const auto seconds = member == nullptr
                           ? std::nullopt
                           : json::get_int(member->spec, probe, "terminationGracePeriodSeconds");
  return seconds ? grace_of(*seconds) : grace();
}

/// Waits until these containers have ended, or for `timeout`. Fails only when it is cancelled.
Task<Result<>> PodWorker::await_ends(std::vector<std::string> folders, Duration timeout) {
  os::Clock& clock = commons_.world.clock;
  const MonotonicTime until = clock.now() + timeout;
  for (const std::string& folder : folders) {
    while (!commons_.containers.end_of(folder) && clock.now() < until) {
      const auto heard = co_await async::with_timeout(clock, until - clock.now(), ended_.wait());
      if (!heard && heard.error() == ErrorCode::cancelled) co_return heard;
    }
  }
  co_return Result<>{};
}

Task<void> PodWorker::stop(std::string container, std::string why, Duration grace,
                           std::vector<std::string> earlier) {
  const ContainerView& own = view_.containers[container];
  if (!own.runs()) co_return;
  const Run run = *own.latest;
  const std::string folder = commons_.container_folder(run.id);
  commons_.note(*pod_, container, kube::EventType::normal, "Killing",
                why.empty() ? std::format("Stopping container {}", container) : why);
  forbid_freezing(commons_, run.id);
  if (grace > Duration()) grace = co_await say_goodbye(&run, grace);
  os::Clock& clock = commons_.world.clock;
  if (!earlier.empty()) {
    const MonotonicTime until = clock.now() + grace;
    if (!co_await await_ends(std::move(earlier), grace)) co_return;
    grace = std::max(until - clock.now(), grace_min);
  }
  const MonotonicTime began = clock.now();
  for (auto [number, patience] :
       {std::pair(run.stop_signal, grace), std::pair(signal_kill, kill_patience)}) {
    commons_.containers.signal(folder, number);
    if (!co_await await_ends({folder}, patience)) co_return;
    if (commons_.containers.end_of(folder)) break;
  }
  commons_.metrics->runtime_operation("stop_container", began,
                                      commons_.containers.end_of(folder).has_value());
  co_await settle();
}

/// All hooks begin at once (KEP-753). Sidecars get their signal last, in the opposite order of
/// their start.
Task<void> PodWorker::stop_all() {
  async::ScopeCore& scope = co_await async::current_scope();
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  if (!ending_since_) ending_since_ = commons_.world.clock.now();
  const Duration left = std::max(*ending_since_ + grace() - commons_.world.clock.now(), grace_min);
  async::ChildScope stopping(scope);
  std::vector<std::string> earlier;
  for (const bool of_sidecars : {false, true}) {
    for (const Member& member : members | std::views::reverse) {
      const ContainerView& own = view_.of(member.name);
      if ((member.kind == Member::Kind::sidecar) != of_sidecars || !own.runs()) continue;
      std::string folder = commons_.container_folder(own.latest->id);
      stopping.spawn(stop(std::string(member.name), "", left,
                          of_sidecars ? earlier : std::vector<std::string>()));
      earlier.push_back(std::move(folder));
    }
  }
  co_await stopping.join();
}

/// Nothing of it runs any more, and what it had of the machine is given back. Its logs stay, and
/// what is known of its containers.
Task<void> PodWorker::finish() {
  async::ScopeCore& scope = co_await async::current_scope();
  if (finished_) co_return;
  co_await settle();
  co_await stop_all();
  const bool runs =
      std::ranges::any_of(view_.containers, [](const auto& entry) { return entry.second.runs(); });
  if (scope.cancelled()) co_return;
  if (runs) co_return try_again(kill_patience);
  const std::string uid(kube::uid_of(*pod_));
  if (!co_await remove_pause(&commons_, uid)) co_return try_again(failure_pause);
  auto released = co_await unmount_volumes(&commons_, uid);
  if (released) released = co_await release_from_plugins(&commons_, uid);
  // With what its containers have mounted there.
  if (released)
    released = co_await remove_with_mounts(&commons_, commons_.disk_folder(uid) + "/volumes");
  if (scope.cancelled()) co_return;
  if (!released) {
    commons_.note(*pod_, kube::EventType::warning, "FailedUnMount", released.error().message);
    co_return try_again(image_pause);
  }
  const std::string place = commons_.run_folder(uid);
  const std::string disk = commons_.disk_folder(uid);
  const std::string group = commons_.group_of(*pod_);
  // The next start of this program must not take it for one that still has its place.
  if (view_.failed && view_.placed) std::ignore = co_await keep_record();
  auto done = co_await commons_.network.detach(uid, commons_.network_namespace(uid));
  if (done)
    done = co_await commons_.on_lane([&]() -> Result<> {
      os::PodGround& ground = commons_.ground;
      TRY(ground.remove_place(place));
      for (const char* part : {"/parts", "/volumes"}) TRY(ground.remove_tree(place + part));
      TRY(ground.remove_tree(disk + "/containers"));
      return ground.remove_group(group);
    });
  if (!done) {
    commons_.log.warn("something of a pod is left", LogField("pod", kube::key_of(*pod_)),
                      LogField("error", done.error().message));
    co_return try_again(std::chrono::seconds(1));
  }
  finished_ = true;
  for (auto& [name, own] : view_.containers) own.again = false;
  commons_.memory_budget.release_pod(uid);
  const auto is_own = [&](const auto& user) { return user.second == uid; };
  std::erase_if(commons_.volume_users, is_own);
  std::erase_if(commons_.exclusive_users, is_own);
  // What had ended before this program knew of it is told already.
  if (!std::exchange(view_.placed, false) && kube::is_pod_finished(*pod_)) co_return;
  report(true);
}

std::vector<std::string> PodWorker::container_folders() const {
  std::vector<std::string> folders;
  for (const auto& [name, own] : view_.containers) {
    for (const std::string& id : {own.latest ? own.latest->id : "", own.before_id}) {
      // An id may come from the pod's status, which others can write.
      if (!id.empty() && id.find_first_of("./") == std::string::npos)
        folders.push_back(commons_.container_folder(id));
    }
  }
  return folders;
}

/// Until the API server has the last status, only the records say that the pod must not run again.
Task<void> PodWorker::retire() {
  CHECK(finished_ && !view_.placed);
  const std::string uid(kube::uid_of(*pod_));
  if (!kube::is_pod_finished(*pod_) || !statuses_.is_written(uid))
    co_return try_again(retire_pause);
  const std::vector<std::string> containers = container_folders();
  const Result<> removed = co_await commons_.on_lane([&]() -> Result<> {
    TRY(commons_.ground.remove_tree(reachable_folder(commons_, uid)));
    // The pod's record goes first: the next start removes containers that belong to no pod.
    TRY(commons_.ground.remove_tree(commons_.run_folder(uid)));
    for (const std::string& folder : containers) TRY(commons_.ground.remove_tree(folder));
    return {};
  });
  if (!removed) co_return try_again(refresh_pause);
  statuses_.forget(uid);
  retired_ = true;
}

Task<void> PodWorker::clean() {
  const std::string uid(kube::uid_of(*pod_));
  const Result<> swept = co_await sweep_pod(&commons_, uid);
  if (!swept && swept.error() != ErrorCode::cancelled)
    commons_.log.warn("cannot clean up a deleted pod; the next start retries", LogField("uid", uid),
                      LogField("error", swept.error().message));
  std::vector<std::string> folders = container_folders();
  folders.push_back(commons_.log_folder(*pod_));
  std::ignore = co_await commons_.on_lane([&]() -> Result<> {
    for (const std::string& folder : folders) std::ignore = commons_.ground.remove_tree(folder);
    return {};
  });
  statuses_.forget(uid);
}

}  // namespace tripod::kubelet
