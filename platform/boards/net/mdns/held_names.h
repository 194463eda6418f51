#pragma once
// os::MulticastNames on Linux: one responder for each interface with a held address. It shares
// port 5353 with the machine's other responders. Without a held name it has no socket.

#include "platform/boards/net/mdns/mdns_responder.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/os/clock.h"
#include "platform/os/multicast_names.h"

namespace tripod::boards {

class HeldNames final : public os::MulticastNames {
 public:
  HeldNames(linux_os::Loop& loop, os::Entropy& entropy) : loop_(loop), entropy_(entropy) {}

  Result<> publish(const Entries& entries) override;
  bool is_taken(const std::string& name) const override;

 private:
  struct Announced {
    std::vector<std::string> addresses;
    int link = 0;
  };

  void withdraw_outdated(const Entries& entries);
  Result<> announce(const std::string& name, const Entry& entry,
                    const std::vector<OwnAddress>& own);
  Result<MdnsResponder*> responder_on(const Link& link);

  linux_os::Loop& loop_;
  os::Entropy& entropy_;
  std::map<std::string, Announced> announced_;
  std::map<int, std::unique_ptr<MdnsResponder>> responders_;  // by link
  /// Of all entries, now or lately. A machine that has not seen a change yet is no stranger.
  RecentAddresses recent_;
};

}  // namespace tripod::boards
