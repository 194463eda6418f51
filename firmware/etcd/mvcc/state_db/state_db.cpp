#include "firmware/etcd/mvcc/state_db/state_db.h"

#include <bit>
#include <format>
#include <limits>

#include "firmware/etcd/mvcc/state_db/row_sum.h"
#include "firmware/etcd/mvcc/state_db/state_digest.h"
#include "platform/base/check.h"

namespace tripod::etcd {
namespace {

/// In SQLite's own place for it, so that it goes along when the file is sent to another member.
/// Later formats must differ from it in two bits or more.
constexpr std::int64_t format_version = 1;
// Scratch that is written over is hardly ever written to the disk, unlike what is cut and grows.
constexpr std::int64_t wal_kept_bytes = 16 * 1024 * 1024;

/// Stepping over that many rows costs about as much as finding one from the root.
constexpr std::size_t rows_skipped_max = 4;
/// One statement changes one row of one tree. Each level of it may give two pages more, and one
/// makes a new level.
constexpr std::int64_t growth_pages_max = 16;

/// In one sweep, which is also what a card reads fastest.
constexpr std::uint64_t read_at_start_bytes = 32 << 20;

constexpr std::string_view schema = R"(
  BEGIN IMMEDIATE;
  CREATE TABLE IF NOT EXISTS kv(
    id INTEGER PRIMARY KEY, key BLOB NOT NULL, created INTEGER NOT NULL, version INTEGER NOT NULL,
    lease INTEGER NOT NULL, sum INTEGER, value BLOB);
  CREATE TABLE IF NOT EXISTS lease(id INTEGER PRIMARY KEY, ttl INTEGER NOT NULL, sum INTEGER);
  CREATE TABLE IF NOT EXISTS fact(name TEXT PRIMARY KEY, value) WITHOUT ROWID;
  PRAGMA user_version = 1;
  COMMIT;
)";

/// Makes the tables in a file that has no format yet. Before formats were counted, files were as
/// they are in the first.
Result<> prepare_format(sqlite::Database& database) {
  auto format = TRY(database.query_int64("PRAGMA user_version"));
  if (format == format_version) return {};
  if (format == 0) return database.execute(std::string(schema)).transform_error(sqlite::as_damage);
  if (std::has_single_bit(static_cast<std::uint32_t>(format ^ format_version)))
    return std::unexpected(damaged(database.path(), std::format("it claims format {}", format)));
  return fail(ErrorCode::invalid,
              std::format("{}: format {} is unknown, this release writes format {}",
                          database.path(), format, format_version));
}

/// Releases before can go on with these columns, and leave them empty. So they need no format of
/// their own, and a member of either release takes in the other's state.
Result<> prepare_sums(sqlite::Database& database) {
  for (const std::string_view table : {"kv", "lease"}) {
    const auto there = TRY(database.query_int64(
        std::format("SELECT count(*) FROM pragma_table_info('{}') WHERE name = 'sum'", table)));
    if (there > 0) continue;
    TRY(database.execute(std::format("ALTER TABLE {} ADD COLUMN sum INTEGER", table)));
  }
  return {};
}

/// As of a row without a key that has the seconds as its version.
std::int64_t sum_of_lease(LeaseId id, std::int64_t ttl) {
  return sum_of_row(id, {.key = {}, .version = ttl, .value = {}});
}

template <typename T>
T must(Result<T> result, const StateDb& db) {
  if (!result) db.fail_fatally(result.error());
  if constexpr (!std::is_void_v<T>) return std::move(*result);
}

}  // namespace

Result<StateDb> StateDb::open(const std::string& path, const std::string& vfs) {
  sqlite::Options options;
  options.vfs = vfs;
  const bool in_memory = path == ":memory:";
  if (!in_memory) {
    auto scratch = TRY(sqlite::ScratchWal::open(path, vfs));
    options.scratch = std::move(scratch);
    TRY(sqlite::check_readable(path, vfs, read_at_start_bytes));
  }
  options.synchronous = sqlite::Synchronous::normal;
  options.cache_kib = 2048;
  options.transaction_kib = 5 * 1024;  // above Options::state_dirty_bytes_max
  options.wal_kept_bytes = wal_kept_bytes;
  options.checkpoint_wal_pages = 0;  // the storage lane does it
  options.exclusive = in_memory;
  options.incremental_vacuum = true;
  auto database = TRY(sqlite::Database::open(path, options).transform_error(sqlite::as_damage));
  StateDb state;
  state.scratch_ = options.scratch;
  state.database_ = std::make_unique<sqlite::Database>(std::move(database));
  TRY(prepare_format(*state.database_));
  TRY(state.check_and_prepare().transform_error(sqlite::as_damage));
  return state;
}

Result<> StateDb::check_and_prepare() {
  sum_of_rows_ = TRY(check_digest(*database_));
  TRY(prepare_sums(*database_));
  TRY(prepare());
  TRY(try_each_lease([](LeaseId, std::int64_t) {}));
  if (!TRY(add_digest(*database_, sum_of_rows_))) return {};
  const Result<> durable = make_durable();
  return !durable && durable.error() == ErrorCode::no_space ? Result<>() : durable;
}

void StateDb::fail_fatally(const Error& error) const {
  if (error != ErrorCode::corrupt) fatal("etcd state: " + error.to_string());
  if (on_damage) on_damage(error);
  fatal("etcd state is damaged: " + error.message);
}

void StateDb::fail_for_missing(RowId id) const {
  fail_fatally(damaged(database_->path(), std::format("row {} is missing", id)));
}

Result<> StateDb::prepare() {
  const std::pair<sqlite::Statement*, std::string_view> wanted[] = {
      {&insert_,
       "INSERT INTO kv(id, key, created, version, lease, sum, value) VALUES(?,?,?,?,?,?,?)"},
      {&set_sum_, "UPDATE kv SET sum = ? WHERE id = ?"},
      {&erase_, "DELETE FROM kv WHERE id = ?"},
      {&read_, "SELECT id, key, created, version, lease, sum, value FROM kv WHERE id = ?"},
      {&read_head_, "SELECT id, key, created, version, lease, sum FROM kv WHERE id = ?"},
      {&scan_,
       "SELECT id, key, created, version, lease, sum, value FROM kv WHERE id >= ? AND id < ? ORDER "
       "BY "
       "id LIMIT ?"},
      {&scan_heads_,
       "SELECT id, key, created, version, lease, sum FROM kv WHERE id >= ? AND id < ? ORDER BY id "
       "LIMIT ?"},
      {&put_lease_, "INSERT OR REPLACE INTO lease(id, ttl, sum) VALUES(?,?,?)"},
      {&erase_lease_, "DELETE FROM lease WHERE id = ?"},
      {&get_fact_, "SELECT value FROM fact WHERE name = ?"},
      {&page_count_, "PRAGMA page_count"},
      {&set_fact_, "INSERT OR REPLACE INTO fact(name, value) VALUES(?,?)"},
      {&erase_fact_, "DELETE FROM fact WHERE name = ?"},
  };
  for (const auto& [statement, sql] : wanted) {
    *statement = TRY(database_->prepare(sql));
  }
  page_bytes_ = TRY(database_->query_int64("PRAGMA page_size"));
  return {};
}

void StateDb::begin() {
  if (writing_) return;
  must(database_->execute("BEGIN IMMEDIATE"), *this);
  writing_ = true;
}

void StateDb::release_memory() {
  must(database_->execute("PRAGMA shrink_memory"), *this);
}

void StateDb::commit() {
  if (!writing_) return;
  read_.reset();  // a row still borrowed would hold an old snapshot and with it the WAL
  read_head_.reset();
  must(write_digest(*database_, sum_of_rows_), *this);
  must(database_->execute("COMMIT"), *this);
  writing_ = false;
  uncommitted_bytes_ = 0;
}

Result<> StateDb::make_durable() {
  commit();
  read_.reset();
  read_head_.reset();
  auto counts = TRY(database_->checkpoint(sqlite::Checkpoint::truncate));
  if (counts.checkpointed_pages < counts.wal_pages) {
    return fail(ErrorCode::unavailable, database_->path() + ": a reader is active");
  }
  return {};
}

void StateDb::close() {
  for (sqlite::Statement* statement :
       {&insert_, &erase_, &read_, &read_head_, &scan_, &scan_heads_, &set_sum_, &put_lease_,
        &erase_lease_, &get_fact_, &set_fact_, &erase_fact_, &page_count_}) {
    *statement = {};
  }
  database_.reset();
  scratch_.reset();
  writing_ = false;
  uncommitted_bytes_ = 0;
}

void StateDb::run(sqlite::Statement& statement, std::size_t bytes) {
  must(statement.run(), *this);
  size_at_most_ += static_cast<std::int64_t>(bytes) + growth_pages_max * page_bytes_;
}

void StateDb::insert(RowId id, const Row& row) {
  begin();
  insert_.bind(1, id);
  insert_.bind_blob(2, row.key);
  insert_.bind(3, row.created);
  insert_.bind(4, row.version);
  insert_.bind(5, row.lease);
  insert_.bind(6, sum_of_row(id, row));
  if (is_tombstone(id)) {
    insert_.bind_null(7);
  } else {
    insert_.bind_blob(7, row.value);
  }
  const std::size_t bytes = row.key.size() + row.value.size() + 32;
  run(insert_, bytes);
  sum_of_rows_ += digest_of_row(DigestTable::kv, id);
  uncommitted_bytes_ += bytes;
}

void StateDb::erase(RowId id) {
  begin();
  erase_.bind(1, id);
  run(erase_);
  if (database_->changes() > 0) sum_of_rows_ -= digest_of_row(DigestTable::kv, id);
  uncommitted_bytes_ += 32;
}

Result<Row> StateDb::row_of(const sqlite::Statement& statement, RowPart part) const {
  return checked_row(statement, part, database_->path());
}

Row StateDb::read(RowId id) {
  read_.reset();
  read_.bind(1, id);
  if (!must(read_.step(), *this)) fail_for_missing(id);
  return must(row_of(read_, RowPart::whole), *this);
}

Row StateDb::read_head(RowId id) {
  read_head_.reset();
  read_head_.bind(1, id);
  if (!must(read_head_.step(), *this)) fail_for_missing(id);
  return must(row_of(read_head_, RowPart::head), *this);
}

void StateDb::read_rising(const std::function<std::optional<RowId>()>& next,
                          const std::function<void(const Row&)>& visit) {
  // One walk through the tree, begun anew from the root where the next row is far off.
  std::size_t steps_left = 0;
  for (std::optional<RowId> id = next(); id; id = next()) {
    bool found = false;
    while (!found && steps_left > 0 && must(scan_.step(), *this)) {
      --steps_left;
      found = scan_.column_int64(0) >= *id;
    }
    if (!found) {
      scan_.reset();
      scan_.bind(1, *id);
      scan_.bind(2, std::numeric_limits<RowId>::max());
      scan_.bind(3, std::int64_t{-1});
      found = must(scan_.step(), *this);
    }
    if (!found || scan_.column_int64(0) != *id) fail_for_missing(*id);
    steps_left = rows_skipped_max;
    visit(must(row_of(scan_, RowPart::whole), *this));
  }
  scan_.reset();
}

void StateDb::scan(RowId first, RowId end, std::int64_t rows_max, const Visit& visit) {
  must(try_scan(first, end, rows_max, visit), *this);
}

Result<> StateDb::try_scan(RowId first, RowId end, std::int64_t rows_max, const Visit& visit) {
  scan_.reset();
  scan_.bind(1, first);
  scan_.bind(2, end);
  scan_.bind(3, rows_max);
  Result<> good;
  // After an error of its own, SQLite has rolled the open transaction back, or refuses to commit.
  while (good && (writing_ ? must(scan_.step(), *this) : TRY(scan_.step()))) {
    auto row = row_of(scan_, RowPart::whole);
    if (row && !visit(scan_.column_int64(0), *row)) break;
    if (!row) good = std::unexpected(std::move(row.error()));
  }
  scan_.reset();
  return good;
}

Result<> StateDb::load(std::size_t value_bytes_max, const Visit& visit) {
  RowId next = 0;
  const auto take = [&](sqlite::Statement& statement, const Row& row) {
    next = statement.column_int64(0) + 1;
    if (!sums_from_ && statement.column_is_null(5)) sums_from_ = next - 1;
    visit(next - 1, row);
  };
  sums_from_.reset();
  for (auto [statement, part] :
       {std::pair(&scan_, RowPart::whole), std::pair(&scan_heads_, RowPart::head)}) {
    statement->reset();
    statement->bind(1, next);
    statement->bind(2, std::numeric_limits<RowId>::max());
    statement->bind(3, std::int64_t{-1});
    for (std::size_t bytes = 0; part == RowPart::head || bytes < value_bytes_max;) {
      if (!TRY(statement->step())) break;
      const Row row = TRY(row_of(*statement, part));
      bytes += row.value.size();
      take(*statement, row);
    }
    statement->reset();
  }
  return {};
}

void StateDb::add_sums(std::int64_t rows_max) {
  std::vector<std::pair<RowId, std::int64_t>> sums;
  std::int64_t seen = 0;
  scan(*sums_from_, std::numeric_limits<RowId>::max(), rows_max, [&](RowId id, const Row& row) {
    ++seen;
    sums_from_ = id + 1;
    if (scan_.column_is_null(5)) sums.emplace_back(id, sum_of_row(id, row));
    return true;
  });
  if (seen < rows_max) sums_from_.reset();
  for (const auto& [id, sum] : sums) {
    begin();
    set_sum_.bind(1, sum);
    set_sum_.bind(2, id);
    run(set_sum_);
    uncommitted_bytes_ += static_cast<std::size_t>(page_bytes_);  // about: the page changes
  }
}

void StateDb::put_lease(LeaseId id, std::int64_t ttl) {
  erase_lease(id);
  sum_of_rows_ += digest_of_row(DigestTable::lease, id);
  put_lease_.bind(1, id);
  put_lease_.bind(2, ttl);
  put_lease_.bind(3, sum_of_lease(id, ttl));
  run(put_lease_);
}

void StateDb::erase_lease(LeaseId id) {
  begin();
  erase_lease_.bind(1, id);
  run(erase_lease_);
  if (database_->changes() > 0) sum_of_rows_ -= digest_of_row(DigestTable::lease, id);
}

void StateDb::each_lease(const std::function<void(LeaseId, std::int64_t)>& visit) {
  must(try_each_lease(visit), *this);
}

Result<> StateDb::try_each_lease(const std::function<void(LeaseId, std::int64_t)>& visit) {
  auto statement = TRY(database_->prepare("SELECT id, ttl, sum FROM lease ORDER BY id"));
  while (TRY(statement.step())) {
    const LeaseId id = statement.column_int64(0);
    const std::int64_t ttl = statement.column_int64(1);
    if (!statement.column_is_null(2) && statement.column_int64(2) != sum_of_lease(id, ttl)) {
      const std::string what = std::format("lease {:x} does not match its checksum", id);
      return std::unexpected(damaged(database_->path(), what));
    }
    visit(id, ttl);
  }
  return {};
}

std::optional<std::int64_t> StateDb::number(std::string_view name) {
  get_fact_.reset();
  get_fact_.bind_text(1, name);
  if (!must(get_fact_.step(), *this)) return std::nullopt;
  const std::int64_t value = get_fact_.column_int64(0);
  get_fact_.reset();
  return value;
}

void StateDb::set_number(std::string_view name, std::int64_t value) {
  begin();
  set_fact_.bind_text(1, name);
  set_fact_.bind(2, value);
  run(set_fact_);
}

std::optional<Bytes> StateDb::blob(std::string_view name) {
  get_fact_.reset();
  get_fact_.bind_text(1, name);
  if (!must(get_fact_.step(), *this)) return std::nullopt;
  Bytes value(get_fact_.column_blob(0));
  get_fact_.reset();
  return value;
}

void StateDb::set_blob(std::string_view name, BytesView value) {
  begin();
  set_fact_.bind_text(1, name);
  set_fact_.bind_blob(2, value);
  run(set_fact_, value.size());
}

void StateDb::erase_blob(std::string_view name) {
  begin();
  erase_fact_.bind_text(1, name);
  run(erase_fact_);
}

void StateDb::each_blob(std::string_view prefix,
                        const std::function<void(std::string_view, BytesView)>& visit) {
  auto statement =
      must(database_->prepare("SELECT name, value FROM fact WHERE name >= ? ORDER BY name"), *this);
  statement.bind_text(1, prefix);
  while (must(statement.step(), *this)) {
    const std::string_view name = statement.column_text(0);
    if (!name.starts_with(prefix)) break;
    visit(name, statement.column_blob(1));
  }
}

void StateDb::vacuum(int pages_max) {
  begin();
  const std::int64_t before = size_bytes();
  must(database_->vacuum_some(pages_max), *this);
  uncommitted_bytes_ += static_cast<std::size_t>(before - size_bytes());
}

std::int64_t StateDb::size_bytes() {
  must(page_count_.step(), *this);
  const std::int64_t pages = page_count_.column_int64(0);
  page_count_.reset();
  size_at_most_ = pages * page_bytes_;
  return size_at_most_;
}

bool StateDb::smaller_than(std::int64_t bytes) {
  return size_at_most_ < bytes || size_bytes() < bytes;
}

std::int64_t StateDb::free_bytes() {
  return must(database_->free_bytes(), *this);
}

}  // namespace tripod::etcd
