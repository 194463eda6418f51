#include "firmware/node/etcd_prefix.h"

#include "firmware/node/config/stored_data.h"
#include "platform/async/sync.h"

namespace tripod::node {
namespace {

constexpr std::chrono::milliseconds retry_interval{500};

Task<Result<bool>> has_keys(etcd::Client* etcd, os::Clock* clock, std::string prefix) {
  if (prefix.empty()) co_return false;
  for (;;) {
    etcd::RangeRequest request{
        .key = prefix + '/', .range_end = prefix + '0', .limit = 1, .keys_only = true};
    const auto found = co_await etcd->range(std::move(request));
    if (found) co_return !found->kvs.empty();
    // What this API server may not read, it has not written.
    if (found.error().code == grpc::StatusCode::permission_denied) co_return false;
    CO_TRY(co_await async::sleep_for(*clock, retry_interval));
  }
}

}  // namespace

Task<Result<std::string>> find_etcd_prefix(const Config* config, etcd::Client* etcd,
                                           os::World world) {
  const std::string& prefix = config->apiserver.etcd_prefix;
  const OtherReadings others = other_readings(*config, prefix);
  if (!others.any()) co_return prefix;
  DataFound found;
  found.value = CO_TRY(co_await has_keys(etcd, &world.clock, prefix));
  found.verbatim = CO_TRY(co_await has_keys(etcd, &world.clock, others.verbatim));
  found.shorter = CO_TRY(co_await has_keys(etcd, &world.clock, others.shorter));
  const auto other = CO_TRY(choose_reading(*config, prefix, found));
  if (other) Logger(world.log, "config").warn(verbatim_warning(*config, prefix));
  co_return other.value_or(prefix);
}

}  // namespace tripod::node
