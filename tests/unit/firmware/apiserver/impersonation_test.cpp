// Acting as somebody else, for all requests or only for some.

#include "firmware/apiserver/auth/impersonation.h"

#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

/// "verb resource/name" of each check, by mode.
std::vector<std::string> checks_for(const apiserver::Caller& requester, http::Headers headers) {
  const auto wanted = apiserver::impersonated(headers).value().value();
  const auto request = apiserver::parse_request("GET", "/api/v1/pods", {}).value();
  std::vector<std::string> modes;
  for (const auto& mode : apiserver::impersonation_modes(requester, wanted, headers, request)) {
    std::string& text = modes.emplace_back();
    for (const auto& check : mode.checks)
      text += std::format("{}{} {}/{}", text.empty() ? "" : ", ", check.verb, check.resource,
                          check.name);
  }
  return modes;
}

using ModeTexts = std::vector<std::string>;

TEST(ImpersonationModes, of_a_node_depend_on_where_the_requester_runs) {
  const apiserver::Caller agent{.user = "system:serviceaccount:a:agent",
                                .extra = {{"authentication.kubernetes.io/node-name", {"one"}}}};
  EXPECT_EQ(
      checks_for(agent, {{"impersonate-user", "system:node:one"}}),
      (ModeTexts{"impersonate-on:associated-node:list pods/, impersonate:associated-node nodes/*",
                 "impersonate-on:arbitrary-node:list pods/, impersonate:arbitrary-node nodes/one",
                 "impersonate users/system:node:one"}));
  EXPECT_EQ(checks_for(agent, {{"impersonate-user", "system:node:two"}}).size(), 2U);
}

TEST(ImpersonationModes, are_never_constrained_for_more_rights_than_a_name_gives) {
  const apiserver::Caller alice{.user = "alice"};
  const auto count = [&](const char* user, const char* header, const char* value) {
    return checks_for(alice, {{"impersonate-user", user}, {header, value}}).size();
  };
  EXPECT_EQ(count("bob", "impersonate-group", "team"), 2U);
  EXPECT_EQ(count("bob", "impersonate-extra-example.com%2fscope", "a"), 2U);
  EXPECT_EQ(count("bob", "impersonate-group", "system:masters"), 1U);
  EXPECT_EQ(count("bob", "impersonate-extra-scope", "a"), 1U);
  EXPECT_EQ(count("system:node:one", "impersonate-group", "team"), 1U);
  EXPECT_EQ(count("system:serviceaccount:a:b", "impersonate-uid", "7"), 1U);
}

TEST_F(ApiServerTest, a_constrained_impersonation_holds_for_one_user_and_one_verb) {
  const auto grant = [&](std::string_view user, std::string_view rules) {
    const std::string path = "/apis/rbac.authorization.k8s.io/v1/";
    ASSERT_EQ(post(path + "clusterroles",
                   std::format(R"({{"metadata":{{"name":"{}"}},"rules":[{}]}})", user, rules))
                  .code,
              201);
    ASSERT_EQ(post(path + "clusterrolebindings",
                   std::format(R"({{"metadata":{{"name":"{0}"}},"roleRef":{{"kind":"ClusterRole",)"
                               R"("name":"{0}"}},"subjects":[{{"kind":"User","name":"{0}"}}]}})",
                               user))
                  .code,
              201);
  };
  for (const char* user : {"bob", "carol"})
    grant(user, R"({"apiGroups":[""],"resources":["pods","secrets"],"verbs":["list","get"]})");
  grant("agent", R"({"apiGroups":["authentication.k8s.io"],"resources":["users"],
                     "resourceNames":["bob"],"verbs":["impersonate:user-info"]},
                    {"apiGroups":[""],"resources":["pods","nodes"],
                     "verbs":["impersonate-on:user-info:list"]})");
  settle();
  http::InProcessTransport agent(loop_, server_, "agent", {});
  const auto code = [&](const char* user, const char* path) {
    return send_as(agent, {.path = path, .as = user}).code;
  };
  EXPECT_EQ(code("bob", "/api/v1/pods"), 200);
  EXPECT_EQ(code("carol", "/api/v1/pods"), 403);
  EXPECT_EQ(code("bob", "/api/v1/secrets"), 403);
  EXPECT_EQ(code("bob", "/api/v1/namespaces/default/pods/a"), 403);
  EXPECT_EQ(code("bob", "/api/v1/nodes"), 403) << "bob himself may not";
  run(agent.drain());
}

}  // namespace
}  // namespace tripod::test
