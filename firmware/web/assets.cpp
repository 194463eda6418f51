#include "firmware/web/assets.h"

#include <algorithm>

#include "firmware/web/files.h"

namespace tripod::web {
namespace {

/// The first segments of the addresses in static/page.js.
constexpr std::string_view page_sections[] = {"/",         "/access",  "/alerts",   "/applications",
                                              "/backups",  "/boards",  "/history",  "/network",
                                              "/settings", "/updates", "/workloads"};

std::string content_type_of(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".yaml")) return "text/plain; charset=utf-8";
  return name.ends_with(".css") ? "text/css; charset=utf-8" : "text/html; charset=utf-8";
}

}  // namespace

std::optional<http::Response> find_asset(std::string_view path) {
  if (std::ranges::contains(page_sections, path.substr(0, path.find('/', 1)))) path = "/page.html";
  for (const auto& [name, content] : static_files) {
    if (name == path)
      return http::Response{{200, {{"content-type", content_type_of(name)}}}, Bytes(content)};
  }
  return std::nullopt;
}

}  // namespace tripod::web
