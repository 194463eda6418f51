// The part of PodWorker that runs postStart hooks and probes.

#include <array>
#include <format>
#include <utility>

#include "firmware/kubelet/pod_worker.h"

namespace tripod::kubelet {
namespace {

constexpr Duration hook_patience = std::chrono::minutes(10);
// The first readiness probe usually comes before the program listens. Kubernetes allows more
// probes while a container is not ready, so the interval starts here and doubles up to the period.
constexpr Duration first_readiness_retry = std::chrono::milliseconds(250);

struct ProbeNames {
  const char* field;
  const char* title;
};
// In the order of PodWorker::Probe.
constexpr std::array<ProbeNames, 3> probe_names{
    {{"startupProbe", "Startup"}, {"readinessProbe", "Readiness"}, {"livenessProbe", "Liveness"}}};

bool has_probe(const json::Value& container, std::string_view which) {
  return json::get_object(container, which) != nullptr;
}

}  // namespace

/// Its hook comes before its probes, and before anything else of the pod starts.
Task<void> PodWorker::begun(std::string container) {
  const kube::ObjectPtr pod = pod_;
  const json::Value& spec = find_member(members_of(*pod), container)->spec;
  ContainerView& own = view_.containers[container];
  if (const json::Value* hook = json::find(spec, "lifecycle", "postStart")) {
    report();
    const CheckedContainer checked{spec, commons_.container_folder(own.latest->id),
                                   view_.ips.empty() ? "" : view_.ips.front(), true};
    const auto done = co_await checker_.check(hook, &checked, hook_patience);
    if (!done && done.error() != ErrorCode::cancelled) {
      commons_.note(*pod, container, kube::EventType::warning, "FailedPostStartHook",
                    std::format("PostStartHook failed: {}", done.error().message));
      own.unhealthy = {"PostStartHookError", "FailedPostStartHook"};
      woken_.notify();
    }
    if (!done) co_return;
  }
  own.started = !has_probe(spec, "startupProbe");
  own.ready = own.started && !has_probe(spec, "readinessProbe");
  report();
  begin_probes(container);
  // What comes after a sidecar has waited for this.
  if (json::get_string(spec, "restartPolicy") == "Always") woken_.notify();
}

void PodWorker::begin_probes(const std::string& container) {
  const std::vector<Member> members = members_of(*pod_);
  const Member* member = find_member(members, container);
  if (member == nullptr) return;
  const std::string& id = view_.containers[container].latest->id;
  for (const Probe which : {Probe::startup, Probe::readiness, Probe::liveness}) {
    if (which == Probe::startup && view_.of(container).started) continue;
    const char* field = probe_names[std::to_underlying(which)].field;
    if (has_probe(member->spec, field))
      probing_->spawn(probe(container, id, which, times_of(*json::find(member->spec, field))));
  }
}

/// Reads the pod anew each time, so that a sleeping probe keeps no outdated copy of it in memory.
Task<Result<>> PodWorker::probe_once(std::string container, std::string id, Probe which,
                                     Checker::Attempt* attempt) {
  const kube::ObjectPtr pod = pod_;
  const std::vector<Member> members = members_of(*pod);
  const Member* member = find_member(members, container);
  const ProbeNames names = probe_names[std::to_underlying(which)];
  const json::Value* wanted = member ? json::find(member->spec, names.field) : nullptr;
  if (wanted == nullptr) co_return fail(ErrorCode::cancelled, "the probe was removed");
  const CheckedContainer checked{
      member->spec, commons_.container_folder(id), view_.ips.empty() ? "" : view_.ips.front(),
      false, [&](std::string_view warning) {
        commons_.note(*pod, container, kube::EventType::warning, "ProbeWarning",
                      std::format("{} probe warning: {}", names.title, warning));
      }};
  co_return co_await checker_.check(wanted, &checked, times_of(*wanted).timeout, attempt);
}

Task<void> PodWorker::probe(std::string container, std::string id, Probe which, ProbeTimes times) {
  const char* name = probe_names[std::to_underlying(which)].title;
  ProbeCount count(times);
  os::Clock& clock = commons_.world.clock;
  const auto lives = [&] {
    const ContainerView& own = view_.of(container);
    return own.runs() && own.latest->id == id;
  };
  const bool awaits_readiness = which == Probe::readiness && !view_.of(container).ready;
  Duration interval = awaits_readiness ? first_readiness_retry : times.period;
  bool is_early = false;  // such a failure gets no event
  if (!co_await async::sleep_for(clock, times.delay)) co_return;
  while (lives()) {
    // Nobody starts it again; who asks it for something should know that it goes.
    if (which != Probe::readiness && must_end()) co_return;
    if (which != Probe::startup && !view_.of(container).started) {
      if (!co_await async::sleep_for(clock, std::chrono::seconds(1))) co_return;
      continue;
    }
    Checker::Attempt attempt;
    const auto good = co_await probe_once(container, id, which, &attempt);
    if ((!good && good.error() == ErrorCode::cancelled) || !lives()) co_return;
    ++view_.containers[container].probes[{name, good.has_value()}];
    if (!good && !is_early) {
      commons_.note(
          *pod_, container, kube::EventType::warning, "Unhealthy",
          std::format("{} probe {}: {}", name,
                      attempt.is_inconclusive ? "errored and resulted in unknown state" : "failed",
                      good.error().message));
    }
    if (const auto sum = attempt.is_inconclusive ? std::nullopt : count.add(good.has_value())) {
      heed(container, which, *sum);
      if (which == Probe::startup || (which == Probe::liveness && !*sum)) co_return;
    }
    if (good) interval = times.period;
    is_early = interval < times.period;
    if (!co_await async::sleep_for(clock, interval)) co_return;
    interval = std::min(2 * interval, times.period);
  }
}

void PodWorker::heed(const std::string& container, Probe which, bool good) {
  ContainerView& own = view_.containers[container];
  if (which == Probe::readiness) {
    if (!shutdown_ && std::exchange(own.ready, good) != good) report();
    return;
  }
  if (good && which == Probe::liveness) return;
  if (good) {
    const std::vector<Member> members = members_of(*pod_);
    own.started = true;
    own.ready = !has_probe(find_member(members, container)->spec, "readinessProbe");
    report();
  } else {
    const bool again = outlives_a_kill(*pod_, container);
    own.unhealthy = {"", std::format("Container {} failed {} probe{}", container,
                                     which == Probe::startup ? "startup" : "liveness",
                                     again ? ", will be restarted" : "")};
  }
  woken_.notify();
}

}  // namespace tripod::kubelet
