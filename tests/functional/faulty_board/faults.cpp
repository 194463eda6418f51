// Faults in the deciding code of a board. An object named PLACE-FAULT triggers one, for example the
// ReplicaSet "controller-hang". CMakeLists.txt says how the calls get here.

#include <cstdlib>
#include <cstring>

#include "firmware/controllers/shell/decision.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/network/routes/routing.h"
#include "firmware/scheduler/devices/extended.h"

namespace tripod::faults {
namespace {

[[gnu::noinline]] int recurse(const volatile int* depth) {
  const volatile int deeper = *depth + 1;
  return deeper < 0 ? 0 : recurse(&deeper) + deeper;
}

/// Stops at 1 GiB, in case no control group ends the process before.
void take_memory() {
  constexpr std::size_t piece_bytes = 1024UL * 1024;
  for (int i = 0; i < 1024; ++i) {
    void* volatile piece = std::malloc(piece_bytes);
    std::memset(piece, 1, piece_bytes);
  }
  CHECK(false, "no limit on memory");
}

void trigger(std::string_view place, const json::Value& object) {
  const std::string_view name = kube::name_of(object);
  if (!name.starts_with(place)) return;
  const std::string_view fault = name.substr(place.size());
  const volatile int zero = 0;
  int* volatile nowhere = nullptr;
  CHECK(fault != "-check", "planted");
  if (fault == "-segfault") *nowhere = 1;
  if (fault == "-overflow") CHECK(recurse(&zero) != 1);
  if (fault == "-memory") take_memory();
  while (fault == "-hang" && zero == 0) continue;
}

}  // namespace

/// Declares real_NAME and wrap_NAME with the type of `function`, under the names of `ld --wrap`.
#define WRAP(name, function, symbol)                    \
  decltype(function) real_##name asm("__real_" symbol); \
  decltype(function) wrap_##name asm("__wrap_" symbol)

WRAP(check_owner, controllers::check_owner,
     "_ZN6tripod11controllers11check_ownerERKNS_4kube8ResourceERKN5boost4json5valueE");
WRAP(parse_waiting_pod, scheduler::parse_waiting_pod,
     "_ZN6tripod9scheduler17parse_waiting_podERKN5boost4json5valueERKNS_4kube5StoreE");
WRAP(next_steps, kubelet::next_steps,
     "_ZN6tripod7kubelet10next_stepsERKN5boost4json5valueERKNS0_7PodViewE");
WRAP(node_record, network::node_record, "_ZN6tripod7network11node_recordERKN5boost4json5valueE");

controllers::Write wrap_check_owner(const kube::Resource& resource, const json::Value& owner) {
  trigger("controller", owner);
  return real_check_owner(resource, owner);
}

scheduler::PodInfo wrap_parse_waiting_pod(const json::Value& pod, const kube::Store& classes) {
  trigger("scheduler", pod);
  return real_parse_waiting_pod(pod, classes);
}

kubelet::Steps wrap_next_steps(const json::Value& pod, const kubelet::PodView& view) {
  trigger("kubelet", pod);
  return real_next_steps(pod, view);
}

/// The network calls it in its event handler for Nodes.
network::NodeRecord wrap_node_record(const json::Value& node) {
  trigger("handler", node);
  return real_node_record(node);
}

}  // namespace tripod::faults
