#include "firmware/etcd/raft/log_store/log_integrity.h"

#include <format>
#include <limits>

#include "platform/base/check.h"

namespace tripod::etcd::raft {
namespace {

// An append may have to wait for one such piece.
constexpr int scrub_frames = 128;
constexpr std::size_t scrub_bytes = 128 << 10;

std::unexpected<Error> log_damage(const std::string& path, std::string_view what) {
  return fail(ErrorCode::corrupt, std::format("{} is damaged ({})", path, what));
}

}  // namespace

Result<sqlite::WalReader> LogIntegrity::read_wal() {
  if (!wal_) TRY(wal_.open(vfs_, path_ + "-wal", sqlite::VfsFile::Mode::read));
  return sqlite::WalReader::open(std::bind_front(&sqlite::VfsFile::read_some, &wal_));
}

Result<int> LogIntegrity::check_files() {
  TRY(watermark_.open(path_, vfs_));
  const std::optional<Watermark>& mark = watermark_.stored();
  if (!sqlite::VfsFile::exists(vfs_, path_))
    return mark ? log_damage(path_, "it is empty or missing") : Result<int>(0);
  const std::string wal_path = path_ + "-wal";
  if (!sqlite::VfsFile::exists(vfs_, wal_path)) return 0;
  sqlite::WalReader reader = TRY(read_wal());
  TRY(reader.advance(std::numeric_limits<int>::max()));
  const sqlite::WalReader::Rest rest = reader.examine_rest();
  has_torn_frames_ = rest == sqlite::WalReader::Rest::torn_write;
  if (rest == sqlite::WalReader::Rest::later_transaction) {
    return log_damage(wal_path, std::format("frame {} does not match its checksum, and later "
                                            "writes follow it",
                                            reader.frames() + 1));
  }
  const std::uint64_t bytes = TRY(wal_.size_bytes());
  if (mark && mark->wal_salt == reader.salt() &&
      bytes < std::min(mark->wal_bytes, reader.end_of_next_frame()))
    return log_damage(wal_path, "it has become shorter");
  return reader.committed_frames();
}

Result<> LogIntegrity::check(const Recovered& log) const {
  const std::optional<Watermark>& mark = watermark_.stored();
  const std::string loss = mark ? mark->find_loss(log) : "";
  return loss.empty() ? Result<>() : log_damage(path_, "it has lost " + loss);
}

Result<> LogIntegrity::start(std::uint64_t cluster, NodeId member, const Recovered& log) {
  CHECK(log.founded);
  cluster_ = cluster;
  member_ = member;
  current_ = checkpointed_ = log;
  // The last process may have been killed between a write and its sync.
  if (wal_) TRY(wal_.write_durably(0, {}));
  return raise_watermark(false);
}

Result<> LogIntegrity::raise_watermark(bool with_wal) {
  if (!current_.founded) return {};
  Watermark mark = Watermark::of(cluster_, member_, current_);
  CHECK(mark.find_loss(current_).empty());
  if (with_wal) {
    mark.wal_salt = TRY(read_wal()).salt();
    mark.wal_bytes = TRY(wal_.size_bytes());
  }
  commits_ = 0;
  if (mark == watermark_.stored()) return {};
  // Only its creation needs room. Until there is some, each commit tries again.
  const Result<> written = watermark_.write(mark);
  return !written && written.error() == ErrorCode::no_space ? Result<>() : written;
}

/// A leader may overwrite entries that were never committed, which is no loss.
Result<> LogIntegrity::before_commit(const PersistBatch& batch) {
  const std::optional<Watermark>& mark = watermark_.stored();
  const bool overwrites = !batch.entries.empty() && batch.entries.front().index <= current_.last;
  if (!mark || (!overwrites && !batch.reset)) return {};
  Watermark lowered = *mark;
  std::erase_if(lowered.positions, [&](const LogPosition& position) {
    return batch.reset || position.index >= batch.entries.front().index;
  });
  if (batch.conf_state) lowered.conf_index = std::min(lowered.conf_index, batch.conf_state->index);
  commits_ = commits_per_watermark;
  if (lowered == *mark) return {};
  TRY(watermark_.write(lowered));
  return watermark_.write(lowered);  // its other copy
}

void LogIntegrity::follow(const PersistBatch& batch) {
  std::vector<TermRun>& runs = current_.term_runs;
  if (batch.reset) {
    runs.clear();
    current_.last = current_.base.index = batch.reset->index;
  }
  for (const Entry& entry : batch.entries) {
    while (!runs.empty() && runs.back().first >= entry.index) runs.pop_back();
    if (runs.empty() || runs.back().term != entry.term) runs.push_back({entry.index, entry.term});
    current_.last = entry.index;
  }
  if (batch.hard_state) current_.hard_state = *batch.hard_state;
  if (batch.conf_state) current_.conf_state = *batch.conf_state;
  if (batch.compact) current_.base.index = std::max(current_.base.index, *batch.compact);
  while (runs.size() > 1 && runs[1].first <= current_.base.index) runs.erase(runs.begin());
}

Result<> LogIntegrity::after_commit(const PersistBatch& batch) {
  follow(batch);
  ++commits_;
  const std::optional<Watermark>& mark = watermark_.stored();
  const HardState& now = current_.hard_state;
  const bool is_due = !mark || commits_ >= commits_per_watermark || batch.conf_state ||
                      mark->hard_state.term != now.term || mark->hard_state.vote != now.vote ||
                      mark->find_loss(checkpointed_).empty();  // a lost WAL would not be noticed
  return is_due ? raise_watermark(true) : Result<>();
}

Result<> LogIntegrity::before_checkpoint() {
  checkpointed_ = current_;
  is_wal_scrubbed_ = is_wal_scrubbed_ || scrubbed_wal_;
  scrubbed_wal_.reset();
  return raise_watermark(false);
}

Result<bool> LogIntegrity::scrub_wal(int wal_frames) {
  if (wal_frames == 0) return true;
  if (!scrubbed_wal_) {
    scrubbed_wal_ =
        TRY(sqlite::WalReader::open(std::bind_front(&os::UncachedFile::read, wal_on_disk_.get())));
    scrubbed_frames_max_ = wal_frames;
  }
  const int wanted = std::min(scrubbed_frames_max_, scrubbed_wal_->frames() + scrub_frames);
  TRY(scrubbed_wal_->advance(wanted));
  if (const int whole = scrubbed_wal_->frames(); whole < wanted)
    return log_damage(path_ + "-wal",
                      std::format("frame {} does not match its checksum", whole + 1));
  return wanted == scrubbed_frames_max_;
}

/// The store checks the rows afterwards, but reads them through the page cache.
Result<bool> LogIntegrity::scrub_file() {
  const Bytes stored = TRY(file_on_disk_->read(scrubbed_bytes_, scrub_bytes));
  if (stored != TRY(file_.read_some(scrubbed_bytes_, scrub_bytes)))
    return log_damage(path_, std::format("it has changed after byte {}", scrubbed_bytes_));
  scrubbed_bytes_ += stored.size();
  return stored.size() < scrub_bytes;
}

Result<bool> LogIntegrity::scrub(const os::OpenUncached& open, int wal_frames) {
  if (!file_) TRY(file_.open(vfs_, path_, sqlite::VfsFile::Mode::read));
  if (!file_on_disk_) file_on_disk_ = TRY(open(path_));
  if (!wal_on_disk_) wal_on_disk_ = TRY(open(path_ + "-wal"));
  if (!is_wal_scrubbed_) {
    is_wal_scrubbed_ = TRY(scrub_wal(wal_frames));
    return false;
  }
  if (!TRY(scrub_file())) return false;
  reset_scrub();
  return true;
}

void LogIntegrity::reset_scrub() {
  scrubbed_wal_.reset();
  is_wal_scrubbed_ = false;
  scrubbed_bytes_ = 0;
}

}  // namespace tripod::etcd::raft
