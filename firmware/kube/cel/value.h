#pragma once
// Values of expressions. They borrow: from the JSON documents that an expression is asked about,
// from the program, and from the memory of the Run that made them. Copying one costs 24 bytes.
//
// A Run is one evaluation's memory and budget. An expression that comes from outside may ask for
// anything; it ends at the latest when one of the Run's limits is reached, with an error.

#include <algorithm>
#include <compare>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "firmware/kube/structural/budget.h"
#include "firmware/kube/structural/schema.h"
#include "platform/json/json.h"

namespace tripod::kube::cel {

using structural::Budget;
using structural::Schema;

enum class Kind : std::uint8_t {
  error,
  null,
  boolean,
  integer,
  uinteger,
  real,
  text,
  bytes,
  list,
  map,
  timestamp,
  duration,
  type,
  optional,
  // Of Kubernetes' libraries.
  url,
  ip,
  cidr,
  quantity,
  format,
  authorizer,
  path_check,
  group_check,
  resource_check,
  decision,
  semver,
  // What only the type of an expression may be (type.h).
  dyn,
  object,
  variable,
};

struct Value {
  Kind kind = Kind::null;
  bool made = false;  // a list or map of the Run's memory; others are JSON
  union {
    std::int16_t offset_minutes = 0;  // from UTC, as a timestamp was written
    std::int16_t depth;  // of a made list, map or optional: of the values in each other
  };
  /// Of a text in bytes, of what was made in elements; nanoseconds of a time.
  std::uint32_t size = 0;
  union {
    std::int64_t integer = 0;  // also seconds since 1970 of a timestamp, nanoseconds of a duration
    std::uint64_t uinteger;
    double real;
    bool boolean;
    Kind type;
    const char* characters;
    const json::Array* array;
    const json::Object* object;
    const Value* elements;  // of a map: key, value, key, value; of an optional: one, or none
    const void* opaque;
  };
  const Schema* schema = nullptr;  // of a list or map of JSON; null when nothing is known of it

  std::string_view text() const { return {characters, size}; }
  /// What a Run keeps for one of Kubernetes' kinds.
  template <typename T>
  const T& as() const {
    return *static_cast<const T*>(opaque);
  }
  bool is_true() const { return kind == Kind::boolean && boolean; }
  bool is_error() const { return kind == Kind::error; }
};

inline Value of_bool(bool value) {
  Value made{.kind = Kind::boolean};
  made.boolean = value;
  return made;
}
inline Value of_int(std::int64_t value, Kind kind = Kind::integer) {
  Value made{.kind = kind};
  made.integer = value;
  return made;
}
Value of_uint(std::uint64_t value);
Value of_real(double value);
Value of_type(Kind kind);
/// Borrows.
Value of_text(std::string_view text, Kind kind = Kind::text);

/// Where a list or map grows, so that what it has need not move with each element.
struct Room {
  Value* values = nullptr;
  std::uint32_t size = 0;
  std::uint32_t capacity = 0;
};

class Run {
 public:
  /// `cost_max` is in the units that Kubernetes counts; time and memory have limits of their own.
  /// Steps are taken from `shared`, which outlives the evaluations; without it, from the Run's own.
  explicit Run(std::uint64_t cost_max, Budget* shared = nullptr)
      : cost_max_(cost_max), shared_(shared) {}
  Run(const Run&) = delete;
  Run& operator=(const Run&) = delete;

  void charge(std::uint64_t cost) { cost_ += cost; }
  void take_back(std::uint64_t cost) { cost_ -= std::min(cost, cost_); }
  std::uint64_t cost() const { return cost_; }
  /// The next expression begins at nothing again; what was made stays.
  void forget_cost() { cost_ = 0; }

  /// Steps that are about to be done, bytes that are about to be made. False: too many, stop.
  bool take_steps(std::uint64_t count);
  bool take_bytes(std::uint64_t count);
  /// Reading texts takes steps, whatever Kubernetes charges for it.
  bool take_reading(std::span<const Value> texts);
  bool is_over() const { return cost_ > cost_max_ || exhausted_; }
  void share(Budget* shared) { shared_ = shared; }

  Value fail(std::string_view why);
  Value no_overload() { return fail("no such overload"); }
  Value text(std::string_view copied, Kind kind = Kind::text);
  Value list(std::span<const Value> elements);
  /// Keys and values in turn.
  Value map(std::span<const Value> entries);
  Value optional(const Value* value);
  /// A made list or map with more elements behind its own. While there is a room, in that.
  Value extend(const Value& list, std::span<const Value> added);
  void grow_in(Room* room) { room_ = room; }
  template <typename T>
  Value opaque(Kind kind, const T& value) {
    static_assert(std::is_trivially_destructible_v<T>);
    take_bytes(sizeof(T));
    Value made{.kind = kind};
    made.opaque =
        std::construct_at(static_cast<T*>(memory_.allocate(sizeof(T), alignof(T))), value);
    return made;
  }
  /// As Budget::pattern_for.
  Result<const regex::Regex*> pattern_for(std::string_view pattern, std::string_view text);

 private:
  Budget& budget() { return shared_ ? *shared_ : own_; }
  /// One more than that of the deepest. Ends the run when functions could not recurse so deep.
  std::int16_t depth_above(std::span<const Value> parts);

  std::uint64_t cost_ = 0;
  std::uint64_t cost_max_;
  Budget* shared_;
  Budget own_;
  std::uint64_t bytes_ = 0;
  bool exhausted_ = false;
  Room* room_ = nullptr;
  std::pmr::monotonic_buffer_resource memory_;
};

/// A value of a document, as its schema says that it is to be read: a text may be a time.
Value of_json(Run& run, const json::Value& value, const Schema* schema);
/// Texts, numbers, lists and maps; others as their text. Incomplete when the run is over after it.
json::Value to_json(Run& run, const Value& value);

/// What is known of a member of an object: also of those that every resource has.
const Schema* member_schema(const Schema& object, std::string_view name);

/// Elements of lists, entries of maps, bytes of texts.
std::size_t size_of(const Value& value);
/// A value of a document whose schema says what may be in it.
inline bool is_typed(const Value& value) {
  const bool has_parts = value.kind == Kind::list || value.kind == Kind::map;
  return has_parts && !value.made && value.schema;
}
Value element(Run& run, const Value& list, std::size_t index);
struct Entry {
  Value key, value;
};
Entry entry(Run& run, const Value& map, std::size_t index);
/// What a map has under `key`; an error when it cannot have such a key.
std::optional<Value> find(Run& run, const Value& map, const Value& key);

/// Nullopt: values of such types cannot be compared.
std::optional<bool> are_equal(Run& run, const Value& left, const Value& right);
inline bool equal(Run& run, const Value& left, const Value& right) {
  return are_equal(run, left, right).value_or(false);
}
/// Unordered: they cannot be compared.
std::partial_ordering compare(const Value& left, const Value& right);

/// Go's way to write them: "1h30m".
std::optional<std::int64_t> parse_duration(std::string_view text);
std::optional<Value> parse_timestamp(std::string_view text);
/// As the function string() has it. Of lists and the like only what they are.
std::string to_string(const Value& value);
/// "int"
std::string_view name_of(Kind kind);

}  // namespace tripod::kube::cel
