#include "firmware/etcd/mvcc/state_db/state_snapshot.h"

#include <algorithm>
#include <format>
#include <limits>

#include "firmware/etcd/api/codec.h"
#include "firmware/etcd/mvcc/state_db/row_sum.h"
#include "firmware/etcd/mvcc/state_db/state_digest.h"
#include "platform/base/check.h"

namespace tripod::etcd {
namespace {

constexpr const char* index_fact = "snapshot_index";
constexpr const char* term_fact = "snapshot_term";

/// Of a state of an earlier release some are missing, and 0.
Result<SnapshotFacts> read_facts(sqlite::Database& database) {
  SnapshotFacts facts;
  const std::pair<const char*, std::uint64_t*> numbers[] = {
      {"cluster_id", &facts.cluster},
      {"applied_index", &facts.index},
      {"applied_term", &facts.term},
      {"members_index", &facts.members_index},
  };
  for (const auto& [name, value] : numbers) {
    auto number =
        database.query_int64(std::format("SELECT value FROM fact WHERE name = '{}'", name));
    if (!number && number.error() != ErrorCode::not_found) return std::unexpected(number.error());
    *value = static_cast<std::uint64_t>(number.value_or(0));
  }
  auto members = TRY(database.prepare(
      "SELECT value FROM fact WHERE name >= 'member/' AND name < 'member0' ORDER BY name"));
  for (;;) {
    auto row = TRY(members.step());
    if (!row) return facts;
    auto member = TRY(decode<MemberInfo>(members.column_blob(0)));
    (member.is_learner ? facts.learners : facts.voters).push_back(member.id);
  }
}

/// A connection beside others, which takes no checkpoint by itself.
sqlite::Options existing(const std::string& vfs) {
  sqlite::Options options;
  options.vfs = vfs;
  options.synchronous = sqlite::Synchronous::normal;
  options.cache_kib = 64;
  options.checkpoint_wal_pages = 0;
  options.exclusive = false;
  options.create = false;
  return options;
}

Result<std::vector<sqlite::FreePage>> free_pages_of(sqlite::Database& database) {
  auto select = TRY(database.prepare("SELECT data FROM sqlite_dbpage WHERE pgno = ?"));
  auto pages = sqlite::read_free_pages([&select](std::uint32_t number) -> Result<Bytes> {
    select.reset();
    select.bind(1, number);
    return TRY(select.step()) ? Bytes(select.column_blob(0)) : Bytes();
  });
  if (!pages) return wrap(database.path(), pages.error());
  return pages;
}

}  // namespace

Result<SnapshotReader> SnapshotReader::open(const std::string& path,
                                            std::shared_ptr<sqlite::ScratchWal> scratch) {
  sqlite::Options options = existing("");
  options.scratch = std::move(scratch);
  return open(path, options);
}

Result<SnapshotReader> SnapshotReader::open(const std::string& path, const std::string& vfs) {
  return open(path, existing(vfs));
}

Result<SnapshotReader> SnapshotReader::open(const std::string& path,
                                            const sqlite::Options& options) {
  auto database = TRY(sqlite::Database::open(path, options));
  SnapshotReader reader;
  reader.database_ = std::make_unique<sqlite::Database>(std::move(database));
  // The first read takes the snapshot; what is committed later is not seen.
  TRY(reader.database_->execute("BEGIN"));
  auto size = TRY(reader.database_->size_bytes());
  reader.size_bytes_ = static_cast<std::uint64_t>(size) + Sha256::digest_bytes;
  reader.facts_ = TRY(read_facts(*reader.database_));
  reader.free_pages_ = TRY(free_pages_of(*reader.database_));
  reader.pages_ = TRY(reader.database_->prepare("SELECT data FROM sqlite_dbpage ORDER BY pgno"));
  reader.rows_ = TRY(reader.database_->prepare(
      "SELECT id, key, created, version, lease, sum, value FROM kv ORDER BY id"));
  return reader;
}

/// So many bytes of rows more, about, or all that are left.
Result<> SnapshotReader::check_rows(std::size_t bytes) {
  for (std::size_t seen = 0; rows_ && seen < bytes;) {
    if (!TRY(rows_.step())) {
      rows_ = {};
      break;
    }
    const Row row = TRY(checked_row(rows_, RowPart::whole, database_->path()));
    seen += row.key.size() + row.value.size();
  }
  return {};
}

Result<Bytes> SnapshotReader::read(std::size_t bytes_max) {
  const std::uint64_t content = size_bytes_ - Sha256::digest_bytes;
  if (read_bytes_ == size_bytes_) return Bytes();
  if (read_bytes_ == content) {
    TRY(check_rows(std::numeric_limits<std::size_t>::max()));
    read_bytes_ = size_bytes_;
    pages_.reset();
    return hash_.finish();
  }
  Bytes piece;
  piece.reserve(
      static_cast<std::size_t>(std::min<std::uint64_t>(bytes_max, content - read_bytes_)));
  std::size_t page = 0;
  while (read_bytes_ < content && piece.size() + page <= bytes_max) {
    auto row = TRY(pages_.step());
    if (!row) return fail(ErrorCode::corrupt, database_->path() + ": pages are missing");
    const BytesView data = pages_.column_blob(0);
    page = data.size();
    CHECK(page > 0);
    const auto free = std::ranges::equal_range(free_pages_, read_bytes_ / page + 1, {},
                                               &sqlite::FreePage::number);
    const std::size_t used = free.empty() ? page : free.front().used_bytes;
    piece += data.substr(0, used);
    piece.append(page - used, '\0');
    read_bytes_ += page;
  }
  hash_.update(piece);
  TRY(check_rows(piece.size()));
  return piece;
}

Result<> remove_side_files(os::Storage& storage, const std::string& path) {
  for (const std::string_view suffix : sqlite::side_file_suffixes) {
    const std::string side = path + std::string(suffix);
    if (!storage.exists(side)) continue;
    TRY(storage.remove_file(side));
  }
  return {};
}

Result<> put_in_place(os::Storage& storage, const std::string& adopted, const std::string& path) {
  // A WAL must not meet a file that is not its own.
  TRY(remove_side_files(storage, path));
  return storage.rename_file(adopted, path);
}

namespace {

/// Errors of the disk are the sender's business, not this member's end: its own state is elsewhere.
Result<> check_and_mark(const std::string& path, const std::string& vfs,
                        const SnapshotFacts& wanted, MemberId self) {
  auto database = TRY(sqlite::Database::open(path, existing(vfs)));
  auto facts = TRY(read_facts(database));
  if (facts.cluster != wanted.cluster || facts.index != wanted.index || facts.term != wanted.term ||
      facts.members_index != wanted.members_index) {
    return fail(ErrorCode::corrupt, "the snapshot is not what its sender said it was");
  }
  const std::uint64_t sum_of_rows = TRY(check_digest(database));
  TRY(database.execute(std::format(
      "INSERT OR REPLACE INTO fact(name, value) VALUES('member_id', {}), ('{}', {}), ('{}', {})",
      static_cast<std::int64_t>(self), index_fact, static_cast<std::int64_t>(wanted.index),
      term_fact, static_cast<std::int64_t>(wanted.term))));
  TRY(add_digest(database, sum_of_rows));
  auto counts = TRY(database.checkpoint(sqlite::Checkpoint::truncate));
  if (counts.checkpointed_pages < counts.wal_pages) {
    return fail(ErrorCode::unavailable, path + ": a reader is active");
  }
  return {};
}

}  // namespace

Result<> adopt_snapshot(os::Storage& storage, const std::string& path, const SnapshotFacts& wanted,
                        MemberId self) {
  TRY(check_and_mark(path, storage.vfs_name(), wanted, self));
  return remove_side_files(storage, path);
}

std::optional<SnapshotFacts> installed_snapshot(StateDb& db) {
  const auto index = db.number(index_fact);
  const auto term = db.number(term_fact);
  if (!index || !term) return std::nullopt;
  SnapshotFacts facts{
      .cluster = static_cast<ClusterId>(db.number("cluster_id").value_or(0)),
      .index = static_cast<std::uint64_t>(*index),
      .term = static_cast<std::uint64_t>(*term),
      .members_index = static_cast<std::uint64_t>(db.number("members_index").value_or(0)),
      .voters = {},
      .learners = {}};
  db.each_blob("member/", [&](std::string_view, BytesView value) {
    auto member = decode<MemberInfo>(value);
    if (member) (member->is_learner ? facts.learners : facts.voters).push_back(member->id);
  });
  return facts;
}

Result<SnapshotWriter> SnapshotWriter::create(os::Storage& storage, const std::string& path) {
  auto file = TRY(storage.create_file(path, 0600));
  SnapshotWriter writer;
  writer.file_ = std::move(file);
  return writer;
}

Result<> SnapshotWriter::append(BytesView pages) {
  hash_.update(pages);
  return file_->append(pages);
}

Result<> SnapshotWriter::finish(BytesView digest) {
  if (hash_.finish() != digest) {
    return fail(ErrorCode::corrupt, "the snapshot does not match its digest");
  }
  return file_->sync();
}

}  // namespace tripod::etcd
