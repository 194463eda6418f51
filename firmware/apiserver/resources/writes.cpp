#include "firmware/apiserver/resources/writes.h"

#include <format>

#include "firmware/apiserver/resources/leases/renewal.h"
#include "firmware/apiserver/resources/lists.h"
#include "firmware/apiserver/resources/ownership.h"
#include "firmware/etcd/api/operations.h"
#include "firmware/kube/object.h"
#include "firmware/kube/patch/patch.h"
#include "platform/async/child_scope.h"
#include "platform/async/sync.h"
#include "platform/base/concat.h"
#include "platform/base/text.h"

namespace tripod::apiserver {

namespace {

constexpr std::string_view patch_types =
    "application/json-patch+json, application/merge-patch+json, "
    "application/strategic-merge-patch+json, application/apply-patch+yaml";
// Nothing says how lists of a custom kind are merged by a strategic merge patch.
constexpr std::string_view custom_patch_types =
    "application/json-patch+json, application/merge-patch+json, application/apply-patch+yaml";

kube::Outcome<kube::Decoded> decode_body(const Call& call) {
  TRY(check_body_type(call.content_type));
  auto validation = TRY(kube::parse_field_validation(call.info.query.get("fieldValidation")));
  auto decoded = TRY(kube::decode(call.row->type(), call.body, validation));
  if (call.duplicates.empty() || validation == kube::FieldValidation::ignore) return decoded;
  if (validation == kube::FieldValidation::strict) {
    return std::unexpected(
        kube::cannot_handle(call.row->type(), "strict decoding error: " + call.duplicates));
  }
  decoded.warnings.push_back(call.duplicates);
  return decoded;
}

void append(std::vector<std::string>* warnings, std::vector<std::string>& more) {
  if (!warnings) return;
  warnings->insert(warnings->end(), more.begin(), more.end());
}

}  // namespace

kube::Outcome<bool> dry_run_of(const Call& call, std::string_view options_kind) {
  TRY(check_manager(call.info.query.get("fieldManager"), options_kind));
  const std::string_view validation = call.info.query.get("fieldValidation");
  if (!kube::parse_field_validation(validation)) {
    return std::unexpected(kube::errors::invalid(
        {"meta.k8s.io", options_kind}, "",
        {kube::not_supported("fieldValidation", json::Value(json::String(validation)),
                             {"", "Ignore", "Strict", "Warn"})}));
  }
  return parse_dry_run(call.info.query.all("dryRun"), {"meta.k8s.io", options_kind});
}

kube::Outcome<> settle_namespace(const Resource& row, json::Value& object,
                                 std::string_view name_space) {
  const std::string_view stated = kube::namespace_of(object);
  if (!row.namespaced) {
    json::erase(object, {"metadata", "namespace"});
    return {};
  }
  if (!stated.empty() && stated != name_space) {
    return std::unexpected(kube::errors::bad_request(
        "the namespace of the provided object does not match the namespace sent on the request"));
  }
  json::set(object, {"metadata", "namespace"}, json::Value(json::String(name_space)));
  return {};
}

kube::Outcome<> check_name(const Call& call, const json::Value& object) {
  const std::string_view name = kube::name_of(object);
  if (name.empty()) {
    return std::unexpected(kube::errors::bad_request(std::format(
        "the name of the object ({} based on URL) was undeterminable: name must be provided",
        call.info.name)));
  }
  if (name != call.info.name) {
    return std::unexpected(kube::errors::bad_request(
        std::format("the name of the object ({}) does not match the name on the URL ({})", name,
                    call.info.name)));
  }
  return {};
}

/// As upstream, no more than the head of an answer can carry.
Reply with_warnings(Reply reply, const std::vector<std::string>& warnings) {
  constexpr std::size_t bytes_max = 4096;
  std::size_t bytes = 0;
  for (const std::string& warning : warnings) bytes += warning.size();
  const std::size_t each_max = bytes > bytes_max ? 256 : bytes_max;
  bytes = 0;
  for (std::string_view warning : warnings) {
    warning = warning.substr(0, each_max);
    bytes += warning.size();
    if (bytes > bytes_max) break;
    add_warning(reply, warning);
  }
  return reply;
}

kube::Outcome<> check_open(const Call& call) {
  if (!call.closing) return {};
  return std::unexpected(kube::errors::forbidden(
      call.row->group_resource(), call.info.name,
      "create not allowed while custom resource definition is terminating"));
}

Task<kube::Outcome<>> check_right(const Backend* backend, const Call* call, std::string verb) {
  RequestInfo asked = call->info;
  asked.verb = std::move(verb);
  const Judge::Opinion opinion = co_await backend->access.may(call->identity, asked);
  if (opinion.allowed) co_return kube::Outcome<>{};
  co_return std::unexpected(refusal(call->identity, asked, opinion.reason));
}

namespace {

/// `generates`: each attempt gives it another name.
Task<kube::Outcome<Stored>> create_wanted(Writing* writing, bool generates, Store::Form form) {
  const Store::Decide decide = [writing](const json::Value* current, Claims* claims) {
    return apiserver::decide(writing, current, claims);
  };
  const Resource& row = writing->row;
  constexpr int attempts_max = 8;  // as upstream, for generated names
  for (int attempt = 1;; ++attempt) {
    auto created =
        co_await writing->backend.store.create(&row, decide, writing->context.dry_run, form);
    if (created || !generates) co_return created;
    if (json::get_string(created.error().status, "reason") != "AlreadyExists") co_return created;
    if (attempt == attempts_max) {
      co_return std::unexpected(kube::errors::generate_name_conflict(
          row.group_resource(), json::get_string(created.error().status, "details", "name")));
    }
  }
}

}  // namespace

Task<kube::Outcome<Stored>> create_object(const Backend* backend, const Resource* row,
                                          json::Value object, Identity user, std::string manager,
                                          bool dry_run, std::vector<std::string>* warnings,
                                          const Call* call) {
  Writing writing(*backend, *row,
                  {.user = user,
                   .now = backend->world.clock.wall_now(),
                   .subresource = {},
                   .dry_run = dry_run,
                   .manager = manager},
                  std::string(kube::namespace_of(object)),
                  [&object](const json::Value&) -> kube::Outcome<json::Value> { return object; });
  writing.call = call;
  auto created =
      co_await create_wanted(&writing, kube::name_of(object).empty(), Store::Form::document);
  append(warnings, writing.warnings);
  co_return created;
}

Reply object_reply(const Call& call, json::Value object, int status) {
  json::Value rendered = render(*call.row, std::move(object), call.render);
  if (!call.info.query.flag("pretty") || call.info.query.get("pretty").empty())
    return json_reply(rendered, status);
  Reply reply = json_reply(nullptr, status);
  reply.body = pretty_print(rendered);
  return reply;
}

namespace {

Store::Form form_for(const Call& call) {
  const bool as_stored =
      call.render.accepted.form == Form::object && call.info.query.get("pretty").empty();
  return as_stored ? Store::Form::any : Store::Form::document;
}

/// `written`: Stored or Changed, in form_for(call).
template <typename Written>
Reply written_reply(const Call& call, kube::Outcome<Written> written, int status) {
  if (!written) return error_reply(written.error());
  if (!written->text) return object_reply(call, std::move(written->object), status);
  Reply reply;
  reply.status = status;
  reply.body = concat({*written->text, "\n"});
  return reply;
}

kube::Outcome<kube::Decoded> decode_placed(const Call& call) {
  kube::Decoded decoded = TRY(decode_body(call));
  TRY(settle_namespace(*call.row, decoded.object, call.info.name_space));
  return decoded;
}

Task<kube::Outcome<kube::Decoded>> read_object(const Backend* backend, const Call* call) {
  return beside_loop(backend, call->heavy, [call] { return decode_placed(*call); });
}

}  // namespace

Task<kube::Outcome<Reply>> create(const Backend* backend, const Call* call) {
  if (call->row->answer != nullptr) co_return co_await answer(backend, call);
  auto dry_run = CO_TRY(dry_run_of(*call, "CreateOptions"));
  auto decoded = CO_TRY(co_await read_object(backend, call));
  const bool generates = kube::name_of(decoded.object).empty();
  // Few need a second attempt, for which the body is read again.
  const auto wanted = [&](const json::Value&) -> kube::Outcome<json::Value> {
    if (!decoded.object.is_null()) return std::exchange(decoded.object, nullptr);
    return TRY(decode_placed(*call)).object;
  };
  Writing writing(*backend, *call->row, call->context(dry_run),
                  std::string(kube::namespace_of(decoded.object)), wanted);
  writing.context.now = backend->world.clock.wall_now();  // the request may have waited
  writing.call = call;
  auto created = co_await create_wanted(&writing, generates, form_for(*call));
  append(&decoded.warnings, writing.warnings);
  co_return with_warnings(written_reply(*call, std::move(created), 201), decoded.warnings);
}

Task<kube::Outcome<Reply>> answer(const Backend* backend, const Call* call) {
  auto decoded = CO_TRY(co_await read_object(backend, call));
  auto answered = CO_TRY(
      co_await call->row->answer(std::move(decoded.object), call->identity, &backend->access));
  co_return with_warnings(object_reply(*call, std::move(answered), 201), decoded.warnings);
}

Task<kube::Outcome<Changed>> transform(const Backend* backend, const Call* call,
                                       Transform transform, bool dry_run,
                                       std::vector<std::string>* warnings, Store::Form form) {
  Writing writing(*backend, *call->row, call->context(dry_run), call->info.name_space,
                  std::move(transform));
  writing.call = call;
  const Store::Decide decide = [&writing](const json::Value* current, Claims* claims) {
    return apiserver::decide(&writing, current, claims);
  };
  auto change = call->may_delay && !dry_run
                    ? change_renewed(&writing, form)
                    : backend->store.change(call->row, call->info.name_space, call->info.name,
                                            decide, dry_run, form);
  auto changed = co_await std::move(change);
  append(warnings, writing.warnings);
  co_return changed;
}

Task<kube::Outcome<Reply>> update(const Backend* backend, const Call* call) {
  auto dry_run = CO_TRY(dry_run_of(*call, "UpdateOptions"));
  auto decoded = CO_TRY(co_await read_object(backend, call));
  json::Value& object = decoded.object;
  CO_TRY(check_name(*call, object));
  const auto replace = [&](const json::Value&) -> kube::Outcome<json::Value> { return object; };
  auto changed =
      co_await transform(backend, call, replace, dry_run, &decoded.warnings, form_for(*call));
  const bool creates = !changed && call->row->create_on_update && call->info.subresource.empty() &&
                       changed.error().code == 404 && kube::uid_of(object).empty() &&
                       !names_version(object);
  if (!creates)
    co_return with_warnings(written_reply(*call, std::move(changed), 200), decoded.warnings);
  CO_TRY(co_await check_right(backend, call, "create"));
  auto created = CO_TRY(co_await create_object(backend, call->row, object, call->identity,
                                               call->manager, dry_run, &decoded.warnings, call));
  co_return with_warnings(object_reply(*call, std::move(created.object), 201), decoded.warnings);
}

bool is_apply(const Call& call) {
  return media_type(call.content_type) == "application/apply-patch+yaml";
}

kube::Outcome<json::Value> parse_patch(const Call& call) {
  const std::string type = media_type(call.content_type);
  if (type != "application/json-patch+json" && type != "application/merge-patch+json" &&
      type != "application/strategic-merge-patch+json") {
    return std::unexpected(kube::errors::unsupported_media_type(patch_types));
  }
  if (type == "application/strategic-merge-patch+json" && call.row->type().structure)
    return std::unexpected(kube::errors::unsupported_media_type(custom_patch_types));
  if (call.info.query.has("force")) {
    return std::unexpected(kube::errors::invalid(
        {"meta.k8s.io", "PatchOptions"}, "",
        {kube::forbidden("force", "may not be specified for non-apply patch")}));
  }
  auto document = json::parse(call.body);
  if (!document) return std::unexpected(kube::errors::bad_request(document.error().message));
  return std::move(*document);
}

kube::Outcome<json::Value> apply_patch(const kube::schema::Type& type,
                                       std::string_view content_type, const json::Value& patch,
                                       const json::Value& current) {
  const std::string media = media_type(content_type);
  if (media == "application/json-patch+json") return kube::apply_json_patch(current, patch);
  if (!patch.is_object()) {
    return std::unexpected(
        kube::errors::bad_request("cannot unmarshal patch: the patch must be an object"));
  }
  if (media == "application/merge-patch+json") return kube::apply_merge_patch(current, patch);
  return kube::apply_strategic_merge_patch(type, current, patch);
}

kube::Outcome<> conform_patched(const Call& call, const kube::schema::Type& type,
                                kube::FieldValidation validation, json::Value& patched,
                                std::vector<std::string>& unknown) {
  unknown.clear();
  if (auto fits = kube::conform(type, patched, unknown); !fits)
    return std::unexpected(kube::cannot_handle(type, fits.error().message));
  if (validation == kube::FieldValidation::ignore) unknown.clear();
  if (unknown.empty() || validation != kube::FieldValidation::strict) return {};
  return std::unexpected(
      kube::errors::invalid({}, "",
                            {kube::invalid("patch", json::Value(json::String(call.body)),
                                           "strict decoding error: " + join(unknown, ", "))}));
}

Task<kube::Outcome<Reply>> patch(const Backend* backend, const Call* call) {
  if (is_apply(*call)) co_return co_await apply(backend, call);
  auto dry_run = CO_TRY(dry_run_of(*call, "PatchOptions"));
  auto validation = CO_TRY(kube::parse_field_validation(call->info.query.get("fieldValidation")));
  auto document =
      CO_TRY(co_await beside_loop(backend, call->heavy, [call] { return parse_patch(*call); }));
  const kube::schema::Type& type = call->row->type();
  std::vector<std::string> unknown;
  const auto apply = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    auto patched = apply_patch(type, call->content_type, document, current);
    if (!patched) return patched;
    TRY(kube::settle_kind(type, *patched));
    TRY(conform_patched(*call, type, validation, *patched, unknown));
    TRY(settle_namespace(*call->row, *patched, call->info.name_space));
    TRY(check_name(*call, *patched));
    return patched;
  };
  std::vector<std::string> warnings;
  auto changed = co_await transform(backend, call, apply, dry_run, &warnings, form_for(*call));
  warnings.insert(warnings.begin(), unknown.begin(), unknown.end());
  co_return with_warnings(written_reply(*call, std::move(changed), 200), warnings);
}

namespace {

kube::Outcome<DeleteOptions> delete_options_of(const Call& call) {
  if (!call.body.empty()) {
    TRY(check_body_type(call.content_type));
  }
  const Query& query = call.info.query;
  DeleteOptions options = TRY(parse_delete_options(
      call.body, query.get("gracePeriodSeconds"), query.get("propagationPolicy"),
      query.get("orphanDependents"), query.all("dryRun")));
  if (call.body.empty())
    options.unreadable = query.flag("ignoreStoreReadErrorWithClusterBreakingPotential");
  return options;
}

}  // namespace

Task<kube::Outcome<Changed>> remove_one(const Backend* backend, const Call* call,
                                        std::string name_space, std::string name,
                                        const DeleteOptions* options) {
  Writing writing(*backend, *call->row, call->context(options->dry_run), name_space);
  writing.call = call;
  const Store::Decide decide = [&writing, options](const json::Value* current, Claims* claims) {
    return decide_removal(&writing, options, current, claims);
  };
  co_return co_await backend->store.change(call->row, std::move(name_space), std::move(name),
                                           decide, options->dry_run);
}

Task<kube::Outcome<Reply>> remove(const Backend* backend, const Call* call) {
  auto options = CO_TRY(delete_options_of(*call));
  if (options.unreadable) {
    CO_TRY(co_await check_right(backend, call, "unsafe-delete-ignore-read-errors"));
    CO_TRY(check_unreadable_options(options));
    CO_TRY(co_await backend->store.remove_unreadable(call->row, call->info.name_space,
                                                     call->info.name, options.dry_run));
    co_return json_reply(kube::success_status(call->row->group_resource(), call->info.name, {}));
  }
  auto changed =
      CO_TRY(co_await remove_one(backend, call, call->info.name_space, call->info.name, &options));
  std::vector<std::string> warnings;
  if (call->row->orphans && options.propagation.empty() && call->row->kind.group == "batch") {
    warnings.emplace_back(
        "child pods are preserved by default when jobs are deleted; set "
        "propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress "
        "this warning");
  }
  const bool gone = changed.action == Decision::Action::remove;
  co_return with_warnings(
      gone && !call->row->returns_deleted
          ? json_reply(kube::success_status(call->row->group_resource(), call->info.name,
                                            kube::uid_of(changed.object)))
          : object_reply(*call, std::move(changed.object)),
      warnings);
}

namespace {

/// The objects of one request, deleted side by side, so that they share commits.
struct Sweep {
  const Backend* backend;
  const Call* call;
  const DeleteOptions* options;
  const std::vector<ObjectRef>* objects;
  std::size_t next = 0;
  std::optional<kube::StatusError> error;
};

Task<void> sweep(Sweep* all) {
  while (!all->error && all->next < all->objects->size()) {
    const ObjectRef object = (*all->objects)[all->next++];
    auto changed = co_await remove_one(all->backend, all->call, object->name_space, object->name,
                                       all->options);
    if (!changed && changed.error().code != 404) all->error = std::move(changed.error());
  }
}

}  // namespace

Task<kube::Outcome<Reply>> remove_collection(const Backend* backend, const Call* call) {
  constexpr int sweepers = 16;
  auto options = CO_TRY(delete_options_of(*call));
  auto list_options = CO_TRY(parse_list_options(*call->row, call->info));
  auto page = CO_TRY(co_await read_page(backend, call, std::move(list_options)));
  // The sweepers wait for webhooks side by side, and have no heavy work that wants a place.
  if (admission::Consultation* all = call->consultation; all && all->place)
    std::exchange(all->place, nullptr)->leave();
  Sweep all{backend, call, &options, &page.objects};
  {
    async::ChildScope scope(co_await async::current_scope());
    for (int i = 0; i < sweepers; ++i) scope.spawn(sweep(&all));
    co_await scope.join();
  }
  if (all.error) co_return std::unexpected(std::move(*all.error));
  CO_TRY(co_await convert(backend, call, &page.objects));
  co_return list_reply(*call, std::move(page));  // as they were when they were found
}

Task<Result<>> create_together(const Backend* backend, std::vector<json::Value> objects) {
  const Caller self{.user = "system:apiserver"};
  const WriteContext context{
      .user = self, .now = backend->world.clock.wall_now(), .subresource = {}};
  etcd::TxnRequest txn{.exemption = etcd::AlarmExemption::no_space};
  for (json::Value& object : objects) {
    const Resource* row = backend->catalog->find_kind(kube::kind_of(object));
    CHECK(row != nullptr, kube::kind_of(object).kind);
    std::array<std::byte, 16> random{};
    backend->world.entropy.fill(random);
    const json::Value* stated = json::find(object, "status");
    const json::Value status = stated ? *stated : json::Value();
    fill_new(*row, object, make_uuid(random), context);
    if (!status.is_null()) json::set(object, {"status"}, status);
    const Bytes key = row->key(kube::namespace_of(object), kube::name_of(object));
    txn.compare.push_back(etcd::at_mod_revision(key, 0));
    txn.success.push_back(etcd::put_op(key, backend->caches.codec().seal(*row, object)));
  }
  auto response = co_await backend->etcd.txn(std::move(txn));
  if (!response) co_return fail(ErrorCode::unavailable, response.error().message);
  if (!response->succeeded) co_return fail(ErrorCode::exists, "they already exist");
  co_return Result<>{};
}

}  // namespace tripod::apiserver
