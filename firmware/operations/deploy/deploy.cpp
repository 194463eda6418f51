#include "firmware/operations/deploy/deploy.h"

#include <algorithm>

#include "firmware/admin/boards/inventory.h"
#include "firmware/claims/objects/create.h"
#include "firmware/claims/objects/manifest.h"
#include "firmware/kube/values/syntax.h"
#include "firmware/kube/volumes/storage_class.h"
#include "firmware/operations/deploy/deploy_plan.h"
#include "firmware/protocol/requests/apps.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

class Deployer {
 public:
  Deployer(Context& context, const protocol::Deploy& request, const Session& session)
      : context_(context),
        request_(request),
        session_(session),
        client_(session.client(Retry::until_timeout)),
        kinds_(client_) {}

  Command run(std::vector<json::Value> manifest) {
    context_.begin_step("Trying the manifest in a dry run");
    for (json::Value& object : manifest) CO_TRY(co_await add(std::move(object)));
    if (!request_.remove) CO_TRY(co_await add_namespaces());
    CO_TRY(co_await try_all());
    if (std::ranges::none_of(manifest_, &DeployedObject::is_written))
      co_return output(request_.remove ? describe_absence()
                                       : "The cluster already has all of this.\n");
    const Plan plan = plan_deployment(manifest_);
    if (request_.dry_run) co_return output(plan.text() + "\nNothing was changed.\n");
    CO_TRY(co_await context_.confirm(plan));
    context_.begin_step(request_.remove ? "Deleting the objects" : "Applying the objects");
    if (request_.remove) std::ranges::reverse(manifest_);
    CO_TRY(co_await write_all());
    if (request_.remove) co_return output("The cluster is deleting the objects.\n");
    Output stored = output("The objects are stored.\n");
    stored.remedies.push_back(remedy::ready_to_run(protocol::ShowApps{}, "show the applications")
                                  .after("to see when the applications are ready"));
    co_return stored;
  }

 private:
  Task<Result<>> add(json::Value object) {
    const auto kind = CO_TRY(co_await kinds_.find(object));
    if (!kind && request_.remove) {
      context_.warn(printable(std::format("the cluster has no kind {} in {}, so {} is left out",
                                          text_at(object, "kind"), text_at(object, "apiVersion"),
                                          kube::name_of(object))));
      co_return Result<>{};
    }
    if (!kind || kind->api_version != text_at(object, "apiVersion"))
      co_return refuse({.field = "FILE"},
                       "the cluster has no kind {} in {}; check both words, or deploy the kind's "
                       "definition first",
                       text_at(object, "kind"), text_at(object, "apiVersion"));
    const std::string own(kube::namespace_of(object));
    if (!kind->is_namespaced) {
      json::erase(object, {"metadata", "namespace"});
    } else if (own.empty()) {
      json::set(object, {"metadata", "namespace"},
                json::Value(request_.name_space.value_or("default")));
    } else if (own != request_.name_space.value_or(own)) {
      co_return refuse({.field = "namespace"},
                       "the manifest puts {} into the namespace {}, and not into {}",
                       kube::name_of(object), own, *request_.name_space);
    }
    DeployedObject added{std::move(object), *kind};
    if (std::ranges::contains(manifest_, added.identity(), &DeployedObject::identity))
      co_return refuse({.field = "FILE"}, "the manifest has {} twice", added.label());
    added.stored = CO_TRY(co_await objects::find_stored(client_, *kind, &added.object));
    manifest_.push_back(std::move(added));
    co_return Result<>{};
  }

  std::set<std::string> namespaces() const {
    std::set<std::string> names;
    for (const DeployedObject& each : manifest_) names.emplace(kube::namespace_of(each.object));
    names.erase("");
    return names;
  }

  /// Names where it has looked, because the objects may be in another namespace.
  std::string describe_absence() const {
    const std::set<std::string> names = namespaces();
    if (names.empty()) return "There is nothing to delete.\n";
    return printable(std::format("There is nothing to delete. The objects are not in the "
                                 "namespace{} {}.",
                                 names.size() == 1 ? "" : "s", join(names, ", "))) +
           "\n";
  }

  Task<Result<>> add_namespaces() {
    const auto is_namespace = [](const DeployedObject& each) { return each.is_a("Namespace"); };
    for (const std::string& name : namespaces()) {
      if (std::ranges::contains(manifest_, "Namespace/" + name, &DeployedObject::identity))
        continue;
      CO_TRY(co_await add(kube::make_object({"", "v1", "Namespace"}, {}, name)));
      if (!manifest_.back().stored.is_null()) manifest_.pop_back();
    }
    std::ranges::stable_partition(manifest_, is_namespace);
    co_return Result<>{};
  }

  /// Whether the plan creates it.
  bool is_new(std::string_view kind, std::string_view name) const {
    return std::ranges::any_of(manifest_, [&](const DeployedObject& each) {
      return each.stored.is_null() && kube::name_of(each.object) == name && each.is_a(kind);
    });
  }

  /// Applies or deletes it.
  Task<Result<json::Value>> send(kube::Client client, const DeployedObject* each) const {
    if (!request_.remove)
      co_return co_await client.apply(
          each->kind.resource(), each->object, "tripod-deploy",
          request_.force_conflicts ? kube::Conflicts::take_over : kube::Conflicts::refuse);
    kube::DeleteOptions options;
    options.propagation_policy = "Background";
    co_return co_await client.remove(each->kind.resource(),
                                     std::string(kube::namespace_of(each->object)),
                                     std::string(kube::name_of(each->object)), options);
  }

  Task<Result<json::Value>> send_dry_run(const DeployedObject* each) const {
    const auto warn = [this, each](const std::string& warning) {
      context_.warn(std::format("{}: {}", each->label(), printable(warning)));
    };
    return send(session_.client().with({.dry_run = true, .field_validation = "Strict"}, warn),
                each);
  }

  /// The API takes such a claim, but its pods wait for ever, or get the class of an earlier claim.
  Task<Result<>> warn_of_class(std::string name_space, std::string name, std::string wanted) {
    if (wanted.empty()) co_return Result<>{};
    const json::Value claim =
        CO_TRY(co_await find_object(client_, resources::claims, name_space, name));
    const json::Value storage_class =
        CO_TRY(co_await find_object(client_, resources::storage_classes, "", wanted));
    if (!claim.is_null() && kube::storage_class_of(claim) != wanted) {
      context_.warn(std::format("the claim {} exists, and keeps its class {}", kube::key_of(claim),
                                kube::storage_class_of(claim)));
    } else if (claim.is_null() && storage_class.is_null() &&
               !is_new("StorageClass.storage.k8s.io", wanted)) {
      context_.warn(printable(std::format(
          "there is no storage class {}, so no volume is made for the claim {}", wanted, name)));
    }
    co_return Result<>{};
  }

  Task<Result<>> warn_of_classes(const DeployedObject* each) {
    const std::string name_space(kube::namespace_of(each->object));
    const std::string name(kube::name_of(each->object));
    if (each->is_a("PersistentVolumeClaim"))
      co_return co_await warn_of_class(name_space, name,
                                       std::string(kube::storage_class_of(each->object)));
    for (const json::Value& claim : json::items_of(each->object, "spec", "volumeClaimTemplates")) {
      CO_TRY(co_await warn_of_class(name_space, std::format("{}-{}-0", kube::name_of(claim), name),
                                    std::string(kube::storage_class_of(claim))));
    }
    co_return Result<>{};
  }

  Task<Result<DeployAction>> try_apply(DeployedObject* planned) {
    DeployedObject each = *planned;
    if (kube::is_deleting(each.stored)) co_return refuse("it is still being deleted");
    if (each.stored.is_null() && !kube::owners_of(each.object).empty())
      context_.warn(
          each.label() +
          " has ownerReferences; the cluster deletes it unless an owner with that uid exists");
    // A dry run creates nothing that a later object needs.
    if (is_new("Namespace", kube::namespace_of(each.object)))
      json::set(each.object, {"metadata", "namespace"}, json::Value(objects::dry_run_namespace));
    for (const auto& [kind, field] : {std::pair{"ServiceAccount", "serviceAccountName"},
                                      {"PriorityClass.scheduling.k8s.io", "priorityClassName"}}) {
      if (each.is_a("Pod") && is_new(kind, text_at(each.object, "spec", field)))
        json::erase(each.object, {"spec", field});
    }
    planned->applied = CO_TRY(co_await send_dry_run(&each));
    co_return choose_for_apply(*planned);
  }

  Task<Result<DeployAction>> try_removal(const DeployedObject* each) {
    const DeployAction action = CO_TRY(choose_for_removal(*each, claims_));
    if (action == DeployAction::remove) CO_TRY(co_await send_dry_run(each));
    co_return action;
  }

  Task<Result<>> try_all() {
    if (request_.remove) claims_ = CO_TRY(co_await objects::list_all(client_, resources::claims));
    std::vector<std::string> refusals;
    bool are_conflicts = !request_.remove && !request_.force_conflicts;
    for (DeployedObject& each : manifest_) {
      const auto action = co_await (request_.remove ? try_removal(&each) : try_apply(&each));
      if (action) {
        each.action = *action;
        if (each.action == DeployAction::create) CO_TRY(co_await warn_of_classes(&each));
      } else if (action.error() == ErrorCode::cancelled) {
        co_return std::unexpected(action.error());
      } else {
        refusals.push_back(std::format("{}: {}", each.label(), printable(action.error().message)));
        are_conflicts = are_conflicts && action.error() == ErrorCode::conflict;
      }
    }
    if (refusals.empty()) co_return Result<>{};
    const std::string text =
        "the dry run has failed, and nothing was changed:\n" + join(refusals, "\n");
    if (!are_conflicts) co_return refuse({.field = "FILE"}, "{}", text);
    co_return refuse({.field = "FILE", .override_flag = "force-conflicts"},
                     "{}\nAnother tool has set these fields", text);
  }

  Task<Result<>> write_one(const DeployedObject* each) {
    const auto answer = co_await send(client_.with({.field_validation = "Strict"}), each);
    if (!answer && !(request_.remove && answer.error() == ErrorCode::not_found))
      co_return std::unexpected(answer.error());
    if (each->action != DeployAction::create || !each->is_a("Namespace")) co_return Result<>{};
    // A pod is refused until its namespace has this account.
    const std::string name(kube::name_of(each->object));
    for (Wait wait(context_);;) {
      const json::Value account =
          CO_TRY(co_await find_object(client_, resources::service_accounts, name, "default"));
      if (!account.is_null()) co_return Result<>{};
      CO_TRY(co_await wait.or_fail(
          fail(ErrorCode::timeout, "it gets no ServiceAccount, so no controller runs")));
    }
  }

  Task<Result<>> write_all() {
    const auto total = std::ranges::count_if(manifest_, &DeployedObject::is_written);
    int done = 0;
    for (const DeployedObject& each : manifest_) {
      if (!each.is_written()) continue;
      if (const Result<> written = co_await write_one(&each); !written)
        co_return wrap(std::format("{} of {} objects are done; correct this, and try again: {}",
                                   done, total, each.label()),
                       written.error());
      ++done;
    }
    co_return Result<>{};
  }

  Output output(std::string text) const {
    json::Array rows;
    for (const DeployedObject& each : manifest_) {
      rows.push_back(json::Object{{"kind", text_at(each.object, "kind")},
                                  {"namespace", kube::namespace_of(each.object)},
                                  {"name", kube::name_of(each.object)},
                                  {"action", each.action_name()}});
    }
    json::Object result{{"dryRun", request_.dry_run}, {"objects", std::move(rows)}};
    if (request_.dry_run) result["plan"] = json::write_fields(plan_deployment(manifest_));
    return {std::move(text), std::move(result)};
  }

  Context& context_;
  const protocol::Deploy& request_;
  const Session& session_;
  kube::Client client_;
  objects::ServedKinds kinds_;
  std::vector<DeployedObject> manifest_;
  std::vector<json::Value> claims_;  // only for a removal
};

}  // namespace

Command deploy(Context* context, protocol::Deploy request) {
  if (request.name_space && !kube::check_dns1123_label(*request.name_space).empty())
    co_return refuse({.field = "namespace"},
                     "a namespace's name has up to 63 small letters, digits and inner hyphens");
  if (request.remove && request.force_conflicts)
    co_return refuse({.field = "force-conflicts"}, "a removal has no conflicts");
  if (request.path == "-" || request.path.contains("://"))
    co_return refuse({.field = "FILE"}, "expected a file; save the manifest first");
  auto manifest =
      CO_TRY(explain({.field = "FILE"},
                     os::read_text_file(context->world.storage, request.path, manifest_bytes_max)
                         .and_then(read_manifest)));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  if (request.dry_run) context->confirmed_id.clear();
  const Session session = CO_TRY(cluster.api(*context));
  Deployer deployer(*context, request, session);
  co_return co_await deployer.run(std::move(manifest));
}

}  // namespace tripod::operations
