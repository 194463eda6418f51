#include "firmware/operations/deploy/deploy.h"

#include <algorithm>

#include "firmware/admin/boards/inventory.h"
#include "firmware/claims/objects/create.h"
#include "firmware/claims/objects/manifest.h"
#include "firmware/kube/client/resource.h"
#include "firmware/kube/values/syntax.h"
#include "firmware/kube/volumes/storage_class.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

enum class DeployAction : std::uint8_t { keep, create, change, remove, absent };
constexpr std::string_view deploy_action_names[] = {"keep", "create", "change", "delete", "absent"};

struct DeployedObject {
  json::Value object;
  objects::ServedKind kind;
  json::Value stored = nullptr;
  DeployAction action = DeployAction::keep;

  std::string path() const {
    return objects::object_path(kind, kube::namespace_of(object), kube::name_of(object));
  }
  std::string label() const {
    return printable(std::format("{} {}", text_at(object, "kind"), kube::key_of(object)));
  }
  std::string_view action_name() const { return deploy_action_names[std::to_underlying(action)]; }
  bool is_written() const { return action != DeployAction::keep && action != DeployAction::absent; }
  bool is_a(std::string_view name) const { return objects::kind_name(object) == name; }
  bool holds_data() const {
    return is_a("Namespace") || is_a("PersistentVolumeClaim") || is_a("PersistentVolume") ||
           is_a("CustomResourceDefinition.apiextensions.k8s.io");
  }
};

/// Without what changes although the manifest does not.
json::Value declared_part(json::Value object) {
  json::erase(object, {"status"});
  for (const char* field : {"managedFields", "resourceVersion"})
    json::erase(object, {"metadata", field});
  return object;
}

class Deployer {
 public:
  Deployer(Context& context, const protocol::Deploy& request, objects::ObjectApi& api)
      : context_(context), request_(request), api_(api) {}

  Command run(std::vector<json::Value> manifest) {
    context_.begin_step("Trying the manifest in a dry run");
    for (json::Value& object : manifest) CO_TRY(co_await add(std::move(object)));
    if (!request_.remove) CO_TRY(co_await add_namespaces());
    CO_TRY(co_await try_all());
    if (std::ranges::none_of(plan_, &DeployedObject::is_written))
      co_return output(request_.remove ? describe_absence()
                                       : "The cluster already has all of this.\n");
    if (request_.dry_run) co_return output(summary() + "\nNothing was changed.\n");
    CO_TRY(co_await context_.confirm_text(summary()));
    context_.begin_step(request_.remove ? "Deleting the objects" : "Applying the objects");
    if (request_.remove) std::ranges::reverse(plan_);
    CO_TRY(co_await write_all());
    if (request_.remove) co_return output("The cluster is deleting the objects.\n");
    co_return output(context_.words(
        "The objects are stored. `tripod apps` shows when the applications are ready.\n",
        "The objects are stored. The list of applications shows when they are ready.\n"));
  }

 private:
  Task<Result<>> add(json::Value object) {
    const auto kind = CO_TRY(co_await api_.find_kind(object));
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
    if (std::ranges::contains(plan_, added.path(), &DeployedObject::path))
      co_return refuse({.field = "FILE"}, "the manifest has {} twice", added.label());
    added.stored = CO_TRY(co_await api_.find(added.path()));
    plan_.push_back(std::move(added));
    co_return Result<>{};
  }

  /// Names where it has looked, because the objects may be in another namespace.
  std::string describe_absence() const {
    std::set<std::string> names;
    for (const DeployedObject& each : plan_) names.emplace(kube::namespace_of(each.object));
    names.erase("");
    if (names.empty()) return "There is nothing to delete.\n";
    return printable(std::format("There is nothing to delete. The objects are not in the "
                                 "namespace{} {}.",
                                 names.size() == 1 ? "" : "s", join(names, ", "))) +
           "\n";
  }

  Task<Result<>> add_namespaces() {
    const auto is_namespace = [](const DeployedObject& each) { return each.is_a("Namespace"); };
    std::set<std::string> names;
    for (const DeployedObject& each : plan_) names.emplace(kube::namespace_of(each.object));
    for (const DeployedObject& each : plan_) {
      if (is_namespace(each)) names.erase(std::string(kube::name_of(each.object)));
    }
    names.erase("");
    for (const std::string& name : names) {
      CO_TRY(co_await add(kube::make_object({"", "v1", "Namespace"}, {}, name)));
      if (!plan_.back().stored.is_null()) plan_.pop_back();
    }
    std::ranges::stable_partition(plan_, is_namespace);
    co_return Result<>{};
  }

  /// Whether the plan creates it.
  bool is_new(std::string_view kind, std::string_view name) const {
    return std::ranges::any_of(plan_, [&](const DeployedObject& each) {
      return each.stored.is_null() && kube::name_of(each.object) == name && each.is_a(kind);
    });
  }

  std::string request_for(const DeployedObject& each) const {
    if (request_.remove) return std::format("DELETE {}?propagationPolicy=Background", each.path());
    return std::format("PATCH {}?fieldManager=tripod-deploy&fieldValidation=Strict&force={}",
                       each.path(), request_.force_conflicts);
  }

  /// The API takes such a claim, but its pods wait for ever, or get the class of an earlier claim.
  Task<Result<>> warn_of_class(std::string name_space, std::string name, std::string wanted) {
    if (wanted.empty()) co_return Result<>{};
    const json::Value claim =
        CO_TRY(co_await api_.find(kube::path_of(kube::resources::claims, name_space, name, {})));
    const json::Value storage_class =
        CO_TRY(co_await api_.find(kube::path_of(kube::resources::storage_classes, {}, wanted, {})));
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

  Task<Result<DeployAction>> try_apply(DeployedObject each) {
    const std::string label = each.label();
    if (kube::is_deleting(each.stored)) co_return refuse("it is still being deleted");
    if (each.stored.is_null() && !kube::owners_of(each.object).empty())
      context_.warn(
          label +
          " has ownerReferences; the cluster deletes it unless an owner with that uid exists");
    // A dry run creates nothing that a later object needs.
    if (is_new("Namespace", kube::namespace_of(each.object)))
      json::set(each.object, {"metadata", "namespace"}, json::Value(objects::dry_run_namespace));
    for (const auto& [kind, field] : {std::pair{"ServiceAccount", "serviceAccountName"},
                                      {"PriorityClass.scheduling.k8s.io", "priorityClassName"}}) {
      if (each.is_a("Pod") && is_new(kind, text_at(each.object, "spec", field)))
        json::erase(each.object, {"spec", field});
    }
    const json::Value answer =
        CO_TRY(co_await api_.send_once(request_for(each) + "&dryRun=All", each.object));
    for (const std::string& warning : api_.warnings())
      context_.warn(std::format("{}: {}", label, printable(warning)));
    if (each.stored.is_null()) co_return DeployAction::create;
    co_return json::equal(declared_part(answer), declared_part(each.stored)) ? DeployAction::keep
                                                                             : DeployAction::change;
  }

  Task<Result<DeployAction>> try_removal(DeployedObject each) {
    if (each.stored.is_null()) co_return DeployAction::absent;
    if (each.holds_data()) co_return DeployAction::keep;
    // Its controller may not have marked the claims as its own yet.
    if (text_at(each.stored, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") ==
        "Delete")
      co_return refuse(
          "it owns its claims, whose data would be deleted with it; deploy it with whenDeleted: "
          "Retain first");
    for (const json::Value& claim : claims_) {
      if (std::ranges::contains(kube::owners_of(claim), kube::uid_of(each.stored),
                                &kube::OwnerReference::uid))
        co_return refuse("it owns the claim {}, whose data would be deleted with it",
                         kube::key_of(claim));
    }
    CO_TRY(co_await api_.send_once(request_for(each) + "&dryRun=All"));
    if (const std::string_view group = kube::kind_of(each.object).group;
        group.contains('.') && !group.ends_with(".k8s.io"))
      context_.warn(each.label() +
                    " belongs to an operator, which may delete claims and their data with it");
    co_return DeployAction::remove;
  }

  Task<Result<>> try_all() {
    if (request_.remove) claims_ = CO_TRY(co_await api_.list("/api/v1/persistentvolumeclaims"));
    std::vector<std::string> refusals;
    bool are_conflicts = !request_.remove && !request_.force_conflicts;
    for (DeployedObject& each : plan_) {
      const auto action = co_await (request_.remove ? try_removal(each) : try_apply(each));
      if (action) {
        each.action = *action;
        if (each.action == DeployAction::create) CO_TRY(co_await warn_of_classes(&each));
      } else if (action.error() == ErrorCode::cancelled || action.error() == ErrorCode::timeout) {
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
    co_return refuse({.field = "FILE", .reason = text, .override_flag = "force-conflicts"},
                     "{}\nAnother tool has set these fields; --force-conflicts changes them anyway",
                     text);
  }

  Task<Result<>> write_one(const DeployedObject* each) {
    const auto answer =
        co_await api_.send(request_for(*each), request_.remove ? json::Value() : each->object);
    if (!answer && !(request_.remove && answer.error() == ErrorCode::not_found))
      co_return std::unexpected(answer.error());
    if (each->action != DeployAction::create || !each->is_a("Namespace")) co_return Result<>{};
    // A pod is refused until its namespace has this account.
    const MonotonicTime deadline = context_.world.clock.now() + context_.timeout;
    for (;;) {
      const json::Value account =
          CO_TRY(co_await api_.find(each->path() + "/serviceaccounts/default"));
      if (!account.is_null()) co_return Result<>{};
      if (context_.world.clock.now() > deadline)
        co_return fail(ErrorCode::timeout, "it gets no ServiceAccount, so no controller runs");
      CO_TRY(co_await context_.pause());
    }
  }

  Task<Result<>> write_all() {
    const auto total = std::ranges::count_if(plan_, &DeployedObject::is_written);
    int done = 0;
    for (const DeployedObject& each : plan_) {
      if (!each.is_written()) continue;
      if (const Result<> written = co_await write_one(&each); !written)
        co_return wrap(std::format("{} of {} objects are done; correct this, and try again: {}",
                                   done, total, each.label()),
                       written.error());
      ++done;
    }
    co_return Result<>{};
  }

  std::string summary() const {
    std::string text = "The dry run has passed. The plan is to:";
    for (const DeployedObject& each : plan_) {
      if (each.action != DeployAction::absent)
        text += std::format("\n  {} {}", each.action_name(), each.label());
    }
    return text;
  }

  Output output(std::string text) const {
    json::Array rows;
    for (const DeployedObject& each : plan_) {
      rows.push_back(json::Object{{"kind", text_at(each.object, "kind")},
                                  {"namespace", kube::namespace_of(each.object)},
                                  {"name", kube::name_of(each.object)},
                                  {"action", each.action_name()}});
    }
    return {std::move(text),
            json::Object{{"dryRun", request_.dry_run}, {"objects", std::move(rows)}}};
  }

  Context& context_;
  const protocol::Deploy& request_;
  objects::ObjectApi& api_;
  std::vector<DeployedObject> plan_;
  std::vector<json::Value> claims_;  // only for a removal
};

}  // namespace

Command deploy(Context* context, protocol::Deploy request) {
  if (request.name_space && !kube::check_dns1123_label(*request.name_space).empty())
    co_return refuse({.field = "namespace"},
                     "a namespace's name has up to 63 small letters, digits and inner hyphens");
  if (request.remove && request.force_conflicts)
    co_return refuse({.field = "force-conflicts", .reason = "A removal has no conflicts."},
                     "--force-conflicts: not with --remove");
  if (request.path == "-" || request.path.contains("://"))
    co_return refuse({.field = "FILE"}, "expected a file; save the manifest first");
  auto manifest =
      CO_TRY(explain({.field = "FILE"},
                     os::read_text_file(context->world.storage, request.path, manifest_bytes_max)
                         .and_then(read_manifest)));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const Session session = CO_TRY(explain({.reason = "No board is ready."}, cluster.api(*context)));
  objects::ObjectApi api(*context, session);
  Deployer deployer(*context, request, api);
  auto output = co_await deployer.run(std::move(manifest));
  co_await api.close();
  co_return output;
}

}  // namespace tripod::operations
