#pragma once
// A user of the Kubernetes API that creates one ConfigMap after another, and knows which of them
// must not get lost. It uses the owner's kubeconfig, and never loses its power.

#include "firmware/protocol/member_report.h"
#include "platform/http/network_transport.h"
#include "platform/tls/context.h"
#include "tests/sim/operations/board.h"

namespace tripod::operations::sim {

class Client {
 public:
  Client(Machine& own, const Machine& laptop, std::vector<BoardMachine*> boards);

  /// From now on it writes every few seconds.
  void start();
  /// Writes now, through any board that is ready. True if that was acknowledged.
  bool write();
  /// All writes that this board serves, by a linearizable read.
  Result<Writes> read(BoardMachine& board);
  /// What the server on that board says of etcd.
  std::optional<protocol::MemberReport> member_report(const BoardMachine& board);

  /// The number of the last write that has begun.
  int last_write() const { return writes_; }

  /// Those that no accepted plan has given up.
  Writes required;
  /// While a restore is unfinished, it may still undo a new write.
  bool awaits_restore = false;

 private:
  Task<void> keep_writing();
  Task<bool> write_once();
  Task<Result<Bytes>> send(BoardMachine* board, std::string method, Bytes body);
  Result<std::shared_ptr<const tls::Context>> credentials();
  template <typename T>
  T wait_for(Task<T> task);

  Process& process_;
  const Machine& laptop_;
  std::vector<BoardMachine*> boards_;
  std::map<const BoardMachine*, http::NetworkTransport> transports_;
  Bytes kubeconfig_;
  std::shared_ptr<const tls::Context> credentials_;
  int writes_ = 0;
};

}  // namespace tripod::operations::sim
