#pragma once
// The files that `fileKeyRef` reads (KEP-3721): lines NAME='VALUE' as in a POSIX shell. Pure.

#include <string>
#include <string_view>

#include "platform/base/result.h"

namespace tripod::kubelet {

/// The first value of `key`; empty if there is none. Errors name a line, but none of its text.
Result<std::string> value_in_env_file(std::string_view text, std::string_view key);

}  // namespace tripod::kubelet
