#include "firmware/etcd/server/upkeep/upkeep.h"

#include <format>

#include "firmware/etcd/api/codec.h"
#include "firmware/etcd/mvcc/key_space/key_space_hash.h"
#include "firmware/etcd/server/upkeep/auto_compaction.h"
#include "firmware/etcd/version.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::etcd {
namespace {

constexpr std::size_t hash_rows_per_slice = 500;
constexpr Duration hash_pause = Milliseconds(1);

/// What one member alone knows, or may be further with than another.
bool is_own_fact(std::string_view name) {
  return name == "applied_index" || name == "compacted_to" || name == "member_id" ||
         name.starts_with("once/");
}

struct Version {
  unsigned major = 0;
  unsigned minor = 0;
  friend bool operator==(const Version&, const Version&) = default;
};

/// "3.5" or "3.5.1".
std::optional<Version> parse_version(std::string_view text) {
  std::vector<unsigned> numbers;
  for (const std::string_view part : split(text, '.')) {
    const auto number = to_number<unsigned>(part);
    if (!number) return std::nullopt;
    numbers.push_back(*number);
  }
  if (numbers.size() < 2 || numbers.size() > 3) return std::nullopt;
  return Version{numbers[0], numbers[1]};
}

}  // namespace

Task<grpc::Reply<KeySpaceHash>> Upkeep::hash(Revision revision) {
  grpc::Reply<KeySpaceHash> hash;
  if (const auto checked = co_await pages_.check({}); checked) {
    hash = co_await hash_rows(revision);
  } else if (checked.error() == ErrorCode::corrupt) {
    hash = grpc::reject(grpc::StatusCode::data_loss, checked.error().message);
  } else {
    hash = std::unexpected(grpc::Status::from_error(checked.error()));
  }
  if (!hash && hash.error().code == grpc::StatusCode::data_loss) ground_.on_damaged_read();
  co_return hash;
}

Task<grpc::Reply<KeySpaceHash>> Upkeep::hash_rows(Revision revision) {
  auto hasher = CO_TRY(KeySpaceHasher::begin(ground_.store->space(), revision));
  const bool flushes = housekeeper_.is_worth_flushing();
  const auto is_writing = [this] { return ground_.store->db().in_transaction(); };
  for (;;) {
    // A read error inside a transaction would undo that, and so end the process.
    if (!ground_.stopping && is_writing()) std::ignore = co_await housekeeper_.committed();
    if (ground_.stopping) co_return reject(outcome::stopped);
    if (!is_writing() && CO_TRY(hasher.step(hash_rows_per_slice))) break;
    if (auto slept = co_await async::sleep_for(ground_.world.clock, hash_pause); !slept) {
      co_return std::unexpected(grpc::Status::from_error(slept.error()));
    }
  }
  // The WAL is discarded before the kernel writes it, and the regular flush comes later.
  if (flushes) housekeeper_.flush();
  co_return hasher.value();
}

Task<grpc::Reply<HashKVResponse>> Upkeep::hash_kv(HashKVRequest request) {
  const KeySpaceHash keys = CO_TRY(co_await hash(request.revision));
  HashKVResponse response{
      .hash = keys.hash, .compact_revision = keys.compact_revision, .hash_revision = keys.revision};
  consensus_.fill(response.header);
  co_return response;
}

Task<grpc::Reply<HashResponse>> Upkeep::hash_state() {
  auto keys = CO_TRY(co_await hash(0));
  Crc32c crc;
  crc.add(std::format("{:08x}", keys.hash));
  StateDb& db = ground_.store->db();
  db.each_lease(
      [&](LeaseId id, std::int64_t ttl) { crc.add(std::format("lease {} {}", id, ttl)); });
  db.each_blob("", [&](std::string_view name, BytesView value) {
    if (!is_own_fact(name)) crc.add(std::format("fact {} {}", name, value));
  });
  HashResponse response{.hash = crc.value()};
  consensus_.fill(response.header);
  co_return response;
}

Task<grpc::Reply<DefragmentResponse>> Upkeep::defragment() {
  if (ground_.stopping) co_return reject(outcome::stopped);
  const std::int64_t before = ground_.store->db().size_bytes();
  ground_.log.info("defragmenting", LogField("size-bytes", before),
                   LogField("free-bytes", ground_.store->db().free_bytes()));
  async::Oneshot<void> compacted;
  housekeeper_.when_compacted([compacted]() mutable { compacted.set(); });
  if (auto waited = co_await compacted; !waited) {
    co_return std::unexpected(grpc::Status::from_error(waited.error()));
  }
  async::Oneshot<void> done;
  housekeeper_.defragment([done]() mutable { done.set(); });
  if (auto waited = co_await done; !waited) {
    co_return std::unexpected(grpc::Status::from_error(waited.error()));
  }
  ground_.log.info("defragmented", LogField("size-bytes", ground_.store->db().size_bytes()),
                   LogField("size-bytes-before", before));
  DefragmentResponse response;
  consensus_.fill(response.header);
  co_return response;
}

// --- compaction ---

void Upkeep::start() {
  if (ground_.options.auto_compaction.enabled()) ground_.scope.spawn(compact_by_itself());
}

Task<void> Upkeep::compact_by_itself() {
  AutoCompaction schedule(ground_.options.auto_compaction, ground_.world.clock.now());
  while (!ground_.stopping) {
    schedule.note(ground_.store->space().revision());
    if (!co_await async::sleep_for(ground_.world.clock, schedule.interval())) co_return;
    const bool leading = consensus_.leads();
    const auto due =
        schedule.due(ground_.world.clock.now(), ground_.store->space().revision(), leading);
    if (!due) continue;
    const auto reply = co_await consensus_.propose(CompactionRequest{.revision = *due});
    if (reply || outcome::compacted.is(reply.error())) {
      schedule.compacted(ground_.world.clock.now(), *due);
      ground_.log.info("compacted by auto-compaction-retention", LogField("revision", *due));
    } else {
      ground_.log.warn("auto compaction failed, trying again", LogField("revision", *due),
                       LogField("why", reply.error().message));
    }
  }
}

// --- downgrade ---

Task<grpc::Reply<void>> Upkeep::check_downgrade(DowngradeAction action, std::string version) {
  CO_TRY(co_await consensus_.confirm_read());
  if (action == DowngradeAction::cancel) {
    if (!ground_.store->downgrade().enabled) co_return reject(outcome::no_inflight_downgrade);
    co_return grpc::Reply<void>{};
  }
  Version allowed = *parse_version(cluster_version);
  --allowed.minor;
  if (parse_version(version) != allowed)
    co_return reject(outcome::invalid_downgrade_target_version);
  if (ground_.store->downgrade().enabled) co_return reject(outcome::downgrade_in_process);
  co_return grpc::Reply<void>{};
}

Task<grpc::Reply<DowngradeResponse>> Upkeep::downgrade(DowngradeRequest request) {
  if (request.action > DowngradeAction::cancel) co_return reject(outcome::unknown_method);
  if (request.action != DowngradeAction::cancel) {
    const auto target = parse_version(request.version);
    if (!target) co_return reject(outcome::wrong_downgrade_version_format);
    request.version = std::format("{}.{}.0", target->major, target->minor);
  }
  CO_TRY(co_await check_downgrade(request.action, request.version));
  DowngradeResponse response;
  if (request.action != DowngradeAction::validate) {
    response =
        CO_TRY(response_of<DowngradeResponse>(co_await consensus_.propose(std::move(request))));
  }
  const Version now = *parse_version(cluster_version);
  response.version = std::format("{}.{}", now.major, now.minor);
  consensus_.fill(response.header);
  co_return response;
}

}  // namespace tripod::etcd
