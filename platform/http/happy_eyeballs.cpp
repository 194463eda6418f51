#include "platform/http/happy_eyeballs.h"

#include <algorithm>

namespace tripod::http {
namespace {

constexpr Duration attempt_delay = std::chrono::milliseconds(250);

void alternate_families(std::vector<std::string>& ips) {
  for (auto next = ips.begin() + 1; next != ips.end(); ++next) {
    const auto other = std::find_if(next, ips.end(), [&](const std::string& ip) {
      return ip.contains(':') != (next - 1)->contains(':');
    });
    if (other == ips.end()) return;
    std::rotate(next, other, other + 1);
  }
}

}  // namespace

Task<Result<std::unique_ptr<os::Stream>>> connect_to_any(os::Clock* clock, os::Network* network,
                                                         std::vector<std::string>* ips,
                                                         std::uint16_t port) {
  if (ips->size() == 1)
    co_return co_await async::connect(*network, {std::exchange(*ips, {}).front(), port});
  alternate_families(*ips);
  Result<std::unique_ptr<os::Stream>> outcome = fail(ErrorCode::unavailable, "no address answers");
  std::string winner;
  std::size_t ended = 0;
  async::Signal changed;
  std::vector<std::unique_ptr<os::Operation>> attempts;
  while (!outcome && ended < ips->size()) {
    std::unique_ptr<os::Operation> timer;
    if (attempts.size() < ips->size()) {
      const std::string& ip = (*ips)[attempts.size()];
      attempts.push_back(network->connect({ip, port}, [&, ip](auto stream) {
        if (outcome) return;
        outcome = std::move(stream);
        winner = ip;
        ++ended;
        changed.notify();
      }));
      timer = clock->call_at(clock->now() + attempt_delay, [&] { changed.notify(); });
    }
    CO_TRY(co_await changed.wait());
  }
  std::erase_if(*ips, [&](const std::string& ip) { return !outcome || ip == winner; });
  co_return outcome;
}

}  // namespace tripod::http
