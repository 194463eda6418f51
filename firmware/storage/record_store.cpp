#include "firmware/storage/record_store.h"

#include <format>

#include "firmware/etcd/api/operations.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/storage/steps/transitions.h"

namespace tripod::storage {
namespace {

constexpr std::string_view key_prefix = "/tripod/volumes/";
constexpr std::string_view key_prefix_end = "/tripod/volumes0";
/// A proposal that went to a leader which has just died is lost, and writes wait for the retry.
constexpr Duration commit_timeout = std::chrono::seconds(3);

Bytes record_key(const std::string& name) {
  return Bytes(key_prefix) + name;
}

Bytes index_key(std::int64_t index) {
  return std::format("/tripod/volume-indexes/{}", index);
}

Task<Result<etcd::Revision>> propose(etcd::Client* etcd, etcd::TxnRequest request) {
  // A volume whose other copy fails takes no write until its record says so.
  request.exemption = etcd::AlarmExemption::no_space;
  const auto done = co_await etcd->txn(std::move(request));
  if (!done) co_return fail(ErrorCode::unavailable, done.error().message);
  if (!done->succeeded) co_return fail(ErrorCode::conflict, "the volume's record has changed");
  co_return done->header.revision;
}

}  // namespace

RecordStore::Entry RecordStore::get(std::string_view name) const {
  const auto found = entries_.find(name);
  return found == entries_.end() ? Entry() : found->second;
}

Task<void> RecordStore::run() {
  const auto stored = co_await etcd_.range({.key = Bytes(key_prefix),
                                            .range_end = Bytes(key_prefix_end),
                                            .limit = 1,
                                            .serializable = true});
  began_empty_ = stored && stored->kvs.empty();
  do {
    const auto listed =
        co_await etcd_.range({.key = Bytes(key_prefix), .range_end = Bytes(key_prefix_end)});
    if (!listed) continue;
    Entries touched = std::exchange(entries_, {});
    for (const etcd::KeyValue& each : listed->kvs)
      entries_[each.key.substr(key_prefix.size())] = {each.mod_revision, decode(each.value)};
    revision_ = listed->header.revision;
    advanced_.notify();
    touched.insert(entries_.begin(), entries_.end());
    for (const auto& [name, entry] : touched) on_change_(name);
    etcd::WatchCreateRequest request;
    request.key = key_prefix;
    request.range_end = key_prefix_end;
    request.start_revision = revision_ + 1;
    const auto watch = etcd_.watch(std::move(request), *this);
    if (!co_await watch_ended_.wait()) break;
  } while (co_await async::sleep_for(clock_, std::chrono::seconds(1)));
}

void RecordStore::on_events(etcd::Revision, const std::vector<etcd::Event>& events) {
  for (const etcd::Event& event : events) {
    const std::string name = event.kv.key.substr(key_prefix.size());
    revision_ = event.kv.mod_revision;
    if (event.type == etcd::EventType::put) {
      entries_[name] = {revision_, decode(event.kv.value)};
    } else {
      entries_.erase(name);
    }
    on_change_(name);
  }
  advanced_.notify();
}

/// On success, entries() has the change.
Task<Result<>> RecordStore::commit(etcd::TxnRequest request) {
  const etcd::Revision written = CO_TRY(
      co_await async::with_timeout(clock_, commit_timeout, propose(&etcd_, std::move(request))));
  while (revision_ < written) CO_TRY(co_await advanced_.wait());
  co_return Result<>();
}

Task<Result<>> RecordStore::create(std::string name, Record record) {
  std::set<std::int64_t> taken;
  for (const auto& [other, entry] : entries_)
    if (entry.record) taken.insert(entry.record->index);
  for (record.index = 0; taken.contains(record.index);) ++record.index;
  if (record.index >= kube::replicated::volumes_max)
    co_return fail(ErrorCode::exhausted, std::format("a cluster has at most {} replicated volumes",
                                                     kube::replicated::volumes_max));
  etcd::TxnRequest request;
  for (const auto& [key, value] :
       {std::pair(record_key(name), encode(record)), std::pair(index_key(record.index), name)}) {
    request.compare.push_back(etcd::at_mod_revision(key, 0));
    request.success.push_back(etcd::put_op(key, value));
  }
  co_return co_await commit(std::move(request));
}

Task<Result<>> RecordStore::replace(std::string name, etcd::Revision version, Record record) {
  if (const Entry old = get(name); old.version == version && old.record)
    check_transition(*old.record, record);
  etcd::TxnRequest request;
  request.compare.push_back(etcd::at_mod_revision(record_key(name), version));
  request.success.push_back(etcd::put_op(record_key(name), encode(record)));
  co_return co_await commit(std::move(request));
}

Task<Result<>> RecordStore::erase(std::string name, etcd::Revision version, std::int64_t index) {
  etcd::TxnRequest request;
  request.compare.push_back(etcd::at_mod_revision(record_key(name), version));
  request.success.push_back(etcd::delete_op(record_key(name)));
  request.success.push_back(etcd::delete_op(index_key(index)));
  co_return co_await commit(std::move(request));
}

}  // namespace tripod::storage
