// On which board each claim gets its files. The scheduler cannot choose, because the pods that will
// use the claim do not exist yet.

#include <algorithm>
#include <format>
#include <list>
#include <ranges>

#include "firmware/admin/errors.h"
#include "firmware/admin/text.h"
#include "firmware/claims/objects/clean.h"
#include "firmware/kube/match/node_fit.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/migration/import/plan/planner.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"

namespace tripod::operations::importing {
namespace {

using Rank = std::tuple<bool, bool, std::int64_t>;

/// Claims that must be on one board, and the workloads that mount them.
struct Group {
  std::vector<ClaimImport*> claims;
  std::vector<const PlannedObject*> users = {};
  Rank rank = {};
};

bool needs_board(const ClaimImport* claim) {
  return claim->outcome == ClaimOutcome::filled && claim->is_on_boards;
}

/// Pods count only where no saved template describes them.
bool will_have_pods(const PlannedObject& object) {
  if (migration::pod_of(object.saved) == nullptr || objects::is_finished_job(object.saved))
    return false;
  if (object.is_wanted_or_kept()) return true;
  const auto owner = kube::controller_of(object.saved);
  return owner && owner->api_version.contains('.') && !kube::is_pod_finished(object.saved);
}

/// The claims of a StatefulSet's templates share a pod only if they have the same ordinal.
bool share_a_pod(const json::Value& user, std::string_view first, std::string_view second) {
  if (!mounts_claim(user, first) || !mounts_claim(user, second)) return false;
  const auto is_of_all_pods = [&](std::string_view key) {
    return kube::is_user_of_claim(*migration::pod_of(user), split(key, '/').back());
  };
  return is_of_all_pods(first) || is_of_all_pods(second) ||
         split(first, '-').back() == split(second, '-').back();
}

std::list<Group> group_claims(Plan& plan) {
  std::list<Group> groups;
  for (ClaimImport& claim : plan.claims) {
    if (!claim.is_on_boards && claim.board.empty()) continue;
    std::vector<const PlannedObject*> users;
    for (const PlannedObject& object : plan.objects) {
      if (mounts_claim(object.saved, claim.key) && will_have_pods(object)) users.push_back(&object);
    }
    const auto is_linked = [&](const ClaimImport* other) {
      return std::ranges::any_of(users, [&](const PlannedObject* user) {
        return share_a_pod(user->saved, claim.key, other->key);
      });
    };
    Group merged{{&claim}, users};
    for (Group& group : groups) {
      if (std::ranges::none_of(group.claims, is_linked)) continue;
      std::ranges::copy(std::exchange(group.claims, {}), std::back_inserter(merged.claims));
      std::ranges::copy(group.users, std::back_inserter(merged.users));
    }
    groups.push_back(std::move(merged));
  }
  std::erase_if(groups,
                [](const Group& group) { return std::ranges::none_of(group.claims, needs_board); });
  return groups;
}

/// What an interrupted run has given a volume was counted by that run.
std::int64_t bytes_to_place(const Group& group) {
  std::int64_t bytes = 0;
  for (const ClaimImport* claim : group.claims) {
    if (!claim->has_volume && !claim->host_path.starts_with("/dev/"))
      bytes += std::max(claim->data_bytes, claim->replicated_bytes);
  }
  return bytes;
}

bool selects_board(const PlannedObject& user, const TargetNode& node) {
  const json::Value& pod = *migration::pod_of(user.is_wanted() ? user.object : user.saved);
  const std::string pinned = user.action == Action::derive ? "" : text_at(pod, "spec", "nodeName");
  return (pinned.empty() || pinned == kube::name_of(node.object)) &&
         kube::selects_node(pod, node.object);
}

bool has_board(const PlannedObject& user, const Target& target) {
  return std::ranges::any_of(target.nodes,
                             [&](const TargetNode& node) { return selects_board(user, node); });
}

/// Empty if the group can be there.
std::string objection(const Group& group, const TargetNode& node, const Target& target) {
  for (const ClaimImport* claim : group.claims) {
    if ((!claim->board.empty() && claim->board != kube::name_of(node.object)) ||
        (claim->volume != nullptr &&
         !kube::allows_node(json::find(claim->volume->object, "spec", "nodeAffinity", "required"),
                            node.object)))
      return "does not have the volume of " + claim->key;
    if (claim->replicated_bytes > 0 && !kube::replicated::holds_copies(node.object))
      return "cannot hold replicated volumes";
  }
  if (!node.is_ready) return "is not ready";
  if (json::get_bool(node.object, "spec", "unschedulable")) return "is cordoned";
  for (const PlannedObject* user : group.users) {
    if ((!selects_board(*user, node) && has_board(*user, target)) ||
        kube::untolerated_taint(node.object, *migration::pod_of(user->saved),
                                {"NoSchedule", "NoExecute"}) != nullptr)
      return "cannot run " + objects::label_of(user->saved);
  }
  const std::int64_t needed_bytes = bytes_to_place(group);
  const bool has_copies = std::ranges::any_of(
      group.claims, [](const ClaimImport* claim) { return claim->replicated_bytes > 0; });
  const auto room = has_copies && node.copy_room_bytes ? node.copy_room_bytes : node.room_bytes;
  if (room && needed_bytes > 0 && *room < needed_bytes)
    return "lacks " + human_size(needed_bytes - *room);
  return "";
}

/// Groups without a choice come first, then those that can stay where they were, then the largest.
Rank rank_of(const Group& group, const Target& target) {
  int choices = 0;
  bool must_move = true;
  for (const TargetNode& node : target.nodes) {
    if (!objection(group, node, target).empty()) continue;
    ++choices;
    if (std::ranges::contains(group.claims, kube::name_of(node.object), &ClaimImport::old_board))
      must_move = false;
  }
  return {choices > 1, must_move, -bytes_to_place(group)};
}

void take_room(TargetNode& node, std::int64_t bytes) {
  if (node.room_bytes) *node.room_bytes -= bytes;
  if (node.copy_room_bytes) *node.copy_room_bytes -= bytes;
}

Result<> reserve_second_copy(Target& target, const ClaimImport& claim) {
  const auto room_of = [&](const TargetNode& node) {
    const bool is_able = node.is_ready && kube::replicated::holds_copies(node.object) &&
                         kube::name_of(node.object) != claim.board;
    return is_able ? node.copy_room_bytes.value_or(node.room_bytes.value_or(claim.replicated_bytes))
                   : 0;
  };
  TargetNode& best = *std::ranges::max_element(target.nodes, {}, room_of);
  if (room_of(best) < claim.replicated_bytes)
    return refuse("no second board has room for a copy of {}", human_size(claim.replicated_bytes));
  take_room(best, claim.replicated_bytes);
  return {};
}

/// Any node can mount a hostPath volume, but only one has its files.
void pin_volume(PlannedObject& volume, const TargetNode& node) {
  if (volume.action != Action::create ||
      json::find(volume.object, "spec", "nodeAffinity") != nullptr)
    return;
  const json::Object on_node{
      {"key", hostname_label},
      {"operator", "In"},
      {"values", json::Array{json::Value(kube::label(node.object, hostname_label))}}};
  json::set(volume.object, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"},
            json::Array{json::Object{{"matchExpressions", json::Array{on_node}}}});
  volume.notes.push_back(
      std::format("it is tied to {}, which gets its files", kube::name_of(node.object)));
}

/// The boards on which each workload has claims so far. Its replicas should not meet.
using Spread = std::set<std::pair<const PlannedObject*, const TargetNode*>>;

Result<> place_group(Target& target, const Group& group, Spread& placed) {
  std::vector<TargetNode*> able;
  NameMap objections;
  for (TargetNode& node : target.nodes) {
    const std::string name(kube::name_of(node.object));
    if (const std::string why = objection(group, node, target); why.empty()) {
      able.push_back(&node);
    } else {
      objections[name] = std::format("{} {}", name, why);
    }
  }
  if (able.empty())
    return refuse(
        "no board can take it{}: {}",
        group.claims.size() > 1 ? " with the other claims of its pods" : "",
        objections.empty() ? "none runs pods" : join(std::views::values(objections), "; "));
  TargetNode& best = *std::ranges::max(able, {}, [&](const TargetNode* node) {
    const bool has_sibling = std::ranges::any_of(
        group.users, [&](const PlannedObject* user) { return placed.contains({user, node}); });
    return std::tuple(
        std::ranges::count(group.claims, kube::name_of(node->object), &ClaimImport::old_board),
        !has_sibling, node->room_bytes);
  });
  take_room(best, bytes_to_place(group));
  for (const PlannedObject* user : group.users) placed.emplace(user, &best);
  for (ClaimImport* claim : group.claims) {
    if (!needs_board(claim)) continue;
    claim->board = kube::name_of(best.object);
    if (const auto why = objections.find(claim->old_board); why != objections.end())
      claim->object->notes.push_back(
          std::format("it goes to {}, because {}", claim->board, why->second));
    if (claim->volume != nullptr) pin_volume(*claim->volume, best);
    if (claim->replicated_bytes > 0 && !claim->has_volume) TRY(reserve_second_copy(target, *claim));
  }
  return {};
}

/// A claim is finished before any workload is created, so an unfinished one has had none.
bool has_only_imported_files(const ClaimImport& claim, const Target& target) {
  if (claim.outcome == ClaimOutcome::filled) return true;
  return claim.outcome == ClaimOutcome::kept && claim.object->action == Action::finish &&
         std::ranges::none_of(target.workloads, [&](const json::Value& user) {
           return mounts_claim(user, claim.key);
         });
}

/// Volumes may show one folder of a host, or folders within each other. An inner one is filled
/// later, because only for its own archive were its pods stopped.
void order_nested_folders(Planner& planner) {
  std::vector<ClaimImport>& claims = planner.plan.claims;
  std::ranges::sort(claims, {}, [&](const ClaimImport& claim) {
    const ExportedClaim* archive =
        claim.host_path.empty() ? nullptr : planner.source.index.find_claim(claim.key);
    return std::tuple(claim.host_path, archive != nullptr && !archive->is_live ? archive->time : "",
                      claim.key);
  });
  for (std::size_t i = 0; i < claims.size(); ++i) {
    ClaimImport& claim = claims[i];
    for (const ClaimImport& outer : std::span(claims).first(i)) {
      if (claim.outcome != ClaimOutcome::filled || outer.host_path.empty() ||
          outer.board != claim.board || !(claim.host_path + "/").starts_with(outer.host_path + "/"))
        continue;
      claim.is_nested = has_only_imported_files(outer, planner.target);
      if (outer.old_node != claim.old_node && !outer.old_node.empty() && !claim.old_node.empty())
        claim.object->decide(
            Action::refuse,
            std::format(
                "it would share {} on {} with {}, which was on another node; use --node or --class",
                claim.host_path, claim.board, outer.key));
    }
  }
}

/// Longhorn takes room only as files are written, so its claims often ask for far too much.
std::string advice_on_sizes(const Planner& planner, const Group& group) {
  const ClaimImport& largest = *std::ranges::max(group.claims, {}, &ClaimImport::replicated_bytes);
  if (largest.replicated_bytes == 0) return "";
  return std::format(
      ". {} has {} of files, and takes {} on each of two boards; lower its request in the folder "
      "and use --accept-edits, or use --class {}=local-path",
      largest.key, human_size(largest.data_bytes), human_size(largest.replicated_bytes),
      planner.storage.claims.at(largest.key).storage_class);
}

}  // namespace

void place_claims(Planner& planner) {
  std::list<Group> groups = group_claims(planner.plan);
  for (Group& group : groups) group.rank = rank_of(group, planner.target);
  groups.sort([](const Group& left, const Group& right) { return left.rank < right.rank; });
  Spread placed;
  for (const Group& group : groups) {
    PlannedObject* first = (*std::ranges::find_if(group.claims, needs_board))->object;
    if (const Result<> done = place_group(planner.target, group, placed); !done)
      first->decide(Action::refuse, done.error().message + advice_on_sizes(planner, group));
  }
  order_nested_folders(planner);
  for (PlannedObject& object : planner.plan.objects) {
    if (object.action == Action::create && will_have_pods(object) &&
        !has_board(object, planner.target))
      object.notes.emplace_back("no board has the labels that it selects");
  }
}

}  // namespace tripod::operations::importing
