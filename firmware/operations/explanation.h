#pragma once
// What the web console shows for an error. Error::message is written for the command line, and may
// name flags, files and commands. The page needs the field at fault, and words of its own.
//
// An Error has no room for these. As in Boost.LEAF, they go directly to the scope that will show
// the error, and the functions in between pass on a plain Error. An explanation belongs to the
// value of its error, so one that was handled labels no other. The command line opens no scope.
//
// Loop thread only.

#include <deque>
#include <format>

#include "platform/base/result.h"
#include "platform/json/fields.h"

namespace tripod::operations {

struct Explanation {
  /// A flag's name, a setting's SECTION.KEY, an argument's placeholder, or a key of an HTTP body.
  std::string field = {};
  /// It names no flag, file or command. Empty: the error's message serves.
  std::string reason = {};
  /// The switch with which the same request would pass this check.
  std::string override_flag = {};

  static void fields(auto& self, auto visit) {
    visit("message", self.reason);
    visit("field", self.field, json::Empty::omitted);
    visit("override", self.override_flag, json::Empty::omitted);
  }
};

/// Keeps the explanations that are given while it exists. Scopes may overlap in any order.
class ExplanationScope {
 public:
  ExplanationScope();
  ~ExplanationScope();
  ExplanationScope(const ExplanationScope&) = delete;
  ExplanationScope& operator=(const ExplanationScope&) = delete;

  /// The explanation of this error, or of the one that wrap() has made it from. It has a reason.
  Explanation find(const Error& error) const;

 private:
  friend std::unexpected<Error> explain(Explanation explanation, Error error);
  friend std::unexpected<Error> fail_with(Explanation explanation, Error error);

  Explanation given_for(const Error& error) const;
  void add(const Error& error, Explanation explanation);

  std::deque<std::pair<Error, Explanation>> newest_first_;
};

/// Returns a new error.
[[nodiscard]] std::unexpected<Error> fail_with(Explanation explanation, Error error);
/// Passes on a callee's error. The parts that are empty here stay as the callee has given them.
[[nodiscard]] std::unexpected<Error> explain(Explanation explanation, Error error);

/// TRY(explain({.field = "gateway"}, check_gateway(text)));
template <typename T>
Result<T> explain(Explanation explanation, Result<T> result) {
  if (result) return result;
  return explain(std::move(explanation), std::move(result).error());
}

/// return refuse({.field = "with", .reason = "Choose a board."}, "expected --with");
template <typename... Arguments>
std::unexpected<Error> refuse(Explanation explanation, std::format_string<Arguments...> form,
                              Arguments&&... arguments) {
  return fail_with(std::move(explanation),
                   {ErrorCode::invalid, std::format(form, std::forward<Arguments>(arguments)...)});
}

/// Pure.
template <typename... Arguments>
std::unexpected<Error> refuse(std::format_string<Arguments...> form, Arguments&&... arguments) {
  return fail(ErrorCode::invalid, std::format(form, std::forward<Arguments>(arguments)...));
}

}  // namespace tripod::operations
