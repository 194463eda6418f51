#include "firmware/operations/provisioning/topology.h"

#include <format>
#include <ranges>

#include "firmware/admin/errors.h"
#include "firmware/management/profile.h"
#include "firmware/node/config/config.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"
#include "platform/pki/authority.h"
#include "platform/tls/context.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t usual_etcd_boards = 3;
constexpr std::size_t usual_api_servers = 3;
constexpr std::string_view pki_on_board = "/var/lib/tripod/pki";

std::size_t etcd_boards_of(const protocol::TopologyOptions& options) {
  if (!options.is_external() || !options.etcd_servers.empty()) return 0;
  return static_cast<std::size_t>(std::min<std::int64_t>(
      options.etcd_boards.value_or(usual_etcd_boards), static_cast<std::int64_t>(boards_max)));
}

Result<> use_foreign_etcd(os::World world, const protocol::TopologyOptions& options,
                          ClusterPlan& plan) {
  for (const std::string& url : options.etcd_servers)
    TRY(explain({.field = "etcd-servers"}, node::parse_endpoint(url)));
  const bool needs_files = node::any_tls(options.etcd_servers);
  for (const auto& [flag, path, name] :
       {std::tuple("etcd-cafile", &options.etcd_cafile, "ca.crt"),
        std::tuple("etcd-certfile", &options.etcd_certfile, "client.crt"),
        std::tuple("etcd-keyfile", &options.etcd_keyfile, "client.key")}) {
    if (path->has_value() != needs_files)
      return refuse({.field = flag}, "{}",
                    needs_files ? "expected a file, because etcd's servers use https"
                                : "this is only for etcd servers with https");
    if (!needs_files) continue;
    const std::string pem =
        TRY(explain({.field = flag},
                    os::read_text_file(world.storage, **path, management::profile_file_bytes_max)));
    if (std::string_view(name).ends_with(".crt"))
      TRY(explain({.field = flag}, pki::describe_bundle(pem, **path)));
    plan.etcd_files[std::format("{}/{}", foreign_etcd_folder, name)] = pem;
  }
  if (needs_files) {
    const auto file = [&](std::string_view name) {
      return plan.etcd_files.at(std::format("{}/{}", foreign_etcd_folder, name));
    };
    TRY(explain({.field = "etcd-keyfile"},
                tls::Context::open(tls::Context::Side::client,
                                   {.certificate_pem = file("client.crt"),
                                    .key_pem = file("client.key"),
                                    .authority_pem = file("ca.crt"),
                                    .peers = tls::PeerCertificates::required},
                                   world.entropy)));
  }
  plan.etcd_servers = join(options.etcd_servers, ",");
  return {};
}

}  // namespace

protocol::BoardRole ClusterPlan::role_of(std::size_t index) const {
  using enum protocol::BoardRole;
  if (index + etcd_boards >= boards.size()) return etcd;
  if (etcd_boards > 0 || !etcd_servers.empty()) return apiserver;
  return has_witness && index + 1 == boards.size() ? witness : member;
}

std::size_t control_plane_max(const protocol::TopologyOptions& options) {
  return members_max + etcd_boards_of(options);
}

std::size_t usual_control_plane(const protocol::TopologyOptions& options) {
  return usual_api_servers + etcd_boards_of(options);
}

Result<> apply_topology(os::World world, const protocol::InitCluster& request, ClusterPlan& plan) {
  const protocol::TopologyOptions& options = request.topology;
  const bool has_servers = !options.etcd_servers.empty();
  if (options.topology && options.topology != "external" &&
      (has_servers || options.topology != "stacked"))
    return refuse(
        {.field = "topology"}, "expected {}",
        has_servers ? "external, because etcd's servers are named" : "stacked or external");
  if (options.etcd_boards && (!options.is_external() || has_servers))
    return refuse({.field = "etcd-boards"},
                  "this is for the external topology, unless etcd's servers are named");
  TRY(use_foreign_etcd(world, options, plan));
  if (!options.is_external()) return {};
  if (request.witness) return refuse({.field = "witness"}, "a witness is for the stacked topology");
  if (has_servers) return {};
  plan.etcd_boards = etcd_boards_of(options);
  if (plan.etcd_boards < 1 || plan.etcd_boards > members_max)
    return refuse({.field = "etcd-boards"}, "expected 1 to {}", members_max);
  if (plan.boards.size() <= plan.etcd_boards)
    return refuse(
        {.field = "topology"},
        "{} board(s) for etcd and at least one for the API need {} boards, but there are {}",
        plan.etcd_boards, plan.etcd_boards + 1, plan.boards.size());
  if (plan.signers != plan.boards.size())
    return refuse(
        {.field = "signers"},
        "a board with only etcd renews its certificates by itself, so it needs the CA keys");
  const std::size_t first = plan.boards.size() - plan.etcd_boards;
  for (std::size_t i = 0; i < plan.etcd_boards; ++i) {
    PlannedBoard& board = plan.boards[first + i];
    board.name = std::format("etcd-{}", i + 1);
    // Such a board does not have this setting, so it cannot check it.
    for (const std::string& shared : ini::split_list(plan.virtual_ip)) {
      if (shared.substr(0, shared.find('/')) == board.ip)
        return refuse({.field = "virtual-ip"}, "{} is {}'s own; expected one that no board has",
                      board.ip, board.name);
    }
  }
  return {};
}

std::string external_node_lines(const ClusterPlan& plan, std::size_t index) {
  if (!plan.etcd_servers.empty())
    return std::format("etcd-ca-file = {}/etcd-ca.crt\n", pki_on_board);
  if (plan.role_of(index) != protocol::BoardRole::etcd) return "";
  return std::format(
      "tls-cert-file = {0}/{1}/apiserver.crt\ntls-key-file = {0}/{1}/apiserver.key\n"
      "ca-file = {0}/ca.crt\n",
      pki_on_board, plan.boards[index].name);
}

std::string external_apiserver_lines(const ClusterPlan& plan, std::size_t index) {
  constexpr std::string_view lines =
      "etcd-servers = {0}\netcd-cafile = {1}\netcd-certfile = {2}.crt\netcd-keyfile = {2}.key\n";
  if (!plan.etcd_servers.empty()) {
    if (plan.etcd_files.empty()) return std::format("etcd-servers = {}\n", plan.etcd_servers);
    const std::string folder = std::format("{}/{}", pki_on_board, foreign_etcd_folder);
    return std::format(lines, plan.etcd_servers, folder + "/ca.crt", folder + "/client");
  }
  if (plan.etcd_boards == 0) return "";
  std::vector<std::string> urls;
  for (const PlannedBoard& board :
       plan.boards | std::views::drop(plan.boards.size() - plan.etcd_boards))
    urls.push_back(node::url_of({true, board.ip, 2379}));
  return std::format(
      lines, join(urls, ","), std::format("{}/etcd-ca.crt", pki_on_board),
      std::format("{}/{}/apiserver-etcd-client", pki_on_board, plan.boards[index].name));
}

}  // namespace tripod::operations
