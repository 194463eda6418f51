#pragma once
// The cluster's name in .local. Each board with a console claims it, and multicast DNS elects one:
// the holder of the virtual IP, else a board that is ready, else any. That needs no quorum and no
// common subnet. If a stranger has the name, the boards go on to the next one. Loop thread only.

#include <span>

#include "platform/base/log.h"
#include "platform/boards/net/mdns/mdns_responder.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/boards/pod_network/port_fallback.h"
#include "platform/os/clock.h"

namespace tripod::management {

inline constexpr std::uint16_t http_port = 80;

/// Of this machine's addresses, the one at which the owner most likely reaches it: the first of
/// `preferred` that it has, else one beside the gateway, else the first. Never one of the loopback.
std::optional<boards::OwnAddress> choose_own_address(std::span<const boards::OwnAddress> own,
                                                     std::span<const std::string> preferred,
                                                     const std::string& gateway);

class LocalName {
 public:
  struct Claim {
    int number = 1;                        // a lower one than before does not count
    std::vector<std::string> groups = {};  // what the boards of this cluster have in common
    std::vector<std::string> virtual_ips = {};
    std::string address = {};  // of the settings; the board may have lost it
    bool is_ready = false;
    std::uint16_t redirect_port = 0;  // it gets what nobody else takes at port 80; 0: none
  };

  /// `on_rename` gets the new number, to store it.
  LocalName(linux_os::Loop& loop, os::Entropy& entropy, Logger log,
            std::function<void(int)> on_rename)
      : loop_(loop), entropy_(entropy), log_(log), on_rename_(std::move(on_rename)) {}

  void claim(Claim claim);
  /// "tripod.local" if this board or another one of its cluster answers for it; else empty.
  std::string held() const;

 private:
  void poll();
  void announce();
  Result<> open_responder(const boards::Link& link);

  linux_os::Loop& loop_;
  os::Entropy& entropy_;
  Logger log_;
  std::function<void(int)> on_rename_;
  Claim claim_;
  std::vector<boards::OwnAddress> own_;
  std::vector<boards::Ip> announced_;
  int link_ = 0;
  std::unique_ptr<boards::MdnsResponder> responder_;
  boards::PortFallback redirect_{"tripod-console", http_port};
  std::unique_ptr<os::Operation> timer_;
};

}  // namespace tripod::management
