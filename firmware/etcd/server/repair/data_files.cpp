#include "firmware/etcd/server/repair/data_files.h"

#include <format>
#include <limits>

#include "firmware/etcd/mvcc/state_db/row_sum.h"
#include "firmware/etcd/raft/log_store/watermark.h"

namespace tripod::etcd::repair {
namespace {

/// The database comes last, so that its side files never meet another one.
constexpr std::string_view file_suffixes[] = {
    raft::WatermarkFile::suffix, "-wal", "-shm", "-scratch", "-undo", ""};
constexpr std::uint64_t spare_disk_bytes = 128 << 20;
constexpr std::size_t checked_pages_at_once = 64;

/// Visits the entries after `applied`, as far as they can be read. Returns the last position.
raft::LogPosition read_tail(raft::LogStore& log, raft::LogPosition applied,
                            const std::function<void(const raft::Entry&)>& visit) {
  for (raft::LogPosition last = applied;;) {
    const auto next = log.read(last.index.next(), last.index.next(), 1);
    if (!next || next->empty() || next->front().term < last.term) return last;
    last = {next->front().index, next->front().term};
    visit(next->front());
  }
}

/// Of the last checkpoint. Unlike StateDb::open(), this undoes and adds nothing.
Result<StoredPosition> read_applied(const std::string& path, const std::string& vfs) {
  auto state = TRY(sqlite::Database::open(
      path, {.vfs = vfs, .create = false, .read_only = true, .immutable = true}));
  const auto fact = [&](std::string_view name) {
    return state.query_int64(
        std::format("SELECT ifnull((SELECT value FROM fact WHERE name = '{}'), 0)", name));
  };
  const auto index = static_cast<std::uint64_t>(TRY(fact("applied_index")));
  const auto term = static_cast<std::uint64_t>(TRY(fact("applied_term")));
  const RowId newest = TRY(state.query_int64("SELECT ifnull(max(id), 0) FROM kv"));
  return StoredPosition{.last = {{index}, {term}}, .revision = main_of(newest)};
}

Result<> check_rows(StateDb& state) {
  constexpr std::size_t all = std::numeric_limits<std::size_t>::max();
  TRY(state.check(all).transform_error(sqlite::as_damage));
  return state.load(all, [](RowId, const Row&) { return true; }).transform_error(sqlite::as_damage);
}

Result<HistoryReport> read_committed_in(raft::LogStore log) {
  const raft::Recovered& held = log.recovered();
  raft::LogPosition committed = held.base;
  for (const raft::TermRun& run : held.term_runs)
    if (run.first <= held.hard_state.commit) committed = {held.hard_state.commit, run.term};
  return report_of_committed(committed, TRY(read_epochs(log, 0)));
}

/// Fails if `read` has failed for another reason than damage, such as a server that has started.
template <typename T>
Result<> check_conclusive(const Result<T>& read) {
  if (read || sqlite::as_damage(read.error()) == ErrorCode::corrupt) return {};
  return std::unexpected(read.error());
}

}  // namespace

DataFiles::DataFiles(os::Storage& storage, const Options& options)
    : storage_(storage),
      options_(options),
      marks_(storage, options.data_dir),
      log_path_(options.data_dir + "/raft.db"),
      state_path_(options.data_dir + "/state.db"),
      spare_path_(state_path_ + ".spare"),
      received_path_(spare_path_ + ".new") {}

Result<MemberRecord> DataFiles::identify() {
  auto record =
      storage_.read_file(MemberRecord::path_in(options_.data_dir), MemberRecord::bytes_max)
          .and_then(parse_record);
  if (record) return record;
  MemberRecord found;
  if (auto state = StateDb::open(state_path_, storage_.vfs_name())) {
    MemberBook members;
    members.restore(*state);
    found.self = static_cast<MemberId>(state->number("member_id").value_or(0));
    found.cluster.cluster = static_cast<ClusterId>(state->number("cluster_id").value_or(0));
    found.cluster.members = members.list();
  }
  if (found.self != 0) return found;
  const auto owner = TRY(raft::LogStore::owner(log_path_, storage_.vfs_name()));
  if (!owner) return fail(ErrorCode::corrupt, "no file tells which member this is");
  found.self = owner->member.value;
  found.cluster.cluster = owner->cluster;
  return found;
}

Result<raft::Recovered> DataFiles::check_log() {
  const auto owner = TRY(raft::LogStore::owner(log_path_, storage_.vfs_name()));
  if (!owner) return fail(ErrorCode::corrupt, log_path_ + " is empty");
  return TRY(raft::LogStore::open(log_path_, storage_.vfs_name(), *owner, options_.log_store))
      .recovered();
}

Result<std::uint64_t> DataFiles::check_state() {
  StateDb state = TRY(StateDb::open(state_path_, storage_.vfs_name()));
  TRY(check_rows(state));
  if (options_.healing.hooks->open_uncached) {
    const auto disk = TRY(options_.healing.hooks->open_uncached(state_path_));
    std::size_t page = 0;
    while (!TRY(state.scratch()->scrub(*disk, page, checked_pages_at_once, false)).is_end)
      page += checked_pages_at_once;
  }
  const auto applied = static_cast<std::uint64_t>(state.number("applied_index").value_or(0));
  const auto snapshot = installed_snapshot(state);
  return snapshot && snapshot->index == applied ? 0 : applied;
}

Result<StoredPosition> DataFiles::read_position() {
  const std::string vfs = storage_.vfs_name();
  if (!storage_.exists(state_path_) && !storage_.exists(log_path_)) return StoredPosition();
  TRY(sqlite::check_unlocked(log_path_, vfs));
  const Result<StoredPosition> applied = read_applied(state_path_, vfs);
  if (storage_.exists(state_path_)) TRY(check_conclusive(applied));
  StoredPosition position = applied.value_or(StoredPosition{.is_state_damaged = true});
  position.is_log_damaged = marks_.has(RepairMark::rejoin);
  position.is_state_outvoted = marks_.has(RepairMark::replace_state);
  if (marks_.has(RepairMark::check_state)) position.is_state_damaged = true;
  if (const auto record =
          storage_.read_file(MemberRecord::path_in(options_.data_dir), MemberRecord::bytes_max)
              .and_then(parse_record)) {
    position.members = record->cluster.members;
    position.is_removed = std::ranges::contains(record->cluster.removed, record->self);
  }
  // Opening would create a log that is missing or empty.
  const auto owner = storage_.exists(log_path_) ? raft::LogStore::owner(log_path_, vfs)
                                                : std::optional<raft::Identity>();
  TRY(check_conclusive(owner));
  if (!owner) position.is_log_damaged = true;
  if (!owner || !*owner) return position;
  // A member that has no peer to ask, or must not heal, sets no mark.
  auto log = raft::LogStore::open(log_path_, vfs, **owner, {.is_read_only = true});
  TRY(check_conclusive(log));
  if (!log) {
    position.is_log_damaged = true;
    log = raft::LogStore::open(log_path_, vfs, **owner, {.salvages = true});
    TRY(check_conclusive(log));
  }
  if (log) position.last = read_tail(*log, position.last, [](const raft::Entry&) {});
  return position;
}

HistoryReport DataFiles::read_committed(Damage::Part damaged) {
  const std::string vfs = storage_.vfs_name();
  if (damaged != Damage::Part::log) {
    const auto owner = raft::LogStore::owner(log_path_, vfs).value_or(std::nullopt);
    if (!owner) return {};
    return raft::LogStore::open(log_path_, vfs, *owner, {.is_read_only = true})
        .and_then(read_committed_in)
        .value_or(HistoryReport());
  }
  if (!storage_.exists(state_path_) || marks_.has(RepairMark::check_state)) return {};
  const auto store = Store::open(state_path_, vfs, 0, [] {});
  if (!store) return {};
  return report_of_committed({{(*store)->applied_index()}, {(*store)->applied_term()}},
                             load_epochs(**store));
}

Result<> DataFiles::remove_database(const std::string& path) {
  for (const std::string_view suffix : file_suffixes) {
    if (const std::string file = path + std::string(suffix); storage_.exists(file))
      TRY(storage_.remove_file(file));
  }
  return {};
}

Result<> DataFiles::set_aside(const std::string& path) {
  const std::string kept = path + ".damaged";
  if (storage_.exists(path) && storage_.exists(kept)) TRY(remove_database(kept));
  for (const std::string_view suffix : file_suffixes) {
    if (const std::string file = path + std::string(suffix); storage_.exists(file))
      TRY(storage_.rename_file(file, kept + std::string(suffix)));
  }
  return {};
}

Result<> DataFiles::make_room(std::uint64_t bytes) {
  if (TRY(storage_.free_bytes(options_.data_dir)) >= bytes + spare_disk_bytes) return {};
  TRY(remove_database(log_path_ + ".damaged"));
  return remove_database(state_path_ + ".damaged");
}

Result<SnapshotWriter> DataFiles::receive_spare(std::uint64_t bytes) {
  TRY(remove_spare());
  TRY(make_room(bytes));
  if (TRY(storage_.free_bytes(options_.data_dir)) < bytes)
    return fail(ErrorCode::no_space, "this board's disk has no room for a second state");
  return SnapshotWriter::create(storage_, received_path_);
}

Result<bool> DataFiles::agrees_with_received(std::shared_ptr<sqlite::ScratchWal> open_state) {
  if (marks_.has(RepairMark::replace_state)) return true;  // a majority has found it wrong
  const std::string select = "SELECT id, key, created, version, lease, sum, value FROM kv";
  const sqlite::Options closed{
      .vfs = storage_.vfs_name(), .create = false, .read_only = true, .immutable = true};
  const sqlite::Options shared{
      .scratch = open_state, .checkpoint_wal_pages = 0, .exclusive = false, .create = false};
  auto own = sqlite::Database::open(state_path_, open_state ? shared : closed);
  if (!own) return true;
  auto own_row = own->prepare(select + " WHERE id = ?");
  auto received = TRY(sqlite::Database::open(received_path_, closed));
  auto rows = TRY(received.prepare(select));
  while (own_row && TRY(rows.step())) {
    const RowId id = rows.column_int64(0);
    const Row theirs = TRY(checked_row(rows, RowPart::whole, received_path_));
    own_row->reset();
    own_row->bind(1, id);
    if (!own_row->step().value_or(false)) continue;
    const Result<Row> ours = checked_row(*own_row, RowPart::whole, state_path_);
    if (ours && sum_of_row(id, *ours) != sum_of_row(id, theirs)) return false;
  }
  return true;
}

Result<> DataFiles::keep_spare(const SnapshotFacts& facts, MemberId self) {
  TRY(adopt_snapshot(storage_, received_path_, facts, self));
  return put_in_place(storage_, received_path_, spare_path_);
}

Result<> DataFiles::remove_spare() {
  TRY(remove_database(received_path_));
  return remove_database(spare_path_);
}

Result<SnapshotFacts> DataFiles::check_spare() {
  StateDb spare = TRY(StateDb::open(spare_path_, storage_.vfs_name()));
  TRY(check_rows(spare));
  const std::optional<SnapshotFacts> facts = installed_snapshot(spare);
  if (!facts) return fail(ErrorCode::corrupt, spare_path_ + " is no snapshot");
  return *facts;
}

Result<> DataFiles::install_spare(const raft::Recovered& log, std::string_view reason) {
  if (!storage_.exists(spare_path_)) return fail(ErrorCode::not_found, "there is no spare state");
  const Result<SnapshotFacts> facts = check_spare();
  if (!facts) return fail(ErrorCode::conflict, facts.error().message);
  const raft::LogPosition position{{facts->index}, {facts->term}};
  if (position.index < log.base.index ||
      (position.index <= log.hard_state.commit && log.lacks(position)))
    return fail(ErrorCode::conflict, "its state does not fit this member's log");
  TRY(remove_side_files(storage_, spare_path_));
  TRY(marks_.set(RepairMark::confirm_copy, "state.db came from another member"));
  TRY(marks_.set(RepairMark::replace_state, reason));
  TRY(set_aside(state_path_));
  TRY(put_in_place(storage_, spare_path_, state_path_));
  TRY(marks_.clear(RepairMark::check_state));
  TRY(marks_.clear(RepairMark::replace_state));
  return make_room(0);
}

Result<> DataFiles::start_as_learner(const MemberRecord& record) {
  CHECK(marks_.has(RepairMark::rejoin));
  TRY(storage_.replace_file(MemberRecord::path_in(options_.data_dir), to_bytes(record), 0600));
  TRY(set_aside(log_path_));
  TRY(set_aside(state_path_));
  TRY(make_room(0));
  StateDb state = TRY(StateDb::open(state_path_, storage_.vfs_name()));
  state.set_number("cluster_id", static_cast<std::int64_t>(record.cluster.cluster));
  state.set_number("member_id", static_cast<std::int64_t>(record.self));
  MemberBook().begin(record.cluster.members, record.cluster.removed, record.cluster.index, state);
  TRY(state.make_durable());
  using enum RepairMark;
  for (const RepairMark mark : {check_state, replace_state, confirm_copy, rejoin})
    TRY(marks_.clear(mark));
  return {};
}

Result<> DataFiles::rewrite_log(const raft::Identity& identity, const raft::PersistBatch& batch) {
  CHECK(!marks_.has(RepairMark::install_log));
  const std::string path = log_path_ + ".new";
  TRY(remove_database(path));
  TRY(make_room(0));
  {
    auto log = TRY(raft::LogStore::open(path, storage_.vfs_name(), identity, options_.log_store));
    TRY(log.found(batch.conf_state.value_or(raft::ConfState())));
    TRY(log.append(batch));
  }
  // Each file of the old log must be replaced, even if SQLite has deleted the new one's.
  for (const std::string_view suffix : {raft::WatermarkFile::suffix, std::string_view("-wal")}) {
    if (const std::string file = path + std::string(suffix); !storage_.exists(file))
      TRY(storage_.replace_file(file, "", 0600));
  }
  TRY(marks_.set(RepairMark::install_log, ""));
  return install_log();
}

Result<> DataFiles::install_log() {
  if (!marks_.has(RepairMark::install_log)) return {};
  for (const std::string_view suffix : file_suffixes) {
    const auto file = [&](const char* kind) { return log_path_ + kind + std::string(suffix); };
    if (!storage_.exists(file(".new"))) continue;
    if (storage_.exists(file(""))) TRY(storage_.rename_file(file(""), file(".damaged")));
    TRY(storage_.rename_file(file(".new"), file("")));
  }
  TRY(marks_.clear(RepairMark::install_log));
  return make_room(0);
}

Result<> DataFiles::salvage_log() {
  StateDb state = TRY(StateDb::open(state_path_, storage_.vfs_name()));
  const auto fact = [&](std::string_view name) {
    return static_cast<std::uint64_t>(state.number(name).value_or(0));
  };
  const raft::Identity identity{.cluster = fact("cluster_id"), .member = {fact("member_id")}};
  if (!identity.member) return fail(ErrorCode::corrupt, state_path_ + " is empty, too");
  const raft::LogPosition applied{{fact("applied_index")}, {fact("applied_term")}};
  raft::PersistBatch batch;
  batch.reset = applied;
  batch.conf_state = {
      .index = {fact("members_index")}, .voters = {identity.member}, .learners = {}};
  raft::LogPosition last = applied;
  if (auto log =
          raft::LogStore::open(log_path_, storage_.vfs_name(), identity, {.salvages = true})) {
    last =
        read_tail(*log, applied, [&](const raft::Entry& entry) { batch.entries.push_back(entry); });
  }
  if (last.index.value == 0) return fail(ErrorCode::corrupt, "nothing is left of " + log_path_);
  batch.hard_state = {.term = last.term, .vote = identity.member, .commit = applied.index};
  return rewrite_log(identity, batch);
}

}  // namespace tripod::etcd::repair
