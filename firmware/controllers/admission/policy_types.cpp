#include "firmware/controllers/admission/policy_types.h"

#include <algorithm>
#include <array>
#include <deque>
#include <format>
#include <map>

#include "firmware/kube/cel/program.h"
#include "firmware/kube/object.h"
#include "firmware/kube/schema/schema.h"
#include "platform/base/text.h"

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
constexpr std::size_t kinds_max = 10;  // of one rule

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

 private:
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
using Kinds = std::map<std::array<std::string_view, 3>, const schema::Type*>;

std::vector<std::string_view> names_in(const json::Value& rule, std::string_view key) {
  std::vector<std::string_view> names;
  const json::Array* list = json::get_array(rule, key);
  for (std::size_t i = 0; list && i < list->size(); ++i)
    names.push_back(json::as_string((*list)[i]));
  std::ranges::sort(names);
  return names;
}

void add_kinds(const json::Value& rule, Kinds& kinds) {
  const auto groups = names_in(rule, "apiGroups"), versions = names_in(rule, "apiVersions");
  const auto is_open = [](std::string_view name) { return name.contains('*'); };
  if (std::ranges::any_of(groups, is_open) || std::ranges::any_of(versions, is_open)) return;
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
        named[{package.group, package.version, type.name}] = &type;
    }
  }
  while (named.size() > kinds_max) named.erase(std::prev(named.end()));
  kinds.merge(named);
}

class PolicyChecker {
 public:
  explicit PolicyChecker(const json::Value& policy) {
    const json::Array* rules = json::get_array(policy, "spec", "matchConstraints", "resourceRules");
    for (std::size_t i = 0; rules && i < rules->size(); ++i) add_kinds((*rules)[i], kinds_);
    const json::Value* kind = json::find(policy, "spec", "paramKind");
    if (!kind) return;
    const auto version = kube::parse_group_version(json::get_string(*kind, "apiVersion"));
    const schema::Type* type =
        schema::find_type(version.group, version.version, json::get_string(*kind, "kind"));
    if (type) parameters_ = &schemas_.of(*type);
  }

  /// What is wrong with it for each kind. Nothing once the policy has had enough work or warnings.
  std::string warning(std::string_view expression) {
    std::vector<std::string> all;
    for (const auto& [name, type] : kinds_) {
      if (budget_.is_spent() || warning_bytes_ > warning_bytes_max) break;
      const Schema& object = schemas_.of(*type);
      const kube::cel::Declaration variables[] = {{.name = "object", .schema = &object},
                                                  {.name = "oldObject", .schema = &object},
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

  kube::cel::Budget budget_;
  std::size_t warning_bytes_ = 0;
  Schemas schemas_;
  Kinds kinds_;
  const Schema* parameters_ = nullptr;
};

}  // namespace

Decision check_types(const json::Value& policy) {
  Decision decision;
  const std::int64_t generation = kube::generation_of(policy);
  if (json::get_int(policy, "status", "observedGeneration").value_or(0) >= generation)
    return decision;
  PolicyChecker checker(policy);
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

Decision PolicyTypeController::reconcile(const std::string& key, WallTime) {
  const kube::ObjectPtr policy = policies_.get(key);
  return policy ? check_types(*policy) : Decision();
}

}  // namespace tripod::controllers
