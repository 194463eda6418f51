#include "firmware/backup/capture_cluster.h"

#include <algorithm>

#include "firmware/etcd/remote/remote_client.h"
#include "firmware/management/identity.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/base/text.h"
#include "platform/http/gzip.h"
#include "platform/tls/stream.h"

namespace tripod::operations {
namespace {

/// An etcd server, and what it is shown.
struct SnapshotSource {
  std::string url;
  std::string authority_pem;
  pki::KeyPair client;
};

Task<Result<Bytes>> fetch_snapshot(os::World world, SnapshotSource source) {
  const auto server = CO_TRY(node::parse_endpoint(source.url));
  const auto context = CO_TRY(node::calling_context(
      world, source.authority_pem, source.client.certificate_pem, source.client.key_pem));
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
  if (!read) co_return wrap("snapshot of " + source.url, read.error());
  writer.finish(packed);
  co_return packed;
}

/// The board with the newest state. With a foreign etcd, an API server's board that reaches it.
Result<const Board*> choose_source(const Cluster& cluster) {
  const auto source = std::ranges::max_element(cluster.boards, {}, [&](const Board& board) {
    const bool suits = cluster.has_foreign_etcd() ? board.status.external_etcd.has_value()
                                                  : protocol::votes(board.role);
    return std::tuple(suits, board.status.settings_problem.empty(), board.leads(), board.is_ready(),
                      board.member().applied_index);
  });
  if (source != cluster.boards.end() &&
      (cluster.has_foreign_etcd() ? source->status.external_etcd : source->status.etcd))
    return &*source;
  return refuse({.remedies = {remedy::show_status()}},
                "no board has an etcd member that runs, or reaches one");
}

Result<SnapshotSource> snapshot_source(os::World world, const Board& board, const Profile& profile,
                                       const Authorities& authorities) {
  const node::Config config = TRY(profile.config());
  if (!board.status.external_etcd) {
    return SnapshotSource{
        config.etcd.options.advertise_client_urls.front(), authorities.etcd.pair().certificate_pem,
        TRY(issue(world, authorities.etcd, {.common_name = "root", .client = true}))};
  }
  const auto& endpoints = board.status.external_etcd->endpoints;
  const auto best = std::ranges::max_element(endpoints, {}, [](const auto& each) {
    return std::tuple(each.failure.empty(), each.leads, each.has_leader);
  });
  if (best == endpoints.end() || !best->failure.empty())
    return refuse({.remedies = {remedy::show_status()}}, "no server of the external etcd answers");
  const node::TlsFiles& files = config.apiserver.etcd_files;
  return SnapshotSource{best->url,
                        profile.text_of(files.authority),
                        {profile.text_of(files.certificate), profile.text_of(files.key)}};
}

/// The voters, and before them the boards of API servers that do not vote.
std::vector<Member> control_plane_of(const Cluster& cluster) {
  std::vector<Member> members = cluster.members;
  std::erase_if(members, [](const Member& member) { return member.learner; });
  for (const Board& board : cluster.boards) {
    if (board.role == BoardRole::apiserver && !board.is_removed)
      members.push_back({.name = board.name, .address = board.address, .role = board.role});
  }
  std::ranges::sort(members, {}, [](const Member& member) {
    return std::pair(member.role == BoardRole::etcd, member.name);
  });
  return members;
}

/// `model`: the profile of the board that the snapshot comes from.
Task<Result<std::vector<Profile>>> gather_profiles(Context* context, const Cluster* cluster,
                                                   const Profile* model,
                                                   const Authorities* authorities) {
  const std::vector<Member> members = control_plane_of(*cluster);
  std::vector<std::optional<Profile>> fetched(members.size());
  const Profile* server_model = nullptr;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const auto board = cluster->find(members[i].address);
    if (!board) continue;
    auto profile = co_await fetch_profile(context, *board);
    if (!profile || !management::identity_in(*profile)) continue;
    fetched[i] = std::move(*profile);
    if (members[i].role == BoardRole::apiserver) server_model = &*fetched[i];
  }
  std::vector<Profile> profiles;
  for (std::size_t i = 0; i < members.size(); ++i) {
    const Member& member = members[i];
    const Profile* like = member.role == BoardRole::apiserver ? server_model : model;
    if (!fetched[i])
      context->warn(std::format(
          "{} is down or has invalid settings; derived from those of {}", member.name,
          like ? CO_TRY(like->config()).name : "the folder, which lacks any newer encryption key"));
    profiles.push_back(fetched[i] ? *fetched[i]
                       : like     ? CO_TRY(derive_profile(*context, *like, member, *authorities))
                              : CO_TRY(derive_from_folder(*context, *model, member, *authorities)));
  }
  co_return profiles;
}

}  // namespace

Task<Result<Backup>> capture_cluster(Context* context, const Cluster* cluster) {
  const Board* source = CO_TRY(choose_source(*cluster));
  if (!cluster->has_quorum())
    context->warn("without a quorum, the backup may lack the last writes");
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  const Profile model = CO_TRY(co_await fetch_profile(context, *source));
  Site site{.profiles = CO_TRY(co_await gather_profiles(context, cluster, &model, &authorities)),
            .virtual_ip = cluster->virtual_ip,
            .server = context->admin.server};
  for (const Profile& profile : site.profiles) {
    if (site.virtual_ip.empty() && !cluster->has_ready_api_server())
      site.virtual_ip = join(CO_TRY(profile.config()).balancer.virtual_ip, ", ");
  }
  context->progress(source->name + ": taking a snapshot");
  const WallTime time = context->world.clock.wall_now();
  SnapshotSource server = CO_TRY(snapshot_source(context->world, *source, model, authorities));
  Bytes snapshot = CO_TRY(co_await fetch_snapshot(context->world, std::move(server)));
  co_return Backup{time, std::move(site), authorities, std::move(snapshot)};
}

}  // namespace tripod::operations
