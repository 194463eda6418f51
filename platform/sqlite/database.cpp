#include "platform/sqlite/database.h"

#include <sqlite3.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <utility>

#include "platform/base/check.h"
#include "platform/sqlite/scratch_wal.h"
#include "platform/sqlite/vfs_file.h"

namespace tripod::sqlite {
namespace {

Error read_only_error(std::string_view path) {
  return {ErrorCode::io, std::format("{} is read-only", path)};
}

/// For other results the connection may still hold the errno of an earlier one.
bool may_name_errno(int result) {
  return (result & 0xff) == SQLITE_IOERR || (result & 0xff) == SQLITE_CANTOPEN;
}

Error error_of(sqlite3* handle, std::string_view path, int result) {
  int extended = handle != nullptr ? sqlite3_extended_errcode(handle) : result;
  if ((extended & 0xff) != (result & 0xff)) extended = result;
  if ((extended & 0xff) == SQLITE_READONLY ||
      (handle != nullptr && may_name_errno(extended) && sqlite3_system_errno(handle) == EROFS)) {
    return read_only_error(path);
  }
  const char* text = handle != nullptr ? sqlite3_errmsg(handle) : sqlite3_errstr(result);
  ErrorCode code = code_of(extended);
  if ((extended & 0xff) == SQLITE_CANTOPEN && handle != nullptr &&
      sqlite3_system_errno(handle) == ENOENT) {
    code = ErrorCode::not_found;
  }
  return Error{code, std::format("{}: {} (sqlite {})", path, text, extended)};
}

Error error_of(sqlite3_stmt* statement, int result) {
  sqlite3* handle = sqlite3_db_handle(statement);
  const char* path = sqlite3_db_filename(handle, "main");
  return error_of(handle, path != nullptr ? path : "?", result);
}

std::string_view synchronous_name(Synchronous mode) {
  switch (mode) {
    case Synchronous::off: return "OFF";
    case Synchronous::normal: return "NORMAL";
    case Synchronous::full: return "FULL";
  }
  return "FULL";
}

/// "file:/a%20b?immutable=1"; all but the usual characters are escaped.
std::string immutable_uri(const std::string& path) {
  std::string uri = "file:";
  for (const char c : path) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                       c == '/' || c == '.' || c == '-' || c == '_';
    uri += plain ? std::string(1, c) : std::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return uri + "?immutable=1";
}

void bound(int result) {
  CHECK(result == SQLITE_OK, sqlite3_errstr(result));
}

}  // namespace

Error as_damage(Error error) {
  using enum ErrorCode;
  for (const ErrorCode code : {invalid, conflict, too_large})
    if (error == code) error.code = corrupt;
  return error;
}

Result<> check_readable(const std::string& path, const std::string& vfs, std::uint64_t bytes_max) {
  constexpr std::size_t piece_bytes = 64 << 10;
  constexpr std::size_t write_version_at = 18;
  if (!VfsFile::exists(vfs, path)) return {};
  VfsFile file;
  TRY(file.open(vfs, path, VfsFile::Mode::read));
  // SQLite would take such a file for a read-only one.
  if (const Bytes version = TRY(file.read_some(write_version_at, 1)); version > "\2")
    return fail(ErrorCode::corrupt, path + ": its header is damaged");
  for (std::uint64_t at = 0; at < bytes_max; at += piece_bytes)
    if (TRY(file.read_some(at, piece_bytes)).empty()) break;
  return {};
}

Result<> check_unlocked(const std::string& path, const std::string& vfs) {
  VfsFile file;
  if (!file.open(vfs, path, VfsFile::Mode::read) || !file.is_locked()) return {};
  return fail(ErrorCode::unavailable, path + ": another process uses this file");
}

Statement::Statement(Statement&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}

Statement& Statement::operator=(Statement&& other) noexcept {
  std::swap(handle_, other.handle_);
  return *this;
}

Statement::~Statement() {
  sqlite3_finalize(handle_);
}

void Statement::bind(int index, std::int64_t value) {
  bound(sqlite3_bind_int64(handle_, index, value));
}

void Statement::bind_blob(int index, BytesView bytes) {
  // A null pointer would bind NULL; an empty blob is a value.
  const char* data = bytes.data() != nullptr ? bytes.data() : "";
  bound(sqlite3_bind_blob64(handle_, index, data, bytes.size(), nullptr));
}

void Statement::bind_text(int index, std::string_view text) {
  const char* data = text.data() != nullptr ? text.data() : "";
  bound(sqlite3_bind_text64(handle_, index, data, text.size(), nullptr, SQLITE_UTF8));
}

void Statement::bind_null(int index) {
  bound(sqlite3_bind_null(handle_, index));
}

Result<bool> Statement::step() {
  int result = sqlite3_step(handle_);
  if (result == SQLITE_ROW) return true;
  if (result == SQLITE_DONE) return false;
  Error error = error_of(handle_, result);
  reset();
  return std::unexpected(std::move(error));
}

void Statement::reset() {
  sqlite3_reset(handle_);  // repeats the error of the last step, which was reported there
  sqlite3_clear_bindings(handle_);
}

Result<> Statement::run() {
  for (;;) {
    auto row = TRY(step());
    if (!row) break;
  }
  reset();
  return {};
}

std::int64_t Statement::column_int64(int index) const {
  return sqlite3_column_int64(handle_, index);
}

BytesView Statement::column_blob(int index) const {
  const void* data = sqlite3_column_blob(handle_, index);
  int size = sqlite3_column_bytes(handle_, index);
  if (data == nullptr) return {};
  return {static_cast<const char*>(data), static_cast<std::size_t>(size)};
}

std::string_view Statement::column_text(int index) const {
  return column_blob(index);
}

bool Statement::column_is_null(int index) const {
  return sqlite3_column_type(handle_, index) == SQLITE_NULL;
}

Result<Database> Database::open(const std::string& path, const Options& options) {
  CHECK(options.cache_kib > 0 && options.cache_kib <= limits.cache_kib_max);
  int flags = SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
  const bool read_only = options.read_only || options.immutable;
  flags |= read_only ? SQLITE_OPEN_READONLY : SQLITE_OPEN_READWRITE;
  if (options.create && !read_only) flags |= SQLITE_OPEN_CREATE;
  if (options.immutable) flags |= SQLITE_OPEN_URI;
  sqlite3* handle = nullptr;
  const char* vfs = options.vfs.empty() ? nullptr : options.vfs.c_str();
  if (vfs == nullptr && options.log && sqlite3_vfs_find(log_vfs) != nullptr) vfs = log_vfs;
  if (options.scratch) vfs = options.scratch->vfs_name().c_str();
  const std::string name = options.immutable ? immutable_uri(path) : path;
  int result = sqlite3_open_v2(name.c_str(), &handle, flags, vfs);
  Database database(handle, path);
  database.scratch_ = options.scratch;
  if (result != SQLITE_OK) return std::unexpected(error_of(handle, path, result));
  // SQLite opens a file for reading that it may not write, and stumbles later.
  if (!read_only && sqlite3_db_readonly(handle, "main") == 1) {
    return std::unexpected(read_only_error(path));
  }
  TRY(database.configure(options));
  return database;
}

Result<> Database::configure(const Options& options) {
  set_checkpoint_on_close(options.checkpoint_on_close);
  sqlite3_limit(handle_, SQLITE_LIMIT_LENGTH, limits.value_bytes_max);
  sqlite3_limit(handle_, SQLITE_LIMIT_SQL_LENGTH, limits.statement_bytes_max);
  sqlite3_limit(handle_, SQLITE_LIMIT_ATTACHED, 0);
  // No file shall reach full-text search or R-trees. Snapshots read sqlite_dbpage.
  const char* kept_modules[] = {"sqlite_dbpage", nullptr};
  sqlite3_drop_modules(handle_, kept_modules);
  // FAST zeroes deleted rows in pages that are written anyway. ON would write every freed page.
  std::string pragmas = std::format(
      "PRAGMA locking_mode={}; PRAGMA page_size={}; PRAGMA cache_size=-{}; PRAGMA mmap_size=0;"
      "PRAGMA temp_store=MEMORY; PRAGMA foreign_keys=OFF; PRAGMA busy_timeout=0;"
      "PRAGMA trusted_schema=OFF; PRAGMA cell_size_check=ON; PRAGMA secure_delete=FAST;",
      options.exclusive ? "EXCLUSIVE" : "NORMAL", options.page_size_bytes, options.cache_kib);
  if (options.transaction_kib > 0) {
    // SQLite also reads the number's lowest byte as on or off.
    pragmas += std::format("PRAGMA cache_spill={}; PRAGMA cache_spill=ON;",
                           std::int64_t{options.transaction_kib} * 1024 / options.page_size_bytes);
  }
  if (!options.read_only && !options.immutable) {
    if (options.incremental_vacuum) pragmas += "PRAGMA auto_vacuum=INCREMENTAL;";
    pragmas += std::format(
        "PRAGMA journal_mode=WAL; PRAGMA synchronous={}; PRAGMA wal_autocheckpoint={};"
        "PRAGMA journal_size_limit={};",
        synchronous_name(options.synchronous), options.checkpoint_wal_pages,
        options.wal_kept_bytes);
  }
  TRY(execute(pragmas));
  int keep_wal = options.log || !options.checkpoint_on_close ? 1 : 0;
  sqlite3_file_control(handle_, "main", SQLITE_FCNTL_PERSIST_WAL, &keep_wal);
  TRY(query_int64("SELECT count(*) FROM sqlite_schema"));
  return {};
}

Database::Database(Database&& other) noexcept
    : scratch_(std::move(other.scratch_)),
      handle_(std::exchange(other.handle_, nullptr)),
      path_(std::move(other.path_)),
      begin_(std::move(other.begin_)),
      commit_(std::move(other.commit_)) {}

Database& Database::operator=(Database&& other) noexcept {
  std::swap(scratch_, other.scratch_);
  std::swap(handle_, other.handle_);
  std::swap(path_, other.path_);
  std::swap(begin_, other.begin_);
  std::swap(commit_, other.commit_);
  return *this;
}

Database::~Database() {
  if (handle_ == nullptr) return;
  begin_ = Statement();
  commit_ = Statement();
  int result = sqlite3_close(handle_);
  CHECK(result == SQLITE_OK, "a statement outlives its database");
}

Result<> Database::execute(const std::string& sql) {
  int result = sqlite3_exec(handle_, sql.c_str(), nullptr, nullptr, nullptr);
  if (result != SQLITE_OK) return std::unexpected(error_of(handle_, path_, result));
  return {};
}

Result<> Database::run_kept(Statement& kept, std::string_view sql) {
  if (!kept) {
    kept = TRY(prepare(sql));
  }
  return kept.run();
}

Result<Statement> Database::prepare(std::string_view sql) {
  sqlite3_stmt* statement = nullptr;
  int result = sqlite3_prepare_v3(handle_, sql.data(), static_cast<int>(sql.size()),
                                  SQLITE_PREPARE_PERSISTENT, &statement, nullptr);
  if (result != SQLITE_OK) return std::unexpected(error_of(handle_, path_, result));
  CHECK(statement != nullptr, "empty statement");
  return Statement(statement);
}

Result<std::int64_t> Database::query_int64(std::string_view sql) {
  auto statement = TRY(prepare(sql));
  auto row = TRY(statement.step());
  if (!row) return fail(ErrorCode::not_found, std::format("{}: no row for {}", path_, sql));
  return statement.column_int64(0);
}

std::int64_t Database::changes() const {
  return sqlite3_changes64(handle_);
}

bool Database::in_transaction() const {
  return sqlite3_get_autocommit(handle_) == 0;
}

std::size_t Database::cache_bytes() const {
  int bytes = 0;
  int peak = 0;
  CHECK(sqlite3_db_status(handle_, SQLITE_DBSTATUS_CACHE_USED, &bytes, &peak, 0) == SQLITE_OK);
  return static_cast<std::size_t>(bytes);
}

void Database::set_checkpoint_on_close(bool wanted) {
  sqlite3_db_config(handle_, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, wanted ? 0 : 1, nullptr);
}

void Database::count_wal_pages(int* pages) {
  const auto on_commit = [](void* out, sqlite3*, const char*, int count) {
    *static_cast<int*>(out) = count;
    return SQLITE_OK;
  };
  sqlite3_wal_hook(handle_, on_commit, pages);
}

Result<CheckpointCounts> Database::checkpoint(Checkpoint mode) {
  CheckpointCounts counts;
  // SQLite before 3.51.3 loses a commit that resets the WAL while a passive checkpoint begins
  // (sqlite.org/wal.html, "The WAL-Reset Bug"). Only a WAL that is moved completely can be reset.
  if (scratch_ && mode == Checkpoint::passive && scratch_->is_moved()) {
    TRY(scratch_->checkpoint_is_whole(0));
    return counts;
  }
  int wanted =
      mode == Checkpoint::truncate ? SQLITE_CHECKPOINT_TRUNCATE : SQLITE_CHECKPOINT_PASSIVE;
  if (scratch_) scratch_->checkpoint_begins();
  int result = sqlite3_wal_checkpoint_v2(handle_, "main", wanted, &counts.wal_pages,
                                         &counts.checkpointed_pages);
  if (result != SQLITE_OK) return std::unexpected(error_of(handle_, path_, result));
  if (scratch_ && counts.checkpointed_pages == counts.wal_pages) {
    TRY(scratch_->checkpoint_is_whole(counts.wal_pages));
  }
  return counts;
}

Result<> Database::integrity_check() {
  auto statement = TRY(prepare("PRAGMA integrity_check(1)"));
  auto row = TRY(statement.step());
  if (!row) return fail(ErrorCode::corrupt, path_ + ": integrity check says nothing");
  std::string_view finding = statement.column_text(0);
  if (finding == "ok") return {};
  return fail(ErrorCode::corrupt, std::format("{}: {}", path_, finding));
}

Result<bool> Database::quick_check(std::size_t steps_max) {
  constexpr int steps_per_call = 1000;
  struct Budget {
    std::size_t left;
    static int spend(void* data) {
      auto* budget = static_cast<Budget*>(data);
      budget->left -= std::min<std::size_t>(budget->left, steps_per_call);
      return budget->left == 0;
    }
  } budget{steps_max};
  auto statement = TRY(prepare("PRAGMA quick_check(1)"));
  sqlite3_progress_handler(handle_, steps_per_call, Budget::spend, &budget);
  auto row = statement.step();
  sqlite3_progress_handler(handle_, 0, nullptr, nullptr);
  if (!row && row.error() == ErrorCode::cancelled) return false;
  if (!row) return std::unexpected(std::move(row.error()));
  const std::string_view finding = *row ? statement.column_text(0) : "the check says nothing";
  if (finding == "ok") return true;
  return fail(ErrorCode::corrupt, std::format("{}: {}", path_, finding));
}

Result<> Database::check_definition(std::string_view sql) {
  auto statement = TRY(prepare("SELECT 1 FROM sqlite_schema WHERE sql = ?"));
  statement.bind_text(1, sql);
  if (TRY(statement.step())) return {};
  return fail(ErrorCode::corrupt, path_ + ": the definition of a table is damaged");
}

Result<> Database::vacuum_some(int pages_max) {
  return execute(std::format("PRAGMA incremental_vacuum({})", pages_max));
}

Result<std::int64_t> Database::size_bytes() {
  return query_int64("SELECT page_count * page_size FROM pragma_page_count, pragma_page_size");
}

Result<std::int64_t> Database::free_bytes() {
  return query_int64(
      "SELECT freelist_count * page_size FROM pragma_freelist_count, pragma_page_size");
}

Result<Transaction> Transaction::begin(Database& database) {
  CHECK(!database.in_transaction(), "transactions do not nest");
  TRY(database.run_kept(database.begin_, "BEGIN IMMEDIATE"));
  return Transaction(database);
}

Transaction::Transaction(Transaction&& other) noexcept
    : database_(std::exchange(other.database_, nullptr)) {}

Transaction::~Transaction() {
  // Some errors roll back on their own; a second ROLLBACK would only repeat that.
  if (database_ != nullptr && database_->in_transaction()) (void)database_->execute("ROLLBACK");
}

Result<> Transaction::commit() {
  CHECK(database_ != nullptr, "committed twice");
  Database* database = std::exchange(database_, nullptr);
  auto done = database->run_kept(database->commit_, "COMMIT");
  if (!done && database->in_transaction()) (void)database->execute("ROLLBACK");
  return done;
}

}  // namespace tripod::sqlite
