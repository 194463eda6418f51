#include "firmware/apiserver/auth/tokens/requests.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/auth/node_authorizer.h"
#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::tokens {

namespace {

constexpr std::int64_t seconds_default = 3600;
constexpr std::int64_t seconds_min = 600;
constexpr std::int64_t seconds_max = std::int64_t{1} << 32U;
// Of volumes that every pod gets. Old clients never read their token again, so that it goes on for
// a year, and is only to be warned of.
constexpr std::int64_t volume_seconds = 3607;
constexpr std::chrono::seconds extended = std::chrono::days(365);

constexpr kube::GroupResource accounts{"", "serviceaccounts"};

kube::Outcome<std::int64_t> seconds_of(const json::Value& request) {
  const std::int64_t seconds =
      json::get_int(request, "spec", "expirationSeconds").value_or(seconds_default);
  std::string_view why;
  if (seconds < seconds_min) why = "may not specify a duration less than 10 minutes";
  if (seconds > seconds_max) why = "may not specify a duration larger than 2^32 seconds";
  if (why.empty()) return seconds;
  return std::unexpected(
      kube::errors::invalid({"authentication.k8s.io", "TokenRequest"}, "",
                            {kube::invalid("spec.expirationSeconds", seconds, why)}));
}

kube::Outcome<> check_name(const TokenOrder& order) {
  const std::string_view stated = kube::name_of(order.request);
  if (stated.empty() || stated == order.account) return {};
  return std::unexpected(
      kube::errors::invalid({"authentication.k8s.io", "TokenRequest"}, order.account,
                            {kube::invalid("metadata.name", stated,
                                           "must match the service account name if specified")}));
}

struct Kind {
  std::string_view kind;
  std::string_view plural;
  Bound Claims::* bound;
};
constexpr Kind bound_kinds[] = {{"Pod", "pods", &Claims::pod},
                                {"Secret", "secrets", &Claims::secret},
                                {"Node", "nodes", &Claims::node}};

kube::Outcome<> check_pod(const json::Value& pod, const TokenOrder& order) {
  if (json::get_string(pod, "spec", "serviceAccountName") == order.account) return {};
  return std::unexpected(kube::errors::bad_request(
      std::format("cannot bind token for serviceaccount {} to pod running with different "
                  "serviceaccount name.",
                  kube::go_quote(order.account))));
}

/// What a kubelet may order: tokens of its own pods.
kube::Outcome<> check_node(const TokenOrder& order, const json::Value* pod) {
  const std::string_view node = node_of(order.caller);
  if (node.empty()) return {};
  std::string_view why;
  if (pod == nullptr) {
    why = "node requested token not bound to a pod";
  } else if (json::get_string(order.request, "spec", "boundObjectRef", "uid").empty()) {
    why = "node requested token with a pod binding without a uid";
  } else if (json::get_string(*pod, "spec", "nodeName") != node) {
    why = "node requested token bound to a pod scheduled on a different node";
  }
  if (why.empty()) return {};
  return std::unexpected(kube::errors::forbidden(accounts, order.account, why));
}

/// Reads the object of spec.boundObjectRef into the claims; null when there is no such.
Task<kube::Outcome<json::Value>> bind(Tokens* tokens, Store* store, const TokenOrder* order,
                                      Claims* claims) {
  const json::Value* reference = json::find(order->request, "spec", "boundObjectRef");
  if (reference == nullptr || reference->is_null()) co_return json::Value();
  const std::string_view version = json::get_string(*reference, "apiVersion");
  const std::string_view wanted = json::get_string(*reference, "kind");
  const auto* kind = std::ranges::find(bound_kinds, wanted, &Kind::kind);
  if (kind == std::end(bound_kinds) || version != "v1") {
    co_return std::unexpected(
        kube::errors::bad_request(std::format("cannot bind token to object of type {}/{}, Kind={}",
                                              kube::parse_group_version(version).group,
                                              kube::parse_group_version(version).version, wanted)));
  }
  const Resource& row = tokens->sources().of({"", kind->plural})->resource();
  const std::string name(json::get_string(*reference, "name"));
  auto found = CO_TRY(co_await store->read(&row, row.namespaced ? order->name_space : "", name));
  const std::string_view uid = json::get_string(*reference, "uid");
  if (!uid.empty() && uid != kube::uid_of(found.object)) {
    co_return std::unexpected(kube::errors::conflict(
        {"", kind->kind}, name,
        std::format("the UID in the bound object reference ({}) does not match the UID in record. "
                    "The object might have been deleted and then recreated",
                    uid)));
  }
  claims->*kind->bound = {name, std::string(kube::uid_of(found.object))};
  if (wanted == "Pod") {
    CO_TRY(check_pod(found.object, *order));
    const std::string node(json::get_string(found.object, "spec", "nodeName"));
    const Cache& nodes = *tokens->sources().of({"", "nodes"});
    if (const ObjectRef known = node.empty() ? nullptr : nodes.find({}, node))
      claims->node = {node, std::string(kube::uid_of(*json::parse(*known->json.read())))};
  }
  co_return std::move(found.object);
}

std::vector<std::string> audiences_of(json::Value& request, const Tokens& tokens) {
  json::Array& wanted = json::ensure_array(request, {"spec", "audiences"});
  if (wanted.empty()) {
    for (const std::string& each : tokens.own_audiences()) wanted.emplace_back(each);
  }
  std::vector<std::string> audiences;
  for (const json::Value& each : wanted) audiences.emplace_back(json::as_string(each));
  return audiences;
}

}  // namespace

Task<kube::Outcome<json::Value>> issue(Tokens* tokens, Store* store, os::Entropy* entropy,
                                       TokenOrder order) {
  CO_TRY(check_name(order));
  const std::int64_t seconds = CO_TRY(seconds_of(order.request));
  const Resource& row = tokens->sources().of(accounts)->resource();
  const auto account = CO_TRY(co_await store->read(&row, order.name_space, order.account));
  if (const std::string_view uid = kube::uid_of(order.request);
      !uid.empty() && uid != kube::uid_of(account.object)) {
    co_return std::unexpected(kube::errors::conflict(
        {"authentication.k8s.io", "TokenRequest"}, order.account,
        std::format(
            "the UID in the token request ({}) does not match the UID of the service account ({})",
            uid, kube::uid_of(account.object))));
  }
  Claims claims{.issuer = tokens->options().service_account_issuer,
                .audiences = audiences_of(order.request, *tokens),
                .issued = order.now,
                .begins = order.now,
                .name_space = order.name_space,
                .account = {order.account, std::string(kube::uid_of(account.object))}};
  const json::Value bound = CO_TRY(co_await bind(tokens, store, &order, &claims));
  const bool has_pod = !claims.pod.name.empty();
  CO_TRY(check_node(order, has_pod ? &bound : nullptr));

  std::array<std::byte, 16> random{};
  entropy->fill(random);
  claims.id = make_uuid(random);
  claims.expires = order.now + std::chrono::seconds(seconds);
  if (has_pod && seconds == volume_seconds && claims.audiences == tokens->own_audiences()) {
    claims.warn_after = std::chrono::seconds(seconds);
    claims.expires = order.now + extended;
  }
  std::string token = CO_TRY(co_await tokens->sign(std::move(claims)));
  json::Value& answer = order.request;
  json::set(answer, {"metadata"},
            json::Object{{"name", order.account},
                         {"namespace", order.name_space},
                         {"creationTimestamp", to_rfc3339(order.now)}});
  json::set(answer, {"spec", "expirationSeconds"}, seconds);
  json::set(
      answer, {"status"},
      json::Object{{"token", std::move(token)},
                   {"expirationTimestamp", to_rfc3339(order.now + std::chrono::seconds(seconds))}});
  co_return std::move(answer);
}

}  // namespace tripod::apiserver::tokens
