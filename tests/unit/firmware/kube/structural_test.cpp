// Schemas of custom kinds: which are refused, and what they make of objects.

#include <gtest/gtest.h>

#include "firmware/kube/structural/definition.h"
#include "firmware/kube/structural/shape.h"
#include "firmware/kube/structural/values.h"
#include "firmware/kube/validation/resources.h"
#include "firmware/kube/values/json_path.h"

namespace tripod::kube::structural {
namespace {

json::Value parsed(std::string_view text) {
  auto value = json::parse(text);
  EXPECT_TRUE(value.has_value()) << text;
  return value ? std::move(*value) : json::Value();
}

std::string refusal(std::string_view schema) {
  FieldErrors errors;
  check_definition(parsed(schema), "schema", false, validation::check_resources, errors);
  return join(errors);
}

/// A root that has `schema` as its member "a".
std::string around(std::string_view schema) {
  return std::format(R"({{"type":"object","properties":{{"a":{}}}}})", schema);
}

std::string values_refused(std::string_view schema, std::string_view value,
                           std::string_view old = {}) {
  const Tree tree(parsed(around(schema)));
  FieldErrors errors;
  const json::Value object = parsed(std::format(R"({{"a":{}}})", value));
  const json::Value before =
      old.empty() ? json::Value() : parsed(std::format(R"({{"a":{}}})", old));
  const json::Value* stored = old.empty() ? nullptr : &before;
  check_values(tree.root(), object, stored, {}, errors);
  check_lists(tree.root(), object, stored, errors);
  return join(errors);
}

std::string shaped(std::string_view schema, std::string_view object,
                   std::vector<std::string>* unknown = nullptr) {
  const Tree tree(parsed(schema));
  json::Value value = parsed(object);
  EXPECT_TRUE(prune(tree.root(), value, unknown, [](json::Value&, const json::Trail&) {
                return Result<>();
              }).has_value());
  fill_defaults(tree.root(), value);
  return json::serialize(value);
}

TEST(Tree, keeps_equal_leaves_once) {
  const Tree tree(parsed(R"({"type":"object","properties":{
    "a":{"type":"string","description":"one"},"b":{"type":"string","description":"another"},
    "c":{"type":"string","maxLength":3},"d":{"type":"object"},"e":{"type":"object"}}})"));
  const Schema& root = tree.root();
  EXPECT_EQ(root.find("a"), root.find("b"));
  EXPECT_NE(root.find("a"), root.find("c"));
  EXPECT_NE(root.find("d"), root.find("e"));
}

TEST(Definition, says_of_every_field_where_it_belongs) {
  EXPECT_EQ(refusal(around(R"({"type":"string"})")), "");
  EXPECT_EQ(refusal(R"({"properties":{}})"),
            "schema.type: Required value: must not be empty at the root");
  EXPECT_EQ(refusal(around("{}")),
            "schema.properties[a].type: Required value: must not be empty for specified object "
            "fields");
  EXPECT_EQ(refusal(around(R"({"type":"array"})")),
            "schema.properties[a].items: Required value: must be specified");
  EXPECT_EQ(refusal(around(R"({"type":"text"})")),
            R"(schema.properties[a].type: Unsupported value: "text": supported values: "array", )"
            R"("boolean", "integer", "number", "object", "string")");
  EXPECT_EQ(refusal(R"({"type":"object","anyOf":[{"properties":{"b":{"minimum":1}}}]})"),
            "schema.properties[b]: Required value: because it is defined in "
            "schema.anyOf[0].properties[b]");
  EXPECT_EQ(refusal(around(R"({"type":"string","allOf":[{"type":"string"}]})")),
            "schema.properties[a].allOf[0].type: Forbidden: must be empty to be structural");
  EXPECT_EQ(refusal(around(R"({"x-kubernetes-int-or-string":true,"anyOf":[{"type":"integer"},)"
                           R"({"type":"string"}]})")),
            "");
  EXPECT_EQ(refusal(around(R"({"type":"string","pattern":"(a"})")),
            R"(schema.properties[a].pattern: Invalid value: "(a": must be a valid regular )"
            "expression, but isn't: error parsing regexp: missing closing ): `(a`");
  EXPECT_EQ(refusal(around(R"({"type":"integer","default":"x"})")),
            R"(schema.properties[a].default: Invalid value: "string":  in body must be of type )"
            R"(integer: "string")");
  EXPECT_EQ(refusal(R"({"type":"object","properties":{"metadata":{"type":"object","properties":)"
                    R"({"labels":{"type":"object"}}}}})"),
            "schema.properties[metadata]: Forbidden: must not specify anything other than name and "
            "generateName, but metadata is implicitly specified");
  EXPECT_EQ(refusal(around(R"({"type":"array","x-kubernetes-list-type":"map",)"
                           R"("x-kubernetes-list-map-keys":["n"],"items":{"type":"object",)"
                           R"("properties":{"n":{"type":"string"}}}})")),
            "schema.properties[a].items.properties[n].default: Required value: this property is in "
            "x-kubernetes-list-map-keys, so it must have a default or be a required property");
}

TEST(Shape, loses_what_is_unknown_and_gets_defaults) {
  constexpr std::string_view schema =
      R"({"type":"object","properties":{"spec":{"type":"object","properties":{)"
      R"("size":{"type":"integer","default":3},"note":{"type":"string","nullable":true},)"
      R"("any":{"type":"object","x-kubernetes-preserve-unknown-fields":true,"properties":)"
      R"({"known":{"type":"object","properties":{"x":{"type":"string"}}}}},)"
      R"("parts":{"type":"array","items":{"type":"object","properties":)"
      R"({"name":{"type":"string","default":"none"}}}}}}}})";
  std::vector<std::string> unknown;
  EXPECT_EQ(
      shaped(schema,
             R"({"kind":"Foo","spec":{"size":null,"note":null,"bad":1,)"
             R"("any":{"b":{"c":1},"known":{"x":"y","z":1}},"parts":[{"q":1},{"name":"a"}]}})",
             &unknown),
      R"({"kind":"Foo","spec":{"size":3,"note":null,"any":{"b":{"c":1},"known":{"x":"y"}},)"
      R"("parts":[{"name":"none"},{"name":"a"}]}})");
  EXPECT_EQ(unknown, (std::vector<std::string>{R"(unknown field "spec.bad")",
                                               R"(unknown field "spec.any.known.z")",
                                               R"(unknown field "spec.parts[0].q")"}));
  EXPECT_EQ(shaped(R"({"type":"object","properties":{"m":{"type":"object","additionalProperties":)"
                   R"({"type":"string"}}}})",
                   R"({"m":{"a":"b","c":null}})"),
            R"({"m":{"a":"b"}})");
}

TEST(Values, are_refused_in_the_words_of_kubernetes) {
  EXPECT_EQ(values_refused(R"({"type":"integer"})", R"("x")"),
            R"(a: Invalid value: "string": a in body must be of type integer: "string")");
  EXPECT_EQ(values_refused(R"({"type":"integer"})", "3.0"), "");
  EXPECT_EQ(values_refused(R"({"x-kubernetes-int-or-string":true})", "true"),
            R"(a: Invalid value: "boolean": a in body must be of type integer,string: "boolean")");
  EXPECT_EQ(values_refused(R"({"type":"string","enum":["x","y"]})", R"("z")"),
            R"(a: Unsupported value: "z": supported values: "x", "y")");
  EXPECT_EQ(values_refused(R"({"type":"string","pattern":"^b+$"})", R"("z")"),
            R"(a: Invalid value: "z": a in body should match '^b+$')");
  EXPECT_EQ(values_refused(R"({"type":"string","maxLength":1})", R"("zz")"),
            "a: Too long: may not be more than 1 byte");
  EXPECT_EQ(values_refused(R"({"type":"integer","minimum":1})", "0"),
            "a: Invalid value: 0: a in body should be greater than or equal to 1");
  EXPECT_EQ(values_refused(R"({"type":"integer","maximum":5,"exclusiveMaximum":true})", "5"),
            "a: Invalid value: 5: a in body should be less than 5");
  EXPECT_EQ(values_refused(R"({"type":"number","multipleOf":0.1})", "0.3"), "");
  EXPECT_EQ(values_refused(R"({"type":"object","required":["b"]})", "{}"), "a.b: Required value");
  EXPECT_EQ(
      values_refused(R"({"type":"array","items":{"type":"string"},"maxItems":1})", R"(["x",1])"),
      R"([a[1]: Invalid value: "integer": a[1] in body must be of type string: "integer", )"
      "a: Too many: 2: must have at most 1 item]");
  EXPECT_EQ(values_refused(R"({"type":"array","items":{"type":"string"},)"
                           R"("x-kubernetes-list-type":"set"})",
                           R"(["x","y","x","x"])"),
            R"(a[2]: Duplicate value: "x")");
  EXPECT_EQ(values_refused(R"({"type":"object","properties":{"b":{"type":"string"},)"
                           R"("c":{"type":"string"}},"oneOf":[{"required":["b"]},)"
                           R"({"required":["c"]}]})",
                           R"({"b":"1","c":"2"})"),
            R"(<nil>: Invalid value: "": "a" must validate one and only one schema (oneOf). )"
            "Found 2 valid alternatives");
  EXPECT_EQ(values_refused(R"({"type":"string","not":{"enum":["x"]}})", R"("x")"),
            R"(<nil>: Invalid value: "": "a" must not validate the schema (not))");
}

TEST(Values, have_formats) {
  const auto fits = [](std::string_view format, std::string_view value) {
    return values_refused(std::format(R"({{"type":"string","format":"{}"}})", format),
                          json::serialize(json::Value(json::String(value))))
        .empty();
  };
  EXPECT_TRUE(fits("date-time", "2026-01-02T03:04:05Z"));
  EXPECT_FALSE(fits("date-time", "yesterday"));
  EXPECT_TRUE(fits("date", "2026-02-28"));
  EXPECT_FALSE(fits("date", "2026-02-30"));
  EXPECT_TRUE(fits("duration", "1h30m"));
  EXPECT_TRUE(fits("duration", "3 days"));
  EXPECT_FALSE(fits("duration", "soon"));
  EXPECT_TRUE(fits("ipv4", "10.0.0.1"));
  EXPECT_FALSE(fits("ipv4", "::1"));
  EXPECT_TRUE(fits("uri", "https://example.com/a"));
  EXPECT_FALSE(fits("uri", "a b"));
  EXPECT_TRUE(fits("uuid", "123e4567-e89b-12d3-a456-426614174000"));
  EXPECT_FALSE(fits("email", "nobody"));
  EXPECT_TRUE(fits("isbn", "978-0321751041"));
  EXPECT_FALSE(fits("isbn", "978-0321751042"));
  EXPECT_TRUE(fits("something else", "whatever"));
}

TEST(Values, that_did_not_change_are_not_judged_again) {
  constexpr std::string_view schema =
      R"({"type":"object","properties":{"b":{"type":"string","maxLength":1},"c":{"type":"string"}}})";
  EXPECT_EQ(values_refused(schema, R"({"b":"long","c":"new"})", R"({"b":"long"})"), "");
  EXPECT_NE(values_refused(schema, R"({"b":"longer"})", R"({"b":"long"})"), "");
}

TEST(Warnings, tell_what_is_not_checked) {
  std::vector<std::string> warnings;
  add_warnings(parsed(around(R"({"type":"string","format":"colour"})")), warnings);
  ASSERT_EQ(warnings.size(), 1U);
  EXPECT_EQ(warnings[0], R"(unrecognized format "colour")");
}

TEST(JsonPath, finds_what_columns_ask_for) {
  const json::Value object =
      parsed(R"({"metadata":{"annotations":{"example.com/a":"x"}},"status":{"conditions":[)"
             R"({"type":"Other","status":"False"},{"type":"Ready","status":"True","n":2}]}})");
  const auto found = [&object](std::string_view path) {
    const json::Value* value = find_by_path(object, path);
    return value ? json::serialize(*value) : std::string("nothing");
  };
  EXPECT_EQ(found(R"(.status.conditions[?(@.type=="Ready")].status)"), R"("True")");
  EXPECT_EQ(found(R"(.status.conditions[?(@.n>1)].type)"), R"("Ready")");
  EXPECT_EQ(found(".status.conditions[0].type"), R"("Other")");
  EXPECT_EQ(found(".status.conditions[-1:].type"), R"("Ready")");
  EXPECT_EQ(found(".status.conditions[*].status"), R"("False")");
  EXPECT_EQ(found(R"(.metadata.annotations.example\.com/a)"), R"("x")");
  EXPECT_EQ(found(R"(.metadata.annotations['example.com/a'])"), R"("x")");
  EXPECT_EQ(found("..n"), "2");
  EXPECT_EQ(found(".spec.replicas"), "nothing");
  EXPECT_EQ(found(".status[?(@.a"), "nothing");
}

TEST(Values, are_checked_by_each_keyword) {
  struct Case {
    std::string_view schema, valid, invalid;
  };
  constexpr Case cases[] = {
      {R"({"type":"integer","minimum":1,"exclusiveMinimum":true})", "2", "1"},
      {R"({"type":"integer","multipleOf":3})", "6", "7"},
      {R"({"type":"string","minLength":2})", R"("ab")", R"("a")"},
      {R"({"type":"array","items":{"type":"integer"},"minItems":1})", "[1]", "[]"},
      {R"({"type":"object","minProperties":1})", R"({"b":1})", "{}"},
      {R"({"type":"object","maxProperties":1})", R"({"b":1})", R"({"b":1,"c":2})"},
      {R"({"type":"object","additionalProperties":{"type":"integer"}})", R"({"b":1})",
       R"({"b":"x"})"},
      {R"({"type":"integer","allOf":[{"minimum":1},{"maximum":3}]})", "2", "4"},
      {R"({"type":"integer","anyOf":[{"maximum":1},{"minimum":3}]})", "4", "2"},
      {R"({"type":"array","x-kubernetes-list-type":"map","x-kubernetes-list-map-keys":["n"],
           "items":{"type":"object"}})",
       R"([{"n":1,"v":1},{"n":2,"v":1}])", R"([{"n":1,"v":1},{"n":1,"v":2}])"}};
  for (const Case& one : cases) {
    EXPECT_EQ(values_refused(one.schema, one.valid), "") << one.schema;
    EXPECT_NE(values_refused(one.schema, one.invalid), "") << one.schema;
  }
}

}  // namespace
}  // namespace tripod::kube::structural
