#include "firmware/console/pages.h"

#include "firmware/web/assets.h"

namespace tripod::console {

http::Response make_response(int status, std::string type, Bytes body) {
  return {{status, {{"content-type", std::move(type)}}}, std::move(body)};
}

std::optional<http::Response> find_page(std::string_view path) {
  return web::find_asset(path);
}

http::Response plain_page(std::string_view path, std::string secure_url) {
  const auto asset = web::find_asset(path == "/" ? "/welcome.html" : path);
  if (asset && (path == "/" || path.ends_with(".css"))) return *asset;
  if (path == "/start") return {{303, {{"location", std::move(secure_url)}}}, {}};
  return make_response(404, "text/plain", "not found");
}

}  // namespace tripod::console
