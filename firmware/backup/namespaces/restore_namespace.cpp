// `tripod restore --namespace`: the objects and claims of one namespace into the running cluster.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/commands.h"
#include "firmware/backup/namespaces/claim_steps.h"
#include "firmware/backup/namespaces/report.h"
#include "firmware/claims/objects/executor.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

using objects::PlannedObject;

/// Waits while it is being deleted. Null if it does not exist.
Task<Result<json::Value>> find_settled_namespace(Context* context, kube::Client client,
                                                 std::string name) {
  for (Wait wait(*context);;) {
    json::Value found = CO_TRY(co_await find_object(client, resources::namespaces, "", name));
    if (!kube::is_deleting(found)) co_return found;
    wait.report(std::format("waiting until the deletion of {} has ended", name));
    CO_TRY(co_await wait.or_fail(
        refuse({.field = "as",
                .remedies = {remedy::external("kubectl describe namespace " + name,
                                              "see what holds the namespace")}},
               "the namespace {} is still being deleted; try again later, or restore it under "
               "another name",
               name)));
  }
}

/// An empty `backup` removes the annotation.
Task<Result<>> mark_namespace(NamespaceRestore* restore, std::string backup) {
  CO_TRY(co_await objects::modify_planned(
      restore->client(), &restore->plan.objects.front(), [&](json::Value& object) {
        json::erase(object, {"metadata", "annotations", restoring_annotation});
        if (!backup.empty()) kube::set_annotation(object, restoring_annotation, backup);
      }));
  co_return Result<>{};
}

class BackupObjects final : public objects::ObjectSource {
 public:
  explicit BackupObjects(NamespaceRestore* restore) : restore_(restore) {}

  Task<Result<>> prepare() override {
    return mark_namespace(restore_, restore_->backup.source.label);
  }

  Task<Result<>> fill_claims() override {
    for (PlannedClaim& claim : restore_->claims) {
      if (!claim.object->is_wanted()) continue;
      CO_TRY(co_await renew_lock(restore_->context));
      const Result<> provided = co_await provide_claim(restore_, &claim);
      if (!provided) co_return wrap(objects::label_of(claim.object->saved), provided.error());
    }
    restore_->context->begin_step("Creating the workloads");
    co_return Result<>{};
  }

  std::unexpected<Error> explain_refusals(
      const std::vector<const PlannedObject*>& refused) const override {
    std::vector<std::string> names;
    names.reserve(refused.size());
    for (const PlannedObject* object : refused) names.push_back(objects::label_of(object->saved));
    return refuse({.field = "skip"}, "the cluster refuses {}", join(names, ", "));
  }

 private:
  NamespaceRestore* restore_;
};

Task<Result<>> carry_out_plan(NamespaceRestore* restore) {
  if (PlannedObject& name_space = restore->plan.objects.front(); name_space.is_wanted())
    kube::set_annotation(name_space.object, restoring_annotation, restore->backup.source.label);
  restore->context->begin_step("Restoring the objects and their data");
  BackupObjects source(restore);
  CO_TRY(co_await objects::execute_plan(restore->context, restore->client(), &restore->plan,
                                        &source, &restore->errors));
  if (restore->errors.empty()) co_return Result<>{};
  co_return refuse("not all objects could be created");
}

Command plan_and_restore(Context* context, Cluster* cluster, const protocol::Restore* request) {
  const std::string from = request->name_space.value_or("");
  const std::string to = request->new_name.value_or(from);
  const Session session = CO_TRY(cluster->api(*context));
  const json::Value existing =
      CO_TRY(co_await find_settled_namespace(context, session.client(Retry::until_timeout), to));
  const std::string begun(kube::annotation(existing, restoring_annotation));
  NamespaceBackup backup = CO_TRY(co_await open_namespace_backup(context, cluster, request, begun));
  NamespaceRestore restore{context, cluster, session, request, from, to, std::move(backup)};
  context->begin_step("Checking what can be restored");
  CO_TRY(co_await plan_namespace(&restore));
  if (const auto obstacles = restore.plan.all_obstacles(objects::label_of); !obstacles.empty())
    co_return refuse({.field = "skip"},
                     "nothing was changed, because these objects cannot be restored; leave them "
                     "out, by KIND or KIND/NAME, to restore the rest:\n  {}",
                     printable(join(obstacles, "\n  ")));
  const Plan plan = describe_namespace_plan(restore);
  if (request->dry_run) co_return dry_run_output(plan);
  Result<> done;
  if (std::ranges::any_of(restore.plan.objects, &PlannedObject::is_wanted)) {
    CO_TRY(co_await context->confirm(plan));
    CO_TRY(co_await renew_lock(context));
    context->begin_work(
        "namespace",
        {std::format("the namespace {} is only partly restored; do not start its pods yourself",
                     to)});
    done = co_await carry_out_plan(&restore);
  }
  if (done) done = co_await mark_namespace(&restore, "");
  if (!done && (co_await async::current_scope()).cancelled())
    co_return std::unexpected(done.error());
  context->end_work("namespace");
  if (done) {
    // A workload may need a setting that the owner gives it during the wait.
    co_await release_lock(context);
    context->begin_step("Waiting for the applications");
    CO_TRY(co_await objects::await_workloads(context, restore.client(), &restore.plan,
                                             &restore.workloads));
  }
  co_return report_namespace_restore(restore, done);
}

}  // namespace

Command restore_namespace(Context* context, protocol::Restore request) {
  CHECK(request.name_space.has_value());
  for (const auto& [flag, name] :
       {std::pair("namespace", request.name_space), std::pair("as", request.new_name)}) {
    if (name && !kube::is_dns1123_label(*name))
      co_return refuse(
          {.field = flag},
          "\"{}\": expected the name of one namespace, of lower-case letters, digits and hyphens",
          *name);
  }
  if (request.skip && request.skip->empty())
    co_return refuse({.field = "skip"}, "expected a kind or an object, for example Job/migrate");
  if (request.backup == "")
    co_return refuse(
        {.field = "backup",
         .remedies = {remedy::ready_to_run(protocol::ListBackups{}, "list the backups")}},
        "expected the name of a backup");
  protocol::CommonOptions& options = context->options;
  if (options.dir && !options.kubeconfig) options.kubeconfig = *options.dir + "/admin.conf";
  context->console.expect_steps(request.dry_run ? 2 : 5);
  context->begin_step("Reading the backup");
  // Scheduled backups wait for the lock, too.
  auto finding = request.dry_run ? find_cluster(context) : lock_cluster(context);
  Cluster cluster = CO_TRY(co_await std::move(finding));
  if (request.dry_run) context->confirmed_id.clear();
  co_return co_await plan_and_restore(context, &cluster, &request);
}

}  // namespace tripod::operations
