#pragma once
// gRPC over Unix sockets. Each call to a plugin has its own connection: they are few, and the
// plugin may have restarted. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "platform/grpc/server.h"

namespace tripod::kubelet {

/// For calls that do no work on devices or volumes.
inline constexpr Duration plugin_timeout = std::chrono::seconds(10);

/// The plugin has answered that a call failed. After another error it may still be at work.
inline bool is_final(const Error& error) {
  return error == ErrorCode::invalid || error == ErrorCode::denied;
}

/// Fails with `invalid` if the plugin says that the same call can never succeed.
Task<Result<Bytes>> call_plugin(Commons* commons, std::string socket, std::string method,
                                Bytes request, Duration timeout = plugin_timeout);

using OnPluginMessage = std::function<Result<>(BytesView)>;
/// A server stream for an empty request, until it ends or `on_message` fails.
Task<Result<>> stream_from_plugin(Commons* commons, std::string socket, std::string method,
                                  OnPluginMessage on_message);

/// Serves `methods` at `folder`/kubelet.sock until its scope is cancelled. It first removes all
/// sockets in the folder: a device plugin registers again when its socket is gone.
Task<void> serve_in_folder(Commons* commons, std::string folder, grpc::Server* methods);

}  // namespace tripod::kubelet
