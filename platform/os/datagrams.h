#pragma once
// UDP. Datagrams may be lost, repeated or reordered. Loop thread only. A callback never comes from
// within a call, and must not destroy its socket.

#include <functional>
#include <memory>

#include "platform/os/network.h"

namespace tripod::os {

/// Receives until it is destroyed.
class DatagramSocket {
 public:
  virtual ~DatagramSocket() = default;
  /// Never blocks: a datagram for which there is no room is lost.
  virtual void send(const Address& to, BytesView data) = 0;
  /// The bound address; the port is real when 0 was asked for.
  virtual Address address() const = 0;
};

class Datagrams {
 public:
  /// `data` is borrowed for the call.
  using Received = std::move_only_function<void(const Address& from, BytesView data)>;
  /// After an error nothing more comes. It is `refused` when nobody listens at the peer's port.
  using Answered = std::move_only_function<void(Result<BytesView> data)>;

  /// Longer datagrams are dropped on receipt.
  static constexpr std::size_t bytes_max = 4096;

  virtual ~Datagrams() = default;
  /// Receives from everybody. Fails as Network::listen() does.
  virtual Result<std::unique_ptr<DatagramSocket>> listen(const Address& address,
                                                         Received received) = 0;
  /// A socket on a random port that receives from `peer` alone.
  virtual Result<std::unique_ptr<DatagramSocket>> connect(const Address& peer,
                                                          Answered answered) = 0;
};

}  // namespace tripod::os
