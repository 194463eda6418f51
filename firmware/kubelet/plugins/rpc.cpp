#include "firmware/kubelet/plugins/rpc.h"

#include <algorithm>
#include <array>
#include <format>

#include "platform/grpc/channel.h"
#include "platform/http/network_transport.h"
#include "platform/http/server.h"

namespace tripod::kubelet {
namespace {

constexpr std::size_t plugin_message_bytes_max = 1024 * 1024;

struct PluginConnection {
  // gRPC servers close a connection that is pinged more often than every five minutes.
  PluginConnection(Commons& commons, const std::string& socket)
      : network(commons.containers.network_to(socket)),
        transport(commons.world.executor, commons.world.clock, *network,
                  {.host = "localhost",
                   .http2_without_tls = true,
                   .ping_interval = std::chrono::hours(3)}),
        channel(commons.world.clock, transport,
                {.authority = "localhost", .message_bytes_max = plugin_message_bytes_max}) {}

  std::unique_ptr<os::Network> network;
  http::NetworkTransport transport;
  grpc::Channel channel;
};

std::unexpected<Error> rpc_error(const grpc::Status& status) {
  using enum grpc::StatusCode;
  constexpr std::array uncertain{cancelled, deadline_exceeded, unavailable, resource_exhausted,
                                 aborted};
  constexpr std::array infeasible{invalid_argument, out_of_range, not_found};
  const ErrorCode code = std::ranges::contains(uncertain, status.code)    ? ErrorCode::unavailable
                         : std::ranges::contains(infeasible, status.code) ? ErrorCode::invalid
                                                                          : ErrorCode::denied;
  return fail(code, std::format("rpc error: code = {} desc = {}", grpc::name_of(status.code),
                                status.message));
}

Task<Result<>> read_stream(grpc::Channel* channel, std::string method, OnPluginMessage on_message) {
  const auto call = co_await channel->open(std::move(method));
  if (!call) co_return rpc_error(call.error());
  if (const auto sent = co_await (*call)->write({}); !sent) co_return rpc_error(sent.error());
  (*call)->finish();
  while (true) {
    const auto message = co_await (*call)->read();
    if (!message) co_return rpc_error(message.error());
    if (!*message) co_return Result<>{};
    CO_TRY(on_message(**message));
  }
}

}  // namespace

Task<Result<Bytes>> call_plugin(Commons* commons, std::string socket, std::string method,
                                Bytes request, Duration timeout) {
  PluginConnection connection(*commons, socket);
  auto reply = co_await connection.channel.unary(std::move(method), std::move(request),
                                                 {.timeout = timeout});
  co_await connection.transport.drain();
  if (!reply) co_return rpc_error(reply.error());
  co_return std::move(*reply);
}

Task<Result<>> stream_from_plugin(Commons* commons, std::string socket, std::string method,
                                  OnPluginMessage on_message) {
  PluginConnection connection(*commons, socket);
  Result<> ended =
      co_await read_stream(&connection.channel, std::move(method), std::move(on_message));
  co_await connection.transport.drain();
  co_return ended;
}

Task<void> serve_in_folder(Commons* commons, std::string folder, grpc::Server* methods) {
  const auto network = commons->containers.network_to(folder + "/kubelet.sock");
  if (!network) co_return;
  std::ignore = co_await commons->on_lane([&] {
    // If a stale socket stays, listen() reports it.
    for (const std::string& name : os::empty_on_error(commons->ground.names_in(folder))) {
      const std::string path = std::format("{}/{}", folder, name);
      if (commons->ground.kind_of(path) == "socket")
        std::ignore = commons->ground.remove_tree(path);
    }
    return commons->ground.make_folder(folder, 0750, {});
  });
  const os::World world = commons->world;
  http::Server server(world.executor, world.clock, *methods, {}, commons->log);
  if (const auto bound = server.listen(*network, {}); !bound) {
    commons->log.error("cannot listen for plugins", LogField("folder", folder),
                       LogField("why", bound.error().message));
  }
  const async::Oneshot<void> never;
  std::ignore = co_await never;
  co_await server.drain(world.clock.now());
}

}  // namespace tripod::kubelet
