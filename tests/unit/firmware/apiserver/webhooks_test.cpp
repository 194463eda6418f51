// Which webhooks hear of a write, what they are told, and what their answers, or their silence, do
// to it. Those that answer over a network: tests/functional/admission_webhooks.py.

#include "firmware/apiserver/admission/webhooks/forms.h"
#include "firmware/apiserver/kinds/rows.h"
#include "platform/base/encoding/base64.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::apiserver::admission {
namespace {

json::Value document(std::string_view text) {
  return *json::parse(text);
}

/// "apps/v1/deployments" of the request, or "" when the webhook does not want to hear of it.
std::string heard(std::string_view rule, std::string_view operation, const Resource& row,
                  std::string_view subresource = {}, std::string_view policy = "Equivalent") {
  static const Catalog catalog(kinds::all_rows());
  json::Value webhook = {{"name", "a.b.c"}, {"matchPolicy", policy}};
  json::set(webhook, {"rules"}, json::Array{document(rule)});
  const Hook hook(Hook::Kind::validating, "x", webhook);
  const Resource* found = hook.wants(catalog, operation, row, subresource);
  if (!found) return {};
  return std::format("{}/{}", found->kind.group_version().to_string(), found->plural);
}

const Resource& row_of(std::string_view group, std::string_view version, std::string_view plural) {
  static const Catalog catalog(kinds::all_rows());
  return catalog.must_find(group, version, plural);
}

TEST(WebhookRules, name_operations_groups_resources_and_scope) {
  const Resource& pods = row_of("", "v1", "pods");
  const Resource& nodes = row_of("", "v1", "nodes");
  constexpr std::string_view created =
      R"({"operations":["CREATE"],"apiGroups":[""],"apiVersions":["v1"],"resources":["pods"]})";
  EXPECT_EQ(heard(created, "CREATE", pods), "v1/pods");
  EXPECT_EQ(heard(created, "UPDATE", pods), "");
  EXPECT_EQ(heard(created, "CREATE", nodes), "");
  EXPECT_EQ(heard(created, "CREATE", pods, "eviction"), "");
  constexpr std::string_view all =
      R"({"operations":["*"],"apiGroups":["*"],"apiVersions":["*"],"resources":["*"]})";
  EXPECT_EQ(heard(all, "DELETE", nodes), "v1/nodes");
  EXPECT_EQ(heard(all, "UPDATE", nodes, "status"), "");
  constexpr std::string_view below =
      R"({"operations":["*"],"apiGroups":["*"],"apiVersions":["*"],"resources":["*/status"],
          "scope":"Cluster"})";
  EXPECT_EQ(heard(below, "UPDATE", nodes, "status"), "v1/nodes");
  EXPECT_EQ(heard(below, "UPDATE", pods, "status"), "");
}

TEST(WebhookRules, find_the_same_objects_by_another_version) {
  const Resource& scaler = row_of("autoscaling", "v2", "horizontalpodautoscalers");
  constexpr std::string_view old =
      R"({"operations":["*"],"apiGroups":["autoscaling"],"apiVersions":["v1"],"resources":["*"]})";
  EXPECT_EQ(heard(old, "CREATE", scaler), "autoscaling/v1/horizontalpodautoscalers");
  EXPECT_EQ(heard(old, "CREATE", scaler, {}, "Exact"), "");
}

Hook hook_of(Hook::Kind kind, std::string_view version = "v1") {
  json::Value webhook = {{"name", "a.b.c"}};
  json::set(webhook, {"admissionReviewVersions"}, json::Array{"v9", json::String(version)});
  return {kind, "x", webhook};
}

/// What is wrong with an answer, or how it decides.
std::string outcome(const Hook& hook, std::string_view response, std::string_view version = "v1") {
  const std::string text = std::format(
      R"({{"apiVersion":"admission.k8s.io/{}","kind":"AdmissionReview","response":{}}})", version,
      response);
  auto verdict = read_verdict(hook, text, "7");
  if (!verdict) return verdict.error().message;
  if (!verdict->allowed) return std::string(refusal_of(hook, verdict->status).message());
  return "allowed " + json::serialize(verdict->patch);
}

TEST(WebhookAnswers, are_read_as_upstream_reads_them) {
  const Hook judge = hook_of(Hook::Kind::validating);
  EXPECT_EQ(outcome(judge, R"({"uid":"7","allowed":true})"), "allowed null");
  EXPECT_EQ(outcome(judge, R"({"uid":"7","allowed":false,"status":{"message":"no pets"}})"),
            "admission webhook \"a.b.c\" denied the request: no pets");
  EXPECT_EQ(outcome(judge, R"({"uid":"7"})"),
            "admission webhook \"a.b.c\" denied the request without explanation");
  EXPECT_EQ(outcome(judge, R"({"uid":"8","allowed":true})"),
            "expected response.uid=\"7\", got \"8\"");
  EXPECT_EQ(outcome(judge, "null"), "webhook response was absent");
  EXPECT_EQ(outcome(judge, R"({"uid":"7","allowed":true,"patch":"W10="})"),
            "validating webhook may not return response.patch");
  const Hook changer = hook_of(Hook::Kind::mutating);
  EXPECT_EQ(outcome(changer, R"({"uid":"7","allowed":true,"patch":"W10="})"),
            "webhook returned response.patch but not response.patchType");
  EXPECT_EQ(
      outcome(changer, R"({"uid":"7","allowed":true,"patch":"W10=","patchType":"JSONPatch"})"),
      "allowed []");
  const Hook before = hook_of(Hook::Kind::mutating, "v1beta1");
  EXPECT_EQ(outcome(before, R"({"allowed":true,"patch":"W10="})", "v1beta1"), "allowed []");
  EXPECT_EQ(outcome(before, R"({"allowed":true})", "v1"), "allowed null") << "it may say less";
  EXPECT_EQ(outcome(judge, R"({"uid":"7","allowed":true})", "v1beta1"),
            "expected webhook response of admission.k8s.io/v1, Kind=AdmissionReview, got "
            "admission.k8s.io/v1beta1, Kind=AdmissionReview");
}

class Webhooks : public test::ApiServerTest {
 protected:
  /// It cannot be asked: nobody vouches for it.
  void configure(std::string_view kind, std::string_view extra) {
    const std::string plural =
        kind == "Mutating" ? "mutatingwebhookconfigurations" : "validatingwebhookconfigurations";
    const test::Answer made =
        post("/apis/admissionregistration.k8s.io/v1/" + plural,
             std::format(R"({{"metadata":{{"name":"x"}},"webhooks":[{{"name":"a.b.c",
                              "admissionReviewVersions":["v1"],"sideEffects":"None",
                              "clientConfig":{{"service":{{"namespace":"n","name":"s"}}}},
                              "rules":[{{"operations":["*"],"apiGroups":["*"],"apiVersions":["*"],
                                         "resources":["*/*"]}}]{}}}]}})",
                         extra));
    ASSERT_EQ(made.code, 201) << made.text;
    settle();
  }
  test::Answer create(std::string_view name, std::string_view labels = "{}") {
    return post("/api/v1/namespaces/default/configmaps",
                std::format(R"({{"metadata":{{"name":"{}","labels":{}}}}})", name, labels));
  }
};

TEST_F(Webhooks, that_fail_refuse_writes_unless_they_are_to_be_ignored) {
  ASSERT_EQ(create("before").code, 201);
  configure("Validating", "");
  const test::Answer refused = create("a");
  EXPECT_EQ(refused.code, 500);
  EXPECT_EQ(refused.reason(), "InternalError");
  EXPECT_TRUE(refused.message().starts_with(
      "Internal error occurred: failed calling webhook \"a.b.c\": failed to call webhook: Post "
      "\"https://s.n.svc:443/?timeout=10s\": "))
      << refused.message();
  EXPECT_EQ(remove("/api/v1/namespaces/default/configmaps/before").code, 500);
  // Whoever has locked himself out can leave again.
  const std::string own = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/x";
  EXPECT_EQ(patch(own, "json-patch",
                  R"([{"op":"add","path":"/webhooks/0/failurePolicy","value":"Ignore"}])")
                .code,
            200);
  settle();
  EXPECT_EQ(create("a").code, 201);
  EXPECT_EQ(remove(own).code, 200);
}

TEST_F(Webhooks, are_asked_about_what_their_selectors_say) {
  configure("Mutating", R"(,"objectSelector":{"matchLabels":{"guarded":"yes"}})");
  EXPECT_EQ(create("a").code, 201);
  EXPECT_EQ(create("b", R"({"guarded":"yes"})").code, 500);
  EXPECT_EQ(patch("/api/v1/namespaces/default/configmaps/a", "merge-patch",
                  R"({"metadata":{"labels":{"guarded":"yes"}}})")
                .code,
            500);
}

TEST_F(Webhooks, are_asked_when_their_conditions_hold) {
  configure("Validating",
            R"(,"matchConditions":[{"name":"c","expression":"object.metadata.name != )"
            R"x('a' && (object.metadata.name == 'b' || object.data.x == 'y')"}])x");
  EXPECT_EQ(create("a").code, 201);
  EXPECT_EQ(create("b").code, 500);
  const test::Answer unknown = create("c");
  EXPECT_EQ(unknown.code, 403) << "nobody can tell";
  EXPECT_TRUE(unknown.message().ends_with("no such key: data")) << unknown.message();
}

TEST_F(Webhooks, have_conditions_that_ask_the_authorizer) {
  configure("Validating",
            R"(,"matchConditions":[{"name":"c","expression":"(object.metadata.name == 'a' ? )"
            R"(authorizer : authorizer.serviceAccount('default', 'x')).path('/metrics'))"
            R"x(.check('get').allowed()"}])x");
  EXPECT_EQ(create("a").code, 500) << "the webhook is called, and nobody answers";
  EXPECT_EQ(create("b").code, 201);
}

TEST_F(Webhooks, leave_other_namespaces_alone) {
  configure("Validating", R"(,"namespaceSelector":{"matchLabels":{"guarded":"yes"}})");
  EXPECT_EQ(create("a").code, 201);
  EXPECT_EQ(
      post("/api/v1/namespaces", R"({"metadata":{"name":"n","labels":{"guarded":"yes"}}})").code,
      500);
}

TEST_F(Webhooks, that_fail_do_not_stop_reviews) {
  configure("Validating", "");
  ASSERT_EQ(create("a").code, 500);
  EXPECT_EQ(post("/apis/authentication.k8s.io/v1/selfsubjectreviews", "{}").code, 201);
  EXPECT_EQ(post("/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
                 R"({"spec":{"resourceAttributes":{"verb":"get","resource":"pods"}}})")
                .code,
            201);
}

}  // namespace
}  // namespace tripod::apiserver::admission
