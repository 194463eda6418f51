#pragma once
// Asks other nodes whether their server runs, and answers them, by UDP. A ping would not do: the
// kernel answers that for a server that has ended or stands still. The answer is no longer than the
// question. Whoever forges one can delay a move, as forged ARP can; nothing else depends on it.
//
// Loop thread only.

#include <functional>
#include <map>
#include <set>

#include "platform/os/datagrams.h"

namespace tripod::network {

class RollCall {
 public:
  /// Answers only while `is_well`.
  static Result<std::unique_ptr<RollCall>> open(os::Datagrams& datagrams, const os::Address& own,
                                                std::function<bool()> is_well);

  /// Asks these, and forgets all others.
  void ask(const std::set<os::Address>& servers);
  /// Neither of the last two questions has been answered.
  bool is_silent(const os::Address& server) const;

 private:
  explicit RollCall(std::function<bool()> is_well) : is_well_(std::move(is_well)) {}
  void receive(const os::Address& from, BytesView data);

  std::function<bool()> is_well_;
  std::map<os::Address, int> unanswered_;
  std::unique_ptr<os::DatagramSocket> socket_;
};

}  // namespace tripod::network
