// `tripod backup-job`, which a board runs on its schedule.

#include <algorithm>

#include "firmware/admin/boards/jobs.h"
#include "firmware/backup/backup.h"
#include "firmware/backup/commands.h"
#include "firmware/backup/lease.h"
#include "firmware/backup/restic/claim_job.h"
#include "firmware/backup/restic/save.h"
#include "firmware/backup/stores/stores.h"
#include "firmware/node/config/stored_data.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"
#include "platform/tls/common_name.h"

namespace tripod::operations {
namespace {

/// A job that has run for longer is past the choice of the board, and makes a backup.
constexpr std::int64_t job_start_s_max = 60;
constexpr std::int64_t read_back_progress_bytes = 64 << 20;

struct BackupJob {
  Context* context;
  node::Config config;
  protocol::BackupRecord last;  // of this board, when the job began
  bool on_demand = false;       // somebody has asked for this backup
  Cluster cluster = {};
  BackupLease* lease = nullptr;
};

/// Takes the size and digest of what passes, and keeps the job alive meanwhile.
class DigestSink final : public Sink {
 public:
  /// `next` is null for what is only read back.
  DigestSink(const BackupJob& job, Sink* next) : job_(job), next_(next) {}

  Task<Result<>> write(Bytes bytes) override {
    CO_TRY(co_await job_.lease->renew_when_due());
    hash_.update(bytes);
    const std::int64_t before = size_bytes_;
    size_bytes_ += std::ssize(bytes);
    if (next_ != nullptr) co_return co_await next_->write(std::move(bytes));
    if (before / read_back_progress_bytes != size_bytes_ / read_back_progress_bytes)
      job_.context->progress("read back " + human_size(size_bytes_));
    co_return Result<>{};
  }
  std::int64_t size_bytes() const { return size_bytes_; }
  Bytes digest() const { return Sha256(hash_).finish(); }

 private:
  const BackupJob& job_;
  Sink* next_;
  Sha256 hash_;
  std::int64_t size_bytes_ = 0;
};

/// Returns a warning if the store shows only the file's size, as to a key that may not read.
Task<Result<std::string>> read_back(const BackupJob* job, BackupStore* store, std::string name,
                                    const DigestSink* written) {
  DigestSink found(*job, nullptr);
  const Result<> read = co_await store->read(name, &found);
  if (read && found.digest() == written->digest()) co_return "";
  if (read) {
    co_return fail(ErrorCode::corrupt,
                   std::format("{} differs from what was sent: {} bytes were read back, of {}",
                               name, found.size_bytes(), written->size_bytes()));
  }
  const auto failure = wrap("it cannot be read back", read.error());
  if (read.error() != ErrorCode::denied && read.error() != ErrorCode::not_found) co_return failure;
  const auto listed = co_await store->list(name);
  const auto is_whole = [&](const StoredFile& file) {
    return file.name == name && file.size_bytes == written->size_bytes();
  };
  if (!listed || std::ranges::none_of(*listed, is_whole)) co_return failure;
  co_return "only its size was checked, because " + failure.error().message;
}

/// For each volume that the new backup lacks, the newest one whose note does not name it. `names`
/// are sorted, the newest first.
Task<std::set<std::string>> find_last_copies(BackupStore* store, std::vector<std::string> names,
                                             std::vector<SavedVolume> wanted) {
  std::erase_if(wanted, [](const SavedVolume& volume) { return volume.error.empty(); });
  std::set<std::string> kept;
  for (const std::string& note : names) {
    if (wanted.empty()) break;
    if (!note.ends_with(missing_note_suffix)) continue;
    MemorySink text;
    const bool is_read = (co_await store->read(note, &text)).has_value();
    const auto is_held = [&](const SavedVolume& volume) {
      return !is_in_missing_note(text.content, volume.claim);
    };
    if (is_read && std::ranges::none_of(wanted, is_held)) continue;
    if (is_read) std::erase_if(wanted, is_held);
    kept.insert({note, note.substr(0, note.rfind('.'))});
  }
  co_return kept;
}

/// Goes on after a file that cannot be removed, and returns the first error.
Task<Result<>> prune(BackupStore* store, NewBackup backup, BackupSummary summary,
                     std::size_t retention) {
  // Backups that a wrong clock has dated after the new one displace only each other.
  const std::string own_note = backup.name + missing_note_suffix;
  std::vector<std::string> past;
  std::vector<std::string> future;
  auto files = CO_TRY(co_await store->list(backup.prefix));
  std::ranges::sort(files, std::greater(), &StoredFile::name);
  for (const StoredFile& file : files) (file.name > own_note ? future : past).push_back(file.name);
  const std::set<std::string> last_copies = co_await find_last_copies(store, past, summary.volumes);
  std::vector<std::string> surplus = surplus_backups(past, backup.prefix, backup.name, retention);
  if (summary.missing.empty())
    std::ranges::move(surplus_backups(future, backup.prefix, backup.name, retention),
                      std::back_inserter(surplus));
  // Without the list of volumes, any backup may have a last copy.
  if (!summary.missing.empty() && summary.volumes.empty()) surplus.clear();
  Result<> outcome;
  for (const std::string& name : surplus) {
    if (last_copies.contains(name)) continue;
    // Without its note, a backup that has stayed would count as complete.
    if (!outcome && name.ends_with(missing_note_suffix)) continue;
    Result<> removed = co_await store->remove(name);
    if (outcome) outcome = std::move(removed);
  }
  co_return outcome;
}

Task<Result<protocol::BackupRecord>> store_backup(const BackupJob* job, BackupStore* store) {
  Context* context = job->context;
  const node::BackupSection& settings = job->config.backup;
  const std::string passphrase = CO_TRY(read_passphrase(context->world, settings.passphrase_file));
  const std::string prefix = CO_TRY(co_await backup_prefix(context, &job->cluster));
  auto contents =
      CO_TRY(co_await gather_contents(context, &job->cluster, settings.volumes, passphrase));
  NewBackup backup{prefix, prefix + https::compact_time(contents.cluster.time) + ".backup",
                   job->config.name, std::ssize(contents.cluster.snapshot_gz)};
  for (const Volume& volume : contents.volumes) backup.size_bytes += volume.size_bytes;
  CO_TRY(co_await store->begin(backup));
  DigestSink written(*job, store);
  const BackupSummary summary =
      CO_TRY(co_await write_backup(context, &job->cluster, std::move(contents), &written));
  const std::string note = backup.name + missing_note_suffix;
  // The note comes first, so that the backup never counts as complete.
  if (!summary.missing.empty())
    CO_TRY(co_await store->put(note, join(summary.missing, "\n") + "\n"));
  CO_TRY(co_await store->commit());
  const auto warning = co_await read_back(job, store, backup.name, &written);
  if (!warning) {
    // It must not displace a good one.
    if (!co_await store->remove(backup.name))
      std::ignore = co_await store->put(note, warning.error().message + "\n");
    co_return std::unexpected(warning.error());
  }
  protocol::BackupRecord made{.target = settings.target,
                              .missing = first_and_count(summary.missing),
                              .claims = summary.claims_in(backup.name)};
  Result<> pruned = co_await job->lease->confirm();
  if (pruned) pruned = co_await prune(store, backup, summary, settings.retention);
  std::vector<std::string> warnings = {*warning, co_await warning_of_repository(store)};
  if (!pruned) warnings.push_back("old ones were not removed: " + pruned.error().message);
  // The faults of this process are in no status.
  for (const auto& [fault, why] : context->world.log.faults()) {
    if (fault.first == tls::common_name_fault.name)
      warnings.push_back(
          std::format("{} is accepted only by its common name: {}, so issue it again with one",
                      fault.second, why));
  }
  std::erase(warnings, "");
  made.warning = printable(join(warnings, "; "));
  co_return made;
}

Result<S3Access> read_s3_access(os::Storage& storage, const node::BackupSection& settings) {
  S3Access access{.endpoint = settings.s3_endpoint,
                  .region = settings.s3_region,
                  .outgoing = settings.outgoing};
  if (!settings.target.starts_with("s3://")) return access;
  constexpr std::size_t bytes_max = 1 << 20;
  access.credentials = TRY(os::read_text_file(storage, settings.s3_credentials_file, bytes_max));
  if (!settings.s3_ca_file.empty())
    access.authority_pem = TRY(os::read_text_file(storage, settings.s3_ca_file, bytes_max));
  return access;
}

Result<std::string> read_smb_credentials(os::Storage& storage,
                                         const node::BackupSection& settings) {
  if (!settings.target.starts_with("smb://") || settings.smb_credentials_file.empty()) return "";
  return os::read_text_file(storage, settings.smb_credentials_file,
                            management::profile_file_bytes_max);
}

/// A backup that another board has made just now, or while this one was down.
std::optional<protocol::BackupRecord> find_missed_backup(const BackupJob& job) {
  const node::BackupSection& settings = job.config.backup;
  const auto is_recent = [&](const protocol::BackupRecord& record) {
    const auto time = parse_rfc3339(record.time);
    return time && record.target == settings.target &&
           std::chrono::abs(job.context->world.clock.wall_now() - *time) < settings.interval / 2;
  };
  if (job.on_demand || is_recent(job.last)) return std::nullopt;  // started by hand
  for (const Board& board : job.cluster.boards) {
    if (const auto& made = board.status.last_backup; made && is_recent(*made)) return made;
  }
  return std::nullopt;
}

Task<Result<protocol::BackupRecord>> save_to_target(const BackupJob* job) {
  Context* context = job->context;
  const node::BackupSection& settings = job->config.backup;
  if (settings.target.starts_with(node::restic_scheme)) {
    const MissingRepository missing = job->last.target != settings.target
                                          ? MissingRepository::create
                                      : job->on_demand ? MissingRepository::replace
                                                       : MissingRepository::refuse;
    co_return co_await with_keepalive(
        context, [job] { return job->lease->renew_when_due(); },
        save_to_repository(context, &job->cluster, &job->config, job->lease, missing));
  }
  const S3Access access = CO_TRY(read_s3_access(context->world.storage, settings));
  const std::string login = CO_TRY(read_smb_credentials(context->world.storage, settings));
  const auto store = CO_TRY(co_await open_store(context, settings.target, access, login));
  auto made = co_await store_backup(job, store.get());
  co_await store->close();
  co_return made;
}

/// Whoever has asked for this backup must learn that it was not made.
Output leave_to_other_board(const BackupJob& job, const std::string& reason) {
  return {reason + "\n", nullptr, job.on_demand ? management::exit_backup_busy : 0};
}

Command run_as_holder(BackupJob* job) {
  Context* context = job->context;
  const node::Config& config = job->config;
  job->cluster = CO_TRY(co_await find_cluster(context, Browse::never));
  if (const auto missed = find_missed_backup(*job)) {
    const Board own = CO_TRY(job->cluster.find(config.name));
    co_await record_backup(context, {own}, *missed, true);
    co_return Output{"another board has made the backup\n"};
  }
  if (const std::string& shared = job->cluster.virtual_ip; !shared.empty())
    context->admin.server = node::url_of(
        {true, shared.substr(0, shared.find('/')), config.balancer.options.listen.port});
  // A backup on demand accepts the folders as they are, whatever their origin.
  if (!job->on_demand) co_await add_claim_folders(context, &job->cluster);
  const auto made = co_await save_to_target(job);
  if (!made && made.error() == ErrorCode::corrupt &&
      config.backup.target.starts_with(node::restic_scheme))
    co_return Output{std::format("{}: {}\n", config.backup.target, made.error().message), nullptr,
                     management::exit_repository_damaged};
  if (!made) co_return wrap(config.backup.target, made.error());
  // An incomplete one counts for the schedule, or all other volumes would be sent again and again.
  co_await record_backup(context, job->cluster.boards, *made, true);
  if (!made->missing.empty()) co_return refuse("the backup lacks {}", made->missing);
  if (!made->warning.empty()) context->progress("warning: " + made->warning);
  co_return Output{"saved to " + config.backup.target + "\n"};
}

Command run_backup_job(Context* context, protocol::RunBackupJob request) {
  const os::World& world = context->world;
  const std::string& file = request.settings_file;
  BackupJob job{context,
                CO_TRY(node::read_config_file(world.storage, file, {})).config,
                {},
                request.on_demand};
  const node::Config& config = job.config;
  if (request.claim) co_return co_await claim_job(context, &config);
  if (config.backup.target.empty()) co_return refuse("{} has no backup.target", config.name);
  const management::Layout layout{file, config.data_dir};
  json::read_fields(
      management::read_record(world.storage, layout.state("last-scheduled-backup.json")), job.last);
  const auto authorities =
      CO_TRY(Authorities::of(world, management::read_profile(world.storage, layout)));
  const apiserver::Options& own = config.apiserver.options;
  CO_TRY(log_in_as(*context, authorities,
                   node::url_of({true, own.advertise_address, own.secure_port}),
                   "scheduled-backup"));
  const Cluster cluster = CO_TRY(co_await find_cluster(context, Browse::never));
  for (const Board& board : cluster.boards) {
    // The first board by name tries first. That keeps the backups in one board's folder, and
    // decides where there is no Lease: on boards of release 0.2.0, and while etcd is full.
    if (!job.on_demand && board.name < config.name && board.is_ready() &&
        board.status.backup_interval_s && board.status.backup_failure.empty()) {
      co_return Output{board.name + " makes the backups\n"};
    }
    // Its Lease may expire during one slow request.
    if (board.name != config.name && board.status.backup_running_s > job_start_s_max)
      co_return leave_to_other_board(job, board.name + " is making a backup");
    if (board.name == config.name && board.is_card() &&
        CO_TRY(node::parse_backup_target(config.backup.target)).kind ==
            node::BackupTarget::Kind::folder)
      co_return refuse(
          "a folder on a card is lost with it; expected a server as the backup target");
  }
  BackupLease lease(CO_TRY(context->server()), config.name);
  const Result<> acquired = co_await lease.acquire();
  if (!acquired && acquired.error() == ErrorCode::conflict)
    co_return leave_to_other_board(job, acquired.error().message);
  // A cluster that takes no writes, as when etcd is full, needs its backup all the more.
  if (!acquired) context->progress("warning: no Lease: " + acquired.error().message);
  job.lease = &lease;
  auto output = co_await run_as_holder(&job);
  co_await lease.release();
  co_return output;
}

}  // namespace

Command backup_job(Context* context, protocol::RunBackupJob request) {
  co_return (co_await run_backup_job(context, std::move(request))).transform_error(in_one_line);
}

}  // namespace tripod::operations
