#pragma once
// The console's static files. They have no secrets and need no session. Pure.

#include "platform/http/message.h"

namespace tripod::console {

http::Response make_response(int status, std::string type, Bytes body);
std::optional<http::Response> find_page(std::string_view path);
/// Without TLS there is only a page that explains the browser's warning, and leads to `secure_url`.
http::Response plain_page(std::string_view path, std::string secure_url);

}  // namespace tripod::console
