#pragma once
// Changes one key of an INI file, and keeps its other lines as they are. Pure.

#include <optional>
#include <string>
#include <string_view>

#include "platform/base/result.h"

namespace tripod::ini {

/// `name`: "section.key". Without a value the key is removed. The result is UTF-8. Fails if `text`
/// does not parse, or if no line can hold the value.
Result<std::string> with_value(std::string_view text, std::string_view name,
                               std::optional<std::string_view> value);

}  // namespace tripod::ini
