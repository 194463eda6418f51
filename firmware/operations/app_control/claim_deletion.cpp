// `tripod apps delete-claim`.

#include "firmware/admin/boards/lock.h"
#include "firmware/claims/objects/workloads.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/claims/volumes/losses.h"
#include "firmware/health/apps/app_id.h"
#include "firmware/operations/app_control/commands.h"
#include "firmware/operations/volumes/class_change/commands.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

struct ClaimToDelete {
  std::string key;
  json::Value claim = nullptr;
  json::Value volume = nullptr;  // null while it is not bound
  std::optional<InventoryEntry> entry = {};
  std::vector<std::string> absent_boards = {};  // of those that have its data
  std::string running_app = {};                 // whose pod has it on a node
  std::vector<std::string> users = {};          // the workloads that mount it

  json::Array ended_pods = {};  // they keep it from being deleted

  bool loses_data() const {
    return text_at(volume, "spec", "persistentVolumeReclaimPolicy") == "Delete";
  }
};

Task<Result<>> find_claim_users(kube::Client client, ClaimToDelete* facts) {
  const std::string name_space(kube::namespace_of(facts->claim));
  for (const kube::Resource& resource : {resources::deployments, resources::stateful_sets,
                                         resources::daemon_sets, resources::cron_jobs}) {
    const json::Array workloads = CO_TRY(co_await list_objects(client, resource, name_space));
    for (const json::Value& each : workloads) {
      if (objects::mounts_claim(each, facts->key)) facts->users.push_back(kube::key_of(each));
    }
  }
  const json::Array pods = CO_TRY(co_await list_objects(client, resources::pods, name_space));
  for (const json::Value& pod : pods) {
    const bool has_it = objects::mounts_claim(pod, facts->key) ||
                        kube::controller_uid(facts->claim) == kube::uid_of(pod);
    if (!has_it || text_at(pod, "spec", "nodeName").empty()) continue;
    if (kube::is_pod_finished(pod)) {
      facts->ended_pods.push_back(pod);
    } else {
      facts->running_app = health::app_of_pod(pod);
    }
  }
  co_return Result<>{};
}

Task<Result<ClaimToDelete>> observe_claim_to_delete(Context* context, Cluster* cluster,
                                                    std::string key) {
  const Session session = CO_TRY(cluster->api(*context));
  const auto [name_space, name] = kube::split_key(key);
  ClaimToDelete facts{key};
  facts.claim = CO_TRY(co_await find_object(session.client(), resources::claims,
                                            std::string(name_space), std::string(name)));
  if (facts.claim.is_null())
    co_return refuse({.field = "NAMESPACE/CLAIM", .remedies = {remedy::list_volumes()}},
                     "there is no claim {}", printable(key));
  CO_TRY(co_await check_no_class_change(context, cluster, key));
  CO_TRY(co_await find_claim_users(session.client(), &facts));
  if (const std::string volume = text_at(facts.claim, "spec", "volumeName"); !volume.empty())
    facts.volume = CO_TRY(co_await find_object(session.client(), resources::volumes, "", volume));
  if (text_at(facts.volume, "spec", "claimRef", "uid") != kube::uid_of(facts.claim))
    facts.volume = nullptr;
  const Inventory inventory = CO_TRY(co_await take_inventory(context, cluster));
  for (const InventoryEntry& entry : inventory.entries) {
    if (entry.claim.claim == key) facts.entry = entry;
  }
  if (!facts.entry) co_return facts;
  for (const std::string& board_name : facts.entry->boards) {
    const Board board = cluster->find(board_name).value_or(Board());
    if (!board.answers()) {
      facts.absent_boards.push_back(board_name);
    } else if (facts.entry->claim.kind == Claim::Kind::local) {
      const auto bytes = co_await measure_folder(context, board, facts.entry->claim.path);
      facts.entry->claim.used_bytes = static_cast<std::int64_t>(bytes.value_or(0));
    }
  }
  co_return facts;
}

Remedy remedy_for_user(const std::string& app) {
  for (const char* kind : {"/Deployment/", "/StatefulSet/", "/DaemonSet/", "/ReplicaSet/"}) {
    if (app.contains(kind)) return remedy::stop_app(app);
  }
  return remedy::ready_to_run(protocol::ShowApps{}, "see the applications")
      .after("end that pod first");
}

Result<Plan> plan_claim_deletion(const ClaimToDelete& facts) {
  if (!facts.running_app.empty())
    return refuse({.remedies = {remedy_for_user(facts.running_app)}}, "a pod of {} uses {}",
                  protocol::short_app_name(facts.running_app), facts.key);
  Plan plan;
  if (facts.volume.is_null()) {
    plan.notes.emplace_back("It has no volume, so no data are lost.");
  } else if (!facts.loses_data()) {
    plan.notes.push_back(
        std::format("Its data stay in the volume {}, because of its reclaim policy.",
                    kube::name_of(facts.volume)));
  } else {
    const InventoryEntry entry = facts.entry.value_or(InventoryEntry());
    StoredData stored{facts.key, entry.claim.path, entry.last_good_backup()};
    if (entry.claim.used_bytes > 0)
      stored.bytes = static_cast<std::uint64_t>(entry.claim.used_bytes);
    plan = plan_losses(
        {entry.boards.empty() ? "its storage system" : join(entry.boards, " and "), {stored}});
  }
  plan.action = std::format("This deletes the claim {}.", facts.key);
  for (const json::Value& pod : facts.ended_pods)
    plan.losses.push_back(
        {.kind = LossKind::objects,
         .subject = kube::key_of(pod),
         .text = std::format("the finished pod {}, with its log", kube::key_of(pod))});
  if (!facts.users.empty())
    plan.notes.push_back(
        std::format("{} still mounts it, and gets an empty claim or none at its next start.",
                    join(facts.users, " and ")));
  if (const auto name = kube::annotation(facts.claim, "meta.helm.sh/release-name"); !name.empty())
    plan.notes.push_back(printable(
        std::format("The next upgrade of the Helm release {} makes it again, empty.", name)));
  return plan;
}

Task<Result<>> begin_deletion(kube::Client client, kube::Resource resource, json::Value object) {
  const auto deleted = co_await client.remove(resource, std::string(kube::namespace_of(object)),
                                              std::string(kube::name_of(object)),
                                              {.uid = std::string(kube::uid_of(object))});
  if (deleted || deleted.error().is_not_found()) co_return Result<>{};
  co_return std::unexpected(Error(deleted.error()));
}

Task<Result<>> await_deletion(Context* context, kube::Client client, kube::Resource resource,
                              json::Value object) {
  for (Wait wait(*context);;) {
    const json::Value left =
        CO_TRY(co_await find_object(client, resource, std::string(kube::namespace_of(object)),
                                    std::string(kube::name_of(object))));
    if (kube::uid_of(left) != kube::uid_of(object)) co_return Result<>{};
    CO_TRY(co_await wait.or_fail(refuse("the deletion of the {} {} has begun, but has not ended",
                                        resource.kind, kube::name_of(object))));
  }
}

}  // namespace

Command delete_claim(Context* context, protocol::DeleteClaim request) {
  const auto [name_space, name] = kube::split_key(request.claim);
  if (name_space.empty() || name.empty() || name.contains('/'))
    co_return refuse({.field = "NAMESPACE/CLAIM"},
                     "expected a namespace and a name, such as shop/db");
  context->begin_step("Looking at the claim");
  Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, request.dry_run));
  const ClaimToDelete asked =
      CO_TRY(co_await observe_claim_to_delete(context, &cluster, request.claim));
  const Plan plan = CO_TRY(plan_claim_deletion(asked));
  if (request.dry_run) co_return dry_run_output(plan);
  CO_TRY(co_await context->confirm(plan));
  CO_TRY(co_await renew_lock(context));
  const ClaimToDelete facts =
      CO_TRY(co_await observe_claim_to_delete(context, &cluster, request.claim));
  if (CO_TRY(plan_claim_deletion(facts)).text() != plan.text() ||
      kube::uid_of(facts.claim) != kube::uid_of(asked.claim))
    co_return refuse("{} has changed since the question; nothing was deleted", request.claim);
  context->begin_step("Deleting the claim");
  const Session session = CO_TRY(cluster.api(*context));
  const kube::Client client = session.client(Retry::until_timeout);
  for (const json::Value& pod : facts.ended_pods) {
    CO_TRY(co_await begin_deletion(client, resources::pods, pod));
    CO_TRY(co_await await_deletion(context, client, resources::pods, pod));
  }
  CO_TRY(co_await begin_deletion(client, resources::claims, facts.claim));
  CO_TRY(co_await await_deletion(context, client, resources::claims, facts.claim));
  if (!facts.loses_data()) co_return Output{std::format("The claim {} is deleted.\n", facts.key)};
  if (!facts.absent_boards.empty())
    co_return Output{
        std::format("The claim {} is deleted. {} still has its data while it is down.\n", facts.key,
                    join(facts.absent_boards, " and "))};
  CO_TRY(co_await await_deletion(context, client, resources::volumes, facts.volume));
  co_return Output{std::format("The claim {} and its volume are deleted.\n", facts.key)};
}

}  // namespace tripod::operations
