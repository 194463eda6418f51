#pragma once
// What a form needs of a table of settings (schema.h). Pure.

#include <optional>

#include "platform/ini/problems.h"
#include "platform/ini/schema.h"

namespace tripod::ini {

/// "section.key"
std::string full_name(const Setting& setting);
/// The values that it accepts: "a whole number from 1 to 900".
std::string describe_values(const Setting& setting);
std::optional<bool> parse_boolean(std::string_view text);
/// "1d12h" -> "36h". Any other text stays. A file has no days, because earlier releases must be
/// able to read it.
std::string days_as_hours(std::string_view duration);

/// As read(), but a failure keeps each problem with its setting.
std::expected<Sources, Problems> read_with_problems(std::span<const Setting> settings,
                                                    std::span<const Entry> entries, void* options);

}  // namespace tripod::ini
