#pragma once
// Registers the plugins that have a socket in `plugins_registry`
// (k8s.io/kubelet/pkg/apis/pluginregistration/v1). Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

/// Takes the plugins of one type.
class PluginHandler {
 public:
  virtual ~PluginHandler() = default;
  /// `info`: the message PluginInfo. It replaces what was at that socket. A failure is retried.
  virtual Task<Result<>> add_plugin(std::string socket, Bytes info) = 0;
  virtual Task<void> remove_plugin(std::string socket) = 0;
};

class PluginWatcher {
 public:
  /// `handlers`: by type, as "CSIPlugin". All outlive it.
  PluginWatcher(Commons& commons, std::map<std::string, PluginHandler*> handlers)
      : commons_(commons), handlers_(std::move(handlers)) {}

  /// Registers those that have come and removes those that are gone.
  Task<void> poll();

 private:
  struct Socket {
    std::uint64_t stamp = 0;
    PluginHandler* handler = nullptr;  // of the last plugin that was registered there
    bool is_registered = false;
    MonotonicTime retry_at{};
    int failures = 0;
  };

  Task<Result<>> add(std::string path, Socket* socket);

  Commons& commons_;
  std::map<std::string, PluginHandler*> handlers_;
  std::map<std::string, Socket> sockets_;  // by path
};

}  // namespace tripod::kubelet
