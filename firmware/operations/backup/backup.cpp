// `tripod backup`, and `tripod backup-job`, which a board runs on its schedule.

#include <algorithm>

#include "firmware/etcd/remote/remote_client.h"
#include "firmware/management/identity.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/operations/backup/backup_file.h"
#include "firmware/operations/backup/targets.h"
#include "firmware/operations/human_size.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/volumes/transfer.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/http/gzip.h"
#include "platform/https/s3_signature.h"
#include "platform/tls/stream.h"

namespace tripod::operations {
namespace {

constexpr int volume_list_attempts_max = 5;
/// A job that has run for longer is past the choice of the board, and makes a backup.
constexpr std::int64_t job_start_s_max = 60;

Task<Result<Bytes>> fetch_snapshot(os::World world, const Profile* profile,
                                   const Authorities* authorities) {
  const node::Config config = CO_TRY(profile->config());
  const auto server =
      CO_TRY(node::parse_endpoint(config.etcd.options.advertise_client_urls.front()));
  const auto pair =
      CO_TRY(issue(world, authorities->etcd, {.common_name = "root", .client = true}));
  const auto context = CO_TRY(node::calling_context(world, authorities->etcd.pair().certificate_pem,
                                                    pair.certificate_pem, pair.key_pem));
  etcd::RemoteOptions options;
  options.endpoints.push_back({server.host, server.port, server.tls});
  options.tls = [world, context](std::unique_ptr<os::Stream> lower, std::string host) {
    return tls::connect(world, context, std::move(lower), std::move(host));
  };
  etcd::RemoteClient client(world, std::move(options));
  http::GzipWriter writer;
  Bytes packed;
  const auto read = co_await client.snapshot([&](BytesView piece) {
    writer.write(piece, packed);
    return Result<>();
  });
  co_await client.stop();
  if (!read) co_return wrap("snapshot of " + config.name, read.error());
  writer.finish(packed);
  co_return packed;
}

Task<Result<Backup>> capture_cluster(Context* context, const Cluster* cluster) {
  const auto source = std::ranges::max_element(cluster->boards, {}, [](const Board& board) {
    return std::tuple(board.status.settings_problem.empty(), board.leads(), board.is_ready(),
                      board.member().applied_index);
  });
  if (source == cluster->boards.end() || !source->status.etcd)
    co_return refuse("no board has an etcd member that runs; see `tripod status`");
  if (!cluster->has_quorum())
    context->progress("warning: without a quorum, the backup may lack the last writes");
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  const Profile model = CO_TRY(co_await fetch_profile(context, *source));
  Site site{.virtual_ip = cluster->virtual_ip, .server = context->admin.server};
  std::vector<Member> members = cluster->members;
  std::ranges::sort(members, {}, &Member::name);
  for (const Member& member : members) {
    if (member.learner) continue;
    Result<Profile> profile = Profile();
    if (const auto board = cluster->find(member.address))
      profile = co_await fetch_profile(context, *board);
    if (!profile || !management::identity_in(*profile)) {
      context->progress(
          std::format("warning: {} is down or has invalid settings; derived from those of {}",
                      member.name, source->name));
      profile = derive_profile(*context, model, member, authorities);
    }
    site.profiles.push_back(CO_TRY(profile));
  }
  context->progress(source->name + ": taking a snapshot");
  const WallTime time = context->world.clock.wall_now();
  Bytes snapshot = CO_TRY(co_await fetch_snapshot(context->world, &model, &authorities));
  co_return Backup{time, std::move(site), authorities, std::move(snapshot)};
}

Task<Result<Volumes>> volumes_to_save(Context* context, const Cluster* cluster) {
  if (!cluster->has_quorum()) {
    const json::Value reported = reported_volumes(*cluster);
    const auto may_have_some = [](const Board& board) {
      return board.member().volumes == "unknown";
    };
    if (reported.is_null() && std::ranges::any_of(cluster->boards, may_have_some))
      co_return fail(ErrorCode::unavailable, "they cannot be read without a quorum");
    co_return parse_volumes(reported);
  }
  for (int attempt = 1;; ++attempt) {
    auto listing = co_await list_volumes(context, cluster);
    if (listing) co_return std::move(listing->volumes);
    if (attempt == volume_list_attempts_max) co_return std::unexpected(listing.error());
    CO_TRY(co_await context->pause());
  }
}

struct BackupContents {
  Backup cluster;
  Volumes volumes;
  std::string list_error;  // why the volumes are not known
  std::string passphrase;
};

Task<Result<BackupContents>> gather_contents(Context* context, const Cluster* cluster,
                                             bool with_volumes, std::string passphrase) {
  Backup captured = CO_TRY(co_await capture_cluster(context, cluster));
  BackupContents contents{.cluster = std::move(captured), .passphrase = std::move(passphrase)};
  if (!with_volumes) co_return contents;
  const auto volumes = co_await volumes_to_save(context, cluster);
  if (!volumes) contents.list_error = volumes.error().message;
  contents.volumes = volumes.value_or(Volumes());
  std::erase_if(contents.volumes, std::not_fn(&Volume::has_data));
  co_return contents;
}

struct BackupSummary {
  std::int64_t size_bytes = 0;
  std::vector<std::string> saved;    // claims
  std::vector<std::string> missing;  // claims, each with the reason

  /// On one line of bounded length; empty if nothing is missing.
  std::string brief_missing() const {
    if (missing.empty()) return "";
    return printable(missing[0].substr(0, 500)) +
           (missing.size() > 1 ? std::format(" and {} more", missing.size() - 1) : "");
  }
};

Task<Result<BackupSummary>> write_backup(Context* context, const Cluster* cluster,
                                         BackupContents contents, Sink* sink) {
  BackupWriter writer(context->world, *sink, contents.passphrase);
  CO_TRY(co_await writer.begin(std::move(contents.cluster)));
  for (const Volume& volume : contents.volumes)
    CO_TRY(co_await save_volume(context, cluster, volume, &writer));
  CO_TRY(co_await writer.finish());
  BackupSummary summary{.size_bytes = writer.size_bytes()};
  if (!contents.list_error.empty())
    summary.missing.push_back("all volumes (" + contents.list_error + ")");
  for (const SavedVolume& volume : writer.volumes()) {
    if (volume.error.empty()) summary.saved.push_back(volume.claim);
    if (!volume.error.empty())
      summary.missing.push_back(std::format("{} ({})", volume.claim, volume.error));
  }
  co_return summary;
}

Task<Result<>> commit_and_prune(BackupStore* store, NewBackup backup,
                                std::vector<std::string> missing, std::size_t retention) {
  // The note comes first, so that the backup never counts as complete.
  if (!missing.empty())
    CO_TRY(co_await store->put(backup.name + missing_note_suffix, join(missing, "\n") + "\n"));
  CO_TRY(co_await store->commit());
  auto names = CO_TRY(co_await store->list());
  names = surplus_backups(std::move(names), backup.prefix, backup.name, retention);
  for (const std::string& name : names) CO_TRY(co_await store->remove(name));
  co_return Result<>{};
}

/// Clusters that share a target must not remove each other's files. The cluster's id tells a copy
/// from its original; the namespace's uid tells two clusters apart that were founded alike.
Task<Result<std::string>> backup_prefix(Context* context, const Cluster* cluster) {
  if (cluster->id.empty()) co_return refuse("the boards do not report one id of their cluster");
  const Session session = CO_TRY(cluster->api(*context));
  const json::Value system =
      CO_TRY(co_await ask(session, "GET", "/api/v1/namespaces/kube-system", {}));
  co_return std::format(
      "tripod-{}-", to_hex(sha256(cluster->id + text_at(system, "metadata", "uid"))).substr(0, 8));
}

Task<Result<BackupSummary>> store_backup(Context* context, const Cluster* cluster,
                                         const node::Config* config, BackupContents contents) {
  const std::string prefix = CO_TRY(co_await backup_prefix(context, cluster));
  NewBackup backup{prefix, prefix + https::compact_time(contents.cluster.time) + ".backup",
                   config->name, std::ssize(contents.cluster.snapshot_gz)};
  for (const Volume& volume : contents.volumes) backup.size_bytes += volume.size_bytes;
  const auto store =
      CO_TRY(co_await open_store(context->world, &context->console, config->backup, backup));
  auto summary = co_await write_backup(context, cluster, std::move(contents), store.get());
  Result<> committed;
  if (summary)
    committed =
        co_await commit_and_prune(store.get(), backup, summary->missing, config->backup.retention);
  co_await store->close();
  CO_TRY(committed);
  co_return summary;
}

Task<void> record_backup(Context* context, const Cluster* cluster, std::string target,
                         bool scheduled, std::string missing) {
  const json::Value record =
      json::Object{{"target", printable(target)}, {"scheduled", scheduled}, {"missing", missing}};
  for (const Board& board : cluster->boards) {
    if (board.answers()) std::ignore = co_await call(context, board, "POST /v1/backup", record);
  }
}

}  // namespace

Result<> check_backup_name(const Context& context, const std::string& file) {
  if (context.flags.get("passphrase-file", "none").empty())
    return refuse("--passphrase-file: expected a file");
  if (file == "-" || file.starts_with("/dev/") || file.contains("://") ||
      context.world.storage.list(file))
    return refuse("{}: expected the name of a local file; [backup] target is for NFS and S3", file);
  TRY(context.world.storage.list(management::folder_of(file)));
  return {};
}

Task<Result<>> back_up_volume(Context* context, const Cluster* cluster, std::string volume,
                              std::string file, std::string passphrase) {
  auto contents = CO_TRY(co_await gather_contents(context, cluster, true, std::move(passphrase)));
  std::erase_if(contents.volumes, [&](const Volume& each) { return each.name != volume; });
  FileSink sink(context->world.storage, file + ".partial");
  const auto summary = CO_TRY(co_await write_backup(context, cluster, std::move(contents), &sink));
  if (summary.saved.empty()) co_return refuse("the backup lacks {}", summary.brief_missing());
  co_return sink.commit(file);
}

Command backup(Context* context) {
  const Flags& flags = context->flags;
  std::string file = flags.plain()[0];
  CO_TRY(check_backup_name(*context, file));
  const std::string passphrase =
      CO_TRY(read_passphrase(context->world, flags.get("passphrase-file")));
  if (context->world.storage.exists(file))
    CO_TRY(co_await context->confirm("This overwrites " + file + "."));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  auto contents =
      CO_TRY(co_await gather_contents(context, &cluster, !flags.on("no-volumes"), passphrase));
  FileSink sink(context->world.storage, file + ".partial");
  const auto summary = CO_TRY(co_await write_backup(context, &cluster, std::move(contents), &sink));
  // The old file may have the last copy of what is missing.
  if (!summary.missing.empty() && context->world.storage.exists(file)) file += ".incomplete";
  CO_TRY(sink.commit(file));
  co_await record_backup(context, &cluster, file, false, summary.brief_missing());
  std::string text = std::format(
      "{}: {}, {}. It has the data of {} replicated volume(s), and of no other volumes.\n", file,
      human_size(summary.size_bytes),
      passphrase.empty() ? "not encrypted: it has all keys and Secrets" : "encrypted",
      summary.saved.size());
  for (const std::string& each : summary.missing) text += "error: it lacks " + each + "\n";
  co_return Output{
      std::move(text),
      json::Object{{"file", file},
                   {"bytes", summary.size_bytes},
                   {"encrypted", !passphrase.empty()},
                   {"volumes", json::Array(summary.saved.begin(), summary.saved.end())},
                   {"missing", json::Array(summary.missing.begin(), summary.missing.end())}},
      summary.missing.empty() ? 0 : 1};
}

Command backup_job(Context* context) {
  const os::World& world = context->world;
  const std::string& file = context->flags.plain()[0];
  const node::Config config = CO_TRY(node::read_config_file(world.storage, file, {})).config;
  const auto authorities = CO_TRY(
      Authorities::of(world, management::read_profile(world.storage, {file, config.data_dir})));
  const apiserver::Options& own = config.apiserver.options;
  CO_TRY(log_in_as(*context, authorities,
                   node::url_of({true, own.advertise_address, own.secure_port}),
                   "scheduled-backup"));
  const Cluster cluster = CO_TRY(co_await find_cluster(context, Browse::never));
  for (const Board& board : cluster.boards) {
    if (board.name < config.name && board.is_ready() && board.status.backup_interval_s &&
        board.status.backup_failure.empty()) {
      co_return Output{board.name + " makes the backups\n"};
    }
    if (board.name != config.name && board.status.backup_running_s > job_start_s_max)
      co_return Output{board.name + " is making a backup\n"};
    if (board.name == config.name && board.is_card() && config.backup.target.starts_with('/'))
      co_return refuse(
          "a folder on a card is lost with it; expected nfs:// or s3:// in [backup] target");
  }
  if (const std::string& shared = cluster.virtual_ip; !shared.empty())
    context->admin.server = node::url_of(
        {true, shared.substr(0, shared.find('/')), config.balancer.options.listen.port});
  const std::string passphrase = CO_TRY(read_passphrase(world, config.backup.passphrase_file));
  auto contents =
      CO_TRY(co_await gather_contents(context, &cluster, config.backup.volumes, passphrase));
  const auto stored = co_await store_backup(context, &cluster, &config, std::move(contents));
  if (!stored) co_return wrap(config.backup.target, stored.error());
  // An incomplete one counts for the schedule, or all other volumes would be sent again and again.
  co_await record_backup(context, &cluster, config.backup.target, true, stored->brief_missing());
  if (!stored->missing.empty()) co_return refuse("the backup lacks {}", stored->brief_missing());
  co_return Output{"saved to " + config.backup.target + "\n"};
}

}  // namespace tripod::operations
