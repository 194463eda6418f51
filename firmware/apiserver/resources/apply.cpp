// Server-side apply: a PATCH that names all that its sender wants, and makes what is not there.
// https://kubernetes.io/docs/reference/using-api/server-side-apply/

#include <format>

#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/resources/ownership.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

namespace {

/// A request to apply, read.
struct Wish {
  json::Value object;
  bool force = false;
  bool dry_run = false;
  std::vector<std::string> warnings = {};
};

/// No more of them than a create may have. What else is wrong, the merge says in its words.
kube::Outcome<> check_parts(const kube::schema::Type& type, json::Value copy) {
  std::vector<std::string> unknown;
  const auto fits = kube::conform(type, copy, unknown);
  if (fits || fits.error() != ErrorCode::too_large) return {};
  return std::unexpected(kube::cannot_handle(type, fits.error().message));
}

kube::Outcome<Wish> read_wish(const Call& call) {
  const Query& query = call.info.query;
  if (query.get("fieldManager").empty()) {
    return std::unexpected(
        kube::errors::invalid({"meta.k8s.io", "PatchOptions"}, "",
                              {kube::required("fieldManager", "is required for apply patch")}));
  }
  Wish wish{.object = {}, .force = query.flag("force")};
  wish.dry_run = TRY(dry_run_of(call, "PatchOptions"));
  const auto validation = TRY(kube::parse_field_validation(query.get("fieldValidation")));
  auto document = json::parse(call.body);
  if (!document || !document->is_object()) {
    return std::unexpected(kube::errors::bad_request(
        std::format("error decoding patch: {}",
                    document ? "the patch is no object" : document.error().message)));
  }
  wish.object = std::move(*document);
  if (call.heavy) TRY(check_parts(call.row->type(), wish.object));
  if (call.duplicates.empty() || validation == kube::FieldValidation::ignore) return wish;
  if (validation == kube::FieldValidation::strict) {
    return std::unexpected(
        kube::errors::bad_request(std::format("error strict decoding patch: {}", call.duplicates)));
  }
  wish.warnings.push_back(call.duplicates);
  return wish;
}

/// An apply says itself who owns what.
WriteContext unowned(const Call& call, bool dry_run) {
  WriteContext context = call.context(dry_run);
  context.manager = {};
  return context;
}

/// The object as it will be: of its type, and where the path says.
kube::Outcome<json::Value> apply_wish(const Call& call, const kube::fields::Writer& writer,
                                      const Wish& wish, const json::Value& current) {
  auto applied = kube::fields::apply(writer, current, wish.object, wish.force);
  if (!applied) return applied;
  if (auto fits = kube::conform(writer.type, *applied); !fits)
    return std::unexpected(kube::cannot_handle(writer.type, fits.error().message));
  TRY(settle_namespace(*call.row, *applied, call.info.name_space));
  TRY(check_name(call, *applied));
  if (const std::string_view uid = kube::uid_of(*applied); !current.is_object() && !uid.empty()) {
    return std::unexpected(kube::errors::conflict(
        call.row->group_resource(), call.info.name,
        std::format("uid mismatch: the provided object specified uid {}, and no existing object "
                    "was found",
                    uid)));
  }
  return applied;
}

/// Changes the object that is there, or makes one; true: it is new.
Task<kube::Outcome<std::pair<json::Value, bool>>> change_or_create(const Backend* backend,
                                                                   const Call* call,
                                                                   Writing* writing) {
  constexpr int attempts_max = 8;  // others may make it or delete it meanwhile
  const Store::Decide decide = [writing](const json::Value* current, Claims* claims) {
    return apiserver::decide(writing, current, claims);
  };
  const bool dry_run = writing->context.dry_run;
  for (int attempt = 1;; ++attempt) {
    auto changed = co_await backend->store.change(call->row, call->info.name_space, call->info.name,
                                                  decide, dry_run);
    if (changed) co_return std::pair(std::move(changed->object), false);
    if (changed.error().code != 404 || !call->info.subresource.empty())
      co_return std::unexpected(changed.error());
    if (attempt == 1) {
      CO_TRY(co_await check_right(backend, call, "create"));
      CO_TRY(check_open(*call));
    }
    auto created = co_await backend->store.create(call->row, decide, dry_run);
    if (created) co_return std::pair(std::move(created->object), true);
    if (created.error().reason() != "AlreadyExists" || attempt == attempts_max)
      co_return std::unexpected(created.error());
  }
}

}  // namespace

Task<kube::Outcome<Reply>> apply(const Backend* backend, const Call* call) {
  auto wish =
      CO_TRY(co_await beside_loop(backend, call->heavy, [call] { return read_wish(*call); }));
  Writing writing(*backend, *call->row, unowned(*call, wish.dry_run), call->info.name_space);
  const auto writer =
      writer_of(call->catalog, *call->row, call->context(wish.dry_run), writing.versions);
  writing.call = call;
  writing.wanted = [&](const json::Value& current) {
    return apply_wish(*call, writer, wish, current);
  };
  auto done = co_await change_or_create(backend, call, &writing);
  wish.warnings.insert(wish.warnings.end(), writing.warnings.begin(), writing.warnings.end());
  co_return with_warnings(
      done ? object_reply(*call, std::move(done->first), done->second ? 201 : 200)
           : error_reply(done.error()),
      wish.warnings);
}

Task<kube::Outcome<Reply>> apply_scale(const Backend* backend, const Call* call) {
  auto wish = CO_TRY(read_wish(*call));
  const kube::schema::Type& type = call->row->type();
  const auto& scale_type = kube::schema::must_find_type("autoscaling", "v1", "Scale");
  Writing writing(*backend, *call->row, unowned(*call, wish.dry_run), call->info.name_space);
  const auto writer =
      writer_of(call->catalog, *call->row, call->context(wish.dry_run), writing.versions);
  const kube::fields::Writer of_scale{
      .type = scale_type, .ignored = writer.ignored, .manager = writer.manager};
  CO_TRY(kube::fields::apply(of_scale, {}, wish.object, true));  // whether it is a Scale
  // The one field that a Scale can change is a field of the object.
  json::Value wanted = {{"apiVersion", type.gvk().group_version().to_string()},
                        {"kind", type.name}};
  if (const json::Value* replicas = json::find(wish.object, "spec", "replicas")) {
    json::Value only = json::Object();
    json::set(only, {"spec", "replicas"}, *replicas);
    CO_TRY(kinds::apply_scale(*call->row, wanted, only));
  }
  writing.call = call;
  writing.wanted = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    auto applied = kube::fields::apply(writer, current, wanted, wish.force);
    if (!applied) return applied;
    json::Value scale = wish.object;
    const json::Value now = kinds::scale_of(*call->row, *applied);
    json::set(scale, {"spec", "replicas"}, *json::find(now, "spec", "replicas"));
    TRY(kinds::apply_scale(*call->row, *applied, scale));
    return applied;
  };
  auto done = CO_TRY(co_await change_or_create(backend, call, &writing));
  co_return with_warnings(json_reply(kinds::scale_of(*call->row, done.first)), wish.warnings);
}

}  // namespace tripod::apiserver
