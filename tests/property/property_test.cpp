// The quick part of the property test: a few small cases. property_sim runs many and large ones.

#include <gtest/gtest.h>

#include "platform/base/check.h"
#include "platform/json/items.h"
#include "tests/property/run_case.h"

namespace tripod::property {
namespace {

class PropertyTest : public testing::Test {
 protected:
  Limits limits_of(const Case& subject) const {
    return limits_for(*json::find(generator_.data(), "bounds"), subject.size);
  }
  Outcome expect_bounded(const Case& subject) const {
    return run_case(generator_.data(), subject, limits_of(subject), [&](const std::string& why) {
      ADD_FAILURE() << subject.description << ": " << why;
    });
  }
  Case case_of(std::string_view text, std::size_t bytes_max) const {
    auto subject = generator_.from_text(text, {.bytes_max = bytes_max});
    CHECK(subject.has_value(), subject.error().message);
    return std::move(*subject);
  }

  const Generator generator_ = Generator::open("tests/property/objects.json").value();
};

TEST_F(PropertyTest, seeds_stay_within_the_bounds) {
  for (std::uint64_t seed = 1; seed <= 6; ++seed) {
    SCOPED_TRACE(std::format("property_sim --bytes 8000 {}", seed));
    expect_bounded(generator_.from_seed(seed, {.bytes_max = 8000}));
  }
}

TEST_F(PropertyTest, a_deployment_reaches_every_stage) {
  const Outcome outcome = expect_bounded(case_of("Deployment:spec.replicas", 1000));
  EXPECT_EQ(outcome.refusals, std::vector<std::string>());
  EXPECT_EQ(outcome.pods, 5U);  // the quota
  for (const char* stage :
       {"create/apiserver", "create/controllers", "create/scheduler", "kubelet/container",
        "network/rules", "apply/apiserver", "delete/controllers"}) {
    ASSERT_TRUE(outcome.usages.contains(stage)) << stage;
    EXPECT_GT(outcome.usages.at(stage).turn.allocations, 0) << stage;
  }
}

TEST_F(PropertyTest, fields_are_taken_to_the_limit_of_validation) {
  const auto last = [&](std::string_view text) {
    return json::parse(case_of(text, 4000).objects.back().text).value();
  };
  EXPECT_EQ(
      json::items_of(last("Pod:spec.dnsConfig.searches"), "spec", "dnsConfig", "searches").size(),
      32U);
  EXPECT_EQ(json::get_string(last("Pod:spec.hostname"), "spec", "hostname").size(), 63U);
  EXPECT_EQ(
      json::get_int(last("Pod:spec.securityContext.fsGroup"), "spec", "securityContext", "fsGroup"),
      INT32_MAX);
  EXPECT_GT(json::items_of(last("Pod:spec.tolerations"), "spec", "tolerations").size(), 50U);
}

TEST_F(PropertyTest, a_seed_gives_the_same_case_as_its_description) {
  const Case first = generator_.from_seed(3, {.bytes_max = 2000});
  const Case second = case_of(first.description, 2000);
  EXPECT_TRUE(
      std::ranges::equal(first.objects, second.objects, {}, &CaseObject::text, &CaseObject::text));
}

TEST(Budget, names_the_stage_that_exceeds_a_bound) {
  std::vector<std::string> failures;
  Budget budget(
      {.turn = {.steps = 10'000, .allocations = 100, .peak_bytes = 100'000}, .stage_steps = 20'000},
      [&](const std::string& why) { failures.push_back(why); });
  const json::Value object = json::Object();
  const auto look_up = [&object](int count) {
    for (int i = 0; i < count; ++i) EXPECT_EQ(json::find(object, "key"), nullptr);
  };
  budget.begin_phase("test");
  budget.run_turn("modest", [&] { look_up(9000); });
  budget.run_turn("long", [&] { look_up(11'000); });
  for (int turn = 0; turn < 3; ++turn) budget.run_turn("busy", [&] { look_up(9000); });
  budget.run_turn("many", [] { const json::Array list(200, json::Array(1)); });
  budget.run_turn("large", [] { const json::String text(200'000, 'a'); });
  EXPECT_EQ(failures,
            (std::vector<std::string>{"stage test/long: more than 10000 steps in one turn",
                                      "stage test/busy: more than 20000 steps in all turns",
                                      "stage test/many: more than 100 allocations in one turn",
                                      "stage test/large: more than 100000 bytes of memory"}));
}

}  // namespace
}  // namespace tripod::property
