#pragma once
// Errors that a person will read. Pure.
//
// A message is written once, for the command and the web console alike. It is a phrase without a
// capital letter and a full stop, and it names no flag and no command. Those are values in the
// error's details: the command line prints them as flags and commands, and the page marks the field
// and adds buttons.

#include <format>

#include "firmware/health/remedies.h"
#include "platform/base/result.h"
#include "platform/json/fields.h"

namespace tripod {

struct ErrorDetails {
  /// A flag's name, a setting's SECTION.KEY, an argument's placeholder, or a key of an HTTP body.
  std::string field = {};
  /// The switch with which the same request would pass this check.
  std::string override_flag = {};
  std::vector<health::Remedy> remedies = {};
};

namespace operations {

namespace remedy = health::remedy;
using health::Remedy;

/// All empty if it has none.
ErrorDetails details_of(const Error& error);

/// Passes on an error. The parts that are empty here stay as the callee has given them.
[[nodiscard]] std::unexpected<Error> explain(ErrorDetails details, Error error);

/// TRY(explain({.field = "gateway"}, check_gateway(text)));
template <typename T>
Result<T> explain(ErrorDetails details, Result<T> result) {
  if (result) return result;
  return explain(std::move(details), std::move(result).error());
}

/// return refuse({.field = "with", .remedies = {remedy::discover()}}, "no board is blank");
template <typename... Arguments>
std::unexpected<Error> refuse(ErrorDetails details, std::format_string<Arguments...> form,
                              Arguments&&... arguments) {
  return explain(
      std::move(details),
      Error{ErrorCode::invalid, std::format(form, std::forward<Arguments>(arguments)...)});
}

template <typename... Arguments>
std::unexpected<Error> refuse(std::format_string<Arguments...> form, Arguments&&... arguments) {
  return fail(ErrorCode::invalid, std::format(form, std::forward<Arguments>(arguments)...));
}

/// Says why no connection to `host` was made. `ca_field` is at fault for a certificate.
Error unreached_error(std::string_view host, const Error& cause, std::string address_field,
                      std::string ca_field = {});

}  // namespace operations
}  // namespace tripod
