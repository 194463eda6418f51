#pragma once
// Does once what a probe or a hook says: runs a command in the container, asks a web server, opens
// a connection, asks a gRPC service for its health, or sleeps. Loop thread only.

#include "firmware/kubelet/commons.h"

namespace tripod::kubelet {

struct CheckedContainer {
  const json::Value& spec;
  std::string folder;    // of the runtime
  std::string ip;        // of the pod
  bool is_hook = false;  // any HTTP status will do
  std::function<void(std::string_view)> on_warning = {};
};

class Checker {
 public:
  /// `commons` outlives it.
  explicit Checker(Commons& commons) : commons_(commons) {}

  struct Attempt {
    /// The failure says nothing of the container's health, and the probe's state stays.
    bool is_inconclusive = false;
  };

  /// `action` has one of exec, httpGet, tcpSocket, grpc and sleep. Fails with what went wrong, for
  /// an event; `timeout` when it took too long. What fails during a backup's pause is repeated
  /// after it.
  Task<Result<>> check(const json::Value* action, const CheckedContainer* container,
                       Duration timeout, Attempt* attempt = nullptr);

 private:
  Task<Result<>> check_now(const json::Value* action, const CheckedContainer* container,
                           Attempt* attempt);
  Task<Result<>> run(const json::Value* action, const CheckedContainer* container,
                     Attempt* attempt);
  Task<Result<>> ask_web(const json::Value* action, const CheckedContainer* container,
                         Attempt* attempt);
  Task<Result<>> ask_health(const json::Value* action, const CheckedContainer* container);

  Commons& commons_;
};

/// The number of a port that is given by its number or its name; 0: the container has none such.
std::uint16_t port_of(const json::Value& port, const json::Value& container);

}  // namespace tripod::kubelet
