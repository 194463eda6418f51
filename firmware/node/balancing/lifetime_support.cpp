#include "firmware/node/balancing/lifetime_support.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/api/operations.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/async/sync.h"

namespace tripod::node {
namespace {

constexpr std::string_view key_prefix = "/registry/tripod/virtual-ip-lifetime/";
constexpr std::string_view key_range_end = "/registry/tripod/virtual-ip-lifetime0";
constexpr Duration first_refresh_interval = std::chrono::seconds(2);
constexpr Duration refresh_interval = std::chrono::seconds(10);

/// By member, because a card that replaces a board keeps the name and the address.
Bytes key_of(etcd::MemberId member) {
  return std::format("{}{:x}", key_prefix, member);
}

}  // namespace

Task<void> LifetimeSupport::run(bool registers) {
  while (co_await async::sleep_for(api_.clock(),
                                   is_everywhere() ? refresh_interval : first_refresh_interval))
    co_await refresh(registers);
}

bool LifetimeSupport::is_everywhere() const {
  return covers_api_servers_ && keys_.contains(key_of(member_.id())) &&
         std::ranges::all_of(member_.neighbours(), [this](const etcd::Member::Neighbour& other) {
           return keys_.contains(key_of(other.id));
         });
}

Task<void> LifetimeSupport::refresh(bool registers) {
  const std::vector<EtcdServer> servers = co_await living_api_servers(&api_);
  const auto found = co_await store_.range(
      {.key = Bytes(key_prefix), .range_end = Bytes(key_range_end), .serializable = true});
  if (!found) co_return;
  keys_.clear();
  for (const etcd::KeyValue& each : found->kvs) keys_.insert(each.key);
  // An empty list says that nobody could be asked.
  if (!servers.empty()) {
    covers_api_servers_ = std::ranges::all_of(servers, [&](const EtcdServer& server) {
      return std::ranges::contains(found->kvs, server.host, &etcd::KeyValue::value);
    });
  }
  const Bytes own_key = key_of(member_.id());
  const auto own = std::ranges::find(found->kvs, own_key, &etcd::KeyValue::key);
  if (!registers || (own != found->kvs.end() && own->value == own_ip_)) co_return;
  etcd::TxnRequest txn{.exemption = etcd::AlarmExemption::no_space};
  txn.success.push_back(etcd::put_op(own_key, own_ip_));
  std::ignore = co_await store_.txn(std::move(txn));
}

}  // namespace tripod::node
