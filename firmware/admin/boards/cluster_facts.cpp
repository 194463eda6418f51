#include "firmware/admin/boards/cluster_facts.h"

#include "firmware/health/survival.h"
#include "firmware/health/volume_view.h"
#include "platform/pki/authority.h"

namespace tripod::operations {
namespace {

health::Absence absence_of(const Cluster& cluster, const Board& board) {
  using health::Absence;
  if (cluster.stranded_worker(board.name) != nullptr) return Absence::stranded_worker;
  if (board.is_worker() && std::ranges::contains(cluster.copies, board.name, &Board::name))
    return Absence::original_worker;
  if (std::ranges::contains(cluster.spares, board.address, &Board::host)) return Absence::blank;
  return board.refuses_caller ? Absence::refuses : Absence::silent;
}

bool is_cordoned(const health::ClusterFacts& facts, const Board& board) {
  return facts.nodes() != nullptr &&
         std::ranges::any_of(*facts.nodes(), [&](const protocol::NodeReport& node) {
           return node.name == board.name && node.is_cordoned;
         });
}

bool is_at_its_address(const Board& board) {
  return board.address.empty() || board.host == board.address ||
         (!board.host.contains('%') && !board.prefix_of(board.address).empty());
}

}  // namespace

health::ClusterFacts facts_of(const Cluster& cluster) {
  health::ClusterFacts facts{.has_quorum = cluster.has_quorum()};
  for (const Member& member : cluster.members) facts.voters.push_back(member.role);
  for (const Board& board : cluster.boards) {
    facts.boards.push_back({.name = board.label(),
                            .address = board.address,
                            .role = board.role,
                            .status = board.status,
                            .absence = absence_of(cluster, board),
                            .error = board.error,
                            .detour = is_at_its_address(board) ? "" : board.host,
                            .clock_offset_s = board.clock_offset_s,
                            .is_removed = board.is_removed,
                            .folders = board.folders});
  }
  // The backup may be older than such a worker.
  for (const Board& board : cluster.copies) {
    if (cluster.stranded_worker(board.name) == &board && facts.find(board.name) == nullptr)
      facts.boards.push_back(
          {.name = board.name, .role = board.role, .absence = health::Absence::stranded_worker});
  }
  return facts;
}

health::ClusterFacts facts_of(const Context& context, const Cluster& cluster,
                              std::string server_error) {
  health::ClusterFacts facts = facts_of(cluster);
  facts.kubeconfig = {.server_error = std::move(server_error)};
  if (const auto own = pki::describe(context.admin.client_certificate_data))
    facts.kubeconfig->certificate = {.name = own->common_name,
                                     .not_after = to_rfc3339(own->not_after)};
  return facts;
}

Task<std::string> probe_server(const Context* context, const Cluster* cluster) {
  const Board* ready = cluster->ready_board();
  if (ready == nullptr || ready->host.contains('%')) co_return "";
  const auto server = context->server();
  if (!server) co_return server.error().message;
  const auto reached = co_await server->client().get_raw("/version");
  co_return reached ? "" : reached.error().message;
}

StatusReport status_report(const Context& context, const Cluster& cluster,
                           std::string server_error) {
  const std::string shared = cluster.virtual_ip.substr(0, cluster.virtual_ip.find('/'));
  const health::ClusterFacts facts = facts_of(context, cluster, std::move(server_error));
  const WallTime now = context.world.clock.wall_now();
  health::Problems problems = health::diagnose(facts, now);
  json::Object report{
      {"server", context.admin.server},
      {"clusterID", cluster.id},
      {"quorum", cluster.has_quorum()},
      {"leader", ""},
      {"virtualIP", shared},
      {"holder", ""},
      {"lastBackup", facts.last_backup(now).time},
      {"survival", json::write_fields(health::assess_survival(facts))},
      {"rotationBegun", std::ranges::any_of(facts.boards, health::has_next_authority)},
      {"problems", health::to_json(problems)}};
  json::Array boards;
  for (const Board& board : cluster.boards) {
    json::Value shown =
        board.answers() ? json::write_fields(board.status) : json::Object{{"state", "unreachable"}};
    json::merge_over(shown, json::Object{{"name", board.label()},
                                         {"address", board.address},
                                         {"role", name_of_role(board.role)},
                                         {"cordoned", is_cordoned(facts, board)},
                                         {"clockOffsetSeconds", board.clock_offset_s}});
    json::erase(shown, {"etcd", "volumes"});
    for (const char* part : {"etcd", "externalEtcd"}) json::erase(shown, {part, "records"});
    for (const char* part : {"server", "lastBackup", "lastScheduledBackup"})
      json::erase(shown, {part, "claims"});
    json::erase(shown, {"alerts", "records"});
    shown.as_object().erase("sharedSettings");  // digests of secrets, among others
    boards.push_back(std::move(shown));
    if (board.leads()) report["leader"] = board.name;
    if (!board.prefix_of(shared).empty()) report["holder"] = board.name;
  }
  report["boards"] = std::move(boards);
  report["topology"] = cluster.is_external() ? "external" : "stacked";
  if (const protocol::MemberReport* view = facts.leader_view(); view && facts.has_foreign_etcd()) {
    const auto leader = std::ranges::find_if(view->endpoints, &protocol::EndpointReport::leads);
    if (leader != view->endpoints.end()) report["leader"] = leader->url;
  }
  const json::Value list = health::observed_volumes(facts);
  const auto volumes = json::items_of(list, "volumes");
  report["volumes"] = json::Array(volumes.begin(), volumes.end());
  const protocol::ClaimListing* claims = facts.claims();
  health::Inventory inventory =
      claims != nullptr ? health::inventory_of(facts, *claims, now) : health::Inventory();
  report["claims"] = claims != nullptr ? json::write_fields(inventory.entries) : json::Value();
  return {std::move(problems), std::move(report), std::move(inventory)};
}

}  // namespace tripod::operations
