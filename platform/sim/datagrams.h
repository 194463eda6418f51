#pragma once
// os::Datagrams between simulated hosts, over Links: late, lost and repeated as those say.
//
// Lives in a Simulation; sockets must be gone before the fabric.

#include <map>
#include <string>

#include "platform/os/datagrams.h"
#include "platform/sim/links.h"

namespace tripod::sim {

class SimDatagramSocket;

/// One for all hosts.
class DatagramFabric {
 public:
  DatagramFabric(Simulation& simulation, Links& links) : simulation_(simulation), links_(links) {}

 private:
  friend class SimDatagrams;
  friend class SimDatagramSocket;

  void send(const os::Address& from, const os::Address& to, BytesView data);
  void arrive(const os::Address& from, const os::Address& to, Result<Bytes> data);

  Simulation& simulation_;
  Links& links_;
  std::map<os::Address, SimDatagramSocket*> sockets_;
};

class SimDatagrams final : public os::Datagrams {
 public:
  /// Callbacks run on `executor`. `ip` is the source address of connected sockets.
  SimDatagrams(DatagramFabric& fabric, os::Executor& executor, std::string ip)
      : fabric_(fabric), executor_(executor), ip_(std::move(ip)) {}

  Result<std::unique_ptr<os::DatagramSocket>> listen(const os::Address& address,
                                                     Received received) override;
  Result<std::unique_ptr<os::DatagramSocket>> connect(const os::Address& peer,
                                                      Answered answered) override;

 private:
  os::Address with_free_port(std::string ip);

  DatagramFabric& fabric_;
  os::Executor& executor_;
  std::string ip_;
};

}  // namespace tripod::sim
