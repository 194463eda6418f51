#include "firmware/console/cluster_login.h"

#include "firmware/management/console/local_ca.h"
#include "firmware/operations/cluster/address.h"
#include "firmware/operations/cluster/workers.h"
#include "platform/base/text.h"
#include "platform/boards/net/route/own_addresses.h"

namespace tripod::console {
namespace {

using operations::Authorities;

/// A Debian machine loses it when it is given an address of a new network.
bool has_lost_address(const std::string& address) {
  const auto ip = boards::parse_ip(address);
  const auto own = boards::own_addresses();
  return ip && own && !ip->is_loopback() &&
         std::ranges::none_of(
             *own, [&](const boards::OwnAddress& each) { return each.address.ip == *ip; });
}

Task<Result<operations::Cluster>> find_own_cluster(Context* context, const LocalBoard* board,
                                                   std::string address,
                                                   operations::ClusterPoller* poller) {
  context->board_addresses = {address};
  // Browsing also finds restored copies, which only the id tells apart.
  const auto id = board->world.storage.read_file(board->layout.state("cluster-id"), 64);
  if (id && has_lost_address(address)) {
    context->expected_ids = {*id};
    context->board_addresses =
        co_await context->services.browse(std::string(management::service_type));
  }
  if (poller != nullptr) co_return co_await poller->survey(context, context->board_addresses);
  co_return co_await operations::survey(context, operations::Browse::never);
}

void add_board_folder(const std::string& name, const management::Profile& profile,
                      archive::Files& files) {
  files[name + "/tripod.ini"] = profile.settings;
  for (const auto& [path, content] : profile.files) {
    // `tripod config apply` with this folder must not bring an old password back.
    if (!path.starts_with(profile.data_dir + "/pki/") || path.contains("/.") ||
        path == management::ConsolePaths{profile.data_dir}.credentials())
      continue;
    // A kit from before the end of a rotation must not outlast it.
    if (path.starts_with(profile.data_dir + "/pki/next-")) continue;
    files[name + path.substr(profile.data_dir.size())] = content;
  }
}

}  // namespace

management::Profile own_profile(const LocalBoard& board) {
  os::Storage& storage = board.world.storage;
  management::Profile profile = management::read_profile(storage, board.layout);
  if (!profile.config())
    profile.settings =
        storage.read_file(board.layout.state("last-good.ini"), ini::file_bytes_max).value_or("");
  return profile;
}

std::string login_id_of(const LocalBoard& board) {
  const management::ConsoleCredentials credentials = board.state().credentials;
  os::Storage& storage = board.world.storage;
  const json::Value identity =
      management::read_record(storage, board.layout.state("identity.json"));
  const auto config = node::load_config(
      storage.read_file(board.layout.settings_file, ini::file_bytes_max).value_or(""),
      board.layout.settings_file, {});
  return std::format("{} {} {} {} {}", credentials.id(), credentials.server,
                     text_at(identity, "authority"), text_at(identity, "certificate"),
                     config && has_lost_address(config->address()));
}

Task<Result<operations::Cluster>> log_in_on_board(Context* context, const LocalBoard* board,
                                                  operations::ClusterPoller* poller) {
  const management::Profile profile = own_profile(*board);
  const node::Config config = CO_TRY(profile.config());
  const Authorities authorities = CO_TRY(Authorities::of(board->world, profile));
  const auto server_with = [&](const std::string& virtual_ip) {
    return operations::server_for_workers(virtual_ip, std::span(&config, 1));
  };
  CO_TRY(operations::log_in_as(*context, authorities, server_with(""), "console"));
  operations::Cluster cluster =
      CO_TRY(co_await find_own_cluster(context, board, config.address(), poller));
  if (std::ranges::all_of(cluster.boards, &operations::Board::is_worker))
    co_return fail(ErrorCode::unavailable, "no member answers" + cluster.unreachable);
  std::string shared = cluster.virtual_ip;
  if (shared.empty() && !cluster.has_quorum()) shared = join(config.balancer.virtual_ip, ", ");
  std::string server = server_with(shared);
  if (shared.empty())
    server = (co_await operations::find_server_for_workers(context, &cluster)).value_or(server);
  // The only balancer may be on a board that is down. Its successor gets one by this address.
  const std::string recorded = board->state().credentials.server;
  if (const auto url = node::parse_endpoint(recorded);
      url && shared.empty() && !cluster.find(url->host) &&
      node::parse_endpoint(server)->port != config.balancer.options.listen.port)
    server = recorded;
  CO_TRY(operations::use_server(*context, server));
  co_return cluster;
}

Result<std::string> admin_kubeconfig(Context context, const LocalBoard& board,
                                     const std::string& user) {
  const Authorities authorities = TRY(Authorities::of(board.world, own_profile(board)));
  return operations::log_in_as(context, authorities, std::string(context.admin.server), user);
}

Task<Result<archive::Files>> owner_files(Context* context, const LocalBoard* board,
                                         const operations::Cluster* cluster, OwnerFiles purpose) {
  const management::Profile profile = own_profile(*board);
  const node::Config config = CO_TRY(profile.config());
  const Authorities authorities = CO_TRY(Authorities::of(board->world, profile));
  const management::ConsoleCredentials credentials = board->state().credentials;
  const pki::KeyPair local_ca = management::local_ca_in(profile);
  const bool is_kit = purpose == OwnerFiles::recovery_kit;
  const std::string kubeconfig =
      CO_TRY(admin_kubeconfig(*context, *board, is_kit ? "kubernetes-admin" : "console"));
  archive::Files files = {{"admin.conf", kubeconfig},
                          {"cluster-id", cluster->id},
                          {config.name + "/tripod.ini", profile.settings},
                          {"pki/ca.crt", authorities.kubernetes.pair().certificate_pem},
                          {"pki/ca.key", authorities.kubernetes.pair().key_pem},
                          {"pki/etcd-ca.crt", authorities.etcd.pair().certificate_pem},
                          {"pki/etcd-ca.key", authorities.etcd.pair().key_pem},
                          {"pki/local-ca.crt", local_ca.certificate_pem},
                          {"pki/local-ca.key", local_ca.key_pem},
                          {"pki/update.key", credentials.update_key},
                          {"pki/update.pub", credentials.update_public_key}};
  std::erase_if(files, [](const auto& file) { return file.second.empty(); });
  for (const operations::Board& each : cluster->boards) {
    if (!is_kit || !each.answers() || each.is_removed || each.name.empty()) continue;
    management::Profile fetched = CO_TRY(co_await operations::fetch_profile(context, each));
    // A worker is not trusted with the names of files on the owner's machine.
    if (each.is_worker()) fetched.files.clear();
    add_board_folder(each.name, fetched, files);
  }
  co_return files;
}

}  // namespace tripod::console
