#pragma once
// Keeps the passwords in URLs out of messages that quote a setting.

#include <string>
#include <string_view>

namespace tripod::ini {

/// `text` with the password of each USER:PASSWORD@HOST replaced by "***". It is meant for URLs
/// that do not parse, so it rather hides too much.
std::string redact_passwords(std::string_view text);

}  // namespace tripod::ini
