// x-kubernetes-validations: what definitions may say, and what objects must be.

#include "firmware/kube/cel/rules/rules.h"

#include <gtest/gtest.h>

#include <format>

namespace tripod::kube::cel {
namespace {

json::Value parsed(std::string_view text) {
  auto value = json::parse(text);
  EXPECT_TRUE(value.has_value()) << text;
  return value ? *value : json::Value();
}

/// The schema of a kind whose spec has these rules.
json::Value schema_with(std::string_view rules) {
  return parsed(std::format(
      R"({{"type":"object","properties":{{"spec":{{"type":"object","x-kubernetes-validations":[{}],)"
      R"("properties":{{"min":{{"type":"integer"}},"max":{{"type":"integer"}},)"
      R"("name":{{"type":"string"}},"end-port":{{"type":"integer"}},"since":{{"type":"string",)"
      R"("format":"date-time"}},"any":{{"x-kubernetes-int-or-string":true}},)"
      R"("labels":{{"type":"object","additionalProperties":{{"type":"string"}}}},)"
      R"("ports":{{"type":"array","x-kubernetes-list-type":"map",)"
      R"("x-kubernetes-list-map-keys":["name"],"items":{{"type":"object","required":["name"],)"
      R"("properties":{{"name":{{"type":"string"}},"port":{{"type":"integer",)"
      R"("x-kubernetes-validations":[{{"rule":"self >= oldSelf","message":"only up"}}]}}}}}}}}}}}}}}}})",
      rules));
}

std::string refused(std::string_view rules, std::string_view spec, std::string_view old = {}) {
  const json::Value source = schema_with(rules);
  const structural::Tree schema(source);
  const auto tree = RuleTree::compile(source, schema.root());
  const auto object = [](std::string_view text) {
    json::Value value = json::Object();
    json::set(value, {"spec"}, parsed(text));
    return value;
  };
  const json::Value before = old.empty() ? json::Value() : object(old);
  FieldErrors errors;
  tree->check(object(spec), old.empty() ? nullptr : &before, errors);
  return errors.empty() ? "" : join(errors);
}

std::string mistakes(std::string_view rules) {
  const json::Value source = schema_with(rules);
  const structural::Tree schema(source);
  FieldErrors errors;
  check_rules(source, schema.root(), "schema", true, errors);
  return errors.empty() ? "" : join(errors);
}

TEST(Rules, name_fields_by_reserved_words_with_or_without_escapes) {
  for (std::string_view word :
       {"as", "break", "const", "continue", "else", "for", "function", "if", "import", "let",
        "loop", "package", "namespace", "return", "var", "void", "while"}) {
    const json::Value source = parsed(std::format(
        R"({{"type":"object","properties":{{"{0}":{{"type":"string","maxLength":9}}}},)"
        R"("x-kubernetes-validations":[{{"message":"no x","rule":"!has(self.{0}) || self.{0} != 'x'"}},)"
        R"x({{"rule":"self.?{0}.hasValue() && self.{0} == self.__{0}__ && self.{0}.contains(self.{0})"}}]}})x",
        word));
    const structural::Tree schema(source);
    FieldErrors errors;
    check_rules(source, schema.root(), "schema", true, errors);
    const auto tree = RuleTree::compile(source, schema.root());
    tree->check(json::Object{{word, "y"}}, nullptr, errors);
    EXPECT_EQ(join(errors), "") << word;
    tree->check(json::Object{{word, "x"}}, nullptr, errors);
    EXPECT_EQ(join(errors), "<nil>: Invalid value: no x") << word;
  }
}

TEST(Rules, judge_objects) {
  constexpr std::string_view rule = R"({"rule":"self.min <= self.max"})";
  EXPECT_EQ(refused(rule, R"({"min":1,"max":2})"), "");
  EXPECT_EQ(refused(rule, R"({"min":3,"max":2})"),
            "spec: Invalid value: failed rule: self.min <= self.max");
  EXPECT_EQ(
      refused(rule, R"({"min":3})"),
      R"(spec: Invalid value: "object": no such key: max evaluating rule: self.min <= self.max)");
}

TEST(Rules, say_what_is_wrong_in_their_own_words) {
  EXPECT_EQ(refused(R"({"rule":"self.min > 0","message":" too small "})", R"({"min":0})"),
            "spec: Invalid value: too small");
  EXPECT_EQ(refused(R"({"rule":"self.min > 0","message":"too small","messageExpression":)"
                    R"x("'min is ' + string(self.min)"})x",
                    R"({"min":0})"),
            "spec: Invalid value: min is 0");
  EXPECT_EQ(refused(R"({"rule":"self.min > 0","message":"too small","messageExpression":)"
                    R"x("string(1 / self.min)"})x",
                    R"({"min":0})"),
            "spec: Invalid value: too small");
  EXPECT_EQ(refused(R"({"rule":"self.min > 0","reason":"FieldValueForbidden","fieldPath":".min",)"
                    R"("message":"no"})",
                    R"({"min":0})"),
            "spec.min: Forbidden: no");
  EXPECT_EQ(
      refused(R"x({"rule":"has(self.name)","reason":"FieldValueRequired","fieldPath":".name",)x"
              R"("message":"say it"})",
              R"({"min":0})"),
      "spec.name: Required value: say it");
}

TEST(Rules, compare_with_what_was_there) {
  constexpr std::string_view constant = R"({"rule":"self.name == oldSelf.name","message":"fixed"})";
  EXPECT_EQ(refused(constant, R"({"name":"a"})"), "") << "nothing was there";
  EXPECT_EQ(refused(constant, R"({"name":"a","min":1})", R"({"name":"a"})"), "");
  EXPECT_EQ(refused(constant, R"({"name":"b"})", R"({"name":"a"})"), "spec: Invalid value: fixed");
  constexpr std::string_view optional =
      R"({"rule":"oldSelf.hasValue() || self.min == 0","optionalOldSelf":true,"message":"from 0"})";
  EXPECT_EQ(refused(optional, R"({"min":1})"), "spec: Invalid value: from 0");
  EXPECT_EQ(refused(optional, R"({"min":1})", R"({"min":0})"), "");
  EXPECT_EQ(
      refused(R"({"rule":"true"})", R"({"ports":[{"name":"b","port":5},{"name":"a","port":1}]})",
              R"({"ports":[{"name":"a","port":2},{"name":"b","port":5}]})"),
      "spec.ports[1].port: Invalid value: 1: only up");
}

TEST(Rules, leave_alone_what_did_not_change) {
  constexpr std::string_view rule = R"({"rule":"self.min > 0"})";
  EXPECT_EQ(refused(rule, R"({"min":0})", R"({"min":0})"), "");
  EXPECT_NE(refused(rule, R"({"min":0,"max":1})", R"({"min":0})"), "");
}

TEST(Rules, see_values_as_the_schema_has_them) {
  constexpr std::string_view spec =
      R"({"end-port":1,"since":"2026-01-02T03:04:05Z","any":"x","labels":{"a":"b"},"ports":[]})";
  for (std::string_view rule :
       {"self.end__dash__port == 1", "self.since.getFullYear() == 2026", "self.any == 'x'",
        "self.labels['a'] == 'b'", "self.labels.all(k, self.labels[k].size() == 1)",
        "!has(self.name)", "self.?name.orValue('none') == 'none'", "size(self.ports) == 0"}) {
    EXPECT_EQ(mistakes(std::format(R"({{"rule":"{}"}})", rule)), "") << rule;
    EXPECT_EQ(refused(std::format(R"({{"rule":"{}"}})", rule), spec), "") << rule;
  }
}

TEST(Definitions, are_refused_when_their_rules_make_no_sense) {
  const std::string place = "schema.properties[spec].x-kubernetes-validations[0]";
  EXPECT_EQ(mistakes(R"({"rule":"self.min <= self.max"})"), "");
  EXPECT_EQ(mistakes(R"({"rule":"self.mn > 0"})"),
            place +
                R"(.rule: Invalid value: {"Rule":"self.mn > 0","Message":"",)"
                R"("MessageExpression":"","Reason":null,"FieldPath":"","OptionalOldSelf":null}: )"
                "compilation failed: ERROR: <input>:1:5: undefined field 'mn'\n | self.mn > 0\n "
                "| ....^");
  EXPECT_TRUE(
      mistakes(R"({"rule":"self.min"})").ends_with("cel expression must evaluate to a bool"));
  EXPECT_TRUE(mistakes(R"({"rule":"true","messageExpression":"1"})")
                  .ends_with("messageExpression must evaluate to a string"));
  EXPECT_EQ(mistakes(R"({"rule":"true","fieldPath":".nothing"})"),
            place + R"(.fieldPath: Invalid value: ".nothing": must be a valid path)");
  EXPECT_EQ(mistakes(R"({"rule":"true","reason":"Why"})").substr(place.size(), 35),
            R"(.reason: Unsupported value: "Why": )");
  EXPECT_EQ(mistakes(R"({"rule":"true","optionalOldSelf":true})"),
            place +
                ".optionalOldSelf: Invalid value: true: may not be set if oldSelf is not used in "
                "rule");
  EXPECT_EQ(mistakes(R"({"rule":"true\n"})"), "");
  EXPECT_TRUE(mistakes(R"({"rule":"true ||\ntrue"})").contains("message must be specified"));
}

TEST(Definitions, are_refused_when_their_rules_may_cost_too_much) {
  const json::Value source =
      parsed(R"x({"type":"object","properties":{"x":{"type":"array","items":{"type":"array",)x"
             R"x("items":{"type":"string"},"x-kubernetes-validations":[)x"
             R"x({"rule":"self.all(s, s == 'string constant')"}]}}}})x");
  const structural::Tree schema(source);
  FieldErrors errors;
  check_rules(source, schema.root(), "schema", true, errors);
  ASSERT_EQ(errors.size(), 3U);
  EXPECT_EQ(
      errors[0].to_string(),
      "schema.properties[x].items.x-kubernetes-validations[0].rule: Forbidden: estimated rule "
      "cost exceeds budget by factor of more than 100x (try simplifying the rule, or adding "
      "maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)");
  EXPECT_EQ(errors[2].field, "schema");
  EXPECT_TRUE(mistakes(R"x({"rule":"self.ports.all(p, self.ports.exists(q, p == q))"})x")
                  .contains("estimated rule cost exceeds budget"));
}

TEST(Rules, report_the_reason_that_they_name) {
  const auto refusal_for = [](std::string_view reason) {
    return refused(std::format(R"({{"rule":"false","reason":"{}"}})", reason), "{}");
  };
  EXPECT_TRUE(refusal_for("FieldValueDuplicate").starts_with("spec: Duplicate value"));
  EXPECT_TRUE(refusal_for("FieldValueInvalid").starts_with("spec: Invalid value"));
}

}  // namespace
}  // namespace tripod::kube::cel
