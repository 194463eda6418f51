#include "firmware/kube/cel/compile/type.h"

#include <array>
#include <format>

namespace tripod::kube::cel {

namespace {

constexpr std::size_t types_max = 250'000;  // of one compilation
constexpr std::size_t name_bytes_max = 256;

bool is_any(const Type& type) {
  return type.kind == Kind::dyn || type.kind == Kind::error;
}

/// Kinds for which null may stand.
bool takes_null(Kind kind) {
  return kind == Kind::null || kind == Kind::object || kind == Kind::timestamp ||
         kind == Kind::duration || (kind >= Kind::optional && kind <= Kind::semver);
}

bool says_less(const Type& one, const Type& other) {
  if (one.kind == Kind::dyn || one.kind == Kind::variable) return true;
  if (other.kind == Kind::dyn || other.kind == Kind::variable || one.kind != other.kind)
    return false;
  if (one.kind == Kind::type) return true;
  if (!one.first || !other.first) return are_same(one, other);
  return says_less(*one.first, *other.first) &&
         (!one.second || !other.second || says_less(*one.second, *other.second));
}

void append_name(std::string& name, const Type& type) {
  if (name.size() > name_bytes_max) return;
  if (type.kind == Kind::variable) {
    name += std::format("_var{}", type.number);
    return;
  }
  name += type.kind == Kind::null        ? "null"
          : type.kind == Kind::timestamp ? "timestamp"
          : type.kind == Kind::duration  ? "duration"
          : type.name.empty()            ? name_of(type.kind)
                                         : type.name.substr(0, name_bytes_max + 1);
  if (!type.first) return;
  name += '(';
  append_name(name, *type.first);
  if (type.second) {
    name += ", ";
    append_name(name, *type.second);
  }
  name += ')';
}

}  // namespace

class Types::Level {
 public:
  Level(Types& types, std::uint64_t steps) : types_(types) {
    if (++types_.depth_ > size_max || !types_.budget_.take(steps)) types_.is_too_complex_ = true;
  }
  Level(const Level&) = delete;
  Level& operator=(const Level&) = delete;
  ~Level() { --types_.depth_; }

 private:
  Types& types_;
};

const Type& Types::make(Type type) {
  type.size = 1 + (type.first ? type.first->size : 0) + (type.second ? type.second->size : 0);
  if (type.size > size_max || types_.size() >= types_max || !budget_.take(2))
    is_too_complex_ = true;
  return is_too_complex_ ? plain(Kind::error) : types_.emplace_back(type);
}

const Type& plain(Kind kind) {
  static constexpr auto types = [] {
    std::array<Type, static_cast<std::size_t>(Kind::variable) + 1> all{};
    for (std::size_t i = 0; i < all.size(); ++i) all[i].kind = static_cast<Kind>(i);
    return all;
  }();
  return types[static_cast<std::size_t>(kind)];
}

const Type& Types::variable() {
  const auto number = static_cast<std::uint32_t>(bound_.size());
  bound_.push_back(nullptr);
  return make({.kind = Kind::variable, .number = number});
}

const Type* Types::of_schema(const Schema& schema) {
  const std::string_view format = schema.rules ? schema.rules->format : std::string_view();
  switch (schema.type) {
    case structural::Type::any: return nullptr;
    case structural::Type::int_or_string: return &plain(Kind::dyn);
    case structural::Type::boolean: return &plain(Kind::boolean);
    case structural::Type::integer: return &plain(Kind::integer);
    case structural::Type::number: return &plain(Kind::real);
    case structural::Type::string:
      return &plain(format == "byte"                            ? Kind::bytes
                    : format == "duration"                      ? Kind::duration
                    : format == "date" || format == "date-time" ? Kind::timestamp
                                                                : Kind::text);
    case structural::Type::array: {
      const Type* items = schema.items ? of_schema(*schema.items) : nullptr;
      return items ? &list(*items) : nullptr;
    }
    case structural::Type::object: break;
  }
  if (!schema.others || schema.is_resource) return &make({.kind = Kind::object, .schema = &schema});
  const Type* others = of_schema(*schema.others);
  if (!others) return nullptr;
  return &make({.kind = Kind::map, .first = &plain(Kind::text), .second = others});
}

bool Types::fits(const Type& type, const Type& wanted) {
  const std::size_t before = changes_.size();
  return keep(unify(type, wanted), before);
}

bool Types::fit(std::span<const Type* const> types, std::span<const Type* const> wanted) {
  const std::size_t before = changes_.size();
  bool good = types.size() == wanted.size();
  for (std::size_t i = 0; good && i < types.size(); ++i) good = unify(*types[i], *wanted[i]);
  return keep(good, before);
}

/// What variables learned on the way is forgotten when it led nowhere.
bool Types::keep(bool fits, std::size_t before) {
  while (!fits && changes_.size() > before) {
    bound_[changes_.back().variable] = changes_.back().before;
    changes_.pop_back();
  }
  return fits;
}

bool Types::unify(const Type& left, const Type& right) {
  const Level level(*this, 1);
  if (is_too_complex_) return true;
  if (right.kind == Kind::variable) {
    const Bound bound = bind(left, right);
    if (bound == Bound::now || bound == Bound::already) return true;
    if (bound == Bound::otherwise) return false;
  }
  if (left.kind == Kind::variable) {
    const Bound bound = bind(right, left);
    return bound == Bound::now || bound == Bound::already;
  }
  if (is_any(left) || is_any(right)) return true;
  if (left.kind == Kind::null) return takes_null(right.kind);
  if (right.kind == Kind::null) return takes_null(left.kind);
  if (left.kind != right.kind || left.schema != right.schema || left.name != right.name)
    return false;
  if (left.kind == Kind::type || !left.first || !right.first) return true;
  return unify(*left.first, *right.first) &&
         (!left.second || !right.second || unify(*left.second, *right.second));
}

Types::Bound Types::bind(const Type& type, const Type& variable) {
  budget_.take(type.size / 4);
  if (are_same(type, variable)) return Bound::already;
  const Type* known = bound_[variable.number];
  if (!known) {
    if (!is_free_of(variable, type)) return Bound::no;
    set(variable, type);
    return Bound::now;
  }
  if (are_same(type, *known)) return Bound::already;
  if (!unify(type, *known)) return Bound::otherwise;
  const Type& both = wider(type, *known);
  if (is_free_of(variable, both)) set(variable, both);
  return Bound::already;
}

void Types::set(const Type& variable, const Type& type) {
  changes_.push_back({variable.number, bound_[variable.number]});
  bound_[variable.number] = &type;
}

/// A type that is a part of itself would have no end.
bool Types::is_free_of(const Type& variable, const Type& type) {
  const Level level(*this, 1);
  if (is_too_complex_ || are_same(variable, type)) return false;
  if (type.kind == Kind::variable) {
    const Type* known = bound_[type.number];
    return !known || is_free_of(variable, *known);
  }
  return (!type.first || is_free_of(variable, *type.first)) &&
         (!type.second || is_free_of(variable, *type.second));
}

const Type& Types::replace(const Type& type, bool settles) {
  const Level level(*this, 1);
  if (is_too_complex_) return plain(Kind::error);
  if (type.kind == Kind::variable) {
    const Type* known = bound_[type.number];
    if (known) return replace(*known, settles);
    return settles ? plain(Kind::dyn) : type;
  }
  if (!type.first) return type;
  const Type* first = &replace(*type.first, settles);
  const Type* second = type.second ? &replace(*type.second, settles) : nullptr;
  if (first == type.first && second == type.second) return type;
  return make({.kind = type.kind, .first = first, .second = second});
}

std::string name_of(const Type& type) {
  std::string name;
  append_name(name, type);
  return name.size() > name_bytes_max ? name.substr(0, name_bytes_max) + "..." : name;
}

bool are_same(const Type& left, const Type& right) {
  if (&left == &right) return true;
  const auto are_parts_same = [](const Type* one, const Type* other) {
    return one && other ? are_same(*one, *other) : one == other;
  };
  return left.kind == right.kind && left.schema == right.schema && left.name == right.name &&
         left.number == right.number && are_parts_same(left.first, right.first) &&
         are_parts_same(left.second, right.second);
}

const Type& wider(const Type& left, const Type& right) {
  return says_less(left, right) ? left : right;
}

}  // namespace tripod::kube::cel
