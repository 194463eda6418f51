#include "platform/boards/net/mdns/mdns_probe.h"

#include <algorithm>

namespace tripod::boards {

void MdnsProbe::restart(MonotonicTime first) {
  sent_ = 0;
  wake_ = first;
}

MdnsProbe::Step MdnsProbe::on_time(MonotonicTime now) {
  constexpr int announcement_count = 2;
  ++sent_;
  wake_ = now + std::chrono::milliseconds(owns_name() ? 1000 : 250);
  if (sent_ == probe_count + announcement_count) wake_.reset();
  return owns_name() ? Step::announce : Step::probe;
}

void MdnsProbe::on_conflict(MonotonicTime now) {
  if (sent_ > 0) restart(owns_name() ? now : now + std::chrono::minutes(1));
}

void MdnsProbe::on_other_probe(std::vector<Ip> own, std::vector<Ip> others, MonotonicTime now) {
  if (sent_ == 0 || owns_name()) return;
  std::ranges::sort(own);  // by type, then by data, as section 8.2 asks
  std::ranges::sort(others);
  if (own < others) restart(now + std::chrono::seconds(1));
}

}  // namespace tripod::boards
