#pragma once
// The words in a container's environment and arguments that may name a server. A snapshot keeps
// them in place of the values. Pure.

#include "platform/json/json.h"

namespace tripod::apps {

/// In lower case. `name` is that of the variable or flag; it may say that the value is no host.
json::Array host_words(std::string_view name, std::string_view value);
/// Those of its command, its arguments and its literal variables.
json::Array host_words_of_container(const json::Value& container);

}  // namespace tripod::apps
