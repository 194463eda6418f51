#include "firmware/console/pages.h"

#include "firmware/console/page/assets.h"
#include "firmware/operations/status/dashboard/assets.h"

namespace tripod::console {

http::Response make_response(int status, std::string type, Bytes body) {
  return {{status, {{"content-type", std::move(type)}}}, std::move(body)};
}

std::optional<http::Response> find_page(std::string_view path) {
  constexpr std::pair<std::string_view, std::string_view> scripts[] = {
      {"/page.js", main_js},   {"/actions.js", actions_js},
      {"/api.js", api_js},     {"/dashboard.js", operations::dashboard_js},
      {"/forms.js", forms_js}, {"/jobs.js", jobs_js},
      {"/setup.js", setup_js}};
  for (const auto& [name, text] : scripts) {
    if (path == name) return make_response(200, "text/javascript", Bytes(text));
  }
  if (path == "/") return make_response(200, "text/html", Bytes(operations::page_html));
  if (path == "/page.css")
    return make_response(200, "text/css", Bytes(operations::page_css).append(console_css));
  return std::nullopt;
}

http::Response plain_page(std::string_view path, std::string secure_url) {
  if (path == "/") return make_response(200, "text/html", Bytes(welcome_html));
  if (path == "/page.css") return *find_page(path);
  if (path == "/start") return {{303, {{"location", std::move(secure_url)}}}, {}};
  return make_response(404, "text/plain", "not found");
}

}  // namespace tripod::console
