#include "firmware/console/blank_boards.h"

#include <algorithm>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/operations/provisioning/steps.h"
#include "platform/async/child_scope.h"

namespace tripod::console {
namespace {

using operations::Board;

Task<void> probe_address(Context* context, std::string address, bool* are_free) {
  if (!co_await operations::check_address_free(context, std::move(address), {})) *are_free = false;
}

/// A virtual IP, and the first of `count` addresses behind it. Null if no run is free.
Task<json::Value> propose_addresses(Context* context, Board own, std::size_t count) {
  const auto lease = boards::parse_prefix(own.prefix_of(own.host));
  if (!lease) co_return nullptr;
  for (const std::vector<std::string>& run : candidate_addresses(*lease, count + 1)) {
    bool are_free = !std::ranges::contains(run, own.status.network.gateway);
    async::ChildScope probes(co_await async::current_scope());
    for (const std::string& address : run) probes.spawn(probe_address(context, address, &are_free));
    co_await probes.join();
    if (are_free)
      co_return json::Object{{"virtualIP", run[0]},
                             {"address", std::format("{}/{}", run[1], lease->bits)},
                             {"gateway", own.status.network.gateway}};
  }
  co_return nullptr;
}

}  // namespace

std::vector<std::vector<std::string>> candidate_addresses(const boards::IpPrefix& lease,
                                                          std::size_t count) {
  constexpr std::size_t step = 10;
  if (lease.ip.v6) return {};
  // Of a larger network, only the 256 addresses around the lease.
  const std::size_t size = std::size_t{1} << (32 - std::clamp(lease.bits, 24, 32));
  const std::size_t own = lease.ip.octets[3] % size;
  std::vector<std::vector<std::string>> runs;
  for (std::size_t first = step; first + count + 1 < size; first += step) {
    if (own >= first && own < first + count) continue;
    std::vector<std::string>& run = runs.emplace_back(count);
    boards::Ip address = lease.ip;
    for (std::size_t i = 0; i < count; ++i) {
      address.octets[3] = static_cast<std::uint8_t>(lease.ip.octets[3] - own + first + i);
      run[i] = address.to_string();
    }
  }
  // A pool that does not begin at about .100 usually begins at the bottom.
  if (own < size * 3 / 8) std::ranges::reverse(runs);
  return runs;
}

Task<json::Value> describe_blank_boards(Context* context, const LocalBoard* board) {
  const operations::Cluster found =
      co_await operations::survey(context, operations::Browse::always);
  json::Array blank;
  json::Value proposal;
  for (const Board& each : found.spares) {
    const bool is_own = each.status.run == board->run;
    blank.insert(is_own ? blank.begin() : blank.end(),
                 json::Object{{"address", each.host},
                              {"fingerprint", each.fingerprint},
                              {"model", each.status.model},
                              {"memoryBytes", each.status.memory.total_bytes},
                              {"own", is_own}});
    if (is_own && each.is_card())
      proposal =
          co_await propose_addresses(context, each, std::max<std::size_t>(found.spares.size(), 3));
  }
  json::Array clusters;
  for (const Board& each : found.foreign) {
    if (!each.host.contains(':')) clusters.emplace_back(operations::console_url(each.host));
  }
  co_return json::Object{{"boards", std::move(blank)},
                         {"clusters", std::move(clusters)},
                         {"proposal", std::move(proposal)}};
}

}  // namespace tripod::console
