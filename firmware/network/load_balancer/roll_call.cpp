#include "firmware/network/load_balancer/roll_call.h"

#include <algorithm>

namespace tripod::network {
namespace {

constexpr BytesView question = "tripod: there?";
constexpr BytesView answer = "tripod: here";
constexpr int unanswered_max = 2;

}  // namespace

Result<std::unique_ptr<RollCall>> RollCall::open(os::Datagrams& datagrams, const os::Address& own,
                                                 std::function<bool()> is_well) {
  std::unique_ptr<RollCall> call(new RollCall(std::move(is_well)));
  call->socket_ =
      TRY(datagrams.listen(own, [self = call.get()](const os::Address& from, BytesView data) {
        self->receive(from, data);
      }));
  return call;
}

void RollCall::ask(const std::set<os::Address>& servers) {
  std::erase_if(unanswered_, [&](const auto& each) { return !servers.contains(each.first); });
  for (const os::Address& server : servers) {
    unanswered_[server] = std::min(unanswered_[server] + 1, unanswered_max);
    socket_->send(server, question);
  }
}

bool RollCall::is_silent(const os::Address& server) const {
  const auto found = unanswered_.find(server);
  return found != unanswered_.end() && found->second >= unanswered_max;
}

void RollCall::receive(const os::Address& from, BytesView data) {
  if (data == question && is_well_()) socket_->send(from, answer);
  if (const auto asked = unanswered_.find(from); asked != unanswered_.end() && data == answer) {
    asked->second = 0;
  }
}

}  // namespace tripod::network
