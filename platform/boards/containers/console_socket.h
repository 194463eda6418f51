#pragma once
// Receives a container's terminal from the OCI runtime (--console-socket). If crun relayed the
// terminal itself, it would print the last output as a line of its log.

#include <memory>

#include "platform/boards/system/files.h"

namespace tripod::boards {

class ConsoleSocket {
 public:
  /// `path` must fit into the address of a socket.
  static Result<std::unique_ptr<ConsoleSocket>> listen(std::string path);
  ~ConsoleSocket();

  /// For the runtime's command line.
  std::string option() const { return "--console-socket=" + path_; }
  /// Becomes readable when take() should be called again.
  int descriptor() const { return connection_ ? connection_.get() : listener_.get(); }
  /// The terminal's master side, which does not block. Empty until it has come; fails if the
  /// runtime has left without sending it.
  Result<Descriptor> take();

 private:
  ConsoleSocket(std::string path, Descriptor listener)
      : path_(std::move(path)), listener_(std::move(listener)) {}

  std::string path_;
  Descriptor listener_;
  Descriptor connection_;
};

}  // namespace tripod::boards
