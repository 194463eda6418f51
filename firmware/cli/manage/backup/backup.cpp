// `tripod backup`, and `tripod backup-job`, which a board runs on its schedule.

#include <algorithm>

#include "firmware/cli/human_size.h"
#include "firmware/cli/manage/backup/backup_file.h"
#include "firmware/cli/manage/backup/targets.h"
#include "firmware/cli/manage/commands.h"
#include "firmware/etcd/remote/remote_client.h"
#include "firmware/management/identity.h"
#include "firmware/node/config/stored_data.h"
#include "platform/http/gzip.h"
#include "platform/tls/stream.h"

namespace tripod::cli::manage {
namespace {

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

Task<Result<Bytes>> make_backup(Context* context, const Cluster* cluster, std::string passphrase) {
  const auto source = std::ranges::max_element(cluster->boards, {}, [](const Board& board) {
    return std::tuple(text_at(board.status, "settingsProblem").empty(), board.leads(),
                      board.is_ready(), json::get_int(board.status, "etcd", "appliedIndex"));
  });
  if (source == cluster->boards.end() || json::get_object(source->status, "etcd") == nullptr)
    co_return refuse("no board has an etcd member that runs; see `tripod status`");
  if (!cluster->has_quorum())
    progress("warning: without a quorum, the backup may lack the last writes");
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
      progress(std::format("warning: {} gives no valid settings; derived from those of {}",
                           member.name, source->name));
      profile = derive_profile(*context, model, member, authorities);
    }
    site.profiles.push_back(CO_TRY(profile));
  }
  progress(source->name + ": taking a snapshot");
  const WallTime time = context->world.clock.wall_now();
  Bytes snapshot = CO_TRY(co_await fetch_snapshot(context->world, &model, &authorities));
  co_return encode_backup(context->world, {time, std::move(site), authorities, std::move(snapshot)},
                          passphrase);
}

Task<void> record_backup(Context* context, const Cluster* cluster, std::string target,
                         bool scheduled) {
  const json::Value record = json::Object{{"target", printable(target)}, {"scheduled", scheduled}};
  for (const Board& board : cluster->boards) {
    if (board.answers()) std::ignore = co_await call(context, board, "POST /v1/backup", record);
  }
}

}  // namespace

Command backup(Context* context) {
  const Flags& flags = context->flags;
  const std::string& file = flags.plain()[0];
  if (flags.get("passphrase-file", "none").empty())
    co_return refuse("--passphrase-file: expected a file");
  if (file == "-" || file.starts_with("/dev/") || file.contains("://") ||
      context->world.storage.list(file))
    co_return refuse("{}: expected the name of a local file; [backup] target is for NFS and S3",
                     file);
  CO_TRY(context->world.storage.list(management::folder_of(file)));
  const std::string passphrase =
      CO_TRY(read_passphrase(context->world, flags.get("passphrase-file")));
  if (context->world.storage.exists(file))
    CO_TRY(context->confirm("This overwrites " + file + "."));
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const Bytes content = CO_TRY(co_await make_backup(context, &cluster, passphrase));
  CO_TRY(context->world.storage.replace_file(file, content, 0600));
  co_await record_backup(context, &cluster, file, false);
  co_return Output{
      std::format("{}: {}, {}. The data in volumes are not in it.\n", file,
                  human_size(std::ssize(content)),
                  passphrase.empty() ? "not encrypted: it has all keys and Secrets" : "encrypted"),
      json::Object{{"file", file}, {"bytes", content.size()}, {"encrypted", !passphrase.empty()}}};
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
    if (board.name < config.name && board.is_ready() &&
        json::get_int(board.status, "backupSeconds") &&
        text_at(board.status, "backupFailure").empty()) {
      co_return Output{board.name + " makes the backups\n"};
    }
    if (board.name == config.name && board.is_card() && config.backup.target.starts_with('/'))
      co_return refuse(
          "a folder on a card is lost with it; expected nfs:// or s3:// in [backup] target");
  }
  if (const std::string& shared = cluster.virtual_ip; !shared.empty())
    context->admin.server = node::url_of(
        {true, shared.substr(0, shared.find('/')), config.balancer.options.listen.port});
  const std::string passphrase = CO_TRY(read_passphrase(world, config.backup.passphrase_file));
  Bytes content = CO_TRY(co_await make_backup(context, &cluster, passphrase));
  // Clusters that share a target must not remove each other's files.
  const auto prefix =
      std::format("tripod-{:08x}-", fnv1a(authorities.kubernetes.pair().certificate_pem) >> 32);
  const Result<> stored = co_await store_backup(world, config.backup, prefix, std::move(content));
  if (!stored) co_return wrap(config.backup.target, stored.error());
  co_await record_backup(context, &cluster, config.backup.target, true);
  co_return Output{"saved to " + config.backup.target + "\n"};
}

}  // namespace tripod::cli::manage
