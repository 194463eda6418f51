#include "firmware/kubelet/doors/node_logs.h"

#include <format>

namespace tripod::kubelet {
namespace {

constexpr const char* node_log_root = "/var/log";
constexpr std::size_t node_log_bytes_max = 11 << 20;  // containers' logs rotate at 10 MiB

Result<http::Response> read_node_log(os::PodGround& ground, const std::string& path) {
  if (path.contains("/..") || path.contains('\0'))
    return fail(ErrorCode::not_found, "invalid path");
  const std::string whole = node_log_root + path;
  if (ground.kind_of(whole) != "directory") {
    Bytes content = TRY(ground.read_inside(node_log_root, path, node_log_bytes_max));
    if (content.size() == node_log_bytes_max)
      return fail(ErrorCode::too_large, "larger than 11 MiB");
    return http::Response{{200, {{"content-type", "text/plain; charset=utf-8"}}},
                          std::move(content)};
  }
  // A folder cannot be read as a file, but one behind a link that leads out is not even found.
  const auto inside = ground.read_inside(node_log_root, path + "/.", 0);
  if (!inside && inside.error() == ErrorCode::not_found) return std::unexpected(inside.error());
  std::string page = "<pre>\n";
  for (const std::string& name : TRY(ground.names_in(whole))) {
    page += std::format("<a href=\"{0}{1}\">{0}{1}</a>\n", http::percent_encode(name),
                        ground.kind_of(whole + "/" + name) == "directory" ? "/" : "");
  }
  return http::Response{{200, {{"content-type", "text/html; charset=utf-8"}}}, page + "</pre>\n"};
}

}  // namespace

Task<void> serve_node_logs(Commons* commons, http::Exchange* exchange) {
  const std::string& asked = exchange->request().path;
  const auto path = http::percent_decode(asked.substr(asked.find("logs") + 4), false);
  auto answer = co_await commons->on_lane([&] {
    return path.and_then([&](const auto& each) { return read_node_log(commons->ground, each); });
  });
  if (!answer) {
    answer = http::Response{
        {answer.error() == ErrorCode::too_large ? 413 : 404, {{"content-type", "text/plain"}}},
        answer.error().message + "\n"};
  }
  co_await http::send(*exchange, std::move(answer->head), share(std::move(answer->body)));
}

}  // namespace tripod::kubelet
