#include "firmware/controllers/admission/policy_types.h"

#include <algorithm>
#include <array>
#include <deque>
#include <format>
#include <map>
#include <set>

#include "firmware/kube/cel/program.h"
#include "firmware/kube/object.h"
#include "firmware/kube/schema/schema.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

namespace schema = kube::schema;
using kube::structural::Property;
using kube::structural::Rules;
using kube::structural::Schema;
using Type = kube::structural::Type;

constexpr kube::Resource policies{"admissionregistration.k8s.io", "v1",
                                  "validatingadmissionpolicies", "ValidatingAdmissionPolicy",
                                  false};
constexpr kube::Resource custom_definitions{
    "apiextensions.k8s.io", "v1", "customresourcedefinitions", "CustomResourceDefinition", false};
constexpr std::size_t kinds_max = 10;        // of one rule
constexpr std::size_t definitions_max = 10;  // of one policy; each may have a megabyte

constexpr std::string_view name_characters = "abcdefghijklmnopqrstuvwxyz0123456789-.";

constexpr Rules bytes_rules{.format = "byte"};
constexpr Rules time_rules{.format = "date-time"};
constexpr Schema text{.type = Type::string};
constexpr Schema whole_number{.type = Type::integer};
constexpr Schema number{.type = Type::number};
constexpr Schema truth{.type = Type::boolean};
constexpr Schema bytes{.type = Type::string, .rules = &bytes_rules};
constexpr Schema moment{.type = Type::string, .rules = &time_rules};
constexpr Schema count_or_text{.type = Type::int_or_string};
constexpr Schema open_object{.type = Type::object};
constexpr Schema anything{};

/// Types of the tables, as expressions see them.
class Schemas {
 public:
  const Schema& of(const schema::Type& type) {
    if (const auto known = known_.find(&type); known != known_.end()) return known->second;
    Schema& made = known_[&type];  // types may hold themselves
    made.type = Type::object;
    std::vector<Property> members;
    type.each_field(
        [&](const schema::Field& field) { members.push_back({field.name, &of(field)}); });
    std::ranges::sort(members, {}, &Property::name);
    made.properties = members_.emplace_back(std::move(members));
    return made;
  }

  /// Of a custom kind. Null if that version is not served.
  const Schema* of(const json::Value& definition, std::string_view version) {
    for (const json::Value& each : json::items_of(definition, "spec", "versions")) {
      const json::Value* source = json::find(each, "schema", "openAPIV3Schema");
      if (json::get_string(each, "name") != version || !json::get_bool(each, "served") ||
          source == nullptr)
        continue;
      const auto [known, is_new] = custom_.try_emplace(source);
      if (is_new) known->second = with_metadata(trees_.emplace_back(*source).root());
      return &known->second;
    }
    return nullptr;
  }

 private:
  /// A definition need not list the members that all objects have.
  Schema with_metadata(const Schema& root) {
    std::vector<Property> members{
        {"apiVersion", &text},
        {"kind", &text},
        {"metadata", &of(schema::must_find_type("meta.k8s.io", "v1", "ObjectMeta"))}};
    for (const Property& own : root.properties)
      if (!std::ranges::contains(members, own.name, &Property::name)) members.push_back(own);
    std::ranges::sort(members, {}, &Property::name);
    return {.type = Type::object, .properties = members_.emplace_back(std::move(members))};
  }

  const Schema& of(const schema::Field& field) {
    const Schema& one = of_one(field);
    if (field.is_list()) return parts_.emplace_back(Schema{.type = Type::array, .items = &one});
    if (field.is_map()) return parts_.emplace_back(Schema{.type = Type::object, .others = &one});
    return one;
  }

  const Schema& of_one(const schema::Field& field) {
    switch (field.kind) {
      case schema::Kind::string:
      case schema::Kind::quantity: return text;
      case schema::Kind::int32:
      case schema::Kind::int64: return whole_number;
      case schema::Kind::boolean: return truth;
      case schema::Kind::number: return number;
      case schema::Kind::bytes: return bytes;
      case schema::Kind::time:
      case schema::Kind::micro_time: return moment;
      case schema::Kind::int_or_string: return count_or_text;
      case schema::Kind::object: return of(*field.type);
      case schema::Kind::any: return open_object;
      case schema::Kind::choice: break;
    }
    return anything;
  }

  std::map<const schema::Type*, Schema> known_;
  std::map<const json::Value*, Schema> custom_;
  std::deque<kube::structural::Tree> trees_;
  std::deque<Schema> parts_;
  std::deque<std::vector<Property>> members_;
};

/// "networkpolicies" of NetworkPolicy, by the rule that all built-in kinds follow.
std::string plural_of(std::string_view kind) {
  std::string name = lower(kind);
  if (name.ends_with("endpoints")) return name;
  if (name.ends_with('s')) return name + "es";
  if (!name.ends_with('y')) return name + "s";
  name.pop_back();
  return name + "ies";
}

/// By group, version and name.
using Kinds = std::map<std::array<std::string_view, 3>, const Schema*>;

std::vector<std::string_view> names_in(const json::Value& rule, std::string_view key) {
  std::vector<std::string_view> names;
  const json::Array* list = json::get_array(rule, key);
  for (std::size_t i = 0; list && i < list->size(); ++i)
    names.push_back(json::as_string((*list)[i]));
  std::ranges::sort(names);
  return names;
}

bool is_built_in(std::string_view group) {
  return std::ranges::contains(schema::all_packages(), group, &schema::Package::group);
}

/// A rule with a wildcard among its groups or versions is not checked.
bool names_its_kinds(const json::Value& rule) {
  const auto is_open = [](std::string_view name) { return name.contains('*'); };
  return std::ranges::none_of(names_in(rule, "apiGroups"), is_open) &&
         std::ranges::none_of(names_in(rule, "apiVersions"), is_open);
}

/// The names of the CustomResourceDefinitions that its rules may mean.
std::set<std::string> definition_names(const json::Value& policy) {
  std::set<std::string> names;
  for (const json::Value& rule :
       json::items_of(policy, "spec", "matchConstraints", "resourceRules")) {
    if (!names_its_kinds(rule)) continue;
    for (const std::string_view group : names_in(rule, "apiGroups")) {
      for (const std::string_view resource : names_in(rule, "resources")) {
        if (names.size() == definitions_max) return names;
        std::string name = std::format("{}.{}", resource, group);
        if (!is_built_in(group) && name.find_first_not_of(name_characters) == name.npos)
          names.insert(std::move(name));
      }
    }
  }
  return names;
}

bool is_checked(const json::Value& policy) {
  return json::get_int(policy, "status", "observedGeneration").value_or(0) >=
         kube::generation_of(policy);
}

class PolicyChecker {
 public:
  PolicyChecker(const json::Value& policy, std::span<const json::Value> definitions) {
    for (const json::Value& rule :
         json::items_of(policy, "spec", "matchConstraints", "resourceRules"))
      if (names_its_kinds(rule)) add_kinds(rule, definitions);
    const auto version =
        kube::parse_group_version(json::get_string(policy, "spec", "paramKind", "apiVersion"));
    const std::string_view kind = json::get_string(policy, "spec", "paramKind", "kind");
    if (const schema::Type* type = schema::find_type(version.group, version.version, kind))
      parameters_ = &schemas_.of(*type);
    for (const json::Value& definition : definitions) {
      if (json::get_string(definition, "spec", "group") == version.group &&
          json::get_string(definition, "spec", "names", "kind") == kind)
        parameters_ = schemas_.of(definition, version.version);
    }
  }

  /// What is wrong with it for each kind. Nothing once the policy has had enough work or warnings.
  std::string warning(std::string_view expression) {
    std::vector<std::string> all;
    for (const auto& [name, object] : kinds_) {
      if (budget_.is_spent() || warning_bytes_ > warning_bytes_max) break;
      const kube::cel::Declaration variables[] = {{.name = "object", .schema = object},
                                                  {.name = "oldObject", .schema = object},
                                                  {.name = "params", .schema = parameters_},
                                                  {.name = "request"},
                                                  {.name = "namespaceObject"},
                                                  {.name = "variables"},
                                                  {.name = "authorizer"}};
      const auto program = kube::cel::Program::compile(expression, variables, false, &budget_);
      constexpr std::string_view begin = "compilation failed: ";
      if (program || budget_.is_spent() || !program.error().starts_with(begin)) continue;
      all.push_back(std::format("{}/{}, Kind={}: {}\n", name[0], name[1], name[2],
                                program.error().substr(begin.size())));
      warning_bytes_ += all.back().size();
    }
    return join(all, "\n");
  }

 private:
  static constexpr std::size_t warning_bytes_max = std::size_t{128} * 1024;

  void add_kinds(const json::Value& rule, std::span<const json::Value> definitions) {
    const auto groups = names_in(rule, "apiGroups"), versions = names_in(rule, "apiVersions");
    const auto resources = names_in(rule, "resources");
    Kinds named;
    for (const schema::Package& package : schema::all_packages()) {
      if (!std::ranges::binary_search(groups, package.group) ||
          !std::ranges::binary_search(versions, package.version))
        continue;
      for (const schema::Type& type :
           schema::all_types().subspan(package.type_first, package.type_count)) {
        if (type.is_kind &&
            std::ranges::binary_search(resources, std::string_view(plural_of(type.name))))
          named[{package.group, package.version, type.name}] = &schemas_.of(type);
      }
    }
    for (const json::Value& definition : definitions) {
      const std::string_view group = json::get_string(definition, "spec", "group");
      if (!std::ranges::contains(groups, group) ||
          !std::ranges::contains(resources,
                                 json::get_string(definition, "spec", "names", "plural")))
        continue;
      for (const std::string_view version : versions) {
        if (const Schema* object = schemas_.of(definition, version))
          named[{group, version, json::get_string(definition, "spec", "names", "kind")}] = object;
      }
    }
    while (named.size() > kinds_max) named.erase(std::prev(named.end()));
    kinds_.merge(named);
  }

  kube::cel::Budget budget_;
  std::size_t warning_bytes_ = 0;
  Schemas schemas_;
  Kinds kinds_;
  const Schema* parameters_ = nullptr;
};

}  // namespace

Decision check_types(const json::Value& policy, std::span<const json::Value> definitions) {
  Decision decision;
  const std::int64_t generation = kube::generation_of(policy);
  if (is_checked(policy)) return decision;
  PolicyChecker checker(policy, definitions);
  json::Array warnings;
  const json::Array* validations = json::get_array(policy, "spec", "validations");
  for (std::size_t i = 0; validations && i < validations->size(); ++i) {
    for (std::string_view key : {"expression", "messageExpression"}) {
      const std::string_view expression = json::get_string((*validations)[i], key);
      const std::string warning = expression.empty() ? "" : checker.warning(expression);
      if (warning.empty()) continue;
      warnings.push_back(json::Object{{"fieldRef", std::format("spec.validations[{}].{}", i, key)},
                                      {"warning", warning}});
    }
  }
  json::Object checked;
  if (!warnings.empty()) checked["expressionWarnings"] = std::move(warnings);
  json::Value updated = policy;
  json::set(updated, {"status", "typeChecking"}, std::move(checked));
  json::set(updated, {"status", "observedGeneration"}, generation);
  decision.writes.push_back(update_status(policies, std::move(updated)));
  return decision;
}

PolicyTypeController::PolicyTypeController(Hub& hub)
    : Controller(hub, "validatingadmissionpolicy-status",
                 "validatingadmissionpolicy-status-controller"),
      policies_(hub.informer(policies).store()) {
  policies_.add_handler([this](const kube::Change& change) {
    if (change.now) queue().add(kube::key_of(*change.now));
  });
}

Task<kube::ApiResult<>> PolicyTypeController::sync(std::string key) {
  const kube::ObjectPtr policy = policies_.get(key);
  if (!policy || is_checked(*policy)) co_return kube::ApiResult<>();
  std::set<std::string> names = definition_names(*policy);
  const auto parameters =
      kube::parse_group_version(json::get_string(*policy, "spec", "paramKind", "apiVersion"));
  if (!is_built_in(parameters.group)) {
    // Without that group, the parameters have no known type.
    const auto served = co_await hub().client().get_raw("/apis/" + parameters.to_string());
    for (const json::Value& resource :
         served ? json::items_of(*served, "resources") : std::span<const json::Value>()) {
      const std::string_view name = json::get_string(resource, "name");
      if (!name.contains('/') && json::get_string(resource, "kind") ==
                                     json::get_string(*policy, "spec", "paramKind", "kind"))
        names.insert(std::format("{}.{}", name, parameters.group));
    }
  }
  std::vector<json::Value> definitions;
  for (const std::string& name : names) {
    // The controller manager's role may list all kinds, but not get them.
    const json::Value found = CO_TRY(co_await hub().client().list(
        custom_definitions, {}, {.field_selector = "metadata.name=" + name}));
    std::ranges::copy(json::items_of(found, "items"), std::back_inserter(definitions));
  }
  co_return co_await hub().execute(check_types(*policy, definitions), component());
}

}  // namespace tripod::controllers
