#include "firmware/node/provisioning/board_records.h"

#include <algorithm>

#include "firmware/etcd/api/operations.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/async/sync.h"

namespace tripod::node {
namespace {

constexpr std::string_view member_records_prefix = "/tripod/boards/";
constexpr std::string_view api_records_prefix = "/registry/tripod/boards/";
constexpr Duration own_role_retry_delay = std::chrono::seconds(1);

/// An external etcd may deny all but the API server's prefix.
bool is_out_of_reach(std::string_view prefix, const grpc::Status& status) {
  return prefix == member_records_prefix && status.code == grpc::StatusCode::permission_denied;
}

Task<etcd::Reply<etcd::TxnResponse>> change_board_record(etcd::Client* store,
                                                         etcd::RequestOp operation) {
  etcd::TxnRequest txn{.exemption = etcd::AlarmExemption::no_space};
  txn.success.push_back(std::move(operation));
  return store->txn(std::move(txn));
}

/// Null for a board that needs none. Commands cannot reach a server without a supervisor.
std::optional<protocol::BoardRecord> own_record(const Config& config) {
  const BoardRole role = config.board_role();
  if (role == BoardRole::member ||
      (protocol::is_of_external_topology(role) && config.supervisor_token.empty()))
    return std::nullopt;
  return protocol::BoardRecord{config.name, role, protocol::votes(role) ? "" : config.address()};
}

Task<Result<>> correct_own_record(etcd::Client* store, const Config* config, kube::Client* api) {
  const auto wanted = own_record(*config);
  const auto records = CO_TRY(co_await read_board_records(store, RecordRead::linearizable));
  const auto found = std::ranges::find(records, config->name, &protocol::BoardRecord::name);
  const bool is_recorded = found != records.end();
  if (!wanted) {
    if (!is_recorded || found->role == BoardRole::worker) co_return Result<>{};
    co_return co_await erase_board_record(store, config->name);
  }
  if (is_recorded && *found == *wanted) co_return Result<>{};
  if (is_recorded && api != nullptr) {
    const std::vector<EtcdServer> living = co_await living_api_servers(api);
    if (living.empty() || std::ranges::contains(living, found->address, &EtcdServer::host))
      co_return fail(ErrorCode::conflict, "another board may have this name");
  }
  co_return co_await write_board_record(store, wanted->role, *wanted);
}

}  // namespace

Task<Result<std::vector<protocol::BoardRecord>>> read_board_records(etcd::Client* store,
                                                                    RecordRead read) {
  std::vector<protocol::BoardRecord> records;
  for (const std::string_view prefix : {member_records_prefix, api_records_prefix}) {
    Bytes end(prefix);
    ++end.back();
    const auto found = co_await store->range(
        {.key = Bytes(prefix), .range_end = end, .serializable = read == RecordRead::serializable});
    if (!found && is_out_of_reach(prefix, found.error())) continue;
    if (!found) co_return fail(ErrorCode::unavailable, found.error().message);
    for (const etcd::KeyValue& each : found->kvs) {
      if (const auto value = json::parse(each.value))
        json::read_fields(*value, records.emplace_back());
    }
  }
  co_return records;
}

Task<Result<>> write_board_record(etcd::Client* store, BoardRole writer,
                                  protocol::BoardRecord record) {
  CHECK(record.role != BoardRole::member && !record.name.empty());
  CHECK(record.address.empty() == protocol::votes(record.role));
  const Bytes key = Bytes(protocol::votes(writer) ? member_records_prefix : api_records_prefix);
  const auto done = co_await change_board_record(
      store, etcd::put_op(key + record.name, json::serialize(json::write_fields(record))));
  if (!done) co_return fail(ErrorCode::unavailable, done.error().message);
  co_return Result<>{};
}

Task<Result<>> erase_board_record(etcd::Client* store, std::string name) {
  for (const std::string_view prefix : {member_records_prefix, api_records_prefix}) {
    const auto done = co_await change_board_record(store, etcd::delete_op(Bytes(prefix) + name));
    if (!done && !is_out_of_reach(prefix, done.error()))
      co_return fail(ErrorCode::unavailable, done.error().message);
  }
  co_return Result<>{};
}

Task<void> record_own_role(etcd::Client* store, const Config* config, kube::Client* api,
                           os::Clock* clock) {
  while ((api == nullptr && !store->hears_leader()) ||
         !co_await correct_own_record(store, config, api)) {
    if (!co_await async::sleep_for(*clock, own_role_retry_delay)) co_return;
  }
}

}  // namespace tripod::node
