// Arithmetic, comparisons, and what lists and maps have at a place.

#include <algorithm>
#include <format>

#include "firmware/kube/cel/functions/library.h"
#include "firmware/kube/cel/functions/times.h"

namespace tripod::kube::cel {

namespace {

using Arguments = std::span<const Value>;

constexpr std::string_view integer_overflow = "integer overflow";
constexpr std::string_view natural_overflow = "unsigned integer overflow";

/// Elements of such lists are told apart by their keys, or as a whole.
bool is_same_element(Run& run, const Schema& list, const Value& left, const Value& right) {
  if (list.list_type != schema::ListType::map || left.kind != Kind::map || right.kind != Kind::map)
    return equal(run, left, right);
  return std::ranges::all_of(list.list_map_keys, [&](std::string_view key) {
    if (!run.take_steps(1)) return true;
    const auto one = find(run, left, of_text(key)), other = find(run, right, of_text(key));
    return one && other ? equal(run, *one, *other) : one.has_value() == other.has_value();
  });
}

Value join_lists(Run& run, const Value& left, const Value& right) {
  const std::size_t size = size_of(right) + (left.made ? 0 : size_of(left));
  if (!run.take_bytes(size * sizeof(Value)) || !run.take_steps(size)) return run.no_overload();
  std::vector<Value> joined;
  joined.reserve(size);
  for (std::size_t i = 0; !left.made && i < size_of(left); ++i)
    joined.push_back(element(run, left, i));
  const Schema* list = left.made ? nullptr : left.schema;
  const bool merges = list && (list->list_type == schema::ListType::set ||
                               list->list_type == schema::ListType::map);
  for (std::size_t i = 0; i < size_of(right); ++i) {
    const Value added = element(run, right, i);
    const auto known = !merges ? joined.end() : std::ranges::find_if(joined, [&](const Value& one) {
      return run.is_over() || is_same_element(run, *list, one, added);
    });
    if (known == joined.end()) {
      joined.push_back(added);
    } else {
      *known = added;
    }
  }
  return left.made ? run.extend(left, joined) : run.list(joined);
}

Value join_texts(Run& run, const Value& left, const Value& right) {
  if (!run.take_bytes(left.size + right.size)) return run.no_overload();
  std::string joined(left.text());
  joined += right.text();
  return run.text(joined, left.kind);
}

Value add(Run& run, Arguments a) {
  const Value &left = a[0], &right = a[1];
  if (left.kind == Kind::real) return of_real(left.real + right.real);
  if (left.kind == Kind::text || left.kind == Kind::bytes) return join_texts(run, left, right);
  if (left.kind == Kind::list) return join_lists(run, left, right);
  if (left.kind == Kind::timestamp) return shift(run, left, right.integer);
  if (right.kind == Kind::timestamp) return shift(run, right, left.integer);
  if (left.kind == Kind::uinteger) {
    std::uint64_t sum = 0;
    const bool over = __builtin_add_overflow(left.uinteger, right.uinteger, &sum);
    return over ? run.fail(natural_overflow) : of_uint(sum);
  }
  std::int64_t sum = 0;
  if (!__builtin_add_overflow(left.integer, right.integer, &sum)) return of_int(sum, left.kind);
  return run.fail(integer_overflow);
}

Value subtract(Run& run, Arguments a) {
  const Value &left = a[0], &right = a[1];
  if (left.kind == Kind::real) return of_real(left.real - right.real);
  if (left.kind == Kind::timestamp && right.kind == Kind::timestamp)
    return between(run, right, left);
  std::int64_t difference = 0;
  if (left.kind == Kind::timestamp) {
    const bool over = __builtin_sub_overflow(std::int64_t{0}, right.integer, &difference);
    return over ? run.fail("timestamp overflow") : shift(run, left, difference);
  }
  if (left.kind == Kind::uinteger) {
    return left.uinteger < right.uinteger ? run.fail(natural_overflow)
                                          : of_uint(left.uinteger - right.uinteger);
  }
  if (!__builtin_sub_overflow(left.integer, right.integer, &difference))
    return of_int(difference, left.kind);
  return run.fail(integer_overflow);
}

Value multiply(Run& run, Arguments a) {
  if (a[0].kind == Kind::real) return of_real(a[0].real * a[1].real);
  if (a[0].kind == Kind::uinteger) {
    std::uint64_t product = 0;
    const bool over = __builtin_mul_overflow(a[0].uinteger, a[1].uinteger, &product);
    return over ? run.fail(natural_overflow) : of_uint(product);
  }
  std::int64_t product = 0;
  const bool over = __builtin_mul_overflow(a[0].integer, a[1].integer, &product);
  return over ? run.fail(integer_overflow) : of_int(product);
}

Value divide(Run& run, Arguments a) {
  if (a[0].kind == Kind::real) return of_real(a[0].real / a[1].real);
  if (a[1].uinteger == 0) return run.fail("division by zero");
  if (a[0].kind == Kind::uinteger) return of_uint(a[0].uinteger / a[1].uinteger);
  if (a[0].integer == INT64_MIN && a[1].integer == -1) return run.fail(integer_overflow);
  return of_int(a[0].integer / a[1].integer);
}

Value remainder(Run& run, Arguments a) {
  if (a[1].uinteger == 0) return run.fail("modulus by zero");
  if (a[0].kind == Kind::uinteger) return of_uint(a[0].uinteger % a[1].uinteger);
  if (a[0].integer == INT64_MIN && a[1].integer == -1) return run.fail(integer_overflow);
  return of_int(a[0].integer % a[1].integer);
}

Value negate(Run& run, Arguments a) {
  if (a[0].kind == Kind::real) return of_real(-a[0].real);
  if (a[0].integer == INT64_MIN) return run.fail(integer_overflow);
  return of_int(-a[0].integer);
}

Value invert(Run&, Arguments a) {
  return of_bool(!a[0].boolean);
}

Value equals(Run& run, Arguments a) {
  const auto same = are_equal(run, a[0], a[1]);
  return same ? of_bool(*same) : run.no_overload();
}
Value differs(Run& run, Arguments a) {
  return of_bool(!equal(run, a[0], a[1]));
}

template <bool less, bool or_equal>
Value is_ordered(Run& run, Arguments a) {
  const auto order = compare(a[0], a[1]);
  const bool is_real = a[0].kind == Kind::real || a[1].kind == Kind::real;
  if (order == std::partial_ordering::unordered)
    return is_real ? of_bool(false) : run.no_overload();
  return of_bool(std::is_eq(order) ? or_equal : std::is_lt(order) == less);
}

Value is_in(Run& run, Arguments a) {
  if (a[1].kind == Kind::map) {
    const auto found = find(run, a[1], a[0]);
    return found && found->is_error() ? *found : of_bool(found.has_value());
  }
  bool is_known = true;
  for (std::size_t i = 0; i < size_of(a[1]) && !run.is_over(); ++i) {
    const auto same = are_equal(run, element(run, a[1], i), a[0]);
    if (same == true) return of_bool(true);
    is_known = is_known && same;
  }
  return is_known || !is_typed(a[1]) ? of_bool(false) : run.no_overload();
}

/// To a fold's map; each key comes once.
Value insert(Run& run, Arguments a) {
  const Value& into = a[0];
  Value made = into;
  const std::size_t count = a.size() > 2 ? 1 : size_of(a[1]);
  for (std::size_t i = 0; i < count; ++i) {
    const Entry one = a.size() > 2 ? Entry{a[1], a[2]} : entry(run, a[1], i);
    if (find(run, made, one.key))
      return run.fail(std::format("insert failed: key {} already exists", to_string(one.key)));
    const Value parts[] = {one.key, one.value};
    made = run.extend(made, parts);
    if (made.is_error()) return made;
  }
  return made;
}

constexpr std::string_view ordered =
    "bb:b ii:b id:b iu:b uu:b ud:b ui:b dd:b di:b du:b ss:b yy:b tt:b DD:b";

// The program itself looks into lists and maps, and asks whether a fold goes on.
constexpr Function table[] = {
    {"_+_", "yy:y dd:d DD:D Dt:t tD:t ii:i LALA:LA ss:s uu:u", add, Cost::both},
    {"_-_", "dd:d DD:D ii:i tD:t tt:D uu:u", subtract},
    {"_*_", "dd:d ii:i uu:u", multiply},
    {"_/_", "dd:d ii:i uu:u", divide},
    {"_%_", "ii:i uu:u", remainder},
    {"-_", "d:d i:i", negate},
    {"!_", "b:b", invert},
    {"_==_", "AA:b", equals, Cost::equality},
    {"_!=_", "AA:b", differs, Cost::smaller},
    {"_<_", ordered, is_ordered<true, false>, Cost::smaller},
    {"_<=_", ordered, is_ordered<true, true>, Cost::smaller},
    {"_>_", ordered, is_ordered<false, false>, Cost::smaller},
    {"_>=_", ordered, is_ordered<false, true>, Cost::smaller},
    {"@in", "ALA:b AMAB:b", is_in, Cost::search},
    {"_[_]", "LAi:A MABA:B OLAi:OA OMABA:OB", nullptr},
    {"_[?_]", "LAi:OA OLAi:OA MABA:OB OMABA:OB", nullptr},
    {"@not_strictly_false", "b:b", nullptr},
    {"cel.@mapInsert", "MABAB:MAB MABMAB:MAB", insert},
};

}  // namespace

std::span<const Function> operators() {
  return table;
}

}  // namespace tripod::kube::cel
