#pragma once
// Runs a command in a container, as `kubectl exec` does: over a WebSocket of its own, with the
// protocol v5.channel.k8s.io or, before Kubernetes 1.30, v4.channel.k8s.io. Loop thread only.

#include <functional>

#include "firmware/admin/api/session.h"

namespace tripod::operations {

struct ExecRequest {
  std::string name_space;
  std::string pod;
  std::string container;
  std::vector<std::string> command;
  /// Returns the next piece of stdin, and an empty one at its end. Null: there is no stdin.
  std::function<Task<Result<Bytes>>()> input = {};
  /// Whether the command waits for the end of stdin, which v4 cannot signal.
  bool closes_input = false;
  /// Takes the next piece of stdout; nothing is read meanwhile. Null: it goes into the result.
  std::function<Task<Result<>>(Bytes)> output = {};
  /// For how long the command may print nothing. It can print NUL to stderr, which is dropped.
  std::chrono::seconds inactivity_timeout{45};
  /// Is told every few seconds for how long neither stdin nor stdout has moved. It may fail.
  std::function<Result<>(Duration)> check_stall = {};
};

struct ExecResult {
  int exit_code = 0;
  std::string output;  // the last 4 KiB of stdout
  std::string errors;  // and of stderr
  bool can_close_input = false;
};

/// Succeeds only if the server has reported the exit code. Fails with `unavailable` if the
/// connection fails or stays silent; the command may then still run. Errors of the callbacks
/// are returned as they are.
Task<Result<ExecResult>> exec_in_pod(Session session, ExecRequest request);

}  // namespace tripod::operations
