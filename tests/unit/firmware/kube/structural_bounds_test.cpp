// Schemas whose work would be a power or a product of sizes end at a counted limit.

#include <gtest/gtest.h>

#include <format>

#include "firmware/kube/structural/definition.h"
#include "firmware/kube/structural/formats.h"
#include "firmware/kube/structural/shape.h"
#include "firmware/kube/structural/values.h"
#include "firmware/kube/validation/resources.h"
#include "firmware/kube/validation/validation.h"

namespace tripod::kube::structural {
namespace {

constexpr std::uint64_t steps_max = 100'000;  // keeps the tests quick
constexpr std::string_view too_much = "takes too many steps";

json::Value around(json::Value schema) {
  return json::Object{{"type", "object"}, {"properties", json::Object{{"a", std::move(schema)}}}};
}
json::Value list_of(json::Value items) {
  return json::Object{{"type", "array"}, {"items", std::move(items)}};
}

FieldErrors errors_of(const json::Value& schema, const json::Value& value,
                      const json::Value* old = nullptr) {
  FieldErrors errors;
  Budget budget(steps_max);
  check_values(Tree(around(schema)).root(), json::Object{{"metadata", 1}, {"a", value}}, old, {},
               errors, budget);
  return errors;
}

FieldErrors definition_errors_of(const json::Value& schema) {
  FieldErrors errors;
  check_definition(schema, "schema", false, validation::check_resources, errors);
  return errors;
}

TEST(SchemaBounds, alternatives_times_values_are_limited) {
  json::Array alternatives(400, json::Object{{"minimum", 5}});
  alternatives.push_back(json::Object());
  json::Array numbers(400, 0);
  numbers.push_back(1);
  for (const json::Object& items :
       {json::Object{{"anyOf", alternatives}}, json::Object{{"oneOf", alternatives}},
        json::Object{{"allOf", json::Array(400, json::Object())}},
        json::Object{{"not", json::Object{{"not", json::Object{{"anyOf", alternatives}}}}}},
        json::Object{{"enum", numbers}}}) {
    EXPECT_EQ(join(errors_of(list_of(items), json::Array(1, 1))), "");
    const json::Array many(400, 1);
    EXPECT_TRUE(join(errors_of(list_of(items), many)).contains(too_much)) << items.begin()->key();
    const json::Value stored = json::Object{{"metadata", 0}, {"a", many}};
    EXPECT_EQ(join(errors_of(list_of(items), many, &stored)), "") << "only metadata changes";
  }
}

TEST(SchemaBounds, a_pattern_times_a_text_is_limited) {
  const json::Value schema = json::Object{{"type", "string"}, {"pattern", "a[ab]{200}|^a"}};
  EXPECT_EQ(join(errors_of(schema, json::String(100, 'a'))), "");
  EXPECT_TRUE(join(errors_of(schema, json::String(10'000, 'a'))).contains(too_much));
}

TEST(SchemaBounds, errors_are_limited_in_number_and_bytes) {
  json::Array names;
  for (int i = 0; i < 2000; ++i) names.push_back(json::String(std::to_string(i)));
  EXPECT_EQ(errors_of(json::Object{{"required", names}}, json::Object()).size(), 256U);
  const json::Value choices = json::Object{{"enum", json::Array(1, json::String(50'000, 'x'))}};
  FieldErrors errors;
  check_values(Tree(list_of(choices)).root(), json::Array(200, "y"), nullptr, {}, errors);
  EXPECT_LT(errors.size(), 25U);

  json::Value set = list_of(json::Object{{"type", "string"}});
  json::set(set, {"x-kubernetes-list-type"}, "set");
  json::Array twice = names;
  twice.insert(twice.end(), names.begin(), names.end());
  errors.clear();
  check_lists(Tree(json::Object{{"type", "object"}, {"additionalProperties", set}}).root(),
              json::Object{{std::string(10'000, 'k'), twice}}, nullptr, errors);
  ASSERT_EQ(errors.size(), 256U);
  EXPECT_LT(errors[0].field.size(), 400U);
}

TEST(SchemaBounds, defaults_within_defaults_are_refused_and_end) {
  json::Value schema = json::Object{{"type", "string"}, {"default", json::String(1000, 'x')}};
  for (int i = 0; i < 12; ++i) {
    schema = list_of(around(schema));
    json::set(schema, {"default"}, json::Array(10, json::Object()));
  }
  EXPECT_EQ(join(definition_errors_of(around(schema))),
            "schema.properties[a].default: Forbidden: is too large with the defaults of the fields "
            "within it");
  json::Value object = json::Object();
  EXPECT_FALSE(fill_defaults(Tree(around(schema)).root(), object));
  const std::size_t bytes = json::serialize(object).size();
  EXPECT_GT(bytes, defaults_bytes_max) << "too large to be stored without its other defaults";
  EXPECT_LT(bytes, defaults_bytes_max + 10'000);
}

TEST(SchemaBounds, a_definition_has_short_paths_and_few_errors) {
  const json::Value named = json::Object{
      {"type", "object"},
      {"properties", json::Object{{std::string(5000, 'n'), json::Object{{"type", "string"}}}}}};
  EXPECT_TRUE(join(definition_errors_of(named)).ends_with("at most 4096 bytes"));
  json::Value keyed = list_of(json::Object{{"type", "object"}});
  json::set(keyed, {"x-kubernetes-list-type"}, "map");
  json::set(keyed, {"x-kubernetes-list-map-keys"}, json::Array(300, "k"));
  EXPECT_EQ(definition_errors_of(around(keyed)).size(), 2U);
}

TEST(Patterns, have_unicode_classes) {
  const json::Value letters = json::Object{{"type", "string"}, {"pattern", R"(^\p{L}+$)"}};
  EXPECT_EQ(join(errors_of(letters, "Grüße")), "");
  EXPECT_TRUE(join(errors_of(letters, "€")).contains("should match"));
  const Fits is_host_name = find_format("hostname");
  EXPECT_TRUE(is_host_name("bücher.example"));
  EXPECT_FALSE(is_host_name("a\u2003b.example"));
  EXPECT_FALSE(is_host_name(std::string(64, 'a') + ".example"));
}

TEST(Patterns, that_an_earlier_release_stored_and_go_refuses_are_not_checked) {
  const json::Value stored = json::Object{{"type", "string"}, {"pattern", R"(^\p{Alpha}+$)"}};
  EXPECT_TRUE(join(definition_errors_of(around(stored))).contains("invalid character class range"));
  EXPECT_EQ(join(errors_of(list_of(stored), json::Array(100, "ä"))), "");
}

TEST(Patterns, that_an_earlier_release_stored_hold_up_no_update_of_their_definition) {
  const auto definition = [](std::string_view pattern) {
    return *json::parse(std::format(
        R"({{"metadata":{{"name":"words.a.example","resourceVersion":"1"}},"spec":{{)"
        R"("group":"a.example","scope":"Cluster","names":{{"plural":"words","singular":"word",)"
        R"("kind":"Word","listKind":"WordList"}},"versions":[{{"name":"v1","served":true,)"
        R"("storage":true,"schema":{{"openAPIV3Schema":{{"type":"object","properties":{{)"
        R"("a":{{"type":"string","pattern":"{}"}}}}}}}}}}]}},"status":{{"storedVersions":["v1"]}}}})",
        pattern));
  };
  const json::Value stored = definition("(a{100}){100}");
  const auto refusal = [&stored](json::Value object) {
    json::set(object, {"metadata", "labels", "a"}, "b");
    return join(validate(
        {.type = schema::must_find_type("apiextensions.k8s.io", "v1", "CustomResourceDefinition"),
         .object = object,
         .old = &stored,
         .namespaced = false}));
  };
  EXPECT_EQ(refusal(stored), "");
  EXPECT_TRUE(refusal(definition("(b{100}){100}")).contains("invalid repeat count"));
}

TEST(Patterns, that_are_too_large_for_a_text_refuse_it) {
  const Tree tree(json::Object{{"type", "string"}, {"pattern", R"(^\p{L}{1,1000}$)"}});
  FieldErrors errors;
  check_values(tree.root(), "abc", nullptr, {}, errors);
  EXPECT_EQ(join(errors), "");
  check_values(tree.root(), "ä", nullptr, {}, errors);
  EXPECT_TRUE(join(errors).contains("too large for characters beyond ASCII")) << join(errors);
}

}  // namespace
}  // namespace tripod::kube::structural
