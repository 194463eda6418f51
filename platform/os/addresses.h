#pragma once
// Addresses that this machine answers at for a while, beside its own: one that several machines
// take turns with. They are written with the length of their network, "192.168.1.10/24", by which
// the interface is found. Loop thread only.

#include <chrono>
#include <memory>
#include <string>

#include "platform/base/result.h"

namespace tripod::os {

/// Asks the link who has an address, whether this machine holds it or not. Other machines' kernels
/// answer, and no neighbour's table changes.
class AddressProbe {
 public:
  virtual ~AddressProbe() = default;
  /// Sends a question. Returns whether another machine has answered since the last call.
  /// Fails if the question cannot be sent, for example because the interface is gone.
  virtual Result<bool> ask() = 0;
};

class Addresses {
 public:
  virtual ~Addresses() = default;
  /// From now on for so long; again, to prolong. Then the kernel takes the address away by itself,
  /// even if this process has ended or stands still.
  virtual Result<> hold(const std::string& address, std::chrono::seconds lifetime) = 0;
  /// Nothing when it is not held. Also what an earlier process holds yet.
  virtual void release(const std::string& address) = 0;
  /// Tells all machines on the link that the address is here. It may get lost: say it again.
  /// Need not be held: this machine then gets its packets, but answers no question for it.
  virtual void announce(const std::string& address) = 0;
  /// The address with the length of its network, as the interfaces tell it; `address` may have one
  /// already. Fails when this machine has no such network, has the address for itself, or when the
  /// length is another.
  virtual Result<std::string> complete(const std::string& address) = 0;
  /// Fails where the link cannot tell.
  virtual Result<std::unique_ptr<AddressProbe>> open_probe(const std::string& address) = 0;
};

}  // namespace tripod::os
