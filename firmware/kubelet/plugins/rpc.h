#pragma once
// gRPC calls to a plugin's Unix socket. Each has its own connection: they are few, and the plugin
// may have restarted. Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

/// For calls that do no work on devices or volumes.
inline constexpr Duration plugin_timeout = std::chrono::seconds(10);

Task<Result<Bytes>> call_plugin(Commons* commons, std::string socket, std::string method,
                                Bytes request, Duration timeout = plugin_timeout);

using OnPluginMessage = std::function<Result<>(BytesView)>;
/// A server stream for an empty request, until it ends or `on_message` fails.
Task<Result<>> stream_from_plugin(Commons* commons, std::string socket, std::string method,
                                  OnPluginMessage on_message);

}  // namespace tripod::kubelet
