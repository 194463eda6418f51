#include "firmware/claims/volumes/class_change_plan.h"

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/claims/volumes/volume_plans.h"
#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/object.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"
#include "firmware/storage/api/objects.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

bool can_schedule_on(const ClassChangeFacts& facts, const json::Value& pod,
                     std::string_view board) {
  const auto found = std::ranges::find(facts.nodes, board, kube::name_of);
  return found != facts.nodes.end() && !json::get_bool(*found, "spec", "unschedulable") &&
         kube::selects_node(pod, *found) &&
         kube::untolerated_taint(*found, pod, {"NoSchedule", "NoExecute"}) == nullptr;
}

bool mounts_claim(const apps::Pod& pod, const json::Value& claim) {
  return pod.info->name_space() == kube::namespace_of(claim) &&
         std::ranges::contains(pod.info->claims, kube::name_of(claim));
}

Result<std::uint64_t> choose_volume_size(const ClassChangeFacts& facts,
                                         std::optional<std::uint64_t> given) {
  const std::uint64_t least = smallest_volume_for(facts.used_bytes, facts.files);
  if (given && *given < least)
    return refuse(
        {.field = "size"}, "its data takes {} MiB in {} file{}, and needs a size of at least {}",
        facts.used_bytes >> 20, facts.files, facts.files == 1 ? "" : "s", volume_size_text(least));
  const std::uint64_t own = facts.spare_bytes.at(facts.board);
  std::uint64_t other = 0;
  for (const auto& [board, bytes] : facts.spare_bytes) {
    if (board != facts.board) other = std::max(other, bytes);
  }
  const std::uint64_t most = std::min({own, other, storage::size_bytes_max}) >> 20 << 20;
  std::uint64_t size =
      given.value_or(storage::requested_bytes(facts.claim).value_or(storage::size_bytes_max));
  // A claim that has outgrown its request is likely to go on growing.
  if (size < least) size = 2 * least <= most ? 2 * least : least;
  if (size <= most) return size;
  const std::string lack = std::format(
      "a volume of {} does not fit on {}, where volumes may take {} MiB more",
      volume_size_text(size), own <= other ? facts.board : "a second board", most >> 20);
  if (least > most) return refuse("{}; free space there, for example of unused images", lack);
  return refuse({.field = "size"}, "{}; choose a size from {} to {}", lack, volume_size_text(least),
                volume_size_text(most));
}

struct ClaimTemplate {
  const json::Value* set = nullptr;
  const json::Value* pattern = nullptr;
};

ClaimTemplate template_of_claim(const json::Value& claim, const json::Value& stateful_sets) {
  const std::string_view name = kube::name_of(claim);
  for (const json::Value& set : json::items_of(stateful_sets, "items")) {
    for (const json::Value& pattern : json::items_of(set, "spec", "volumeClaimTemplates")) {
      const std::string prefix = std::format("{}-{}-", kube::name_of(pattern), kube::name_of(set));
      if (name.starts_with(prefix) && to_number<std::uint32_t>(name.substr(prefix.size())))
        return {&set, &pattern};
    }
  }
  return {};
}

/// Where the object is defined, and what to set there.
std::string definition_change(const json::Value& object, std::string_view size) {
  if (const auto release = kube::annotation(object, "meta.helm.sh/release-name"); !release.empty())
    return std::format(
        "in the values of the Helm release {}, set the storage class to replicated and the size to "
        "{} (in most charts persistence.storageClass and persistence.size)",
        release, size);
  if (const auto owner = kube::controller_of(object))
    return std::format("in the {} {}, set the storage class to replicated and the size to {}",
                       owner->kind, owner->name, size);
  return std::format("in the manifest of {}, set storageClassName to replicated and storage to {}",
                     kube::name_of(object), size);
}

}  // namespace

std::string volume_size_text(std::uint64_t bytes) {
  return std::string(json::as_string(storage::size_quantity(bytes)));
}

Result<std::uint64_t> parse_volume_size(const std::string& text) {
  const Result<kube::Quantity> size = kube::Quantity::parse(text);
  if (!size || std::cmp_less(size->value(), storage::size_bytes_min) ||
      std::cmp_greater(size->value(), storage::size_bytes_max))
    return refuse({.field = "size"}, "expected a size from {} to {}, for example 5Gi",
                  volume_size_text(storage::size_bytes_min),
                  volume_size_text(storage::size_bytes_max));
  return (static_cast<std::uint64_t>(size->value()) + (1 << 20) - 1) >> 20 << 20;
}

std::uint64_t smallest_volume_for(std::uint64_t used_bytes, std::uint64_t files) {
  constexpr std::uint64_t journal_bytes = 16 << 20;
  constexpr std::uint64_t bytes_per_inode = 16 << 10;  // the default of mke2fs
  constexpr std::uint64_t step_bytes = 16 << 20;
  // A quarter more is for ext4's tables, a larger journal, and the tenth that stays free.
  const std::uint64_t bytes = std::max(used_bytes + journal_bytes, files * bytes_per_inode) / 4 * 5;
  return (bytes + step_bytes - 1) / step_bytes * step_bytes;
}

Result<ClassChangePlan> plan_class_change(const ClassChangeFacts& facts,
                                          std::optional<std::uint64_t> size_bytes) {
  CHECK(facts.spare_bytes.contains(facts.board));
  if (facts.spare_bytes.size() < 2)
    return fail(ErrorCode::unavailable, std::format("a replicated volume needs two boards that can "
                                                    "hold a copy, and only {} is ready for that",
                                                    facts.board));
  for (const auto read : {kube::label, kube::annotation}) {
    if (const std::string_view force = read(facts.claim, "kustomize.toolkit.fluxcd.io/force");
        force == "enabled" || force == "Enabled")
      return refuse(
          "Flux is told to replace {} by force, and would make an empty one; turn that off first",
          kube::key_of(facts.claim));
  }
  const std::uint64_t size = TRY(choose_volume_size(facts, size_bytes));
  const std::string claim = kube::key_of(facts.claim);
  Plan plan = TRY(plan_pod_stops(facts.pods, claim));
  plan.action = std::format(
      "This copies {0} ({1}) to a replicated volume of {2}, on {3} and a second board. The old "
      "data stay on {3}.",
      claim, human_size(static_cast<std::int64_t>(facts.used_bytes)), volume_size_text(size),
      facts.board);
  if (const auto flux = kube::label(facts.claim, "kustomize.toolkit.fluxcd.io/name"); !flux.empty())
    plan.notes.push_back(
        std::format("Suspend Flux's Kustomization {} first, or it may delete the claim.", flux));
  if (!facts.has_spare_vote)
    plan.notes.emplace_back(
        "The cluster has no vote to spare, so writes to the volume will stop if either of its "
        "boards fails. A further board that votes, such as a witness, prevents that.");
  for (const json::Value& pod : facts.pods) {
    const std::string_view name = kube::name_of(pod);
    // If the change fails, that is the only board with its data.
    if (!can_schedule_on(facts, pod, facts.board))
      return fail(ErrorCode::unavailable,
                  std::format("the pod {} could not start again on {}, which is cordoned or "
                              "tainted, or does not match its node selector",
                              name, facts.board));
    const auto takes_over = [&](const auto& board) {
      return board.first != facts.board && board.second >= size &&
             can_schedule_on(facts, pod, board.first);
    };
    if (std::ranges::none_of(facts.spare_bytes, takes_over))
      plan.notes.push_back(
          std::format("The pod {} may run on no other board with room for a copy. Its data will "
                      "outlive {}, but it will not fail over.",
                      name, facts.board));
  }
  return ClassChangePlan{size, std::move(plan)};
}

Result<> check_successors(const std::vector<apps::Workload>& workloads, const json::Value& claim) {
  for (const apps::Workload& workload : workloads) {
    bool are_earlier_ready = true;
    for (const apps::Pod& pod : workload.pods) {
      const bool waits = pod.ordinal >= 0 && !are_earlier_ready;
      if (pod.ordinal >= 0 && !pod.is_ready) are_earlier_ready = false;
      if (pod.state != apps::Pod::State::bound || !pod.next || !mounts_claim(pod, claim)) continue;
      const apps::Finding& obstacle = pod.next->obstacle;
      std::string why = waits ? "an earlier pod of its StatefulSet is not ready" : "";
      if (obstacle.cause == apps::Cause::refused) why = obstacle.subject;
      if (obstacle.cause == apps::Cause::absent_source) why = obstacle.subject + " is missing";
      if (!why.empty())
        return fail(ErrorCode::unavailable,
                    std::format("the pod {} could not start again: {}", pod.info->key, why));
    }
  }
  return {};
}

Result<> check_no_pod_is_missing(const std::vector<apps::Workload>& workloads,
                                 const json::Value& claim) {
  for (const apps::Workload& workload : workloads) {
    for (const apps::Pod& pod : workload.pods) {
      if (pod.state == apps::Pod::State::missing && mounts_claim(pod, claim))
        return refuse("a pod of {} has not come back", workload.summary.name);
    }
  }
  return {};
}

ManifestAdvice manifest_advice(const json::Value& claim, const json::Value& stateful_sets,
                               const json::Value& classes) {
  const std::string_view size = json::get_string(claim, "spec", "resources", "requests", "storage");
  const auto [set, pattern] = template_of_claim(claim, stateful_sets);
  if (set == nullptr) {
    std::vector<std::string> advice{
        std::format("Before the next upgrade: {}.", definition_change(claim, size)),
        "An upgrade that names the old class or a smaller size is refused. Do not force it, "
        "because that may delete the claim."};
    if (const auto flux = kube::label(claim, "kustomize.toolkit.fluxcd.io/name"); !flux.empty())
      advice.push_back(std::format(
          "Keep Flux's Kustomization {} suspended until it has the new manifest.", flux));
    return {std::move(advice)};
  }
  for (const json::Value& each : json::items_of(classes, "items")) {
    if (kube::name_of(each) == kube::storage_class_of(*pattern) &&
        json::get_string(each, "provisioner") == kube::replicated::driver)
      return {};
  }
  Remedy removal =
      remedy::external(std::format("kubectl delete statefulset -n {} {} --cascade=orphan",
                                   kube::namespace_of(claim), kube::name_of(*set)),
                       "have the StatefulSet deleted without its pods");
  return {
      {std::format("The StatefulSet {} needs no change, and its upgrades work as before.",
                   kube::name_of(*set)),
       std::format("Its new claims still follow its template, which cannot be edited. To change "
                   "that, delete the StatefulSet without its pods; then, {}, and upgrade.",
                   definition_change(*set, size))},
      {std::move(removal).after("to change the template")}};
}

}  // namespace tripod::operations
