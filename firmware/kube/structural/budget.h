#pragma once
// The work that schemas and expressions may cause for one object, counted in steps of some tens of
// nanoseconds. Everything that is checked for the object draws on one Budget, so the limit holds
// for the sum. It also keeps the patterns that were compiled on the way.
//
// Not thread-safe.

#include <cstdint>
#include <string_view>

#include "firmware/kube/field_error.h"
#include "platform/regex/cache.h"

namespace tripod::kube::structural {

class Budget {
 public:
  static constexpr std::uint64_t object_steps_max = 50'000'000;

  explicit Budget(std::uint64_t steps_max = object_steps_max) : steps_max_(steps_max) {}

  /// For work that is about to be done. False: the budget is spent, stop.
  bool take(std::uint64_t steps) {
    steps_ += steps < steps_max_ ? steps : steps_max_ + 1;
    return !is_spent();
  }
  /// For reading or copying a text.
  bool take_bytes(std::uint64_t bytes) { return take(bytes / bytes_per_step); }
  bool is_spent() const { return steps_ > steps_max_; }
  std::uint64_t steps() const { return steps_; }

  /// Compiles the pattern, and takes the steps of one search through `text`. Fails with `exhausted`
  /// when the budget is spent, else as Regex::parse. The result is valid until the next call.
  Result<const regex::Regex*> pattern_for(std::string_view pattern, std::string_view text);

 private:
  static constexpr std::uint64_t bytes_per_step = 16;

  std::uint64_t steps_ = 0;
  std::uint64_t steps_max_;
  regex::Cache patterns_;
};

/// No more than the bytes of the value as JSON.
std::size_t text_bytes_min(const json::Value& value);

/// Adds to a list of errors until that is as long as a response may be, by number or by bytes.
class ErrorList {
 public:
  explicit ErrorList(FieldErrors& errors) : errors_(errors) {}

  /// Returns the bytes of the error, also when there is no room for it.
  std::size_t add(FieldError error);
  /// Takes back those that were added since the list had that size.
  void shorten(std::size_t size);
  std::size_t size() const { return errors_.size(); }
  bool is_full() const;

 private:
  FieldErrors& errors_;
  std::size_t bytes_ = 0;
};

}  // namespace tripod::kube::structural
