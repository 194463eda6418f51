#include "firmware/cli/commands/image_send.h"

#include <cstdio>
#include <format>

#include "firmware/cli/connections.h"
#include "firmware/cli/loop_task.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/ini/schema.h"
#include "platform/json/json.h"
#include "platform/linux/files/file_reader.h"

namespace tripod::cli {
namespace {

using Names = std::vector<std::string>;

constexpr std::size_t piece_bytes = 256 * 1024;
constexpr std::size_t answer_bytes_max = 16 << 20;
constexpr std::chrono::hours send_timeout{1};  // for one node: a slow card unpacks gigabytes
constexpr int attempts_max = 3;

/// The API server refuses with a Status, a kubelet with a plain sentence.
std::unexpected<Error> refusal(int status, BytesView body) {
  const auto document = json::parse(body);
  const std::string_view said = document ? json::get_string(*document, "message") : trim(body);
  if (!document && status == 404)
    return fail(ErrorCode::unsupported, "its kubelet takes no images; only tripod's own does");
  return fail(ErrorCode::denied, said.empty() ? std::format("status {}", status) : Bytes(said));
}

Task<Result<Names>> all_nodes(http::Transport* server) {
  http::RequestHead head{.method = "GET", .path = "/api/v1/nodes"};
  const auto answer = CO_TRY(co_await http::fetch(*server, std::move(head), {}, answer_bytes_max));
  if (answer.head.status != 200) co_return refusal(answer.head.status, answer.body);
  const json::Value list = CO_TRY(json::parse(answer.body));
  Names names;
  if (const json::Array* items = json::get_array(list, "items")) {
    for (const json::Value& node : *items)
      names.emplace_back(json::get_string(node, "metadata", "name"));
  }
  if (names.empty())
    co_return fail(ErrorCode::not_found, "there are none; has a board the role kubelet?");
  co_return names;
}

/// The node's answer: the names of the images, one a line.
Task<Result<Bytes>> send_to(http::Transport* server, std::string node, std::string file) {
  const auto archive = CO_TRY(linux_os::open_file(file));
  http::RequestHead head{
      .method = "POST",
      .path = std::format("/api/v1/nodes/{}/proxy/images", http::percent_encode(node)),
      .headers = {{"content-type", "application/octet-stream"},
                  {"content-length", std::to_string(archive->size_bytes())}}};
  const auto call = CO_TRY(co_await server->open(std::move(head), std::nullopt));
  while (true) {
    Bytes piece = CO_TRY(archive->read(piece_bytes));
    // A node that refuses answers early, and its answer says more than the broken pipe.
    if (piece.empty() || !co_await call->write(std::move(piece))) break;
  }
  call->finish();
  const int status = CO_TRY(co_await call->head()).status;
  Bytes body;
  while (body.size() < answer_bytes_max) {
    const auto piece = CO_TRY(co_await call->read());
    if (!piece) break;
    body += *piece;
  }
  if (status != 200) co_return refusal(status, body);
  co_return body;
}

/// The connection ends when the cluster's address moves to another board. An image that is there
/// already takes no harm.
Task<Result<Bytes>> send_until_whole(os::Clock* clock, http::Transport* server, std::string node,
                                     std::string file) {
  for (int attempt = 1;; ++attempt) {
    auto names = co_await async::with_timeout(*clock, send_timeout, send_to(server, node, file));
    if (names || names.error() != ErrorCode::closed || attempt == attempts_max) co_return names;
    std::fputs(std::format("{}: {}; sending again\n", node, names.error().message).c_str(), stderr);
    CO_TRY(co_await async::sleep_for(*clock, std::chrono::seconds(attempt)));
  }
}

Task<Result<std::string>> send_to_all(os::Clock* clock, http::Transport* server, Names nodes,
                                      std::string file) {
  if (nodes.empty()) {
    auto found = co_await async::with_timeout(*clock, ask_timeout, all_nodes(server));
    if (!found) co_return wrap("asking for the nodes", found.error());
    nodes = std::move(*found);
  }
  std::string failures;
  for (const std::string& node : nodes) {
    const auto names = co_await send_until_whole(clock, server, node, file);
    if (!names) {
      failures += std::format("\n{}: {}", node, names.error().message);
      continue;
    }
    for (std::string_view name : split(trim(*names), '\n'))
      std::fputs(std::format("{}: {}\n", node, name).c_str(), stdout);
    std::fflush(stdout);
  }
  if (failures.empty()) co_return "";
  co_return fail(ErrorCode::unavailable, std::format("{} was not imported on{}", file, failures));
}

Task<Result<std::string>> send_and_drain(os::Clock* clock, Connections* connections, Names nodes,
                                         std::string file) {
  auto sent =
      co_await send_to_all(clock, &connections->to_server(), std::move(nodes), std::move(file));
  co_await connections->drain();
  co_return sent;
}

}  // namespace

Result<std::string> send_images(linux_os::Machine& machine, const Flags& flags,
                                const std::string& file) {
  if (flags.has("dir"))
    return fail(ErrorCode::invalid,
                "--dir is for this machine, not for --kubeconfig, --context and --nodes");
  TRY(linux_os::open_file(file));
  Connections connections(machine, TRY(open_access(machine.world(), flags)));
  return run_task(machine, send_and_drain(&machine.loop(), &connections,
                                          ini::split_list(flags.get("nodes")), file));
}

}  // namespace tripod::cli
