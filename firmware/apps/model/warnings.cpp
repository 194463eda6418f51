#include "firmware/apps/model/warnings.h"

#include "firmware/health/diagnose.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"
#include "platform/base/text.h"

namespace tripod::apps {
namespace {

/// Empty if a volume may yet be made or found for the unbound claim.
std::string why_no_volume(const Snapshot& snapshot, const json::Value& claim) {
  const std::string_view name = kube::storage_class_of(claim);
  if (name.empty()) return {};
  const kube::ObjectPtr storage_class = snapshot[kube::resources::storage_classes].get(name);
  if (!storage_class) return std::format("there is no storage class {}", name);
  if (json::get_string(*storage_class, "provisioner") != kube::replicated::driver) return {};
  int holders = 0;
  std::string problem;
  for (const kube::ObjectPtr& node : snapshot[kube::resources::nodes].list()) {
    holders += kube::replicated::holds_copies(*node) ? 1 : 0;
    if (const auto why = kube::annotation(*node, kube::replicated::problem_annotation);
        !why.empty())
      problem = std::format(" ({}: {})", kube::name_of(*node), why);
  }
  return holders >= 2 ? "" : "fewer than two boards can hold a copy" + problem;
}

}  // namespace

std::string unready_node_of(const Snapshot& snapshot, const Workload& workload) {
  for (const PodSummary& pod : workload.summary.pods) {
    const kube::ObjectPtr node = snapshot[kube::resources::nodes].get(pod.board);
    if (node &&
        (snapshot.facts.is_down(pod.board) || kube::condition_status(*node, "Ready") != "True"))
      return pod.board;
  }
  return {};
}

std::string warnings_of(const Snapshot& snapshot, const Services& services,
                        const Workload& workload) {
  std::set<std::string> sentences;
  if (!workload.summary.warning.empty()) sentences.insert(workload.summary.warning);
  if (const std::string node = unready_node_of(snapshot, workload); !node.empty())
    sentences.insert(std::format("It has a pod on {}, which is down now.", node));
  const protocol::AppReport* report = snapshot.facts.apps();
  if (const auto* app = report != nullptr ? report->find(workload.summary.id()) : nullptr;
      app != nullptr && app->trouble != protocol::AppTrouble::node_lost &&
      (app->is_lasting || (app->is_down() && app->trouble > protocol::AppTrouble::pending))) {
    std::string text =
        health::describe_trouble(*app) + (app->cause.empty() ? "" : ": ") + app->cause;
    text.front() = static_cast<char>(std::toupper(text.front()));
    sentences.insert(text.ends_with('.') ? text : text + ".");
  }
  for (const Mount& mount : workload.mounts) {
    if (mount.kind != Mount::Kind::unbound) continue;
    const kube::ObjectPtr claim = snapshot[kube::resources::claims].get(mount.name);
    const std::string why = claim ? why_no_volume(snapshot, *claim) : "";
    if (why.empty()) continue;
    sentences.insert(
        std::format("The claim {} gets no volume, because {}. To choose another class, remove "
                    "the application, delete this empty claim, and deploy it again.",
                    mount.name, why));
  }
  for (const auto& [key, service] : services) {
    if (service.workloads.contains(&workload))
      sentences.insert(service.warnings.begin(), service.warnings.end());
  }
  return join(std::vector(sentences.begin(), sentences.end()), " ");
}

}  // namespace tripod::apps
