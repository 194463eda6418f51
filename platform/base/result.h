#pragma once
// The one error type, and Result<T> for everything that is expected to fail. Bugs use CHECK
// (check.h).

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace tripod {

/// What a caller may decide on. The message is for people.
enum class ErrorCode : std::uint8_t {
  cancelled,    // the scope that ran the operation was cancelled
  timeout,      // a deadline passed; the operation may still have taken effect elsewhere
  closed,       // the other side, or this side, closed the connection or channel
  refused,      // nobody listens there
  not_found,    //
  exists,       //
  conflict,     // a precondition did not hold
  invalid,      // input that is wrong in itself
  too_large,    // a limit on size was exceeded
  exhausted,    // a limit on count or rate was exceeded
  corrupt,      // stored or received bytes fail their own checks
  io,           // the operating system said no
  no_space,     // the disk is full
  denied,       // authentication or authorization failed
  unavailable,  // try again later, or elsewhere
  unsupported,  //
};

std::string_view name_of(ErrorCode code);

/// The input at fault, and what the reader can do. The program that shows errors defines it.
struct ErrorDetails;

struct Error {
  ErrorCode code = ErrorCode::invalid;
  std::string message;
  std::shared_ptr<const ErrorDetails> details = {};  // null for most errors

  /// "timeout: no answer from 127.0.0.12:2380 after 500 ms"
  std::string to_string() const;

  friend bool operator==(const Error& error, ErrorCode wanted) { return error.code == wanted; }
};

template <typename T = void>
using Result = std::expected<T, Error>;

/// return fail(ErrorCode::invalid, "port 0: expected 1 to 65535");
[[nodiscard]] inline std::unexpected<Error> fail(ErrorCode code, std::string message) {
  return std::unexpected(Error{code, std::move(message)});
}

/// Puts what was being done in front of what went wrong: "reading /etc/x: not_found: ..." keeps its
/// code.
[[nodiscard]] std::unexpected<Error> wrap(std::string_view doing, Error error);

/// What a std::expected that has a value holds; nothing for void. For TRY.
template <typename Expected>
constexpr auto take_value(Expected&& expected) {
  if constexpr (!std::is_void_v<typename std::remove_cvref_t<Expected>::value_type>) {
    return *std::forward<Expected>(expected);
  }
}

}  // namespace tripod

// TRY(expression): the value of a std::expected. Without one, the function returns its error as it
// is. CO_TRY does the same in a coroutine.
//
//   const std::string text = TRY(world.storage.read_file(path, bytes_max));
//   TRY(check(text));
//   auto member = CO_TRY(co_await Member::start(world, options));
//
// A TRY inside the parentheses of another does not compile (its variable would hide the outer one).
#define TRIPOD_TRY(give_back, ...)                                             \
  __extension__({                                                              \
    auto&& tried = (__VA_ARGS__);                                              \
    if (!tried) [[unlikely]]                                                   \
      give_back std::unexpected(std::forward<decltype(tried)>(tried).error()); \
    ::tripod::take_value(std::forward<decltype(tried)>(tried));                \
  })
#define TRY(...) TRIPOD_TRY(return, __VA_ARGS__)
#define CO_TRY(...) TRIPOD_TRY(co_return, __VA_ARGS__)
