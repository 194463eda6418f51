// Values that may be missing.

#include <format>

#include "firmware/kube/cel/functions/library.h"

namespace tripod::kube::cel {

namespace {

using Arguments = std::span<const Value>;

constexpr std::int64_t year_one = -62'135'596'800;  // in seconds since 1970

/// What is there when nobody has set it.
bool is_zero(const Value& value) {
  if (value.kind == Kind::null) return true;
  if (value.kind == Kind::boolean) return !value.boolean;
  if (value.kind == Kind::real) return value.real == 0;
  if (value.kind == Kind::integer || value.kind == Kind::uinteger || value.kind == Kind::duration)
    return value.integer == 0;
  if (value.kind == Kind::timestamp) return value.integer == year_one && value.size == 0;
  const bool has_size = value.kind == Kind::text || value.kind == Kind::bytes ||
                        value.kind == Kind::list || value.kind == Kind::map;
  return has_size && !is_typed(value) && size_of(value) == 0;
}

Value of(Run& run, Arguments a) {
  return run.optional(&a[0]);
}
Value of_non_zero(Run& run, Arguments a) {
  return run.optional(is_zero(a[0]) ? nullptr : &a[0]);
}
Value none(Run& run, Arguments) {
  return run.optional(nullptr);
}
Value has_value(Run&, Arguments a) {
  return of_bool(a[0].elements != nullptr);
}
Value value(Run& run, Arguments a) {
  return a[0].elements ? *a[0].elements : run.fail("optional.none() dereference");
}

template <bool last>
Value outermost(Run& run, Arguments a) {
  if (size_of(a[0]) == 0) return run.optional(nullptr);
  const Value found = element(run, a[0], last ? size_of(a[0]) - 1 : 0);
  return found.is_error() ? found : run.optional(&found);
}

Value unwrap(Run& run, Arguments a) {
  std::vector<Value> values;
  for (std::size_t i = 0; i < size_of(a[0]) && run.take_steps(1); ++i) {
    const Value one = element(run, a[0], i);
    if (one.kind != Kind::optional)
      return run.fail(std::format("value {} is not optional", to_string(one)));
    if (one.elements) values.push_back(*one.elements);
  }
  return run.list(values);
}

constexpr Function table[] = {
    {"optional.of", "A:OA", of},
    {"optional.ofNonZeroValue", "A:OA", of_non_zero},
    {"optional.none", ":OA", none},
    {"optional.unwrap", "LOA:LA", unwrap},
    {"unwrapOpt", ".LOA:LA", unwrap},
    {"hasValue", ".OA:b", has_value},
    {"value", ".OA:A", value},
    {"or", ".OAOA:OA", nullptr, Cost::lazy},
    {"orValue", ".OAA:A", nullptr, Cost::lazy},
    {"first", ".LA:OA", outermost<false>},
    {"last", ".LA:OA", outermost<true>},
};

}  // namespace

std::span<const Function> optionals() {
  return table;
}

}  // namespace tripod::kube::cel
