// Sends an archive of images to nodes, which have no shell. It goes through the API server's proxy
// to each node's kubelet (firmware/kubelet/doors/image_upload.h).

#include "firmware/operations/operations.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::size_t image_piece_bytes = 256 << 10;
constexpr std::chrono::hours image_timeout{1};  // for one node: a slow card unpacks gigabytes
constexpr std::chrono::seconds image_retry_timeout{10};  // from the first failure

Task<Result<std::vector<std::string>>> all_nodes(Session session) {
  const auto list = co_await list_objects(session.client(), resources::nodes);
  if (!list) co_return wrap("asking for the nodes", list.error());
  std::vector<std::string> names;
  for (const json::Value& node : *list) names.push_back(text_at(node, "metadata", "name"));
  if (names.empty())
    co_return refuse("asking for the nodes: there are none; has a board the role kubelet?");
  co_return names;
}

/// The node's answer: the names of the images, one a line.
Task<Result<Bytes>> send_to_node(Context* context, Connection* server, std::string node,
                                 std::string file) {
  const auto archive = CO_TRY(context->world.storage.open_file(file));
  http::RequestHead head =
      request_head("POST " + kube::path_of(resources::nodes, "", node, "proxy") + "/images");
  head.headers.add("content-length", std::to_string(archive->size_bytes()));
  const http::Response response = CO_TRY(co_await server->upload(
      std::move(head), [&archive] { return archive->read(image_piece_bytes); }, image_timeout));
  if (response.head.status == 404 && !json::parse(response.body))
    co_return fail(ErrorCode::unsupported, "its kubelet takes no images; only tripod's own does");
  CO_TRY(check_status(response));
  co_return response.body;
}

/// The connection ends when the cluster's address moves to another board. An image that is there
/// already takes no harm.
Task<Result<Bytes>> send_with_retries(Context* context, Connection* server, std::string node,
                                      std::string file) {
  auto names = co_await send_to_node(context, server, node, file);
  for (Wait wait(*context, image_retry_timeout); !names && names.error() == ErrorCode::closed;) {
    CO_TRY(co_await wait.or_fail(std::unexpected(names.error())));
    context->progress(std::format("{}: {}; sending again", node, names.error().message));
    names = co_await send_to_node(context, server, node, file);
  }
  co_return names;
}

}  // namespace

Command image_send(Context* context, protocol::ImportImage request) {
  const std::string& file = request.file;
  if (request.dir)
    co_return refuse({.field = "dir"},
                     "a folder is for this machine, not for the nodes of a cluster");
  CO_TRY(context->world.storage.open_file(file));
  const Session session = CO_TRY(co_await open_server(context));
  std::vector<std::string> nodes = request.nodes.value_or(TextList());
  if (nodes.empty()) nodes = CO_TRY(co_await all_nodes(session));
  Connection server(session, slow_connect_timeout);
  std::string failures;
  for (const std::string& node : nodes) {
    const auto names = co_await send_with_retries(context, &server, node, file);
    if (!names) {
      failures += std::format("\n{}: {}", node, names.error().message);
      continue;
    }
    for (const std::string_view name : split(trim(*names), '\n'))
      context->console.write(printable(std::format("{}: {}\n", node, name)));
  }
  co_await server.close();
  if (failures.empty()) co_return Output{};
  co_return refuse("{} was not imported on{}", file, failures);
}

}  // namespace tripod::operations
