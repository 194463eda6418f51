// Three lines: the schema of a custom kind, an object, and a text that is a path into the object
// and a regular expression. An object that was brought into its shape stays as it is.

#include "firmware/kube/structural/definition.h"
#include "firmware/kube/structural/shape.h"
#include "firmware/kube/structural/values.h"
#include "firmware/kube/validation/resources.h"
#include "firmware/kube/values/json_path.h"
#include "platform/base/check.h"

namespace {

using namespace tripod;
using namespace tripod::kube;

std::string_view take_line(std::string_view& rest) {
  const std::size_t end = std::min(rest.find('\n'), rest.size());
  const std::string_view line = rest.substr(0, end);
  rest.remove_prefix(std::min(end + 1, rest.size()));
  return line;
}

/// False when the defaults are too large.
bool shape(const structural::Schema& schema, json::Value& object) {
  (void)structural::prune(schema, object, nullptr,
                          [](json::Value&, const json::Trail&) { return Result<>(); });
  return structural::fill_defaults(schema, object);
}

/// The small program for ASCII texts agrees with the general one.
void match(std::string_view pattern, std::string_view text) {
  constexpr std::uint64_t steps_max = 1'000'000;
  structural::Budget budget(steps_max);
  const auto fitted = budget.pattern_for(pattern, text);
  if (!fitted) return;
  const bool matches = (*fitted)->matches(text);
  CHECK((*fitted)->find(text).has_value() == matches, pattern);
  if (const auto general = budget.pattern_for(pattern, "\u00e4"))
    CHECK((*general)->matches(text) == matches, pattern);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr json::Limits small{.depth_max = 20, .bytes_max = 16384};
  std::string_view rest(reinterpret_cast<const char*>(data), size);
  const auto schema = json::parse(take_line(rest), small);
  auto object = json::parse(take_line(rest), small);
  const std::string_view text = take_line(rest);
  match(text, json::serialize(object.value_or(nullptr)));
  if (object) (void)find_by_path(*object, text);
  if (!schema || !object) return 0;
  FieldErrors errors;
  structural::check_definition(*schema, "schema", true, validation::check_resources, errors);
  const structural::Tree tree(*schema);
  structural::check_values(tree.root(), *object, nullptr, {}, errors);
  structural::check_lists(tree.root(), *object, nullptr, errors);
  if (!shape(tree.root(), *object)) return 0;
  json::Value again = *object;
  shape(tree.root(), again);
  CHECK(!errors.empty() || json::equal(again, *object), json::serialize(*object));
  return 0;
}
