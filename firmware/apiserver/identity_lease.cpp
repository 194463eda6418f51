#include "firmware/apiserver/identity_lease.h"

#include <format>

#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"
#include "firmware/kube/values/seconds.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/hash/sha256.h"

namespace tripod::apiserver {
namespace {

constexpr std::string_view identity_label = "apiserver.kubernetes.io/identity";
constexpr std::string_view identity_component = "kube-apiserver";
constexpr std::string_view identity_prefix = "apiserver-";
constexpr std::int64_t identity_duration_s = 3600;
/// kube-apiserver renews every 10 s, and each renewal is a write to the card of every board.
constexpr Duration identity_renewal_period = std::chrono::minutes(10);
constexpr Duration identity_retry_delay = std::chrono::minutes(1);

/// RFC 4648, in lower case and without padding.
std::string to_base32(BytesView bytes) {
  constexpr std::string_view digits = "abcdefghijklmnopqrstuvwxyz234567";
  std::string text;
  unsigned pending = 0;
  unsigned bits = 0;
  for (const char byte : bytes) {
    pending = pending << 8 | static_cast<unsigned char>(byte);
    for (bits += 8; bits >= 5; bits -= 5) text += digits[pending >> (bits - 5) & 31];
  }
  if (bits > 0) text += digits[pending << (5 - bits) & 31];
  return text;
}

/// Writes the Lease. False: it has to be tried again.
Task<bool> renew_identity(const Backend* backend, const Resource* row, std::string holder) {
  const std::string hostname = backend->world.board.hostname();
  const std::string name = identity_lease_name(hostname);
  const auto renewed = [&](json::Value lease) {
    kube::set_label(lease, identity_label, identity_component);
    if (kube::check_label_value(hostname).empty())
      kube::set_label(lease, "kubernetes.io/hostname", hostname);
    json::set(lease, {"spec"},
              json::Object{{"holderIdentity", holder},
                           {"leaseDurationSeconds", identity_duration_s},
                           {"renewTime", to_rfc3339_micro(backend->world.clock.wall_now())}});
    return lease;
  };
  const Store::Choose renew = [&](const json::Value& current) -> kube::Outcome<Decision> {
    return Decision{Decision::Action::write, renewed(current)};
  };
  const auto changed = co_await backend->store.change(row, "kube-system", name, renew, false);
  if (changed || changed.error().code != 404) co_return changed.has_value();
  json::Value lease = renewed(kube::make_object(row->kind, "kube-system", name));
  const auto created = co_await create_object(backend, row, std::move(lease), server_identity(),
                                              "kube-apiserver", false);
  co_return created.has_value();
}

Task<void> remove_expired_identities(const Backend* backend, const Resource* row) {
  etcd::RangeRequest request;
  request.key = row->key("kube-system", identity_prefix);
  request.range_end = prefix_end(request.key);
  request.keys_only = true;
  const auto listed = co_await backend->etcd.range(std::move(request));
  if (!listed) co_return;
  const Store::Choose remove = [backend](const json::Value& lease) -> kube::Outcome<Decision> {
    const WallTime renewed = kube::time_at(lease, {"spec", "renewTime"}).value_or(WallTime());
    const std::int64_t seconds = json::get_int(lease, "spec", "leaseDurationSeconds").value_or(0);
    if (kube::label(lease, identity_label) != identity_component ||
        renewed + kube::saturating_seconds(seconds) > backend->world.clock.wall_now())
      return Decision{};
    return Decision{Decision::Action::remove, lease};
  };
  for (const etcd::KeyValue& stored : listed->kvs) {
    std::string name = stored.key.substr(stored.key.rfind('/') + 1);
    std::ignore = co_await backend->store.change(row, "kube-system", name, remove, false);
  }
}

}  // namespace

std::string identity_lease_name(std::string_view hostname) {
  Bytes text;
  for (const std::string_view part : {hostname, identity_component}) {
    text += static_cast<char>(part.size() >> 8);
    text += static_cast<char>(part.size());
    text += part;
  }
  return std::string(identity_prefix) + to_base32(sha256(text).substr(0, 16));
}

Task<void> run_identity_lease(const Backend* backend) {
  // A built-in row outlives every catalog.
  const Resource* row = &backend->catalog->must_find("coordination.k8s.io", "v1", "leases");
  std::array<std::byte, 16> random{};
  backend->world.entropy.fill(random);
  const std::string holder =
      std::format("{}_{}", identity_lease_name(backend->world.board.hostname()), make_uuid(random));
  Duration pause{};
  do {
    const bool is_renewed = co_await renew_identity(backend, row, holder);
    if (is_renewed) co_await remove_expired_identities(backend, row);
    pause = is_renewed ? identity_renewal_period : identity_retry_delay;
  } while (co_await async::sleep_for(backend->world.clock, pause));
}

}  // namespace tripod::apiserver
