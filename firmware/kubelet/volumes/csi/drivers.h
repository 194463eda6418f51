#pragma once
// The CSI drivers of this node: each has a socket in `plugins_registry`. The node's CSINode, its
// labels and an annotation tell the cluster of them. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/volumes/csi/messages.h"

namespace tripod::kubelet::csi {

class Drivers {
 public:
  explicit Drivers(Commons& commons) : commons_(commons) {}

  /// Registers those that have come and forgets those that are gone. To be called now and then.
  Task<void> look();
  /// Fails with a word while it is not registered.
  Result<Driver> find(std::string_view name) const;
  /// A method of its service Node.
  Task<Result<Bytes>> call(std::string endpoint, std::string_view method, Bytes request);

 private:
  struct Socket {
    std::uint64_t stamp = 0;
    std::optional<Driver> driver = {};
    MonotonicTime try_at{};  // while it has none
    int failures = 0;
  };

  Task<Result<Bytes>> ask(std::string socket, std::string path, Bytes request, Duration timeout);
  Task<Result<Driver>> introduce(std::string socket);
  /// `driver` null: the one of that name is gone.
  Task<Result<>> tell_node(std::string name, const Driver* driver);
  Task<Result<>> tell_csi_node(std::string name, const Driver* driver, std::string node_uid);

  Commons& commons_;
  std::map<std::string, Socket> sockets_;  // by path
};

}  // namespace tripod::kubelet::csi
