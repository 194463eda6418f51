#include "firmware/kubelet/pod_worker.h"

#include <algorithm>
#include <format>
#include <ranges>
#include <set>

#include "firmware/kube/values/seconds.h"
#include "firmware/kubelet/doors/logs.h"
#include "firmware/kubelet/making/names.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/making/signals.h"
#include "firmware/kubelet/pods/admission.h"
#include "firmware/kubelet/pods/records.h"
#include "firmware/kubelet/pods/status.h"
#include "firmware/kubelet/probing/count.h"
#include "firmware/kubelet/remains.h"
#include "firmware/kubelet/sandbox/pause.h"
#include "firmware/kubelet/sandbox/users.h"
#include "firmware/kubelet/volumes/csi/csi.h"
#include "firmware/kubelet/volumes/jobs.h"
#include "platform/async/child_scope.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t message_bytes_max = 4096;
constexpr std::size_t log_tail_bytes_max = 2048;
constexpr std::size_t host_file_bytes_max = 64 * 1024;
constexpr std::uint64_t folder_bytes_max = 64 * 1024 * 1024;
constexpr Duration grace_min = std::chrono::seconds(2);
constexpr std::int64_t grace_by_default_s = 30;
constexpr Duration kill_patience = std::chrono::seconds(30);
constexpr Duration image_pause = std::chrono::seconds(5);
constexpr Duration failure_pause = std::chrono::milliseconds(500);
constexpr Duration refresh_pause = std::chrono::seconds(60);
constexpr Duration hook_patience = std::chrono::minutes(10);
constexpr int failures_max = 6;  // that make the pause longer
constexpr kube::Resource runtime_classes{"node.k8s.io", "v1", "runtimeclasses", "RuntimeClass",
                                         false};
constexpr std::string_view own_runtime = "crun";

/// "web_default(f3b2...)", as events have it.
std::string full_name(const json::Value& pod) {
  return std::format("{}_{}({})", kube::name_of(pod), kube::namespace_of(pod), kube::uid_of(pod));
}

bool has_probe(const json::Value& container, std::string_view which) {
  return json::get_object(container, which) != nullptr;
}

Duration grace_of(std::int64_t seconds) {
  return std::max<Duration>(kube::saturating_seconds(seconds), grace_min);
}

/// The end of a log, as it was said.
std::string text_of(std::string_view log, bool from_begin) {
  if (!from_begin) log.remove_prefix(std::min(log.find('\n'), log.size() - 1) + 1);
  std::string text;
  for (std::string_view line : split(log, '\n')) {
    const auto parts = parse_log_line(line);
    if (!parts) continue;
    text += parts->text;
    if (parts->whole) text += '\n';
  }
  return text;
}

/// "3.log" and "3.log.20261223-051041": all but those of the last two runs.
void remove_old_logs(os::PodGround& ground, const std::string& folder, int latest) {
  for (const std::string& name : ground.names_in(folder)) {
    const auto attempt = to_number<int>(std::string_view(name).substr(0, name.find('.')));
    if (attempt && *attempt < latest - 1)
      std::ignore = ground.remove_tree(std::format("{}/{}", folder, name));
  }
}

const Member* find_member(const std::vector<Member>& members, std::string_view name) {
  const auto found = std::ranges::find(members, name, &Member::name);
  return found == members.end() ? nullptr : &*found;
}

/// A container that is stopped for its health has failed, whatever code it ends with.
bool outlives_a_kill(const json::Value& pod, std::string_view container) {
  constexpr int killed = 137;
  const std::vector<Member> members = members_of(pod);
  const Member* member = find_member(members, container);
  return member != nullptr && starts_again(pod, *member, killed);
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
      since_(commons.world.clock.wall_now()) {}

void PodWorker::update(kube::ObjectPtr pod) {
  // Others say that a pod is not ready when they do not hear of its node; it is told anew then.
  const bool same =
      json::equal(*json::find(*pod_, "spec"), *json::find(*pod, "spec")) &&
      kube::is_deleting(*pod_) == kube::is_deleting(*pod) &&
      kube::condition_status(*pod_, "Ready") == kube::condition_status(*pod, "Ready") &&
      json::get_array(*pod, "spec", "readinessGates") == nullptr;
  const bool ended = must_end();
  const Duration patience = grace();
  if (!json::equal_semantic(kube::labels_of(*pod_), kube::labels_of(*pod)))
    commons_.network.update(pod);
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
    if (at_once && own.runs())
      commons_.containers.signal(commons_.container_folder(own.latest->id), signal_kill);
  }
  commons_.note(*pod_, kube::EventType::warning, "Evicted", message);
  view_.failed = {std::string(evicted), std::move(message)};
  if (working_ != nullptr) working_->cancel();
  woken_.notify();
}

void PodWorker::look() {
  ended_.notify();
  woken_.notify();
}

void PodWorker::report(bool ended) {
  statuses_.set(*pod_, make_status(*pod_, view_,
                                   {.host_ips = commons_.options.node_ips,
                                    .since = since_,
                                    .ended = ended,
                                    .now = commons_.world.clock.wall_now()}));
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
    const bool ends = must_end();
    {
      async::ChildScope working(scope);
      working_ = &working;
      working.spawn(ends ? finish() : sync());
      co_await working.join();
      working_ = nullptr;
    }
    if (scope.cancelled()) break;
    if (!ends && must_end()) continue;
    if (ends && finished_) {
      if (removed_) {
        co_await clean();
        gone_ = !scope.cancelled();
        break;
      }
      statuses_.release(*pod_);
    }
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
  woken_.notify();
  return false;
}

/// ConfigMaps, Secrets and tokens change while a pod runs.
Task<void> PodWorker::refresh_volumes() {
  if (!volumes_.may_change()) co_return;
  const MonotonicTime now = commons_.world.clock.now();
  if (now >= refresh_at_) {
    if (refresh_at_ != MonotonicTime()) std::ignore = co_await volumes_.prepare(pod_);
    refresh_at_ = now + refresh_pause;
  }
  try_again(refresh_at_ - now);
}

Task<void> PodWorker::resize() {
  const kube::ObjectPtr pod = pod_;
  for (const Member& member : members_of(*pod)) {
    const ContainerView& own = view_.of(member.name);
    if (!own.runs()) continue;
    const std::string id = own.latest->id;
    const std::string wanted = json::serialize(make_resources(member.spec));
    std::string& now = shares_.try_emplace(id, wanted).first->second;
    if (now == wanted) continue;
    const std::string folder = commons_.container_folder(id);
    const std::string file = folder + "/resources.json";
    auto done = co_await commons_.on_lane([&]() -> Result<> {
      TRY(commons_.bound_pod(*pod));
      return commons_.ground.write_file(file, wanted, 0600, {});
    });
    if (done) {
      async::Oneshot<void> updated;
      commons_.containers.update(
          folder, file, [updated](Result<> told) mutable { updated.set(std::move(told)); });
      done = co_await updated.uncancellable();
    }
    now = wanted;
    if (!done) {
      commons_.note(*pod, kube::EventType::warning, "ResizeError",
                    std::format("Container {}: {}", member.name, done.error().message));
    }
  }
  std::erase_if(shares_, [&](const auto& entry) {
    return std::ranges::none_of(view_.containers, [&](const auto& one) {
      return one.second.latest && one.second.latest->id == entry.first;
    });
  });
}

Task<void> PodWorker::sync() {
  co_await settle();
  const kube::ObjectPtr pod = pod_;
  if (!finished_ && !within_deadline()) co_return;
  Steps steps = next_steps(*pod, view_);
  if (finished_ || steps.over || kube::is_pod_finished(*pod)) co_return co_await finish();
  const auto failed = [&](std::string_view reason, const Error& error) {
    if (error == ErrorCode::cancelled) return;
    commons_.note(*pod, kube::EventType::warning, reason, error.message);
    failures_ = std::min(failures_ + 1, failures_max);
    try_again(failure_pause * (1 << failures_));
    report();
  };
  if (const Result<> fits = check_counts(*pod); !fits) {
    if (!view_.placed) co_return failed("FailedCreatePodSandBox", fits.error());
    if (skip_ephemeral_containers(*pod, steps)) {
      commons_.note(*pod, kube::EventType::warning, "Failed",
                    "Ephemeral containers are not started: " + fits.error().message);
    }
  }
  if (!volumes_ready_) {
    auto there = co_await make_folder();
    if (there) there = co_await volumes_.prepare(pod);
    if (!there) co_return failed("FailedMount", there.error());
    volumes_ready_ = true;
  }
  if (!view_.placed) {
    auto placed = co_await make_place();
    if (!placed) {
      co_return failed(
          "FailedCreatePodSandBox",
          {placed.error().code, "Failed to create pod sandbox: " + placed.error().message});
    }
    report();
  }
  failures_ = 0;
  for (const Steps::Stop& stop : steps.stop) {
    view_.containers[std::string(stop.container)].again = outlives_a_kill(*pod, stop.container);
    co_await this->stop(std::string(stop.container), stop.why, grace_after_probe(stop.container));
  }
  const async::ScopeCore& scope = co_await async::current_scope();
  for (std::string_view name : steps.start)
    if (!scope.cancelled()) co_await start(std::string(name));
  co_await resize();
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
  RunEnd ended{.code = end.known ? end.code : 137, .at = end.at};
  ended.message = co_await last_words(&run, find_member(members, container), ended.code);
  ended.reason = ended.code == 0 ? "Completed" : "Error";
  if (use && use->out_of_memory_kills > 0 && ended.code != 0) ended.reason = "OOMKilled";
  if (!end.known) ended.reason = "ContainerStatusUnknown";
  ContainerView& own = view_.containers[container];
  if (!own.runs() || own.latest->id != run.id) co_return;  // somebody else was quicker
  own.latest->end = std::move(ended);
  own.started = own.ready = false;
  own.unhealthy.reset();
  own.waiting.reset();
  const std::string folder = commons_.container_folder(run.id);
  const std::string record = json::serialize(to_json(*own.latest, kube::uid_of(*pod)));
  std::ignore = co_await commons_.on_lane(
      [&] { return commons_.ground.write_file(folder + "/record", record, 0600, {}); });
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

Task<Result<>> PodWorker::write_names(std::vector<std::string> ips) {
  std::vector<std::string> name_servers = commons_.options.cluster_dns;
  if (name_servers.empty() && uses_cluster_dns(*pod_))
    name_servers = CO_TRY(co_await commons_.network.name_servers());
  const json::Value& pod = *pod_;
  const std::string folder = commons_.run_folder(kube::uid_of(pod));
  const bool on_host = json::get_bool(pod, "spec", "hostNetwork");
  co_return co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    const auto machines = [&](const char* path) {
      return ground.read_inside("/", path, host_file_bytes_max).value_or("");
    };
    TRY(ground.make_folder(folder, 0711, {}));
    const std::string hosts =
        hosts_text(pod, ips, commons_.options.cluster_domain, machines("etc/hosts"));
    TRY(ground.write_file(folder + "/hosts", hosts, 0644, {}));
    const std::string resolver = resolver_text(pod, name_servers, commons_.options.cluster_domain,
                                               machines(commons_.options.resolv_conf.c_str() + 1));
    TRY(ground.write_file(folder + "/resolv.conf", resolver, 0644, {}));
    const std::string name = on_host ? commons_.world.board.hostname()
                                     : full_host_name_of(pod, commons_.options.cluster_domain);
    return ground.write_file(folder + "/hostname", name + "\n", 0644, {});
  });
}

/// There is but one runtime here, whatever the pod's class calls it.
Task<Result<>> PodWorker::check_runtime() {
  std::string name(json::get_string(*pod_, "spec", "runtimeClassName"));
  if (name.empty()) co_return Result<>{};
  const auto found = co_await commons_.api.get(runtime_classes, {}, std::move(name));
  if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
  const std::string_view handler = json::get_string(*found, "handler");
  if (handler == own_runtime) co_return Result<>{};
  co_return fail(ErrorCode::unsupported,
                 std::format("no runtime for \"{}\" is configured", handler));
}

/// For what lies in memory of a pod. Its containers write to some of these files: the others of the
/// node keep their room.
Task<Result<>> PodWorker::make_folder() {
  const std::string folder = commons_.run_folder(kube::uid_of(*pod_));
  co_return co_await commons_.on_lane([&]() -> Result<> {
    TRY(commons_.ground.make_folder(folder, 0711, {}));
    return commons_.ground.mount_memory(folder, folder_bytes_max);
  });
}

Task<Result<>> PodWorker::make_place() {
  CO_TRY(co_await check_runtime());
  const json::Value& pod = *pod_;
  const std::string uid(kube::uid_of(pod));
  const std::string name = full_host_name_of(pod, commons_.options.cluster_domain);
  if (name.size() > host_name_bytes_max) {
    co_return fail(
        ErrorCode::invalid,
        std::format("Failed to construct FQDN from Pod hostname and cluster domain, FQDN "
                    "{} is too long ({} characters is the max, {} characters requested)",
                    name, host_name_bytes_max, name.size()));
  }
  os::PodPlace place{.folder = commons_.run_folder(uid),
                     .hostname = name,
                     .own_network = !json::get_bool(pod, "spec", "hostNetwork"),
                     .own_ipc = !json::get_bool(pod, "spec", "hostIPC")};
  CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
    os::PodGround& ground = commons_.ground;
    const std::string disk = commons_.disk_folder(uid);
    TRY(ground.make_folder(disk, 0700, {}));
    // Logs outlast a power cut, and so does the word where they are.
    TRY(ground.write_file(disk + "/logs", commons_.log_folder(pod), 0600, {}));
    TRY(commons_.bound_pod(pod));
    place.first_user = TRY(take_users(commons_, pod));
    return ground.make_place(place);
  }));
  std::vector<std::string> ips = commons_.options.node_ips;
  if (place.own_network) {
    ips = CO_TRY(co_await commons_.network.attach(pod_, commons_.network_namespace(uid)));
    commons_.network.update(pod_);  // its labels may have changed meanwhile
  }
  CO_TRY(co_await write_names(ips));
  view_.ips = std::move(ips);
  view_.placed = true;
  const auto kept = co_await keep_record();
  view_.placed = kept.has_value();
  co_return kept;
}

/// By which the next start of this program finds the pod.
Task<Result<>> PodWorker::keep_record() {
  json::Object record{{"pod", *pod_}, {"placed", view_.placed}};
  json::Array ips;
  for (const std::string& ip : view_.ips) ips.emplace_back(ip);
  record["ips"] = std::move(ips);
  if (view_.failed)
    record["failed"] =
        json::Object{{"reason", view_.failed->reason}, {"message", view_.failed->message}};
  const std::string text = json::serialize(record);
  const std::string file = commons_.run_folder(kube::uid_of(*pod_)) + "/record";
  co_return co_await commons_.on_lane(
      [&] { return commons_.ground.write_file(file, text, 0600, {}); });
}

Task<void> PodWorker::start(std::string container) {
  const kube::ObjectPtr pod = pod_;
  int attempt = 0;
  if (ContainerView& own = view_.containers[container]; own.latest) {
    RestartPause& pause = pauses_[container];
    if (const auto wait = pause.take(own.latest->end->at, commons_.world.clock.wall_now())) {
      own.waiting = {"CrashLoopBackOff",
                     std::format("back-off {} restarting failed container={} pod={}",
                                 duration_text(pause.pause()), container, full_name(*pod))};
      commons_.note(*pod, kube::EventType::warning, "BackOff",
                    std::format("Back-off restarting failed container {} in pod {}", container,
                                full_name(*pod)));
      co_return try_again(*wait);
    }
    attempt = std::min(own.latest->attempt, INT32_MAX - 1) + 1;
  }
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
  }
  own.latest = std::move(*run);
  own.waiting.reset();
  own.unhealthy.reset();
  own.again = own.earlier = false;
  const std::vector<Member> members = members_of(*pod);
  const json::Value& spec = find_member(members, container)->spec;
  own.started = own.runs() && !has_probe(spec, "startupProbe");
  own.ready = own.started && !has_probe(spec, "readinessProbe");
  report();
  if (own.latest->end) {
    co_await remove_run(&commons_, std::string(kube::uid_of(*pod)), own.latest->id);
    woken_.notify();
  } else {
    begin_probes(container);
    // It may have ended before this program knew that it is one of its own.
    if (commons_.containers.end_of(commons_.container_folder(own.latest->id))) woken_.notify();
    co_await begun(container);
  }
  if (!forgotten.empty()) {
    const std::string folder = commons_.container_folder(forgotten);
    const std::string link = Starter::log_link(commons_, *pod, container, forgotten);
    const std::string logs = std::format("{}/{}", commons_.log_folder(*pod), container);
    const std::string message = Starter::message_file(commons_, kube::uid_of(*pod), forgotten);
    std::ignore = co_await commons_.on_lane([&]() -> Result<> {
      remove_old_logs(commons_.ground, logs, attempt);
      for (const std::string& file : {link, message}) TRY(commons_.ground.remove_tree(file));
      return commons_.ground.remove_tree(folder);
    });
  }
}

/// Its hook comes before anything else of the pod starts.
Task<void> PodWorker::begun(std::string container) {
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  const Member* member = find_member(members, container);
  const json::Value* hook =
      member == nullptr ? nullptr : json::find(member->spec, "lifecycle", "postStart");
  if (hook == nullptr) co_return;
  const std::string id = view_.containers[container].latest->id;
  const CheckedContainer checked{member->spec, commons_.container_folder(id),
                                 view_.ips.empty() ? "" : view_.ips.front()};
  const auto done = co_await checker_.check(hook, &checked, hook_patience);
  if (done || done.error() == ErrorCode::cancelled) co_return;
  commons_.note(*pod, kube::EventType::warning, "FailedPostStartHook",
                std::format("PostStartHook failed: {}", done.error().message));
  ContainerView& own = view_.containers[container];
  if (own.runs() && own.latest->id == id) {
    own.unhealthy = {"PostStartHookError", "FailedPostStartHook"};
    woken_.notify();
  }
}

void PodWorker::begin_probes(const std::string& container) {
  const std::vector<Member> members = members_of(*pod_);
  const Member* member = find_member(members, container);
  if (member == nullptr) return;
  const std::string& id = view_.containers[container].latest->id;
  for (auto [which, field] :
       {std::pair(Probe::startup, "startupProbe"), std::pair(Probe::readiness, "readinessProbe"),
        std::pair(Probe::liveness, "livenessProbe")}) {
    if (which == Probe::startup && view_.of(container).started) continue;
    if (has_probe(member->spec, field)) probing_->spawn(probe(container, id, which));
  }
}

Task<void> PodWorker::probe(std::string container, std::string id, Probe which) {
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  const Member* member = find_member(members, container);
  const auto [field, name] = which == Probe::startup     ? std::pair("startupProbe", "Startup")
                             : which == Probe::readiness ? std::pair("readinessProbe", "Readiness")
                                                         : std::pair("livenessProbe", "Liveness");
  const json::Value& wanted = *json::find(member->spec, field);
  const ProbeTimes times = times_of(wanted);
  const CheckedContainer checked{member->spec, commons_.container_folder(id),
                                 view_.ips.empty() ? "" : view_.ips.front()};
  ProbeCount count(times);
  os::Clock& clock = commons_.world.clock;
  const auto lives = [&] {
    const ContainerView& own = view_.of(container);
    return own.runs() && own.latest->id == id;
  };
  if (!co_await async::sleep_for(clock, times.delay)) co_return;
  while (lives()) {
    // Nobody starts it again; who asks it for something should know that it goes.
    if (which != Probe::readiness && must_end()) co_return;
    if (which != Probe::startup && !view_.of(container).started) {
      if (!co_await async::sleep_for(clock, std::chrono::seconds(1))) co_return;
      continue;
    }
    const auto good = co_await checker_.check(&wanted, &checked, times.timeout);
    if ((!good && good.error() == ErrorCode::cancelled) || !lives()) co_return;
    if (!good) {
      commons_.note(*pod, kube::EventType::warning, "Unhealthy",
                    std::format("{} probe failed: {}", name, good.error().message));
    }
    if (const auto sum = count.add(good.has_value())) {
      heed(container, which, *sum);
      if (which == Probe::startup || (which == Probe::liveness && !*sum)) co_return;
    }
    if (!co_await async::sleep_for(clock, times.period)) co_return;
  }
}

void PodWorker::heed(const std::string& container, Probe which, bool good) {
  ContainerView& own = view_.containers[container];
  if (which == Probe::readiness) {
    if (std::exchange(own.ready, good) != good) report();
    return;
  }
  if (good && which == Probe::startup) {
    const std::vector<Member> members = members_of(*pod_);
    own.started = true;
    own.ready = !has_probe(find_member(members, container)->spec, "readinessProbe");
    report();
  } else if (!good) {
    const bool again = outlives_a_kill(*pod_, container);
    own.unhealthy = {"", std::format("Container {} failed {} probe{}", container,
                                     which == Probe::startup ? "startup" : "liveness",
                                     again ? ", will be restarted" : "")};
  }
  woken_.notify();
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
                                 view_.ips.empty() ? "" : view_.ips.front()};
  const auto done = co_await checker_.check(hook, &checked, grace);
  if (!done && done.error() != ErrorCode::cancelled) {
    commons_.note(*pod, kube::EventType::warning, "FailedPreStopHook",
                  std::format("PreStopHook failed: {}", done.error().message));
  }
  co_return std::max(grace - (commons_.world.clock.now() - since), grace_min);
}

/// The others of the node cannot wait for one that is evicted.
Duration PodWorker::grace() const {
  if (view_.failed && view_.failed->reason == evicted) return grace_min;
  auto seconds = json::get_int(*pod_, "metadata", "deletionGracePeriodSeconds");
  if (!seconds) seconds = json::get_int(*pod_, "spec", "terminationGracePeriodSeconds");
  return grace_of(seconds.value_or(grace_by_default_s));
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

Task<void> PodWorker::stop(std::string container, std::string why, Duration grace) {
  const ContainerView& own = view_.containers[container];
  if (!own.runs()) co_return;
  const Run run = *own.latest;
  const std::string folder = commons_.container_folder(run.id);
  commons_.note(*pod_, kube::EventType::normal, "Killing",
                why.empty() ? std::format("Stopping container {}", container) : why);
  grace = co_await say_goodbye(&run, grace);
  os::Clock& clock = commons_.world.clock;
  for (auto [number, patience] :
       {std::pair(run.stop_signal, grace), std::pair(signal_kill, kill_patience)}) {
    commons_.containers.signal(folder, number);
    const MonotonicTime until = clock.now() + patience;
    while (!commons_.containers.end_of(folder) && clock.now() < until) {
      auto heard = co_await async::with_timeout(clock, until - clock.now(), ended_.wait());
      if (!heard && heard.error() == ErrorCode::cancelled) co_return;
    }
    if (commons_.containers.end_of(folder)) break;
  }
  co_await settle();
}

/// Sidecars go last, in the opposite order of their start.
Task<void> PodWorker::stop_all() {
  async::ScopeCore& scope = co_await async::current_scope();
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  if (!ending_since_) ending_since_ = commons_.world.clock.now();
  const auto left = [&] {
    return std::max(*ending_since_ + grace() - commons_.world.clock.now(), grace_min);
  };
  {
    async::ChildScope stopping(scope);
    for (const Member& member : members) {
      if (member.kind != Member::Kind::sidecar)
        stopping.spawn(stop(std::string(member.name), "", left()));
    }
    co_await stopping.join();
  }
  for (const Member& member : members | std::views::reverse) {
    if (member.kind == Member::Kind::sidecar) co_await stop(std::string(member.name), "", left());
  }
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
  if (released) released = co_await commons_.csi->release(uid);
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
      for (const char* part : {"/containers", "/volumes"}) TRY(ground.remove_tree(disk + part));
      return ground.remove_group(group);
    });
  if (!done) {
    commons_.log.warn("something of a pod is left", LogField("pod", kube::key_of(*pod_)),
                      LogField("error", done.error().message));
    co_return try_again(std::chrono::seconds(1));
  }
  finished_ = true;
  commons_.memory_budget.release_pod(uid);
  // What had ended before this program knew of it is told already.
  if (!std::exchange(view_.placed, false) && kube::is_pod_finished(*pod_)) co_return;
  report(true);
}

Task<void> PodWorker::clean() {
  const std::string uid(kube::uid_of(*pod_));
  co_await sweep_pod(&commons_, uid);
  std::vector<std::string> folders{commons_.log_folder(*pod_)};
  for (const auto& [name, own] : view_.containers) {
    for (const std::string& id : {own.latest ? own.latest->id : "", own.before_id})
      if (!id.empty()) folders.push_back(commons_.container_folder(id));
  }
  std::ignore = co_await commons_.on_lane([&]() -> Result<> {
    for (const std::string& folder : folders) std::ignore = commons_.ground.remove_tree(folder);
    return {};
  });
  statuses_.forget(uid);
}

}  // namespace tripod::kubelet
