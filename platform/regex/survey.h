#pragma once
// One pass over a pattern before RE2 sees it. RE2's max_mem limits the compiled program but not
// the parser, which expands every Unicode class and every counted repetition. Used by regex.cpp.

#include <cstdint>
#include <string_view>

#include "platform/base/result.h"

namespace tripod::regex {

struct Survey {
  std::uint64_t parse_steps = 0;  // an estimate
  std::uint64_t branches = 0;     // alternatives and repetitions, at most
  /// It names no character beyond ASCII, and folds the case of no Unicode class, which RE2 does
  /// slowly in Latin-1.
  bool suits_latin1 = true;
};

/// Fails on a pattern that is too large to parse, and on \C, which RE2 accepts and Go does not.
Result<Survey> survey(std::string_view pattern);

std::unexpected<Error> syntax_error(std::string_view what, std::string_view where);
std::unexpected<Error> too_large();

}  // namespace tripod::regex
