#pragma once
// Shell completion, from the tables of commands and of settings. Pure.

#include <span>
#include <string>

#include "platform/base/result.h"

namespace tripod::cli {

/// For bash, zsh or fish. It calls `tripod __complete` with the words before the cursor.
Result<std::string> completion_script(std::string_view shell);
/// What may follow `words`, one a line.
std::string complete(std::span<const std::string> words);

}  // namespace tripod::cli
