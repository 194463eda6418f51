// Custom kinds: which definitions are refused and why, what a schema makes of objects, and which
// of these are refused.

#include <algorithm>
#include <format>

#include "firmware/apiserver/custom/kind.h"
#include "firmware/kube/decode/decode.h"
#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/validation/validation.h"
#include "tests/oracle/random_schema.h"
#include "tests/oracle/topics.h"

namespace tripod::oracle {

namespace {

using namespace tripod::kube;

json::Value parsed(std::string_view text) {
  return *json::parse(text);
}

json::Object random_version(std::string_view name, bool is_stored, Random& random) {
  json::Object version{{"name", name}, {"served", true}, {"storage", is_stored}};
  version["schema"] = json::Object{{"openAPIV3Schema", random_schema(random)}};
  if (random.chance(0.6)) {
    version["subresources"] = parsed(pick(
        random, {R"({"status":{}})", R"({"status":{},"scale":{"specReplicasPath":".spec.replicas",)"
                                     R"("statusReplicasPath":".status.replicas"}})"}));
  }
  return version;
}

json::Value random_definition(Random& random) {
  return {{"apiVersion", "apiextensions.k8s.io/v1"},
          {"kind", "CustomResourceDefinition"},
          {"metadata", parsed(R"({"name":"things.example.com"})")},
          {"spec",
           {{"group", "example.com"},
            {"scope", "Namespaced"},
            {"names", parsed(R"({"plural":"things","kind":"Thing"})")},
            {"versions", json::Array{random_version("v1", true, random)}}}}};
}

/// Something about a definition beside its schemas that may be wrong.
void spoil_definition(json::Value& definition, Random& random) {
  struct Fault {
    std::string_view pointer, value;
  };
  static constexpr Fault faults[] = {
      {"metadata/name", R"("other.example.com")"},
      {"spec/group", R"("example")"},
      {"spec/group", R"("a.k8s.io")"},
      {"spec/group", R"("Ex.com")"},
      {"spec/scope", R"("Everywhere")"},
      {"spec/scope", R"("Cluster")"},
      {"spec/names/kind", R"("Thing List")"},
      {"spec/names/kind", R"("Other")"},
      {"spec/names/listKind", R"("Thing")"},
      {"spec/names/singular", R"("Thing")"},
      {"spec/names/shortNames", R"(["th","T"])"},
      {"spec/names/categories", R"(["all","a.b"])"},
      {"spec/conversion", R"({"strategy":"Odd"})"},
      {"spec/conversion", R"({"strategy":"Webhook"})"},
      {"spec/conversion", R"({"strategy":"None","webhook":{"conversionReviewVersions":["v1"]}})"},
      {"spec/conversion", R"({"strategy":"Webhook","webhook":{"conversionReviewVersions":["v1"],)"
                          R"("clientConfig":{"url":"http://a.b/c"}}})"},
      {"spec/conversion",
       R"({"strategy":"Webhook","webhook":{"conversionReviewVersions":["v3"],)"
       R"("clientConfig":{"service":{"name":"a","namespace":"b","path":"c"}}}})"},
      {"spec/conversion", R"({"strategy":"Webhook","webhook":{"conversionReviewVersions":)"
                          R"(["v1","v1"],"clientConfig":{}}})"},
  };
  static constexpr Fault version_faults[] = {
      {"name", R"("V1")"},
      {"storage", "false"},
      {"deprecationWarning", R"("old")"},
      {"additionalPrinterColumns", R"([{"name":"a","type":"text","jsonPath":"spec.a"}])"},
      {"additionalPrinterColumns", R"([{"name":"","type":"","jsonPath":"","format":"odd"}])"},
      {"additionalPrinterColumns", R"([{"name":"a","type":"string","jsonPath":".spec.a"}])"},
      {"subresources", R"({"scale":{"specReplicasPath":"spec.a","statusReplicasPath":".spec.a"}})"},
      {"subresources", R"({"scale":{"specReplicasPath":"","statusReplicasPath":".status.a",)"
                       R"("labelSelectorPath":".metadata.a"}})"},
      {"selectableFields", R"([{"jsonPath":".spec.replicas"},{"jsonPath":".spec.replicas"}])"},
      {"selectableFields", R"([{"jsonPath":"spec"},{"jsonPath":".spec"},{"jsonPath":".spec.no"}])"},
      {"selectableFields", R"([{"jsonPath":".spec['a']"},{"jsonPath":""}])"},
  };
  const auto put = [](json::Value& into, const Fault& fault) {
    json::Value* place = &into;
    std::string_view rest = fault.pointer;
    for (std::size_t slash; (slash = rest.find('/')) != rest.npos; rest.remove_prefix(slash + 1))
      place = json::find(*place, rest.substr(0, slash));
    json::set(*place, {rest}, parsed(fault.value));
  };
  if (random.chance(0.3)) put(definition, pick(random, std::span<const Fault>(faults)));
  json::Array& versions = definition.at("spec").at("versions").get_array();
  for (json::Value& version : versions) {
    if (!random.chance(0.2)) continue;
    const Fault& fault = pick(random, std::span<const Fault>(version_faults));
    // Of several versions, Kubernetes takes them only when the schemas differ as they do.
    if (versions.size() == 1 || fault.pointer != "selectableFields") put(version, fault);
  }
}

json::Value& schema_of(json::Value& version) {
  return version.at("schema").at("openAPIV3Schema");
}

json::Value ask_definition(Random& random) {
  json::Value definition = random_definition(random);
  json::Array& versions = definition.at("spec").at("versions").get_array();
  json::Object question;
  if (random.chance(0.2)) {
    json::Value old = definition;
    json::set(old, {"metadata", "resourceVersion"}, "1");
    if (random.chance(0.5)) {
      json::set(old, {"status", "conditions"},
                parsed(R"([{"type":"Established","status":"True"}])"));
    }
    question["old"] = std::move(old);
    json::set(definition, {"metadata", "resourceVersion"}, "1");
    json::set(definition, {"status", "storedVersions"}, parsed(R"(["v1"])"));
  } else if (random.chance(0.3)) {
    json::Value other =
        random.chance(0.5) ? json::Value(random_version("v2", false, random)) : versions[0];
    if (random.chance(0.9)) {
      json::set(other, {"name"}, "v2");
      json::set(other, {"storage"}, false);
    }
    versions.push_back(std::move(other));
  }
  if (random.chance(0.7)) {
    for (json::Value& version : versions) spoil_schema(schema_of(version), random);
  }
  spoil_definition(definition, random);
  question["new"] = std::move(definition);
  return question;
}

/// As answers/definitions.go tells them: without what README.md says about both.
json::Value complaints(const FieldErrors& errors) {
  std::vector<std::string> texts;
  for (FieldError error : errors) {
    if (error.detail == "must be an integer" || error.detail.contains("invalid data, expected"))
      continue;
    error.detail.resize(std::min(error.detail.size(), error.detail.find("compilation failed")));
    const bool is_told = std::ranges::any_of(
        std::initializer_list<std::string_view>{"]", "-keys", "Versions", ".rule", "Expression"},
        [&error](std::string_view end) { return error.field.ends_with(end); });
    if (error.value.is_structured() && !is_told) error.value = "...";
    texts.push_back(error.to_string());
  }
  std::ranges::sort(texts);
  const auto repeated = std::ranges::unique(texts);
  texts.erase(repeated.begin(), repeated.end());
  return json::Array(texts.begin(), texts.end());
}

const schema::Type& type_of_definitions() {
  return schema::must_find_type("apiextensions.k8s.io", "v1", "CustomResourceDefinition");
}

Result<json::Value> as_read(const schema::Type& type, json::Value object,
                            std::vector<std::string>& unknown) {
  TRY(conform(type, object, unknown));
  apply_defaults(type, object);
  return object;
}

/// Whether both refuse a definition, and tell the same of all but its defaults.
bool is_same_but_for_defaults(const json::Value& ours, const json::Value& theirs) {
  const auto others = [](const json::Value& complaints) {
    json::Array left;
    for (const json::Value& one : complaints.get_array()) {
      if (!json::as_string(one).contains(".default")) left.push_back(one);
    }
    return left;
  };
  return theirs.is_array() && !ours.get_array().empty() && !theirs.get_array().empty() &&
         others(ours) == others(theirs);
}

json::Value answer_definition(const json::Value& question, const json::Value& theirs) {
  if (json::find(theirs, "never") || json::find(theirs, "stumbled")) return theirs;
  const schema::Type& type = type_of_definitions();
  std::vector<std::string> unknown;
  const auto now = as_read(type, *json::find(question, "new"), unknown);
  if (!now) return {{"misunderstood", now.error().message}};
  const json::Value* old = json::find(question, "old");
  const auto before = old ? as_read(type, *old, unknown) : Result<json::Value>();
  const FieldErrors errors = validate(
      {.type = type, .object = *now, .old = old ? &*before : nullptr, .namespaced = false});
  const bool differs_on_purpose = std::ranges::any_of(errors, [](const FieldError& error) {
    return error.field.contains(".default") &&
           error.detail.contains("must be of type integer,string");
  });
  const json::Value ours = complaints(errors);
  return differs_on_purpose || is_same_but_for_defaults(ours, theirs) ? theirs : ours;
}

json::Value ask_object(Random& random) {
  json::Value definition = random_definition(random);
  const json::Value schema = schema_of(definition.at("spec").at("versions").get_array()[0]);
  const auto completed = [](json::Value object) {
    if (!object.is_object()) object = json::Object();
    json::set(object, {"apiVersion"}, "example.com/v1");
    json::set(object, {"kind"}, "Thing");
    json::set(object, {"metadata"},
              parsed(R"({"name":"a","namespace":"b","resourceVersion":"1"})"));
    return object;
  };
  const json::Value first = random_value(schema, random);
  json::Object question{{"definition", std::move(definition)}};
  if (random.chance(0.5)) {
    question["old"] = completed(first);
    question["ofStatus"] = random.chance(0.3);
    question["new"] = completed(varied_value(schema, first, random));
  } else {
    question["new"] = completed(first);
  }
  return question;
}

json::Value answer_object(const json::Value& question, const json::Value& theirs) {
  if (json::find(theirs, "refused")) return theirs;  // see the other topic
  std::vector<std::string> unknown;
  auto definition = as_read(type_of_definitions(), *json::find(question, "definition"), unknown);
  const json::Value names = definition->at("spec").at("names");
  json::set(*definition, {"status", "acceptedNames"}, names);
  const auto rows = apiserver::custom::rows_of(
      *definition, std::make_shared<CompressibleText>(json::serialize(*definition)));
  if (rows.empty()) return failed("no kind");
  const schema::Type& type = rows.front()->type();
  const json::Value* old = json::find(question, "old");
  const auto before = old ? as_read(type, *old, unknown) : Result<json::Value>();
  unknown.clear();
  const auto now = as_read(type, *json::find(question, "new"), unknown);
  if (!now || !before) return failed((now ? before : now).error().message);
  for (std::string& one : unknown) {
    constexpr std::string_view begin = "unknown field \"";
    one = one.substr(begin.size(), one.size() - begin.size() - 1);
  }
  const bool of_status = old && json::get_bool(question, "ofStatus");
  return {{"object", *now},
          {"unknown", sorted(std::move(unknown))},
          {"errors", complaints(validate({.type = type,
                                          .object = *now,
                                          .old = old ? &*before : nullptr,
                                          .subresource = of_status ? "status" : "",
                                          .namespaced = true}))}};
}

constexpr Topic topics[] = {{"definition", ask_definition, answer_definition},
                            {"custom object", ask_object, answer_object}};

}  // namespace

std::span<const Topic> definition_topics() {
  return topics;
}

}  // namespace tripod::oracle
