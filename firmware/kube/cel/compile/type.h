#pragma once
// Types of expressions, by which most mistakes are found before an expression ever runs. What is
// not known is `dyn`, which goes with everything. What is yet to be found out, as the type of what
// an empty list would have, is a variable: it stands for the first type that it meets.

#include <deque>
#include <span>
#include <string>
#include <vector>

#include "firmware/kube/cel/value.h"

namespace tripod::kube::cel {

struct Type {
  Kind kind = Kind::dyn;
  const Type* first = nullptr;     // of what is in a list or an optional; of a map's keys
  const Type* second = nullptr;    // of a map's values
  const Schema* schema = nullptr;  // of an object of a document
  std::string_view name = {};      // of an object that an expression makes: "Object.spec"
  std::uint32_t number = 0;        // of a variable
  std::uint32_t size = 1;          // how many types it consists of, shared ones counted each time
};

/// Keeps the types of one compilation, and what its variables stand for. Types share their parts,
/// so each step of an expression may double one. Once a limit is reached, is_too_complex() holds,
/// the types that are made are errors, and all types fit.
class Types {
 public:
  static constexpr std::uint32_t size_max = 1000;  // of one type

  explicit Types(Budget& budget) : budget_(budget) {}

  bool is_too_complex() const { return is_too_complex_; }
  const Type& make(Type type);
  const Type& list(const Type& elements) { return make({.kind = Kind::list, .first = &elements}); }
  const Type& optional(const Type& type) { return make({.kind = Kind::optional, .first = &type}); }
  const Type& variable();
  /// Null: expressions do not see values of that schema.
  const Type* of_schema(const Schema& schema);

  /// Whether a value of one may be where the other is wanted. If so, variables learn from it.
  bool fits(const Type& type, const Type& wanted);
  bool fit(std::span<const Type* const> types, std::span<const Type* const> wanted);
  /// With what is known of its variables.
  const Type& resolve(const Type& type) { return replace(type, false); }
  /// And the others are dyn.
  const Type& settle(const Type& type) { return replace(type, true); }

 private:
  struct Change {
    std::uint32_t variable;
    const Type* before;
  };

  /// One level of a walk through a type and what its variables stand for.
  class Level;

  bool unify(const Type& left, const Type& right);
  enum class Bound : std::uint8_t { no, now, already, otherwise };
  Bound bind(const Type& type, const Type& variable);
  bool is_free_of(const Type& variable, const Type& type);
  void set(const Type& variable, const Type& type);
  bool keep(bool fits, std::size_t before);
  const Type& replace(const Type& type, bool settles);

  Budget& budget_;
  bool is_too_complex_ = false;
  std::uint32_t depth_ = 0;
  std::deque<Type> types_;
  std::vector<const Type*> bound_;  // by the variables' numbers
  std::vector<Change> changes_;
};

/// Without parts: a number, a text, dyn.
const Type& plain(Kind kind);
/// "map(string, list(int))"; a long one ends in "...".
std::string name_of(const Type& type);
bool are_same(const Type& left, const Type& right);
/// Of two that fit each other, the one that says less.
const Type& wider(const Type& left, const Type& right);

}  // namespace tripod::kube::cel
