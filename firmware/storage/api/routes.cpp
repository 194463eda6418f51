#include "firmware/storage/api/routes.h"

#include <format>

#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/storage/api/objects.h"
#include "firmware/storage/volume.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::storage {
namespace {

constexpr Duration transfer_timeout = std::chrono::minutes(2);

Result<std::uint64_t> size_in(const json::Value& body) {
  const auto size = static_cast<std::uint64_t>(json::get_int(body, "sizeBytes").value_or(0));
  if (size == 0 || size > size_bytes_max || size % (1 << 20) != 0)
    return fail(ErrorCode::invalid, "sizeBytes: expected the size of a volume, in whole MiB");
  return size;
}

}  // namespace

Task<Result<Routes::Reply>> Routes::handle(std::string method, std::string path, Bytes body) {
  const std::vector<std::string_view> parts = split(path, '/');
  const std::string name(parts[0]);
  const std::string route =
      std::format("{} {}/{}", method, parts.size() > 1 ? parts[1] : "", parts.size());
  if (route == "POST replicate/2") co_return co_await replicate(name, std::move(body));
  const RecordStore::Entry entry = CO_TRY(ready_entry(name));
  if (route == "DELETE /1") co_return co_await remove(name, entry);
  if (route == "POST promote/2" || route == "GET promote/2")
    co_return co_await promote(name, entry, method == "GET");
  if (route == "POST repair/2" || route == "GET repair/2")
    co_return repair(name, *entry.record, method == "POST");
  if (route == "POST snapshot/2") co_return co_await begin_snapshot(name, *entry.record);
  if (route == "POST import/2") co_return co_await begin_import(name, *entry.record, body);
  const auto found = transfers_.find(name);
  if (parts.size() < 3 || found == transfers_.end() || parts[1] != found->second.kind ||
      parts[2] != std::to_string(found->second.id))
    co_return fail(ErrorCode::not_found, "no such snapshot or import; it may have expired");
  Transfer& transfer = found->second;
  transfer.deadline = context_.world.clock.now() + transfer_timeout;
  if (method == "DELETE" && parts.size() == 3) {
    if (!transfer.is_sealed) end(name);
    co_return Reply();
  }
  if (route == "POST import/3") {
    transfer.is_sealed = true;
    co_return co_await commit(name, transfer);
  }
  const auto offset = to_number<std::uint64_t>(parts.back());
  if (!offset || *offset > transfer.size_bytes || body.size() > transfer.size_bytes - *offset)
    co_return fail(ErrorCode::invalid, "expected an offset within the volume");
  if (route == "GET snapshot/4") co_return co_await read(name, transfer, *offset);
  if (route == "PUT import/4" && !transfer.is_sealed)
    co_return co_await write(name, {*offset, std::move(body)});
  co_return fail(ErrorCode::invalid, std::format("{} is not possible here", method));
}

Result<RecordStore::Entry> Routes::ready_entry(const std::string& name) const {
  RecordStore::Entry entry = context_.records.get(name);
  if (context_.history.empty() || (entry.record && entry.record->history != context_.history))
    return fail(ErrorCode::unavailable, "the state of the volume is not known yet");
  if (!entry.record || entry.record->phase != Phase::ready)
    return fail(ErrorCode::not_found, std::format("there is no volume {}", name));
  if (!context_.find(name) || presence_of(context_.boards, context_.options.board) != Presence::up)
    return fail(ErrorCode::conflict, "this board cannot hold replicated volumes");
  return entry;
}

Result<> Routes::check_unmounted(const Record& record) const {
  if (!record.mounted || record.primary_lost ||
      presence_of(context_.boards, record.primary.board) != Presence::up)
    return {};
  return fail(ErrorCode::conflict, std::format("{} is mounted on {}: stop its pods first",
                                               record.claim, record.primary.board));
}

Task<Result<Routes::Reply>> Routes::begin(std::string name, Transfer transfer, Verb verb) {
  transfer.id = new_generation(context_.world.entropy);
  if (const auto [other, is_new] = transfers_.try_emplace(name, transfer); !is_new)
    co_return fail(ErrorCode::conflict,
                   std::format("another {} of this volume is under way", other->second.kind));
  const std::shared_ptr<Volume> volume = context_.find(name);
  volume->set_transfers(true);
  // If this is cancelled, so is the job.
  while (volume->cleans_up() && co_await async::sleep_for(context_.world.clock, Milliseconds(100)))
    continue;
  if (verb == Verb::create_zeroed) co_await make_room(&context_, transfer.size_bytes, true);
  const auto begun =
      co_await run_job(&context_, {.verb = verb,
                                   .volume = name,
                                   .copy = os::staged_copy,
                                   .bytes = static_cast<std::int64_t>(transfer.size_bytes),
                                   .generation = transfer.id});
  transfers_[name].deadline = context_.world.clock.now() + transfer_timeout;
  if (!begun) {
    end(name);
    co_return std::unexpected(begun.error());
  }
  co_return Reply{
      json::Object{{"id", std::to_string(transfer.id)}, {"sizeBytes", transfer.size_bytes}}};
}

Task<Result<Routes::Reply>> Routes::begin_snapshot(std::string name, Record record) {
  const os::ReplicaState local = context_.find(name)->local();
  if (record.primary.board != context_.options.board || record.primary_lost)
    co_return fail(ErrorCode::conflict, "this board is not the volume's primary");
  if (!local.primary || local.attached_copy != record.primary.id ||
      local.mapped_bytes < record.size_bytes)
    co_return fail(ErrorCode::unavailable, "the volume is being attached");
  co_return co_await begin(name, {.kind = "snapshot", .size_bytes = record.size_bytes},
                           Verb::take_snapshot);
}

Task<Result<Routes::Reply>> Routes::begin_import(std::string name, Record record, Bytes body) {
  const std::uint64_t size = CO_TRY(size_in(json::parse(body).value_or(nullptr)));
  CO_TRY(check_unmounted(record));
  co_return co_await begin(name,
                           {.kind = "import", .size_bytes = std::max(size, record.size_bytes)},
                           Verb::create_zeroed);
}

Task<Result<Routes::Reply>> Routes::read(std::string name, Transfer transfer,
                                         std::uint64_t offset) {
  const os::Extent extent = CO_TRY(co_await async::run_on(context_.replicas.transfer_lane(), [&] {
    return context_.replicas.read_snapshot(name, offset, transfer.size_bytes);
  }));
  Reply reply;
  for (int shift = 56; shift >= 0; shift -= 8)
    reply.binary += static_cast<char>(extent.offset >> shift);
  reply.binary += extent.data;
  co_return reply;
}

Task<Result<Routes::Reply>> Routes::write(std::string name, os::Extent extent) {
  const Result<> written = co_await async::run_on(context_.replicas.transfer_lane(), [&] {
    return context_.replicas.write_staged(name, extent);
  });
  if (!written) end(name);  // the error may be that of an earlier extent
  CO_TRY(written);
  co_return Reply();
}

Task<Result<Routes::Reply>> Routes::commit(std::string name, Transfer transfer) {
  CO_TRY(co_await run_job(&context_, {.verb = Verb::commit, .volume = name, .copy = transfer.id}));
  RecordStore::Entry entry = CO_TRY(ready_entry(name));
  Record& record = *entry.record;
  if (!transfers_.contains(name) || transfers_[name].id != transfer.id)
    co_return fail(ErrorCode::not_found, "the import has expired");
  if (record.primary.id != transfer.id) {
    CO_TRY(check_unmounted(record));
    record = with_imported_copy(record, {context_.options.board, transfer.id}, transfer.size_bytes);
    if (const auto written = co_await context_.records.replace(name, entry.version, record);
        !written)
      co_return fail(ErrorCode::unavailable, written.error().message);
  }
  context_.log.info("volume imported", LogField("claim", record.claim));
  end(name);
  co_return Reply();
}

Task<Result<Record>> Routes::with_own_copy_promoted(std::string name, Record record) {
  const std::string& self = context_.options.board;
  const os::ReplicaState local = context_.find(name)->local();
  const Copy* own = record.copy_of(self);
  if (own != nullptr && local.attached_copy == own->id && local.consistent && !local.failed &&
      !local.attachment.empty()) {
    co_return with_forced_primary(own == &record.replica
                                      ? with_roles_swapped(record)
                                      : with_primary_attached(record, local.attachment));
  }
  if (record.previous.board == self && local.copies.contains(record.previous.id)) {
    const os::CopyHeader header =
        CO_TRY(co_await inspect_copy(&context_, name, record.previous.id));
    if (header.consistent) co_return with_previous_promoted(record);
  }
  co_return fail(ErrorCode::conflict, "this board has no complete copy; restore a backup");
}

Task<Result<Routes::Reply>> Routes::promote(std::string name, RecordStore::Entry entry,
                                            bool is_dry_run) {
  const Record& record = *entry.record;
  if (health_of(record, context_.boards, context_.history).current_copies > 0)
    co_return fail(ErrorCode::conflict, "a current copy is available");
  const Record promoted = CO_TRY(co_await with_own_copy_promoted(name, record));
  if (is_dry_run) co_return Reply();
  CO_TRY(co_await context_.records.replace(name, entry.version, promoted));
  context_.log.warn("an administrator promoted a stale copy", LogField("claim", record.claim));
  co_return Reply();
}

Result<Routes::Reply> Routes::repair(const std::string& name, const Record& record, bool begins) {
  constexpr std::string_view states[] = {"none", "running", "succeeded", "failed", "cancelled"};
  const std::shared_ptr<Volume> volume = context_.find(name);
  if (begins && volume->repair().state != Volume::Repair::State::running) {
    if (record.primary.board != context_.options.board || record.primary_lost)
      return fail(ErrorCode::conflict, "this board is not the volume's primary");
    if (!volume->local().primary)
      return fail(ErrorCode::unavailable, "the volume is being attached");
    if (volume->local().mounted)
      return fail(ErrorCode::conflict, std::format("{} is mounted on {}: stop its pods first",
                                                   record.claim, record.primary.board));
    context_.log.warn("an administrator repairs the file system", LogField("claim", record.claim));
    volume->begin_repair();
  }
  return Reply{json::Object{{"state", states[std::to_underlying(volume->repair().state)]},
                            {"output", to_utf8(volume->repair().output)}}};
}

Task<Result<Routes::Reply>> Routes::replicate(std::string name, Bytes body) {
  const json::Value request = json::parse(body).value_or(nullptr);
  const std::uint64_t size = CO_TRY(size_in(request));
  CO_TRY(co_await class_changes_.begin(name, std::string(json::get_string(request, "claim")),
                                       std::max(size, size_bytes_min)));
  co_return Reply();
}

Task<Result<Routes::Reply>> Routes::remove(std::string name, RecordStore::Entry entry) {
  const auto listed = co_await api_.list(kube::resources::volumes, {});
  if (!listed) co_return fail(ErrorCode::unavailable, listed.error().message);
  for (const json::Value& persistent : json::items_of(*listed, "items")) {
    if (kube::replicated::volume_of(persistent) == name)
      co_return fail(ErrorCode::conflict, std::format("the PersistentVolume {} still exists",
                                                      kube::name_of(persistent)));
  }
  CO_TRY(check_unmounted(*entry.record));
  CO_TRY(co_await context_.records.replace(name, entry.version, as_deleted(*entry.record)));
  co_return Reply();
}

void Routes::end(const std::string& name) {
  if (const auto volume = context_.find(name)) volume->set_transfers(false);
  transfers_.erase(name);
}

void Routes::expire() {
  for (const auto& [name, transfer] : std::map(transfers_))
    if (transfer.deadline <= context_.world.clock.now()) end(name);
}

}  // namespace tripod::storage
