#include "firmware/controllers/admission/policy_types.h"

#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

json::Value policy(std::string_view validations) {
  return *json::parse(std::format(R"({{"metadata":{{"name":"p","generation":2}},"spec":{{
    "matchConstraints":{{"resourceRules":[{{"apiGroups":["apps"],"apiVersions":["v1"],
      "operations":["*"],"resources":["deployments","deployments/scale","statefulsets"]}}]}},
    "validations":{}}},"status":{{"observedGeneration":1}}}})",
                                  validations));
}

TEST(PolicyTypes, are_compared_with_each_kind) {
  const Decision decision = check_types(
      policy(R"([{"expression":"object.spec.replicas > 1"},{"expression":"object.spec.paused",)"
             R"("messageExpression":"object.metadata.name + 1"}])"));
  ASSERT_EQ(decision.writes.size(), 1U);
  const json::Value& status = *json::find(decision.writes[0].body, "status");
  EXPECT_EQ(json::get_int(status, "observedGeneration"), 2);
  const json::Array& warnings = *json::get_array(status, "typeChecking", "expressionWarnings");
  ASSERT_EQ(warnings.size(), 2U) << json::serialize(status);
  EXPECT_EQ(json::get_string(warnings[0], "fieldRef"), "spec.validations[1].expression");
  EXPECT_EQ(json::get_string(warnings[0], "warning"),
            "apps/v1, Kind=StatefulSet: ERROR: <input>:1:12: undefined field 'paused'\n"
            " | object.spec.paused\n | ...........^\n");
  EXPECT_EQ(json::get_string(warnings[1], "fieldRef"), "spec.validations[1].messageExpression");
  const std::string_view both = json::get_string(warnings[1], "warning");
  EXPECT_TRUE(both.starts_with("apps/v1, Kind=Deployment: ERROR: <input>:1:22: found no")) << both;
  EXPECT_TRUE(both.contains("\n\napps/v1, Kind=StatefulSet: ")) << both;
}

TEST(PolicyTypes, give_no_more_warnings_than_a_status_can_hold) {
  const json::Object wrong{{"expression", "object." + std::string(1000, 'x')}};
  const Decision decision = check_types(policy(json::serialize(json::Array(200, wrong))));
  ASSERT_EQ(decision.writes.size(), 1U);
  const std::size_t bytes = json::serialize(*json::find(decision.writes[0].body, "status")).size();
  EXPECT_GT(bytes, 100'000U);
  EXPECT_LT(bytes, 150'000U);
}

TEST(PolicyTypes, are_left_alone_until_the_policy_changes) {
  json::Value seen = policy("[]");
  json::set(seen, {"status", "observedGeneration"}, 2);
  EXPECT_TRUE(check_types(seen).writes.empty());
}

}  // namespace
}  // namespace tripod::controllers
