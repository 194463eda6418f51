#include "firmware/apiserver/resources/subresources.h"

#include <format>

#include "firmware/apiserver/auth/tokens/requests.h"
#include "firmware/apiserver/kinds/columns.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

kube::Outcome<json::Value> decode_as(const Call& call, const kube::schema::Type& type) {
  TRY(check_body_type(call.content_type));
  auto validation = TRY(kube::parse_field_validation(call.info.query.get("fieldValidation")));
  auto decoded = TRY(kube::decode(type, call.body, validation));
  if (!kube::namespace_of(decoded.object).empty())
    TRY(settle_namespace(*call.row, decoded.object, call.info.name_space));
  return std::move(decoded.object);
}

json::Value created_status() {
  json::Object status;
  status["kind"] = "Status";
  status["apiVersion"] = "v1";
  status["metadata"] = json::Object();
  status["status"] = "Success";
  status["code"] = 201;
  return status;
}

namespace {

const kube::schema::Type& scale_type() {
  return kube::schema::must_find_type("autoscaling", "v1", "Scale");
}

Reply scale_reply(const Call& call, const json::Value& object) {
  static constexpr Column shown[] = {
      columns::name,
      {"Desired", "integer", "", 0, "How many pods there shall be.", "spec.replicas"},
      {"Available", "integer", "", 0, "How many there are.", "status.replicas"},
      columns::age};
  Resource row;
  row.columns = shown;
  return json_reply(render(row, kinds::scale_of(*call.row, object), call.render));
}

}  // namespace

Task<kube::Outcome<Reply>> get_scale(const Backend* backend, const Call* call) {
  auto stored =
      CO_TRY(co_await backend->store.read(call->row, call->info.name_space, call->info.name));
  co_return scale_reply(*call, stored.object);
}

Task<kube::Outcome<Reply>> update_scale(const Backend* backend, const Call* call) {
  auto dry_run = CO_TRY(dry_run_of(*call, "UpdateOptions"));
  auto scale = CO_TRY(decode_as(*call, scale_type()));
  if (!kube::name_of(scale).empty()) CO_TRY(check_name(*call, scale));
  const auto apply = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    json::Value desired = current;
    TRY(kinds::apply_scale(*call->row, desired, scale));
    return desired;
  };
  auto changed = CO_TRY(co_await transform(backend, call, apply, dry_run));
  co_return scale_reply(*call, changed.object);
}

Task<kube::Outcome<Reply>> patch_scale(const Backend* backend, const Call* call) {
  if (is_apply(*call)) co_return co_await apply_scale(backend, call);
  auto dry_run = CO_TRY(dry_run_of(*call, "PatchOptions"));
  auto validation = CO_TRY(kube::parse_field_validation(call->info.query.get("fieldValidation")));
  auto document = CO_TRY(parse_patch(*call));
  std::vector<std::string> unknown;
  const auto apply = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    auto scale = apply_patch(scale_type(), call->content_type, document,
                             kinds::scale_of(*call->row, current));
    if (!scale) return scale;
    TRY(conform_patched(*call, scale_type(), validation, *scale, unknown));
    json::Value desired = current;
    TRY(kinds::apply_scale(*call->row, desired, *scale));
    return desired;
  };
  auto changed = CO_TRY(co_await transform(backend, call, apply, dry_run));
  co_return with_warnings(scale_reply(*call, changed.object), unknown);
}

Task<kube::Outcome<Reply>> bind(const Backend* backend, const Call* call) {
  auto dry_run = CO_TRY(dry_run_of(*call, "CreateOptions"));
  auto binding = CO_TRY(decode_as(*call, kube::schema::must_find_type("", "v1", "Binding")));
  const std::string_view kind = json::get_string(binding, "target", "kind");
  kube::FieldErrors errors;
  if (!kind.empty() && kind != "Node") {
    errors.push_back(
        kube::not_supported("target.kind", json::Value(json::String(kind)), {"Node", "<empty>"}));
  }
  if (json::get_string(binding, "target", "name").empty())
    errors.push_back(kube::required("target.name"));
  const std::string name(kube::name_of(binding));
  if (!errors.empty())
    co_return std::unexpected(kube::errors::invalid({"", "Binding"}, name, errors));
  if (!call->info.name.empty() && !name.empty() && name != call->info.name) {
    co_return std::unexpected(
        kube::errors::bad_request("name in URL does not match name in Binding object"));
  }
  Call of_pod = *call;
  if (of_pod.info.name.empty()) of_pod.info.name = name;
  of_pod.info.subresource = "binding";
  CO_TRY(co_await admit_order(backend, &of_pod, admission::Operation::create, &binding, dry_run));
  of_pod.admitted = true;
  of_pod.manager.clear();
  const WallTime now = call->render.now;
  const auto apply = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    json::Value pod = current;
    TRY(kinds::bind_pod(pod, binding, now));
    return pod;
  };
  CO_TRY(co_await transform(backend, &of_pod, apply, dry_run));
  co_return json_reply(created_status(), 201);
}

Task<kube::Outcome<Reply>> finalize(const Backend* backend, const Call* call) {
  auto dry_run = CO_TRY(dry_run_of(*call, "UpdateOptions"));
  auto wanted = CO_TRY(decode_as(*call, call->row->type()));
  if (!kube::name_of(wanted).empty()) CO_TRY(check_name(*call, wanted));
  const auto apply = [&](const json::Value& current) -> kube::Outcome<json::Value> {
    json::Value desired = current;
    const json::Value* finalizers = json::find(wanted, "spec", "finalizers");
    json::set(desired, {"spec", "finalizers"},
              finalizers ? *finalizers : json::Value(json::Array()));
    for (std::string_view key : {"resourceVersion", "uid"}) {
      if (const json::Value* value = json::find(wanted, "metadata", key)) {
        json::set(desired, {"metadata", key}, *value);
      }
    }
    return desired;
  };
  auto changed = CO_TRY(co_await transform(backend, call, apply, dry_run));
  co_return object_reply(*call, std::move(changed.object));
}

Task<kube::Outcome<Reply>> create_token(const Backend* backend, const Call* call) {
  const auto& type = kube::schema::must_find_type("authentication.k8s.io", "v1", "TokenRequest");
  auto request = CO_TRY(decode_as(*call, type));
  const bool dry_run = CO_TRY(dry_run_of(*call, "CreateOptions"));
  CO_TRY(co_await admit_order(backend, call, admission::Operation::create, &request, dry_run));
  auto answered = CO_TRY(co_await tokens::issue(&backend->access.tokens(), &backend->store,
                                                &backend->world.entropy,
                                                {.name_space = call->info.name_space,
                                                 .account = call->info.name,
                                                 .request = std::move(request),
                                                 .caller = call->identity,
                                                 .now = call->render.now}));
  co_return json_reply(answered, 201);
}

}  // namespace tripod::apiserver
