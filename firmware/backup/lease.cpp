#include "firmware/backup/lease.h"

#include "firmware/admin/context.h"

namespace tripod::operations {
namespace {

constexpr const char* backup_lease_namespace = "kube-system";
constexpr const char* backup_lease_name = "tripod-backup";
constexpr std::chrono::seconds backup_lease_duration{300};
constexpr std::chrono::seconds backup_lease_renewal_interval{60};

}  // namespace

Task<Result<json::Value>> BackupLease::read() {
  json::Value lease = CO_TRY(co_await find_object(session_.client(), resources::leases,
                                                  backup_lease_namespace, backup_lease_name));
  const WallTime now = session_.caller.world.clock.wall_now();
  const std::string present = text_at(lease, "spec", "holderIdentity");
  const auto renewed = parse_rfc3339(json::get_string(lease, "spec", "renewTime"));
  if (!present.empty() && present != holder_ && renewed &&
      std::chrono::abs(now - *renewed) < backup_lease_duration)
    co_return fail(ErrorCode::conflict, present + " is making a backup");
  co_return lease;
}

Task<Result<>> BackupLease::write(std::string holder) {
  json::Value lease = CO_TRY(co_await read());
  const bool is_new = lease.is_null();
  if (is_new) lease = json::Object{{"metadata", json::Object{{"name", backup_lease_name}}}};
  const WallTime now = session_.caller.world.clock.wall_now();
  json::set(lease, {"spec"},
            json::Object{{"holderIdentity", holder},
                         {"leaseDurationSeconds", backup_lease_duration.count()},
                         {"renewTime", to_rfc3339_micro(now)}});
  // The resourceVersion lets only one of two writers succeed.
  kube::Client client = session_.client();
  auto writing = is_new ? client.create(resources::leases, backup_lease_namespace, lease)
                        : client.update(resources::leases, lease);
  const auto written = co_await std::move(writing);
  if (!written && (written.error().is_conflict() || written.error().already_exists()))
    co_return fail(ErrorCode::conflict, "another board is making a backup");
  CO_TRY(written);
  co_return Result<>{};
}

Task<Result<>> BackupLease::acquire() {
  renewed_ = session_.caller.world.clock.now();
  return write(holder_);
}

Task<Result<>> BackupLease::renew_when_due() {
  if (session_.caller.world.clock.now() - renewed_ < backup_lease_renewal_interval) co_return held_;
  const Result<> renewed = co_await acquire();
  if (renewed || renewed.error() == ErrorCode::conflict) held_ = renewed;
  co_return held_;
}

Task<Result<>> BackupLease::confirm() {
  // It only reads, because a write could conflict with this job's own renewal.
  const auto found = co_await read();
  if (!found && found.error() == ErrorCode::conflict) held_ = std::unexpected(found.error());
  co_return held_;
}

Task<void> BackupLease::release() {
  std::ignore = co_await write("");  // else it expires
}

}  // namespace tripod::operations
