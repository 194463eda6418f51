#include "firmware/kubelet/doors/access.h"

#include <algorithm>

#include "platform/base/hash/sha256.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr Duration answer_lasts = std::chrono::seconds(30);
constexpr std::size_t answers_max = 100;
constexpr std::string_view masters = "system:masters";
constexpr kube::Resource token_reviews{"authentication.k8s.io", "v1", "tokenreviews", "TokenReview",
                                       false};
constexpr kube::Resource access_reviews{"authorization.k8s.io", "v1", "subjectaccessreviews",
                                        "SubjectAccessReview", false};

std::string_view verb_of(std::string_view method) {
  if (method == "POST") return "create";
  if (method == "PUT") return "update";
  if (method == "PATCH") return "patch";
  return method == "DELETE" ? "delete" : "get";
}

/// Covers all that a decision depends on. Each part has its length before it, so that different
/// requests never have the same key.
Bytes cache_key(const os::PeerCertificate* certificate, std::string_view token,
                std::string_view verb, std::string_view part) {
  Sha256 hash;
  const auto add = [&hash](std::string_view text) {
    hash.update(std::to_string(text.size()) + ':');
    hash.update(text);
  };
  add(verb);
  add(part);
  add(token);
  if (certificate != nullptr) {
    add(certificate->common_name);
    for (const std::string& group : certificate->organizations) add(group);
  }
  return hash.finish();
}

bool is_master(const json::Value& caller) {
  return std::ranges::contains(json::items_of(caller, "groups"), masters, json::as_string);
}

}  // namespace

std::string_view part_of_node(std::string_view path) {
  for (auto [prefix, part] :
       {std::pair("/metrics", "metrics"), std::pair("/stats", "stats"), std::pair("/logs", "log"),
        std::pair("/pods", "pods"), std::pair("/runningpods", "pods"),
        std::pair("/healthz", "healthz"), std::pair("/configz", "configz"),
        std::pair("/flagz", "configz"), std::pair("/statusz", "statusz")}) {
    if (path.starts_with(prefix)) return part;
  }
  return "proxy";
}

Task<int> DoorAccess::judge(const http::Exchange* exchange) {
  const http::RequestHead& request = exchange->request();
  auto certificate = exchange->peer().certificate;
  if (certificate && !certificate->names_user(clock_.wall_now())) certificate.reset();
  if (certificate && std::ranges::contains(certificate->organizations, masters)) co_return 200;
  std::string_view token = request.headers.get("authorization");
  constexpr std::string_view scheme = "Bearer ";
  token = token.starts_with(scheme) ? token.substr(scheme.size()) : "";
  if (!certificate && token.empty()) co_return 401;
  std::string verb(verb_of(request.method));
  std::string part(part_of_node(request.path));
  const Bytes key = cache_key(certificate.get(), token, verb, part);
  const MonotonicTime now = clock_.now();
  if (const auto known = answers_.find(key); known != answers_.end() && now < known->second.until)
    co_return known->second.status;
  // A review that failed refuses the request, but is not cached.
  auto caller = co_await identify(certificate.get(), std::string(token));
  if (!caller) co_return 401;
  int status = caller->is_null() ? 401 : 200;
  if (status == 200 && !is_master(*caller)) {
    auto allowed = co_await may(*caller, verb, part);
    const bool proxy_suffices = part == "pods" || part.ends_with('z');
    if (allowed && !*allowed && proxy_suffices) allowed = co_await may(*caller, verb, "proxy");
    if (!allowed) co_return 403;
    if (!*allowed) status = 403;
  }
  if (answers_.size() >= answers_max) answers_.clear();
  answers_[key] = {status, now + answer_lasts};
  co_return status;
}

Task<kube::ApiResult<json::Value>> DoorAccess::identify(const os::PeerCertificate* certificate,
                                                        std::string token) {
  json::Object caller;
  if (certificate != nullptr) {
    json::Array groups;
    for (const std::string& group : certificate->organizations) groups.emplace_back(group);
    groups.emplace_back("system:authenticated");
    caller["user"] = certificate->common_name;
    caller["groups"] = std::move(groups);
    co_return json::Value(std::move(caller));
  }
  json::Value review = json::Object();
  json::set(review, {"spec", "token"}, json::Value(token));
  const json::Value answer = CO_TRY(co_await api_.create(token_reviews, {}, std::move(review)));
  if (!json::get_bool(answer, "status", "authenticated")) co_return json::Value();
  caller["user"] = json::get_string(answer, "status", "user", "username");
  for (const std::string_view field : {"uid", "groups", "extra"}) {
    if (const json::Value* value = json::find(answer, "status", "user", field))
      caller[field] = *value;
  }
  co_return json::Value(std::move(caller));
}

Task<kube::ApiResult<bool>> DoorAccess::may(json::Value caller, std::string verb,
                                            std::string part) {
  json::Value review = json::Object();
  json::set(review, {"spec"}, std::move(caller));
  json::set(review, {"spec", "resourceAttributes"},
            json::Object{{"verb", verb},
                         {"version", "v1"},
                         {"resource", "nodes"},
                         {"subresource", part},
                         {"name", node_name_}});
  const json::Value answer = CO_TRY(co_await api_.create(access_reviews, {}, std::move(review)));
  co_return json::get_bool(answer, "status", "allowed");
}

}  // namespace tripod::kubelet
