#include "firmware/kube/cel/rules/devices.h"

#include <algorithm>
#include <format>
#include <map>

#include "firmware/kube/values/quantity.h"
#include "firmware/kube/values/semver.h"

namespace tripod::kube::cel {

namespace {

constexpr std::uint64_t cost_max = 1'000'000;  // as upstream

// What is known of `device` before any is seen.
constexpr structural::Rules name_rules{.length_max = 63};
constexpr Schema name_schema{.type = structural::Type::string, .rules = &name_rules};
constexpr Schema truth_schema{.type = structural::Type::boolean};
constexpr Schema unknown_schema{.type = structural::Type::int_or_string};  // anything, to types
constexpr Schema ids_schema{.type = structural::Type::object, .others = &unknown_schema};
constexpr Schema domains_schema{.type = structural::Type::object, .others = &ids_schema};
constexpr structural::Property device_members[] = {{"allowMultipleAllocations", &truth_schema},
                                                   {"attributes", &domains_schema},
                                                   {"capacity", &domains_schema},
                                                   {"driver", &name_schema}};
constexpr Schema device_schema{.type = structural::Type::object, .properties = device_members};

void collect_texts(const Node& node, std::vector<std::string_view>& texts) {
  if (node.op == Node::Op::constant && node.value.kind == Kind::text)
    texts.push_back(node.value.text());
  for (const Node* part : node.parts) collect_texts(*part, texts);
}

Value read_version(Run& run, const json::Value& text) {
  const auto version = parse_semver(json::as_string(text));
  return version ? run.opaque(Kind::semver, *version) : run.fail("no semantic version");
}

/// The one member that it has says its type.
Value read_attribute(Run& run, const json::Value& attribute) {
  const json::Object* object = attribute.if_object();
  if (!object || object->empty()) return run.fail("unsupported attribute value");
  const std::string_view type = object->begin()->key();
  const json::Value& value = object->begin()->value();
  if (type == "version") return read_version(run, value);
  if (type != "versions") return of_json(run, value, nullptr);
  std::vector<Value> versions;
  const json::Array* list = value.if_array();
  for (std::size_t i = 0; list && i < list->size(); ++i)
    versions.push_back(read_version(run, (*list)[i]));
  return run.list(versions);
}

Value read_capacity(Run& run, const json::Value& capacity) {
  const auto amount = Quantity::parse(json::get_string(capacity, "value"));
  return amount ? run.opaque(Kind::quantity, *amount) : run.fail(amount.error().message);
}

}  // namespace

std::expected<std::unique_ptr<const DeviceSelector>, std::string> DeviceSelector::compile(
    std::string_view expression, Budget* budget) {
  static constexpr Declaration variables[] = {{.name = "device", .schema = &device_schema}};
  Budget own(object_steps_max);
  auto program = Program::compile(expression, variables, false, budget ? budget : &own);
  if (!program) return std::unexpected(program.error());
  const Kind result = (*program)->result();
  if (result != Kind::boolean && result != Kind::dyn) {
    return std::unexpected(
        std::format("must evaluate to bool or the unknown type, not {}", name_of(result)));
  }
  std::unique_ptr<DeviceSelector> made(new DeviceSelector);
  made->program_ = std::move(*program);
  collect_texts(made->program_->root(), made->texts_);
  return made;
}

Value DeviceSelector::by_domain(Run& run, std::string_view driver, const json::Value* members,
                                Value (*read)(Run& run, const json::Value& member)) const {
  std::map<std::string_view, std::vector<Value>> domains;
  // What a device has nothing of is there and empty.
  for (std::string_view text : texts_) domains[text];
  static const json::Object none;
  const json::Object* object = members ? members->if_object() : nullptr;
  for (const auto& [key, member] : object ? *object : none) {
    std::string_view name = key;
    const std::size_t slash = name.find('/');
    std::vector<Value>& entries = domains[slash == name.npos ? driver : name.substr(0, slash)];
    if (slash != name.npos) name.remove_prefix(slash + 1);
    entries.push_back(of_text(name));
    entries.push_back(read(run, member));
    if (entries.back().is_error()) return entries.back();
  }
  std::vector<Value> all;
  for (const auto& [domain, entries] : domains) {
    all.push_back(of_text(domain));
    all.push_back(run.map(entries));
  }
  return run.map(all);
}

std::expected<bool, std::string> DeviceSelector::selects(std::string_view driver,
                                                         const json::Value& device,
                                                         std::uint64_t* steps) const {
  constexpr std::uint64_t steps_per_text = 16;
  Budget budget(selection_steps_max);
  Run run(cost_max, &budget);
  run.take_steps(texts_.size() * steps_per_text);
  const Value attributes = by_domain(run, driver, json::find(device, "attributes"), read_attribute);
  const Value capacity = by_domain(run, driver, json::find(device, "capacity"), read_capacity);
  for (const Value& part : {attributes, capacity}) {
    if (part.is_error())
      return std::unexpected(std::string(run.is_over() ? cancelled : part.text()));
  }
  const Value entries[] = {of_text("driver"),
                           of_text(driver),
                           of_text("allowMultipleAllocations"),
                           of_bool(json::get_bool(device, "allowMultipleAllocations")),
                           of_text("attributes"),
                           attributes,
                           of_text("capacity"),
                           capacity};
  const Variable variables[] = {{"device", run.map(entries)}};
  const Value result = evaluate(*program_, variables, run);
  if (steps) *steps += budget.steps();
  if (result.kind == Kind::boolean) return result.boolean;
  if (!result.is_error())
    return std::unexpected(
        std::format("CEL result of type {} could not be converted to bool", name_of(result.kind)));
  std::string why(result.text());
  if (why.contains("no such key:")) {
    why +=
        ". consider using CEL optional chaining (.? followed by orValue()) or guarding the "
        "check with has() for optional fields";
  }
  return std::unexpected(std::move(why));
}

}  // namespace tripod::kube::cel
