#include "firmware/kubelet/plugins/watcher.h"

#include <format>

#include "firmware/kubelet/plugins/message.h"
#include "firmware/kubelet/plugins/rpc.h"
#include "firmware/protocol/faults.h"

namespace tripod::kubelet {
namespace {

constexpr int registration_backoff_steps = 7;  // up to two minutes

Bytes to_registration_status(const Result<>& outcome) {
  kube::protobuf::Writer out;
  out.number(1, outcome ? 1 : 0);
  if (!outcome) out.bytes(2, outcome.error().message);
  return std::move(out).take();
}

}  // namespace

Task<Result<>> PluginWatcher::add(std::string path, Socket* socket) {
  const Bytes info =
      CO_TRY(co_await call_plugin(&commons_, path, "/pluginregistration.Registration/GetInfo", {}));
  const std::string type = CO_TRY(PluginMessage::parse(info)).text(1);
  const auto handler = handlers_.find(type);
  if (handler == handlers_.end()) {
    co_return fail(ErrorCode::unsupported,
                   std::format("plugins of type \"{}\" are not supported by this node", type));
  }
  CO_TRY(co_await handler->second->add_plugin(path, info));
  socket->handler = handler->second;
  socket->is_registered = true;
  co_return Result<>{};
}

Task<void> PluginWatcher::poll() {
  const std::string folder = commons_.options.folder + "/plugins_registry";
  const auto listed =
      co_await commons_.on_lane([&]() -> Result<std::map<std::string, std::uint64_t>> {
        std::map<std::string, std::uint64_t> found;
        for (const std::string& name :
             TRY(os::empty_if_missing(commons_.ground.names_in(folder)))) {
          const std::string path = std::format("{}/{}", folder, name);
          if (!name.starts_with('.') && commons_.ground.kind_of(path) == "socket")
            found[path] = commons_.ground.stamp_of(path);
        }
        return found;
      });
  commons_.log.set_fault(protocol::faults::plugin, listed ? "" : listed.error().message, folder);
  if (!listed) co_return;  // the known plugins stay
  const auto& stamps = *listed;
  for (const auto& [path, socket] : sockets_) {
    if (stamps.contains(path)) continue;
    commons_.log.set_fault(protocol::faults::plugin, "", path);
    if (socket.handler != nullptr) co_await socket.handler->remove_plugin(path);
  }
  std::erase_if(sockets_, [&](const auto& entry) { return !stamps.contains(entry.first); });
  const async::ScopeCore& scope = co_await async::current_scope();
  for (const auto& [path, stamp] : stamps) {
    Socket& socket = sockets_[path];
    if (socket.stamp != stamp) socket = {.stamp = stamp, .handler = socket.handler};
    if (socket.is_registered || commons_.world.clock.now() < socket.retry_at) continue;
    const Result<> added = co_await add(path, &socket);
    if (scope.cancelled()) co_return;
    std::ignore = co_await call_plugin(&commons_, path,
                                       "/pluginregistration.Registration/NotifyRegistrationStatus",
                                       to_registration_status(added));
    commons_.log.set_fault(protocol::faults::plugin, added ? "" : added.error().message, path);
    if (added) continue;
    if (socket.failures < registration_backoff_steps) {
      commons_.log.warn("a plugin is not registered", LogField("socket", path),
                        LogField("why", added.error().message));
      ++socket.failures;
    }
    socket.retry_at = commons_.world.clock.now() + std::chrono::seconds(1 << socket.failures);
  }
}

}  // namespace tripod::kubelet
