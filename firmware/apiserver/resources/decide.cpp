#include "firmware/apiserver/resources/decide.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/admission/webhooks/hooks.h"
#include "firmware/apiserver/auth/node_authorizer.h"
#include "firmware/apiserver/resources/ownership.h"
#include "firmware/apiserver/resources/version_skew.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/object.h"
#include "firmware/kube/structural/schema.h"
#include "firmware/kube/validation/unsupported.h"
#include "firmware/kube/validation/warnings.h"

namespace tripod::apiserver {

namespace {

using admission::Moment;
using admission::Operation;

// Every board keeps all objects in memory, and reads them again when it starts: too many would end
// it for good. Kubelets may make Events and mirror pods as they like, until there are so many bytes
// of a kind. When there is no room, only what is small changes.
constexpr std::size_t kubelet_kind_bytes_max = 16 * 1024 * 1024;
constexpr std::size_t small_object_bytes_max = 64 * 1024;
constexpr std::size_t reserve_share = 8;  // of the limit, for small objects that grow beyond it

/// What the steps pass on.
struct Draft {
  Writing& writing;
  const json::Value* old;  // null: it is new
  json::Value object;
  Decision::Action action = Decision::Action::write;
  json::Value default_labels = {};  // of a new object that came without labels
  bool is_new_with_version = false;
};

kube::Outcome<> take_wish(Draft& draft) {
  const json::Value none;
  draft.object = TRY(draft.writing.wanted(draft.old ? *draft.old : none));
  return {};
}

kube::Outcome<> fill_in(Draft& draft) {
  const kube::schema::Type& type = draft.writing.row.type();
  kube::apply_defaults(type, draft.object);
  if (!type.structure || !type.structure->root->has_resources) return {};
  // A default may bring embedded metadata that does not fit ObjectMeta, and could not be read.
  std::vector<std::string> unknown;
  if (const auto fits = kube::conform(type, draft.object, unknown); !fits)
    return std::unexpected(kube::cannot_handle(type, fits.error().message));
  return {};
}

/// The same before admission; remembers labels that only the defaults gave to a new object.
kube::Outcome<> fill_in_first(Draft& draft) {
  const json::Object* given = json::get_object(draft.object, "metadata", "labels");
  const bool unlabelled = !draft.old && (given == nullptr || given->empty());
  TRY(fill_in(draft));
  const json::Object* labels = json::get_object(draft.object, "metadata", "labels");
  if (unlabelled && labels != nullptr && !labels->empty()) draft.default_labels = *labels;
  return {};
}

/// Whoever changed a field owns it. An apply has said so before.
kube::Outcome<> note_owner(Draft& draft) {
  Writing& writing = draft.writing;
  if (writing.context.manager.empty()) return {};
  const json::Value none;
  kube::fields::note_update(
      writer_of(writing.catalog, writing.row, writing.context, writing.versions),
      draft.old ? *draft.old : none, draft.object);
  return {};
}

std::string fresh_uuid(const Backend& backend) {
  std::array<std::byte, 16> bytes{};
  backend.world.entropy.fill(bytes);
  return make_uuid(bytes);
}

/// What the server owns in an object, and whether the rest is valid.
kube::Outcome<> settle(Draft& draft) {
  const Writing& writing = draft.writing;
  json::Value& object = draft.object;
  if (draft.old) {
    Decision decision =
        TRY(decide_update(writing.row, *draft.old, std::move(object), writing.context));
    draft.action = decision.action;
    object = std::move(decision.object);
    return {};
  }
  draft.is_new_with_version = names_version(object);
  const std::string prefix(json::get_string(object, "metadata", "generateName"));
  if (kube::name_of(object).empty() && !prefix.empty()) {
    json::set(
        object, {"metadata", "name"},
        json::Value(json::String(generate_name(prefix, writing.backend.world.entropy.next()))));
  }
  TRY(prepare_create(writing.row, object, fresh_uuid(writing.backend), writing.context));
  // Labels that came from a template follow it: a Job's template has just got the selector's.
  const json::Value* labels = kube::labels_of(object);
  if (labels != nullptr && json::equal(*labels, draft.default_labels))
    json::erase(object, {"metadata", "labels"});
  return fill_in(draft);  // what the server has put in has defaults, too
}

/// Kubernetes notices this only in its storage, after admission.
kube::Outcome<> refuse_version(Draft& draft) {
  if (!draft.is_new_with_version || draft.writing.context.dry_run) return {};
  return std::unexpected(
      kube::errors::bad_request("resourceVersion should not be set on objects to be created"));
}

kube::Outcome<> warn(Draft& draft) {
  Writing& writing = draft.writing;
  const std::string_view subresource = writing.context.subresource;
  if (!subresource.empty() && subresource != "ephemeralcontainers") return {};
  std::ranges::move(kube::warnings_of(writing.row.type(), draft.object, draft.old),
                    std::back_inserter(writing.warnings));
  const kube::GroupVersionKind kind = writing.row.type().gvk();
  for (std::string& warning : kube::unsupported_fields(kind, draft.object)) {
    if (!draft.old || !std::ranges::contains(kube::unsupported_fields(kind, *draft.old), warning))
      writing.warnings.push_back(std::move(warning));
  }
  if (writing.row.warn) writing.row.warn(draft.object, draft.old, writing.warnings);
  return {};
}

/// Nobody gives rights that he has not.
kube::Outcome<> check_grant(Draft& draft) {
  const Writing& writing = draft.writing;
  return writing.backend.access.check_grant(writing.context.user, writing.row.group_resource(),
                                            draft.object, draft.old);
}

/// Without the spec, which is not a kubelet's.
std::size_t kubelet_bytes_of(const json::Value& object) {
  const json::Value* spec = json::find(object, "spec");
  return json::serialize(object).size() - (spec ? json::serialize(*spec).size() : std::size_t{0});
}

/// The controllers and the scheduler, which must be able to report on objects that exist.
bool is_control_plane(const Caller& user) {
  const auto account = parse_service_account_user(user.user);
  return account ? account->name_space == "kube-system"
                 : user.user == "system:kube-controller-manager" ||
                       user.user == "system:kube-scheduler";
}

/// Whether it changes an object that exists, and leaves it small or no larger than it was.
bool stays_small(const Draft& draft, bool of_node,
                 std::size_t small_bytes_max = small_object_bytes_max) {
  if (!draft.old) return false;
  if (draft.action != Decision::Action::write) return true;
  const auto bytes_of = [of_node](const json::Value& object) {
    return of_node ? kubelet_bytes_of(object) : json::serialize(object).size();
  };
  const std::size_t bytes = bytes_of(draft.object);
  return bytes <= small_bytes_max || (!of_node && bytes <= bytes_of(*draft.old));
}

/// Brings the figures up to date that find_room() decides by.
Task<void> update_budget(const Writing* writing) {
  const Backend& backend = writing->backend;
  if (writing->context.user.in_group(masters_group)) co_return;
  const bool uncached = writing->call != nullptr && backend.caches.find(writing->row) == nullptr;
  backend.budget->note_write(backend.caches, uncached ? writing->call->body.size() : 0);
  if (backend.budget->is_stale(backend)) co_await backend.budget->measure(&backend);
}

/// Whether the boards' memory has room for more objects, or larger ones. Administrators clear up.
kube::Outcome<> find_room(Draft& draft) {
  const Writing& writing = draft.writing;
  const Caller& user = writing.context.user;
  if (user.in_group(masters_group)) return {};
  const bool of_node = !node_of(user).empty();
  const bool of_control_plane = is_control_plane(user);
  const Backend& backend = writing.backend;
  if (!backend.catalog->stored_at(writing.row.storage_prefix)) return {};  // the kind is gone
  // A cache counts exactly. The events of the control plane alone are not worth one.
  const CacheRef cache = of_control_plane && writing.row.expires
                             ? nullptr
                             : backend.caches.use(*backend.catalog, writing.row);
  const std::size_t used = backend.budget->used_bytes(backend.caches);
  const std::size_t limit = backend.objects_bytes_max;
  if (used >= limit) {
    // Many small objects that grow add up, too: they have a reserve, and it ends.
    const bool may_grow = of_node || of_control_plane || used - limit < limit / reserve_share;
    if (!stays_small(draft, of_node, may_grow ? small_object_bytes_max : 0)) {
      return std::unexpected(kube::errors::generic(
          507, "InsufficientStorage",
          std::format("the boards' memory has no room for more objects: there are {} MiB of them",
                      used >> 20U)));
    }
  }
  if (!of_node || cache->bytes() < kubelet_kind_bytes_max || stays_small(draft, of_node)) return {};
  return std::unexpected(kube::errors::too_many_requests(
      std::format("there are too many bytes of {} for nodes to add more", writing.row.plural), 1));
}

/// Either is set.
struct Step {
  kube::Outcome<> (*work)(Draft&) = nullptr;
  bool pure = false;                   // it touches the draft alone
  std::optional<Moment> plugins = {};  // of that moment; they may wait
};

constexpr Step steps[] = {
    {.plugins = Moment::touch},
    {.work = take_wish, .pure = true},
    {.work = fill_in_first, .pure = true},
    {.work = note_owner, .pure = true},
    {.plugins = Moment::mutate},
    {.work = settle, .pure = true},
    {.work = check_grant},
    {.work = find_room},
    {.plugins = Moment::validate},
    {.work = refuse_version},
    {.work = warn, .pure = true},
};

/// Takes the step, again where it lacked an object in a version that only a webhook knows.
Task<kube::Outcome<>> take(const Step* step, Draft* draft) {
  Writing& writing = draft->writing;
  const json::Value before =
      webhooks::Conversions::are_needed(writing.row) ? draft->object : json::Value();
  while (true) {
    auto done = co_await beside_loop(&writing.backend, writing.heavy() && step->pure,
                                     [&] { return step->work(*draft); });
    if (!writing.versions.lacks()) co_return done;
    auto learnt = co_await writing.versions.learn(&writing.backend.conversions);
    // As upstream: without those versions an apply fails; others forget who owned fields in them.
    if (!learnt && writing.context.manager.empty()) co_return learnt;
    draft->object = before;
  }
}

/// CreateOptions and so on, as far as the client has said something.
json::Value options_of(const Writing& writing, std::string_view kind) {
  json::Object options{{"kind", kind}, {"apiVersion", "meta.k8s.io/v1"}};
  if (writing.context.dry_run) options["dryRun"] = json::Array{"All"};
  for (const std::string_view key : {"fieldManager", "fieldValidation"}) {
    const std::string_view said = writing.call->info.query.get(key);
    if (!said.empty()) options[key] = said;
  }
  return options;
}

/// What webhooks are told beside the write.
admission::Question question_of(const Writing& writing, Operation operation) {
  constexpr std::string_view kinds[] = {"CreateOptions", "UpdateOptions", "DeleteOptions"};
  admission::Question question;
  if (!writing.call || writing.call->admitted) return question;
  question.request = writing.call->consultation;
  if (!writing.backend.hooks.any()) return question;
  question.hooks = &writing.backend.hooks;
  question.heavy = writing.heavy();
  if (operation != Operation::connect)
    question.options = options_of(writing, kinds[static_cast<std::size_t>(operation)]);
  return question;
}

/// What a deletion asks for beside that.
void add_wishes(const DeleteOptions& wanted, json::Value& options) {
  if (wanted.grace_period_seconds)
    json::set(options, {"gracePeriodSeconds"}, *wanted.grace_period_seconds);
  const auto add = [&options](json::Path path, const std::string& text) {
    if (!text.empty()) json::set(options, path, json::Value(json::String(text)));
  };
  add({"propagationPolicy"}, wanted.propagation);
  add({"preconditions", "uid"}, wanted.uid);
  add({"preconditions", "resourceVersion"}, wanted.resource_version);
}

admission::Write write_of(Writing& writing, Operation operation, const json::Value* old,
                          json::Value& object) {
  return {.operation = operation,
          .row = writing.row,
          .context = writing.context,
          .name_space = writing.name_space,
          .old = old,
          .object = object,
          .cluster = writing.known,
          .event_limits = writing.backend.plugins.event_limits(),
          .exemptions = writing.backend.plugins.exemptions(),
          .warnings = writing.warnings};
}

}  // namespace

Writing::Writing(const Backend& backend_, const Resource& row_, const WriteContext& context_,
                 std::string name_space_, Transform wanted_)
    : backend(backend_),
      row(row_),
      catalog(backend_.catalog),
      context(context_),
      name_space(std::move(name_space_)),
      wanted(std::move(wanted_)),
      known({.store = backend_.store,
             .world = backend_.world,
             .caches = backend_.caches,
             .catalog = backend_.catalog,
             .access = backend_.access},
            context_.user) {}

Task<kube::Outcome<Decision>> decide(Writing* writing, const json::Value* current, Claims* claims) {
  writing->known.begin(*claims);
  writing->warnings.clear();
  co_await update_budget(writing);
  Draft draft{*writing, current, {}};
  const Operation operation = current ? Operation::update : Operation::create;
  admission::Write write = write_of(*writing, operation, current, draft.object);
  const admission::Question question = question_of(*writing, operation);
  for (const Step& step : steps) {
    // An update that changes nothing is still validated: a policy may be newer than the object.
    if (step.work && draft.action != Decision::Action::keep) CO_TRY(co_await take(&step, &draft));
    if (step.plugins) {
      CO_TRY(co_await admission::admit(&writing->backend.plugins, &writing->known, &write,
                                       &question, *step.plugins));
    }
  }
  if (draft.action == Decision::Action::keep) co_return Decision{};
  if (const int minor = minor_needed_for(writing->row, draft.object, current); minor > 0) {
    CO_TRY(co_await check_version_skew(&writing->backend, &writing->row,
                                       std::string(kube::name_of(draft.object)), minor));
  }
  co_return Decision{draft.action, std::move(draft.object)};
}

Task<kube::Outcome<Decision>> decide_removal(Writing* writing, const DeleteOptions* options,
                                             const json::Value* current, Claims* claims) {
  writing->known.begin(*claims);
  json::Value none;
  admission::Write write = write_of(*writing, Operation::remove, current, none);
  admission::Question question = question_of(*writing, Operation::remove);
  const admission::Plugins* plugins = &writing->backend.plugins;
  CO_TRY(co_await admission::admit(plugins, &writing->known, &write, &question, Moment::touch));
  Decision decision = CO_TRY(decide_delete(writing->row, *current, *options, writing->context));
  if (question.hooks) add_wishes(*options, question.options);
  CO_TRY(co_await admission::admit(plugins, &writing->known, &write, &question, Moment::order));
  co_return decision;
}

Task<kube::Outcome<>> admit_order(const Backend* backend, const Call* call, Operation operation,
                                  json::Value* wanted, bool dry_run) {
  Writing writing(*backend, *call->row, call->context(dry_run), call->info.name_space);
  writing.call = call;
  admission::Write write = write_of(writing, operation, nullptr, *wanted);
  write.name = call->info.name;
  const admission::Question question = question_of(writing, operation);
  co_return co_await admission::admit(&backend->plugins, &writing.known, &write, &question,
                                      Moment::order);
}

}  // namespace tripod::apiserver
