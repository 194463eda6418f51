#include "firmware/kube/cel/functions/library.h"

#include <algorithm>
#include <cmath>

#include "firmware/kube/values/cidr.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::kube::cel {

namespace {

struct Letter {
  char letter;
  Kind kind;
};
constexpr Letter letters[] = {
    {'n', Kind::null},       {'b', Kind::boolean},     {'i', Kind::integer},
    {'u', Kind::uinteger},   {'d', Kind::real},        {'s', Kind::text},
    {'y', Kind::bytes},      {'t', Kind::timestamp},   {'D', Kind::duration},
    {'T', Kind::type},       {'?', Kind::dyn},         {'U', Kind::url},
    {'I', Kind::ip},         {'C', Kind::cidr},        {'Q', Kind::quantity},
    {'F', Kind::format},     {'V', Kind::semver},      {'L', Kind::list},
    {'M', Kind::map},        {'O', Kind::optional},    {'Z', Kind::authorizer},
    {'P', Kind::path_check}, {'G', Kind::group_check}, {'R', Kind::resource_check},
    {'E', Kind::decision},
};

Kind kind_of(char letter) {
  const auto found = std::ranges::find(letters, letter, &Letter::letter);
  return found == std::end(letters) ? Kind::dyn : found->kind;
}

char take_letter(std::string_view& signature) {
  const char letter = signature[0];
  signature.remove_prefix(1);
  return letter;
}

/// How many types stand behind that letter.
int parts_of(char letter) {
  return letter == 'M' ? 2 : letter == 'L' || letter == 'O' || letter == 'T' ? 1 : 0;
}

void skip_type(std::string_view& signature) {
  for (int parts = parts_of(take_letter(signature)); parts > 0; --parts) skip_type(signature);
}

std::string_view arguments_of(const Overload& overload) {
  return overload.signature.substr(is_member(overload) ? 1 : 0);
}

/// Only the first element tells of what kind the others are.
bool takes_value(Run& run, std::string_view& signature, const Value& value, bool looks_inside) {
  const char letter = take_letter(signature);
  const Kind kind = kind_of(letter);
  bool fits = kind == Kind::dyn || kind == value.kind;
  const bool has_parts =
      fits && looks_inside && (letter == 'L' || letter == 'M') && size_of(value) > 0;
  Entry first;
  if (has_parts) first = letter == 'L' ? Entry{element(run, value, 0), {}} : entry(run, value, 0);
  for (int i = 0; i < parts_of(letter); ++i) {
    if (has_parts) {
      fits = takes_value(run, signature, i == 0 ? first.key : first.value, true) && fits;
    } else {
      skip_type(signature);
    }
  }
  return fits;
}

/// The types of one signature; those that stand for any are the same wherever they are.
class Reader {
 public:
  Reader(std::string_view signature, Types& types) : rest_(signature), types_(types) {}

  const Type& next() {
    const char letter = take_letter(rest_);
    if (letter == 'A' || letter == 'B') {
      const Type*& known = letter == 'A' ? first_ : second_;
      if (!known) known = &types_.variable();
      return *known;
    }
    const int parts = parts_of(letter);
    if (parts == 0) return plain(kind_of(letter));
    Type type{.kind = kind_of(letter), .first = &next()};
    if (parts == 2) type.second = &next();
    return types_.make(type);
  }
  bool is_at_result() const { return rest_[0] == ':'; }
  const Type& result() {
    rest_.remove_prefix(1);
    return next();
  }

 private:
  std::string_view rest_;
  Types& types_;
  const Type* first_ = nullptr;
  const Type* second_ = nullptr;
};

constexpr double per_byte = 0.1;
constexpr double per_pattern_byte = 0.25;
constexpr double list_cost = 11;  // with the call

double part_of(double size, double factor) {
  return std::ceil(size * factor);
}

/// What has no size counts as one.
double weight(const Value& value) {
  if (value.kind == Kind::text) return static_cast<double>(count_characters(value.text()));
  if (value.kind == Kind::bytes || value.kind == Kind::list || value.kind == Kind::map)
    return static_cast<double>(size_of(value));
  if (value.kind == Kind::optional && value.elements) return weight(*value.elements);
  if (value.kind == Kind::ip) return value.as<Cidr>().family == 4 ? 4 : 16;
  return value.kind == Kind::cidr ? part_of(value.as<Cidr>().bits, 1.0 / 8) : 1;
}

double elements_cost(Run& run, const Value& value) {
  if (value.kind == Kind::text || value.kind == Kind::bytes)
    return std::floor(static_cast<double>(value.size) * per_byte);
  if (value.kind != Kind::list && value.kind != Kind::map) return 1;
  double sum = 0;
  for (std::size_t i = 0; i < size_of(value) && run.take_steps(1); ++i) {
    const Entry one =
        value.kind == Kind::map ? entry(run, value, i) : Entry{{}, element(run, value, i)};
    sum += elements_cost(run, one.value);
    if (value.kind == Kind::map) sum += elements_cost(run, one.key);
  }
  return sum;
}

double pairs_cost(Run& run, const Value& list) {
  if (list.kind != Kind::list) return 1;  // what should make the keys has failed
  const double size = weight(list);
  if (size == 0) return list_cost;
  const Kind kind = element(run, list, 0).kind;
  const double each = kind == Kind::text || kind == Kind::bytes ? 2 + per_byte : 2;
  return std::floor(size * size * each) + list_cost;
}

double depth_of(std::span<const Value> arguments) {
  if (arguments.size() < 2 || arguments[1].kind != Kind::integer) return 1;
  const auto depth = static_cast<double>(arguments[1].integer);
  return depth < 0 ? 1 : depth;
}

}  // namespace

std::uint64_t cost_of(Run& run, std::span<const Overload> meant, std::span<const Value> arguments,
                      const Value& result) {
  const Cost cost = meant[0].function->cost;
  if (cost == Cost::one || (cost >= Cost::copy && meant.size() > 1)) return 1;
  const double first = arguments.empty() ? 0 : weight(arguments[0]);
  const double second = arguments.size() < 2 ? 0 : weight(arguments[1]);
  const auto sum = [&]() -> double {
    switch (cost) {
      case Cost::one: return 1;
      case Cost::lazy: return 0;
      case Cost::text:
      case Cost::copy: return part_of(first, per_byte);
      case Cost::text_twice: return part_of(first * 2, per_byte);
      case Cost::result_twice: return part_of(weight(result) * 2, per_byte);
      case Cost::pattern: return part_of(first + 1, per_byte) * part_of(second, per_pattern_byte);
      case Cost::elements: return elements_cost(run, arguments[0]);
      case Cost::address:
      case Cost::range: {
        const bool reads = meant.size() == 1 && meant[0].signature.starts_with(".Cs");
        return part_of(first * 2, per_byte) + (reads ? part_of(second, per_byte) : 0) +
               (cost == Cost::range ? part_of(first, per_byte) + 1 : 0);
      }
      case Cost::format:
        if (arguments[0].kind != Kind::format) return 1;
        return part_of(second + 1, per_byte) *
               part_of(pattern_size(arguments[0]), per_pattern_byte);
      case Cost::equality:
        if (arguments[0].kind >= Kind::url && arguments[0].kind <= Kind::semver) return 1;
        return part_of(std::min(first, second), per_byte);
      case Cost::check: return check_cost;
      case Cost::selector:
        return static_cast<double>(selector_cost(static_cast<std::uint64_t>(second)));
      case Cost::begin: return part_of(second, per_byte);
      case Cost::smaller: return part_of(std::min(first, second), per_byte);
      case Cost::both:
        return arguments[0].kind == Kind::list ? 1 : part_of(first + second, per_byte);
      case Cost::part: return part_of(first, per_byte) * part_of(second, per_byte);
      case Cost::search: return arguments[1].kind == Kind::map ? 1 : second;
      case Cost::list: return weight(result) + list_cost;
      case Cost::nested: return first * depth_of(arguments) + list_cost;
      case Cost::pairs: return pairs_cost(run, arguments.back());
      case Cost::product: return first * second + 1;
      case Cost::both_ways: return 2 * first * second + 1;
    }
    return 1;
  }();
  constexpr double most = 1e18;
  return static_cast<std::uint64_t>(std::min(sum, most));
}

std::vector<Overload> find_functions(std::string_view name) {
  std::vector<Overload> found;
  for (const auto table : {operators, conversions, lists, texts, times, optionals, networks,
                           quantities, authorization}) {
    for (const Function& function : table()) {
      if (function.name != name) continue;
      std::string_view rest = function.signatures;
      while (!rest.empty()) {
        const std::size_t end = std::min(rest.find(' '), rest.size());
        found.push_back({&function, rest.substr(0, end)});
        rest.remove_prefix(std::min(end + 1, rest.size()));
      }
    }
  }
  return found;
}

bool takes(Run& run, const Overload& overload, std::span<const Value> arguments) {
  // These say themselves what they cannot do with the elements.
  const Cost cost = overload.function->cost;
  const bool looks_inside = cost != Cost::pairs && cost != Cost::nested;
  std::string_view signature = arguments_of(overload);
  for (const Value& argument : arguments) {
    if (signature[0] == ':' || !takes_value(run, signature, argument, looks_inside)) return false;
  }
  return signature[0] == ':';
}

const Type* result_of(const Overload& overload, std::span<const Type* const> arguments,
                      Types& types) {
  Reader signature(arguments_of(overload), types);
  std::vector<const Type*> wanted;
  while (!signature.is_at_result()) wanted.push_back(&signature.next());
  return types.fit(arguments, wanted) ? &types.resolve(signature.result()) : nullptr;
}

}  // namespace tripod::kube::cel
