#pragma once
// The pages of the console and of `tripod dashboard`, with their scripts and styles. Pure.

#include <optional>

#include "platform/http/message.h"

namespace tripod::web {

/// The answer to a GET of `path`, if that is a file of static/ or the address of a page.
std::optional<http::Response> find_asset(std::string_view path);

}  // namespace tripod::web
