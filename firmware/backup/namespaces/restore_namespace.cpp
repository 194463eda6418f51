// `tripod restore --namespace`: the objects and claims of one namespace into the running cluster.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/commands.h"
#include "firmware/backup/namespaces/claim_steps.h"
#include "firmware/backup/namespaces/report.h"
#include "firmware/claims/objects/create.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

using objects::PlannedObject;

/// Waits while it is being deleted. Null if it does not exist.
Task<Result<json::Value>> find_settled_namespace(Context* context, objects::ObjectApi* api,
                                                 std::string name) {
  const MonotonicTime deadline = context->world.clock.now() + context->timeout;
  for (bool first = true;; first = false) {
    json::Value found = CO_TRY(co_await api->find("/api/v1/namespaces/" + name));
    if (!kube::is_deleting(found)) co_return found;
    if (context->world.clock.now() > deadline)
      co_return refuse(
          {"as", std::format("The namespace {} is still being deleted. Try again later, or restore "
                             "it under another name.",
                             name)},
          "the namespace {0} is still being deleted; `kubectl describe namespace {0}` says what "
          "holds it, and --as takes another name",
          name);
    if (first) context->progress(std::format("waiting until the deletion of {} has ended", name));
    CO_TRY(co_await context->pause());
  }
}

/// An empty `backup` removes the annotation.
Task<Result<>> mark_namespace(NamespaceRestore* restore, std::string backup) {
  CO_TRY(co_await restore->api->update(
      objects::object_path(restore->objects.front()), [&](json::Value& object) {
        json::erase(object, {"metadata", "annotations", restoring_annotation});
        if (!backup.empty()) kube::set_annotation(object, restoring_annotation, backup);
      }));
  co_return Result<>{};
}

Task<Result<>> create_with_data(NamespaceRestore* restore, PlannedObject* object) {
  json::Value stored = CO_TRY(co_await objects::create_object(restore->api, object));
  const auto claim = std::ranges::find(restore->claims, object, &PlannedClaim::object);
  if (claim == restore->claims.end()) co_return Result<>{};
  if (!object->is_wanted())
    co_return refuse("something else has created it meanwhile, so it has not got its data");
  CO_TRY(co_await renew_lock(restore->context));
  co_return co_await provide_claim(restore, &*claim, std::move(stored));
}

/// Stops at the first failure, so that no pod starts without its data or its policies.
Task<Result<>> carry_out_plan(NamespaceRestore* restore) {
  CHECK(restore->obstacles.empty());
  CHECK(std::ranges::is_sorted(restore->objects, {}, &PlannedObject::stage));
  const std::string& backup = restore->backup.source.label;
  if (PlannedObject& name_space = restore->objects.front();
      name_space.action == objects::Action::create) {
    kube::set_annotation(name_space.object, restoring_annotation, backup);
  } else {
    CO_TRY(co_await mark_namespace(restore, backup));
  }
  restore->context->begin_step("Restoring the objects and their data");
  std::size_t passed = 0;
  for (PlannedObject& object : restore->objects) {
    restore->context->console.advance_step(passed++, restore->objects.size(), ProgressUnit::items);
    if (!object.is_wanted()) continue;
    const Result<> created = co_await create_with_data(restore, &object);
    if (!created) co_return wrap(objects::label_of(object.saved), created.error());
  }
  restore->context->begin_step("Completing the objects");
  for (PlannedObject& object : restore->objects) {
    if (!object.is_wanted()) continue;
    const Result<> finished = co_await objects::finish_object(restore->api, &object);
    // A short Job may be over and cleaned up by now. Another run would start it once more.
    if (!finished && finished.error() == ErrorCode::not_found &&
        objects::kind_name(object.saved) == "Job.batch") {
      object.action = objects::Action::omit;
      object.notes = {"it was created, and has been deleted since"};
      continue;
    }
    if (!finished) co_return wrap(objects::label_of(object.saved), finished.error());
  }
  co_return Result<>{};
}

Command plan_and_restore(Context* context, Cluster* cluster, objects::ObjectApi* api,
                         const protocol::Restore* request) {
  const std::string from = request->name_space.value_or("");
  const std::string to = request->new_name.value_or(from);
  const json::Value existing = CO_TRY(co_await find_settled_namespace(context, api, to));
  const std::string begun(kube::annotation(existing, restoring_annotation));
  NamespaceBackup backup = CO_TRY(co_await open_namespace_backup(context, cluster, request, begun));
  if (!backup.source.repository && backup.source.backups.empty())
    backup.source.arguments = request->source;
  NamespaceRestore restore{context, cluster, api, request, from, to, std::move(backup)};
  context->begin_step("Checking what can be restored");
  CO_TRY(co_await plan_namespace(&restore));
  if (!restore.obstacles.empty())
    co_return refuse(
        {"skip",
         "Nothing was changed, because these objects cannot be restored. Leave them out to restore "
         "the rest.\n" +
             join(restore.obstacles, "\n")},
        "nothing was changed, because these objects cannot be restored:\n  {}\n--skip KIND or "
        "--skip KIND/NAME restores the rest.",
        printable(join(restore.obstacles, "\n  ")));
  Result<> done;
  if (std::ranges::any_of(restore.objects, &PlannedObject::is_wanted)) {
    CO_TRY(co_await context->confirm_text(describe_namespace_plan(restore)));
    CO_TRY(co_await renew_lock(context));
    done = co_await carry_out_plan(&restore);
  }
  if (done) done = co_await mark_namespace(&restore, "");
  co_return report_namespace_restore(restore, done);
}

}  // namespace

Command restore_namespace(Context* context, protocol::Restore request) {
  CHECK(request.name_space.has_value());
  for (const auto& [flag, name] :
       {std::pair("namespace", request.name_space), std::pair("as", request.new_name)}) {
    if (name && !kube::is_dns1123_label(*name))
      co_return refuse(
          {flag, "Enter a name of lower-case letters, digits and hyphens."},
          "--{}  \"{}\": expected the name of one namespace, of lower-case letters, digits and '-'",
          flag, *name);
  }
  if (request.skip && request.skip->empty())
    co_return refuse({"skip", "Enter a kind or an object, for example Job/migrate."},
                     "--skip: expected KIND or KIND/NAME");
  if (request.backup == "") co_return refuse("--backup: expected a name of `tripod backup list`");
  protocol::CommonOptions& options = context->options;
  if (options.dir && !options.kubeconfig) options.kubeconfig = *options.dir + "/admin.conf";
  context->console.expect_steps(4);
  context->begin_step("Reading the backup");
  // Scheduled backups wait for the lock, too.
  Cluster cluster = CO_TRY(co_await lock_cluster(context));
  const Session session = CO_TRY(cluster.api(*context));
  objects::ObjectApi api(*context, session);
  auto output = co_await plan_and_restore(context, &cluster, &api, &request);
  co_await api.close();
  co_return output;
}

}  // namespace tripod::operations
