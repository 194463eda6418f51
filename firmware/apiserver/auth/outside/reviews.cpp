#include "firmware/apiserver/auth/outside/reviews.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/request/texts.h"
#include "firmware/kube/match/selector.h"
#include "firmware/protocol/faults.h"

namespace tripod::apiserver {

namespace {

json::Value review_of(std::string_view group, std::string_view version, std::string_view kind,
                      json::Value spec) {
  return json::Object{{"apiVersion", std::format("{}/{}", group, version)},
                      {"kind", kind},
                      {"metadata", json::Object{{"creationTimestamp", nullptr}}},
                      {"spec", std::move(spec)}};
}

Caller caller_in(const json::Value& review) {
  constexpr std::string_view user = "user";
  Caller caller{.user = std::string(json::get_string(review, "status", user, "username")),
                .groups = texts_at(review, {"status", user, "groups"}),
                .uid = std::string(json::get_string(review, "status", user, "uid")),
                .authenticated = true};
  if (const json::Object* extra = json::get_object(review, "status", user, "extra")) {
    for (const auto& [key, values] : *extra) caller.extra.emplace_back(key, texts_at(values, {}));
  }
  caller.join_everybody();
  return caller;
}

void put_text(json::Object& object, std::string_view key, const std::string& value) {
  if (!value.empty()) object[key] = value;
}

std::string_view name_of(kube::SelectorOperator op) {
  using Operator = kube::SelectorOperator;
  if (op == Operator::in || op == Operator::equals) return "In";
  if (op == Operator::not_in || op == Operator::not_equals) return "NotIn";
  return op == Operator::exists ? "Exists" : op == Operator::not_exists ? "DoesNotExist" : "";
}

/// What cannot be parsed or expressed is left out, which asks for the wider right.
void put_selectors(json::Object& attributes, const Query& query) {
  json::Array fields, labels;
  if (const auto selector = kube::FieldSelector::parse(query.get("fieldSelector"))) {
    for (const kube::FieldSelector::Term& term : selector->terms()) {
      fields.push_back(json::Object{{"key", term.field},
                                    {"operator", term.equals ? "In" : "NotIn"},
                                    {"values", json::Array(1, json::String(term.value))}});
    }
  }
  if (const auto selector = kube::LabelSelector::parse(query.get("labelSelector"))) {
    for (const kube::Requirement& term : selector->requirements()) {
      if (name_of(term.op).empty()) continue;
      json::Object requirement{{"key", term.key}, {"operator", name_of(term.op)}};
      if (!term.values.empty()) requirement["values"] = to_array(term.values);
      labels.push_back(std::move(requirement));
    }
  }
  if (!fields.empty()) attributes["fieldSelector"] = json::Object{{"requirements", fields}};
  if (!labels.empty()) attributes["labelSelector"] = json::Object{{"requirements", labels}};
}

json::Value attributes_of(const RequestInfo& asked) {
  if (!asked.is_resource) return json::Object{{"path", asked.path}, {"verb", asked.verb}};
  json::Object out;
  put_text(out, "namespace", asked.name_space);
  put_text(out, "verb", asked.verb);
  put_text(out, "group", asked.group);
  put_text(out, "version", asked.version);
  put_text(out, "resource", asked.resource);
  put_text(out, "subresource", asked.subresource);
  put_text(out, "name", asked.name);
  // Other requests ignore selectors in their query. The checks of expressions are of version "*".
  if (asked.verb == "list" || asked.verb == "watch" || asked.verb == "deletecollection" ||
      asked.version == "*")
    put_selectors(out, asked.query);
  return out;
}

/// SubjectAccessReviewSpec; its first version calls the groups "group".
json::Value question(const Caller& caller, const RequestInfo& asked, std::string_view version) {
  json::Object spec;
  spec[asked.is_resource ? "resourceAttributes" : "nonResourceAttributes"] = attributes_of(asked);
  put_text(spec, "user", caller.user);
  if (!caller.groups.empty())
    spec[version == "v1beta1" ? "group" : "groups"] = to_array(caller.groups);
  if (!caller.extra.empty()) {
    json::Object extra;
    for (const auto& [key, values] : caller.extra) extra[key] = to_array(values);
    spec["extra"] = std::move(extra);
  }
  put_text(spec, "uid", caller.uid);
  return spec;
}

AccessReviews::Answer answer_in(const json::Value& review) {
  using Verdict = AccessReviews::Verdict;
  AccessReviews::Answer answer{.reason = std::string(json::get_string(review, "status", "reason"))};
  if (json::get_bool(review, "status", "allowed")) answer.verdict = Verdict::allowed;
  if (json::get_bool(review, "status", "denied")) answer.verdict = Verdict::denied;
  return answer;
}

}  // namespace

Task<Result<std::optional<Judge::Proof>>> TokenReviews::who(std::string token,
                                                            std::vector<std::string> audiences) {
  if (audiences.empty()) audiences = own_audiences_;
  json::Value spec = json::Object{{"token", token}, {"audiences", to_array(audiences)}};
  const std::string asked = json::serialize(spec);
  if (const Judge::Proof* known = known_.find(asked, clock_.now())) co_return *known;
  const json::Value review = CO_TRY(co_await webhook_.ask(
      review_of("authentication.k8s.io", options_.version, "TokenReview", std::move(spec))));
  if (!json::get_bool(review, "status", "authenticated")) {
    const std::string_view why = json::get_string(review, "status", "error");
    if (why.empty()) co_return std::nullopt;
    co_return fail(ErrorCode::denied, std::string(why));
  }
  std::vector<std::string> meant = texts_at(review, {"status", "audiences"});
  if (meant.empty()) meant = own_audiences_;
  Judge::Proof proof{.caller = caller_in(review)};
  std::ranges::copy_if(audiences, std::back_inserter(proof.audiences),
                       [&](const std::string& each) { return std::ranges::contains(meant, each); });
  if (proof.audiences.empty()) co_return std::nullopt;
  known_.put(asked, proof, clock_.now() + options_.cache_ttl);
  co_return proof;
}

Task<AccessReviews::Answer> AccessReviews::may(const Caller* caller, const RequestInfo* asked) {
  json::Value spec = question(*caller, *asked, options_.version);
  const std::string text = json::serialize(spec);
  if (const Answer* known = known_.find(text, clock_.now())) co_return *known;
  const auto review = co_await webhook_.ask(
      review_of("authorization.k8s.io", options_.version, "SubjectAccessReview", std::move(spec)));
  if (review || review.error() != ErrorCode::cancelled)
    log_.set_fault(protocol::faults::webhook, review ? "" : review.error().message,
                   "authorization");
  if (!review) {
    log_.warn("no answer about a right", LogField("why", review.error().message));
    co_return Answer{.error = review.error().message};
  }
  Answer answer = answer_in(*review);
  const bool allowed = answer.verdict == Verdict::allowed;
  known_.put(
      text, answer,
      clock_.now() + (allowed ? options_.cache_authorized_ttl : options_.cache_unauthorized_ttl));
  co_return answer;
}

}  // namespace tripod::apiserver
