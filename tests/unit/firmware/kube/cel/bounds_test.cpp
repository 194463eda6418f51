// Expressions whose work would be a power or a product of their size end at a counted limit.

#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/cel/rules/devices.h"
#include "firmware/kube/cel/rules/policies.h"
#include "firmware/kube/cel/rules/rules.h"

namespace tripod::kube::cel {
namespace {

constexpr std::uint64_t cost_max = 1'000'000;
constexpr std::uint64_t steps_max = 200'000;  // keeps the tests quick

std::string repeated(std::string_view text, int count) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

/// The error of compiling, evaluating or converting it; else its JSON.
std::string outcome_of(std::string_view text, const json::Value& self = {},
                       const Schema* schema = nullptr) {
  const Declaration declared[] = {{.name = "self", .schema = schema}};
  Budget of_compiling(5 * steps_max);
  const auto program = Program::compile(text, declared, false, &of_compiling);
  if (!program) return program.error();
  Budget budget(steps_max);
  Run run(cost_max, &budget);
  const Variable variables[] = {{"self", of_json(run, self, schema)}};
  const Value value = evaluate(**program, variables, run);
  if (value.is_error()) return to_string(value);
  const json::Value made = to_json(run, value);
  return run.is_over() ? std::string(cancelled) : json::serialize(made);
}

TEST(Bounds, a_type_that_doubles_is_refused) {
  for (const std::string& text :
       {"[1]" + repeated(".map(x,{x:x})", 30) + "==[]",
        "[1]" + repeated(".map(x,{x:x})", 30) + "+1", "[[]]" + repeated(".map(x,{x:[x]})", 40),
        "{1:1}" + repeated(".transformMapEntry(k,v,{{k:v}:{v:k}})", 30),
        "optional.of(1)" + repeated(".optMap(x,{x:x})", 30),
        "[1]" + repeated(".map(x,[[[[[[[[[[[[[[[[[[[[x]]]]]]]]]]]]]]]]]]]])", 60)}) {
    const std::string error = outcome_of(text);
    EXPECT_TRUE(error.contains("expression is too complex")) << error;
    EXPECT_LT(error.size(), 8192U);
  }
  EXPECT_EQ(outcome_of("size([1]" + repeated(".map(x,{1:[x]})", 20) + ")"), "1");
}

TEST(Bounds, a_type_that_doubles_through_type_variables_is_refused) {
  std::string text = "true";
  for (int i = 0; i < 40; ++i) text += std::format("&&v{0}=={{v{1}:v{1}}}", i, i + 1);
  for (int i = 0; i <= 40; ++i) text = std::format("[].all(v{},{})", i, text);
  EXPECT_TRUE(outcome_of(text).contains("too ")) << outcome_of(text);
}

TEST(Bounds, error_texts_stay_short) {
  const std::string wide = "[1]" + repeated(".map(x,{x:x})", 7);
  EXPECT_LT(outcome_of(wide + ".all(x," + repeated("x+1&&", 500) + "true)").size(), 20'000U);
  EXPECT_LT(outcome_of(wide + ".all(x,size(" + repeated("x,", 500) + "x))").size(), 20'000U);
  EXPECT_LT(outcome_of("{'a':1}[self]", json::String(100'000, 'x')).size(), 4096U);
}

TEST(Bounds, values_that_share_their_parts_are_not_expanded) {
  const std::string tree = "[dyn(1)]" + repeated(".map(x,dyn([x,x]))", 60);
  EXPECT_EQ(outcome_of("size(" + tree + ")"), "1");
  for (const std::string& text : {tree, tree + "==" + tree, "'%s'.format([" + tree + "])",
                                  tree + ".flatten(99)", tree + ".indexOf(1)"})
    EXPECT_EQ(outcome_of(text), cancelled) << text.substr(text.size() - 20);
  EXPECT_EQ(outcome_of("lists.range(500).map(x,self)", json::String(100'000, 'x')), cancelled);
}

TEST(Bounds, values_nest_no_deeper_than_functions_can_recurse) {
  const std::string step = ".map(x,dyn([[[[[[[[[[x]]]]]]]]]]))";
  EXPECT_EQ(outcome_of("size([dyn(1)]" + repeated(step, 20) + ")"), "1");
  EXPECT_EQ(outcome_of("size([dyn(1)]" + repeated(step, 30) + ")"), cancelled);
}

TEST(Bounds, long_arguments_count_where_kubernetes_charges_nothing) {
  const json::Value text = json::String(50'000, '1');
  for (std::string_view body :
       {"size(self)>0", "self!=''", "self.startsWith('')", "self.charAt(9)!=''", "!isURL(self)",
        "optional.of(self)!=optional.of('')"})
    EXPECT_EQ(outcome_of(std::format("lists.range(200).all(i,{})", body), text), cancelled) << body;
  const json::Value keyed = json::Object{{"key", text}};
  EXPECT_EQ(outcome_of("lists.range(200).all(i,!(self.key in self))", keyed), cancelled);
  for (std::string_view use : {"l.map(x,'')].all(l,l0.all(i,l.join()==''",
                               "l.map(x,optional.none())].all(l,l0.all(i,l.unwrapOpt()==[]"}) {
    EXPECT_EQ(outcome_of(std::format("[lists.range(600)].all(l0,[l0].all(l,[{}))))", use)),
              cancelled)
        << use;
  }
}

TEST(Bounds, equal_sets_are_compared_in_one_pass) {
  const structural::Tree schema(*json::parse(
      R"({"type":"array","x-kubernetes-list-type":"set","items":{"type":"integer"}})"));
  json::Array numbers;
  for (int i = 0; i < 20'000; ++i) numbers.push_back(i);
  EXPECT_EQ(outcome_of("self == self", numbers, &schema.root()), "true");
  EXPECT_EQ(outcome_of("self == self.reverse()", numbers, &schema.root()), cancelled);
}

TEST(Bounds, the_estimate_does_not_multiply_repeated_required_fields) {
  std::string text = R"({"type":"integer"})";
  for (int i = 0; i < 25; ++i) {
    text = std::format(
        R"({{"type":"object","required":["a","a","a","a"],"properties":{{"a":{}}}}})", text);
  }
  const structural::Tree schema(*json::parse(text));
  const Declaration declared[] = {{.name = "self", .schema = &schema.root()}};
  const auto program = Program::compile("self.a == self.a", declared);
  ASSERT_TRUE(program.has_value());
  EXPECT_EQ((*program)->cost_max(), 4U);
}

TEST(Bounds, the_expressions_of_one_object_share_a_budget_for_compiling) {
  json::Array validations;
  for (int i = 0; i < 50; ++i) {
    validations.push_back(
        json::Object{{"expression", std::format("'a'.matches('{}[ab]{{1,900}}')", i)}});
  }
  FieldErrors errors;
  Budget budget(steps_max);
  check_policy(json::Object{{"validations", validations}}, "spec", errors, budget);
  ASSERT_EQ(errors.size(), 1U);
  EXPECT_TRUE(errors[0].detail.ends_with("take too many steps to compile")) << errors[0].detail;
}

TEST(Bounds, a_device_selector_has_few_steps) {
  const std::string tree = "[dyn(1)]" + repeated(".map(x,dyn([x,x]))", 60);
  const auto selector = DeviceSelector::compile(tree + "==" + tree);
  ASSERT_TRUE(selector.has_value());
  std::uint64_t steps = 0;
  EXPECT_EQ((*selector)->selects("d", json::Object(), &steps).error_or(""), cancelled);
  EXPECT_GT(steps, DeviceSelector::selection_steps_max);
  EXPECT_LT(steps, DeviceSelector::selection_steps_max + 1000);
}

/// What `count` such rules of a list's elements say of 2000 elements.
FieldErrors errors_of(const json::Object& rule, std::size_t count) {
  const json::Value source = json::Object{
      {"type", "array"},
      {"items",
       json::Object{{"type", "integer"}, {"x-kubernetes-validations", json::Array(count, rule)}}}};
  const structural::Tree schema(source);
  FieldErrors errors;
  Budget budget(steps_max);
  RuleTree::compile(source, schema.root())->check(json::Array(2000, 1), nullptr, errors, budget);
  return errors;
}

TEST(Bounds, rules_times_values_are_limited) {
  EXPECT_TRUE(errors_of({{"rule", "true"}}, 2).empty());
  EXPECT_EQ(errors_of({{"rule", "true"}}, 100).size(), 1U) << "such a rule costs nothing";
  const std::string square = std::format("'{0}'.replace('', '{0}') != ''", std::string(100, 'a'));
  EXPECT_EQ(errors_of({{"rule", square}}, 1).size(), 1U) << "it makes more than it costs";
  EXPECT_EQ(errors_of({{"rule", "false"}}, 2).size(), 256U);
  EXPECT_LT(errors_of({{"rule", "false"}, {"message", json::String(100'000, 'x')}}, 1).size(), 12U);
}

TEST(Bounds, a_stored_rule_that_no_longer_compiles_lets_finalizers_go) {
  const json::Value source = *json::parse(
      R"x({"type":"object","x-kubernetes-validations":[{"rule":"'a'.matches('(a{100}){100}')"}]})x");
  const structural::Tree schema(source);
  const auto tree = RuleTree::compile(source, schema.root());
  const json::Value old = *json::parse(R"({"metadata":{"finalizers":["a/b"]},"spec":1})");
  FieldErrors errors;
  tree->check(*json::parse(R"({"metadata":{},"spec":1})"), &old, errors);
  EXPECT_EQ(join(errors), "");
  tree->check(*json::parse(R"({"metadata":{},"spec":2})"), &old, errors);
  EXPECT_TRUE(join(errors).contains("rule compile error")) << join(errors);
}

}  // namespace
}  // namespace tripod::kube::cel
