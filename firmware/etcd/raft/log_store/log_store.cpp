#include "firmware/etcd/raft/log_store/log_store.h"

#include <bit>
#include <format>

#include "firmware/etcd/raft/codec.h"
#include "firmware/etcd/raft/log_store/log_integrity.h"
#include "firmware/etcd/raft/log_store/log_rows.h"
#include "firmware/etcd/raft/log_store/log_segments.h"
#include "platform/base/check.h"
#include "platform/base/hash/crc32c.h"
#include "platform/sqlite/database.h"

namespace tripod::etcd::raft {
namespace {

/// One table of entries, and none up to base_index in it: one segment of today's.
constexpr std::int64_t format_without_segments = 1;
/// No checksum over `meta`.
constexpr std::int64_t format_without_meta_sum = 2;
constexpr int transaction_kib = 4 * 1024;     // of many clients, and a cut of the log beside it
constexpr int page_bytes = 1024;              // small: a lone entry dirties one or two
constexpr int frame_bytes = page_bytes + 24;  // of a WAL

constexpr std::size_t scrubbed_entry_bytes = 128 << 10;  // at a time
constexpr std::size_t checked_cells_max = 1'000'000;

constexpr const char* table_definitions[] = {
    "CREATE TABLE meta(name TEXT PRIMARY KEY, value) WITHOUT ROWID",
    ("CREATE TABLE hard_state(id INTEGER PRIMARY KEY CHECK(id = 0), term INTEGER NOT NULL,"
     " vote INTEGER NOT NULL, commit_index INTEGER NOT NULL, sum INTEGER NOT NULL)")};

std::int64_t sum_of(const HardState& state) {
  return sum_of_row({state.term.value, state.vote.value, state.commit.value});
}

}  // namespace

struct LogStore::Implementation {
  Implementation(sqlite::Database opened, std::size_t segment_bytes)
      : database(std::move(opened)), segments(database, segment_bytes) {}

  ~Implementation() {
    database.set_checkpoint_on_close(is_open && !failed && integrity->before_checkpoint() &&
                                     !is_damaged);
  }
  Implementation(const Implementation&) = delete;
  Implementation& operator=(const Implementation&) = delete;

  std::unique_ptr<LogIntegrity> integrity;
  sqlite::Database database;
  LogSegments segments;
  sqlite::Statement write_hard_state;
  sqlite::Statement write_meta;
  Recovered recovered;
  LogIndex base;
  LogIndex last;
  std::int64_t format = newest_format;
  std::int64_t format_found = newest_format;
  std::uint64_t cluster_id = 0;
  NodeId member_id;
  int wal_pages = 0;
  int wal_pages_max = 0;
  std::optional<std::pair<LogIndex, LogIndex>> unscrubbed;  // the first and the last entry
  bool had_watermark = false;
  bool is_open = false;
  bool is_damaged = false;  // a checkpoint would hide what the WAL shows
  bool failed = false;

  std::unexpected<Error> corrupt(std::string_view what) const {
    return fail(ErrorCode::corrupt, std::format("{}: {}", database.path(), what));
  }

  Result<> prepare() {
    struct Wanted {
      sqlite::Statement* statement;
      const char* sql;
    };
    const Wanted all[] = {
        {&write_hard_state, "REPLACE INTO hard_state VALUES(0, ?, ?, ?, ?)"},
        {&write_meta, "REPLACE INTO meta VALUES(?, ?)"},
    };
    for (const Wanted& wanted : all) {
      *wanted.statement = TRY(database.prepare(wanted.sql));
    }
    return {};
  }

  Result<> set_meta(std::string_view name, std::int64_t value) {
    write_meta.bind_text(1, name);
    write_meta.bind(2, value);
    return write_meta.run();
  }

  Result<> set_conf_state(const ConfState& state) {
    Bytes bytes = encode(state);
    write_meta.bind_text(1, "conf_state");
    write_meta.bind_blob(2, bytes);
    TRY(write_meta.run());
    return sum_up_meta();
  }

  /// Over everything else in the table.
  Result<std::int64_t> sum_of_meta() {
    auto rows =
        TRY(database.prepare("SELECT name, value FROM meta WHERE name <> 'sum' ORDER BY name"));
    Crc32c sum;
    while (TRY(rows.step())) {
      for (const int column : {0, 1}) {
        const BytesView text = rows.column_blob(column);
        sum.add(std::format("{}:", text.size()));
        sum.add(text);
      }
    }
    return sum.value();
  }

  /// Ends each change of the table, in its transaction.
  Result<> sum_up_meta() {
    if (format <= format_without_meta_sum) return {};
    return set_meta("sum", TRY(sum_of_meta()));
  }

  Result<> begin_with(const ConfState& configuration) {
    CHECK(!configuration.voters.empty());
    auto transaction = TRY(sqlite::Transaction::begin(database));
    TRY(set_conf_state(configuration));
    TRY(transaction.commit());
    recovered.founded = true;
    recovered.conf_state = configuration;
    return integrity->start(cluster_id, member_id, recovered);
  }

  /// `not_found` when there is no such row.
  Result<std::int64_t> meta(std::string_view name) {
    return database.query_int64(std::format("SELECT value FROM meta WHERE name = '{}'", name));
  }

  Result<> create(Identity identity, bool keep) {
    if (keep) format = format_found = format_without_segments;
    auto transaction = TRY(sqlite::Transaction::begin(database));
    for (const char* definition : table_definitions) TRY(database.execute(definition));
    TRY(segments.create());
    TRY(prepare());
    const std::pair<std::string_view, std::int64_t> rows[] = {
        {"format", format},
        {"cluster", stored(identity.cluster)},
        {"member", stored(identity.member.value)},
        {"base_index", 0},
        {"base_term", 0},
    };
    for (const auto& [name, value] : rows) {
      TRY(set_meta(name, value));
    }
    TRY(sum_up_meta());
    return transaction.commit();
  }

  Result<> check_meta() {
    if (meta("sum").value_or(-1) == TRY(sum_of_meta().transform_error(sqlite::as_damage)))
      return {};
    return corrupt("the table `meta` does not match its checksum");
  }

  Result<> verify(Identity identity) {
    auto refuse = [&](std::string why) {
      return fail(ErrorCode::invalid, std::format("{}: {}", database.path(), why));
    };
    auto found = meta("format");
    if (!found) {
      if (found.error() == ErrorCode::corrupt || found.error() == ErrorCode::io) {
        return std::unexpected(std::move(found.error()));
      }
      if (had_watermark) return corrupt("its format is missing");
      return refuse("this is not the Raft log of a tripod member");
    }
    // One flipped bit looks like a later release, but for the checksum.
    if (std::has_single_bit(loaded(*found ^ newest_format))) TRY(check_meta());
    if (*found < format_without_segments || *found > newest_format) {
      return refuse(std::format("format {} is unknown, this release writes format {}", *found,
                                newest_format));
    }
    format_found = *found;
    if (format_found > format_without_meta_sum) TRY(check_meta());
    auto cluster = meta("cluster");
    auto member = meta("member");
    if (!cluster || !member) return corrupt("identity is missing");
    if (loaded(*cluster) != identity.cluster) {
      return refuse(
          std::format("the data belong to cluster {:x}, the configuration is of cluster {:x}",
                      loaded(*cluster), identity.cluster));
    }
    if (loaded(*member) != identity.member.value) {
      auto told = [&](NodeId id) {
        std::string name = identity.name ? identity.name(id) : "";
        return std::format("{:x}{}", id.value, name.empty() ? "" : " (" + name + ")");
      };
      return refuse(std::format("the data belong to member {}, this is member {}",
                                told({loaded(*member)}), told(identity.member)));
    }
    return {};
  }

  /// A file of an earlier format becomes one of this, once everything in it was understood, or
  /// stays what it is.
  Result<> settle_format(bool keep) {
    if (format_found == newest_format) return {};
    if (keep) {
      format = format_found;
      segments.keep_to_old_rows();
      if (format == format_without_segments) segments.keep_to_one_table();
      return {};
    }
    auto transaction = TRY(sqlite::Transaction::begin(database));
    TRY(set_meta("format", newest_format));
    TRY(sum_up_meta());
    return transaction.commit();
  }

  Result<> recover_meta(Recovered& out) {
    auto base_index = meta("base_index");
    auto base_term = meta("base_term");
    if (!base_index || !base_term) return corrupt("base is missing");
    out.base = {{loaded(*base_index)}, {loaded(*base_term)}};
    auto conf = TRY(database.prepare("SELECT value FROM meta WHERE name = 'conf_state'"));
    auto row = conf.step();
    if (!row) return std::unexpected(std::move(row.error()));
    if (*row) {
      auto state = decode_conf_state(conf.column_blob(0), Limits{});
      if (!state || state->voters.empty()) return corrupt("malformed configuration");
      out.conf_state = std::move(*state);
      out.founded = true;
    }
    auto hard = TRY(database.prepare("SELECT term, vote, commit_index, sum FROM hard_state"));
    row = hard.step();
    if (!row) return std::unexpected(std::move(row.error()));
    if (!*row) return {};
    out.hard_state = {{loaded(hard.column_int64(0))},
                      {loaded(hard.column_int64(1))},
                      {loaded(hard.column_int64(2))}};
    if (hard.column_int64(3) != sum_of(out.hard_state)) {
      return corrupt("the hard state does not match its checksum");
    }
    return {};
  }

  Result<> recover_entries() {
    recovered.last = recovered.base.index;
    Term term = recovered.base.term;
    auto visited = segments.visit(
        recovered.base.index.next(), {INT64_MAX}, [&](const Entry& entry) -> Result<bool> {
          if (entry.index != recovered.last.next() || entry.term < term) {
            return corrupt(std::format("entry {} of term {} follows entry {} of term {}",
                                       entry.index.value, entry.term.value, recovered.last.value,
                                       term.value));
          }
          if (recovered.term_runs.empty() || entry.term != term) {
            recovered.term_runs.push_back({entry.index, entry.term});
          }
          term = entry.term;
          recovered.last = entry.index;
          if (entry.type == EntryType::conf_change && entry.index > recovered.conf_state.index) {
            recovered.conf_changes.push_back(entry.index);
          }
          return true;
        });
    if (!visited) return visited;
    const HardState& hard = recovered.hard_state;
    if (hard.term > term_max) {
      return corrupt(
          std::format("no sequence of elections reaches term {}; remove this member and "
                      "add it anew, or restore a snapshot (tripod snapshot restore)",
                      hard.term.value));
    }
    if (term > hard.term)
      return corrupt(std::format("entries of term {} beyond term {}", term.value, hard.term.value));
    if (hard.commit > recovered.last) return corrupt("committed entries are missing");
    return {};
  }

  Result<> write_entries(const std::vector<Entry>& entries) {
    if (entries.empty()) return {};
    LogIndex first = entries.front().index;
    CHECK(first > base && first <= last.next(),
          std::format("entry {} for a log from {} to {}", first.value, base.next().value,
                      last.value));
    if (first <= last) {
      TRY(segments.cut(first));
    }
    LogIndex index = first;
    for (const Entry& entry : entries) {
      CHECK(entry.index == index);
      TRY(segments.append(entry));
      last = index;
      index = index.next();
    }
    return {};
  }

  Result<> set_base(LogPosition position) {
    base = position.index;
    TRY(set_meta("base_index", stored(position.index.value)));
    TRY(set_meta("base_term", stored(position.term.value)));
    return sum_up_meta();
  }

  Result<> compact(LogIndex index) {
    if (index <= base) return {};
    CHECK(index <= last);
    std::optional<Term> term;
    auto visited = segments.visit(index, index, [&](const Entry& entry) -> Result<bool> {
      term = entry.term;
      return true;
    });
    if (!visited) return visited;
    if (!term) return corrupt(std::format("entry {} is missing", index.value));
    TRY(segments.release(index));
    return set_base({index, *term});
  }

  Result<> commit(const PersistBatch& batch) {
    TRY(integrity->before_commit(batch));
    auto transaction = TRY(sqlite::Transaction::begin(database));
    TRY(write(batch));
    TRY(transaction.commit());
    TRY(integrity->after_commit(batch));
    return wal_pages < wal_pages_max ? Result<>() : checkpoint();
  }

  Result<> checkpoint() {
    TRY(integrity->before_checkpoint());
    // The WAL keeps what could not be moved, as on a full disk, and the next commit tries again.
    const auto moved = database.checkpoint(sqlite::Checkpoint::passive);
    if (!moved && moved.error() == ErrorCode::corrupt) return std::unexpected(moved.error());
    if (moved) wal_pages = 0;
    return {};
  }

  Result<> recover() {
    TRY(database.quick_check(checked_cells_max));
    for (const char* definition : table_definitions) TRY(database.check_definition(definition));
    TRY(prepare());
    TRY(segments.open());
    TRY(recover_meta(recovered));
    return recover_entries();
  }

  /// The files as the disk has them, then the rows, then the other tables.
  Result<bool> scrub(const os::OpenUncached& open) {
    if (!unscrubbed) {
      if (TRY(integrity->scrub(open, wal_pages))) unscrubbed = {base.next(), last};
      return false;
    }
    TRY(database.execute("PRAGMA shrink_memory"));
    LogIndex& next = unscrubbed->first = std::max(unscrubbed->first, base.next());
    if (const LogIndex end = std::min(unscrubbed->second, last); next <= end) {
      next = TRY(read(next, end, scrubbed_entry_bytes)).back().index.next();
      return false;
    }
    unscrubbed.reset();
    TRY(database.quick_check(checked_cells_max / 10));
    if (format > format_without_meta_sum) TRY(check_meta());
    Recovered found;
    TRY(recover_meta(found));
    const Recovered& expected = integrity->current();
    if (found.hard_state != expected.hard_state || found.conf_state != expected.conf_state ||
        found.base.index != base)
      return corrupt("it has lost a write");
    return true;
  }

  Result<std::vector<Entry>> read(LogIndex first, LogIndex end, std::size_t bytes_max) {
    std::vector<Entry> entries;
    std::size_t bytes = 0;
    LogIndex next = std::max(first, base.next());  // what is compacted may still be there
    TRY(segments.visit(next, end, [&](Entry entry) -> Result<bool> {
      bytes += entry.size_bytes();
      if (entry.index != next || (!entries.empty() && bytes > bytes_max)) return false;
      next = next.next();
      entries.push_back(std::move(entry));
      return true;
    }));
    if (entries.empty() && next <= std::min(end, last))
      return corrupt(std::format("entry {} is missing", next.value));
    return entries;
  }

  Result<> write(const PersistBatch& batch) {
    if (batch.reset) {
      TRY(segments.clear());
      TRY(set_base(*batch.reset));
      last = batch.reset->index;
    }
    TRY(write_entries(batch.entries));
    if (batch.hard_state) {
      const HardState& state = *batch.hard_state;
      CHECK(state.commit <= last, "a commit index beyond the log");
      write_hard_state.bind(1, stored(state.term.value));
      write_hard_state.bind(2, stored(state.vote.value));
      write_hard_state.bind(3, stored(state.commit.value));
      write_hard_state.bind(4, sum_of(state));
      TRY(write_hard_state.run());
    }
    if (batch.conf_state) {
      TRY(set_conf_state(*batch.conf_state));
    }
    if (batch.compact) return compact(*batch.compact);
    return {};
  }
};

LogStore::LogStore(std::unique_ptr<Implementation> implementation)
    : implementation_(std::move(implementation)) {}
LogStore::LogStore(LogStore&&) noexcept = default;
LogStore& LogStore::operator=(LogStore&&) noexcept = default;
LogStore::~LogStore() = default;

namespace {

/// One connection, so that a second process is refused. A checkpoint costs two syncs and writes
/// each page that changed once more, so it comes rarely: pages of emptied segments have been used
/// again by then, several times under load. The WAL keeps its blocks: writing over them leaves the
/// file system nothing to log.
Result<sqlite::Database> open_database(const std::string& path, const std::string& vfs,
                                       const LogStoreOptions& options) {
  TRY(sqlite::check_readable(path, vfs, 0));
  auto database =
      sqlite::Database::open(path, {.vfs = vfs,
                                    .synchronous = sqlite::Synchronous::full,
                                    .page_size_bytes = page_bytes,
                                    .cache_kib = 256,
                                    .transaction_kib = transaction_kib,
                                    .checkpoint_wal_pages = 0,
                                    .wal_kept_bytes = std::int64_t{frame_bytes} * options.wal_pages,
                                    .log = true,
                                    .checkpoint_on_close = false,
                                    .exclusive = true});
  if (!database && database.error() == ErrorCode::unavailable) {
    return fail(ErrorCode::unavailable, std::format("{}: another process uses this file", path));
  }
  return std::move(database).transform_error(sqlite::as_damage);
}

}  // namespace

Result<std::optional<Identity>> LogStore::owner(const std::string& path, const std::string& vfs) {
  TRY(sqlite::check_unlocked(path, vfs));
  WatermarkFile watermark;
  TRY(watermark.open(path, vfs));
  if (const auto& mark = watermark.stored())
    return Identity{.cluster = mark->cluster, .member = mark->member};
  auto database = TRY(open_database(path, vfs, {}));
  auto tables = TRY(database.query_int64("SELECT count(*) FROM sqlite_schema"));
  if (tables == 0) return std::nullopt;
  Implementation self(std::move(database), 0);
  auto founded = self.database.query_int64("SELECT 1 FROM meta WHERE name = 'conf_state'");
  if (!founded && founded.error() == ErrorCode::not_found) return std::nullopt;
  auto cluster = self.meta("cluster");
  auto member = self.meta("member");
  // What is wrong with it is said by open().
  if (!founded || !cluster || !member) return std::nullopt;
  return Identity{.cluster = loaded(*cluster), .member = {loaded(*member)}};
}

Result<LogStore> LogStore::open(const std::string& path, const std::string& vfs, Identity identity,
                                const LogStoreOptions& options) {
  CHECK(identity.member != nobody);
  TRY(sqlite::check_unlocked(path, vfs));  // the files of a running member look damaged
  auto integrity = std::make_unique<LogIntegrity>(path, vfs);
  const Result<int> wal_pages = integrity->check_files();
  if (!wal_pages && !options.salvages) return std::unexpected(wal_pages.error());
  auto database = TRY(open_database(path, vfs, options));
  auto implementation =
      std::make_unique<Implementation>(std::move(database), options.segment_bytes);
  Implementation& self = *implementation;
  self.had_watermark = integrity->has_watermark();
  self.integrity = std::move(integrity);
  self.cluster_id = identity.cluster;
  self.member_id = identity.member;
  self.wal_pages = wal_pages.value_or(0);
  self.wal_pages_max = options.wal_pages;
  self.database.count_wal_pages(&self.wal_pages);
  auto tables = TRY(self.database.query_int64("SELECT count(*) FROM sqlite_schema"));
  if (tables == 0) TRY(self.integrity->check({}));
  TRY(tables == 0 ? self.create(identity, options.keep_format) : self.verify(identity));
  if (options.salvages) {
    std::ignore = self.recover_meta(self.recovered);
    std::ignore = self.segments.open();
    self.failed = true;
    return LogStore(std::move(implementation));
  }
  TRY(self.recover().transform_error(sqlite::as_damage));
  TRY(self.integrity->check(self.recovered));
  if (options.is_read_only) {
    self.failed = true;
    return LogStore(std::move(implementation));
  }
  if (self.recovered.founded)
    TRY(self.integrity->start(identity.cluster, identity.member, self.recovered));
  // With the next torn write, these could add up to what looks like two transactions.
  if (self.integrity->has_torn_frames()) TRY(self.checkpoint());
  TRY(self.settle_format(options.keep_format));
  self.is_open = true;
  self.base = self.recovered.base.index;
  self.last = self.recovered.last;
  return LogStore(std::move(implementation));
}

const Recovered& LogStore::recovered() const {
  return implementation_->recovered;
}

std::int64_t LogStore::format() const {
  return implementation_->format;
}
std::int64_t LogStore::format_found() const {
  return implementation_->format_found;
}

Result<> LogStore::found(const ConfState& founding) {
  CHECK(!implementation_->recovered.founded);
  return implementation_->begin_with(founding);
}

Result<> LogStore::replace_configuration(const ConfState& configuration) {
  Recovered& recovered = implementation_->recovered;
  CHECK(recovered.founded && configuration.index >= recovered.conf_state.index);
  std::erase_if(recovered.conf_changes,
                [&](LogIndex index) { return index <= configuration.index; });
  return implementation_->begin_with(configuration);
}

Result<> LogStore::append(const PersistBatch& batch) {
  Implementation& self = *implementation_;
  if (self.failed) return fail(ErrorCode::io, self.database.path() + ": an earlier write failed");
  auto done = self.commit(batch);
  self.failed = !done;
  return done;
}

Result<std::vector<Entry>> LogStore::read(LogIndex first, LogIndex last, std::size_t bytes_max) {
  return implementation_->read(first, last, bytes_max);
}

Result<bool> LogStore::scrub(const os::OpenUncached& open) {
  Result<bool> done = implementation_->scrub(open);
  if (done || done.error() != ErrorCode::corrupt) return done;
  implementation_->is_damaged = true;
  implementation_->integrity->reset_scrub();
  implementation_->unscrubbed.reset();
  // After a power cut, damage at the log's end would pass for a torn write.
  std::ignore = implementation_->integrity->raise_watermark(false);
  return done;
}

bool LogStore::had_watermark() const {
  return implementation_->had_watermark;
}

Result<std::int64_t> LogStore::size_bytes() {
  return implementation_->database.size_bytes();
}
Result<std::int64_t> LogStore::free_bytes() {
  return implementation_->database.free_bytes();
}

}  // namespace tripod::etcd::raft
