#include "firmware/operations/cluster/external_topology.h"

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/changes/profiles.h"
#include "firmware/backup/restore/restore_folders.h"
#include "firmware/health/diagnose.h"
#include "firmware/operations/cluster/drain.h"
#include "firmware/operations/cluster/tokens.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr const char* etcd_servers_setting = "apiserver.etcd-servers";
constexpr Duration api_server_start_timeout = std::chrono::minutes(2);

const Board* find_answering(const Cluster& cluster, BoardRole role, const std::string& except) {
  const Board* found = nullptr;
  for (const Board& board : cluster.boards) {
    if (board.role != role || !board.answers() || board.is_removed || board.name == except ||
        !board.status.settings_problem.empty())
      continue;
    if (found == nullptr || (board.is_ready() && !found->is_ready())) found = &board;
  }
  return found;
}

/// Empty if etcd's leader does not tell them.
std::string present_etcd_servers(const Cluster& cluster) {
  const auto leader = std::ranges::find_if(cluster.boards, &Board::leads);
  if (leader == cluster.boards.end()) return "";
  std::set<std::string> urls;
  for (const protocol::PeerReport& member : leader->status.etcd->members) {
    if (member.started && member.client_url.empty()) return "";
    if (member.started && !member.learner) urls.insert(member.client_url);
  }
  return join(urls, ",");
}

Task<Result<>> wait_until_recorded(Context* context, Member member) {
  const protocol::BoardRecord record{member.name, member.role, member.address};
  for (Wait wait(*context);;) {
    const Cluster now = co_await survey(context, Browse::never, {member.address});
    if (std::ranges::contains(now.records, record)) co_return Result<>{};
    CO_TRY(co_await wait.or_fail(refuse({.remedies = {remedy::show_log(member.name)}},
                                        "{} serves, but the cluster has not recorded it",
                                        member.name)));
  }
}

}  // namespace

Task<Result<Profile>> profile_for_api_server(Context* context, const Cluster* cluster,
                                             Member member, Board target) {
  Result<Profile> profile = refuse("no board answers that has the settings of an API server");
  if (!target.name.empty()) profile = CO_TRY(co_await fetch_profile(context, target));
  if (!profile || !profile->config()) {
    const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
    if (const Board* model = find_answering(*cluster, BoardRole::apiserver, member.name)) {
      Profile other = CO_TRY(co_await fetch_profile(context, *model));
      profile = derive_profile(*context, std::move(other), member, authorities);
    } else if (const Board* donor = find_answering(*cluster, BoardRole::etcd, "")) {
      Profile other = CO_TRY(co_await fetch_profile(context, *donor));
      profile = derive_from_folder(*context, std::move(other), member, authorities);
    }
  }
  if (const std::string servers = present_etcd_servers(*cluster); profile && !servers.empty())
    CO_TRY(profile->set(etcd_servers_setting, servers));
  co_return profile;
}

Task<Result<>> add_api_server(Context* context, const Cluster* cluster, Member member, Board target,
                              const JoinOptions* options) {
  Profile profile = CO_TRY(co_await profile_for_api_server(context, cluster, member, target));
  const Change change = CO_TRY(
      co_await prepare_board(context, target, std::move(profile), "wipe", options->settings));
  if (target.name.empty())
    CO_TRY(co_await set_folders_aside_before_joining(context, *cluster, change.board));
  CO_TRY(co_await drain(context, cluster, target, options->drain));
  CO_TRY(record_board(*context, change.next));
  context->begin_work("member " + member.name, unfinished_joining(member));
  keep_cordon(*context, member.name);
  const auto started = CO_TRY(co_await apply_changes(context, {change}));
  const Board joined = CO_TRY(co_await wait_ready(context, started[0]));
  CO_TRY(co_await wait_until_recorded(context, member));
  context->end_work("member " + member.name);
  co_return co_await uncordon(context, joined, options->drain);
}

Task<Result<>> update_etcd_servers(Context* context) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const health::ClusterFacts facts = facts_of(cluster);
  std::vector<Change> changes;
  for (const Board& board : cluster.boards) {
    const std::string servers = health::updated_etcd_servers(facts, *facts.find(board.label()));
    if (servers.empty() || board.is_removed) continue;
    Change change = CO_TRY(co_await draft_change(context, board));
    CO_TRY(change.next.set(etcd_servers_setting, servers));
    change.on_trial = true;
    changes.push_back(std::move(change));
  }
  if (changes.empty()) co_return Result<>{};
  context->begin_work(
      "etcd-servers",
      {"not all API servers have the new list of etcd's members", {}, {remedy::show_status()}});
  CO_TRY(co_await roll_out(context, std::move(changes), {}));
  context->end_work("etcd-servers");
  co_return Result<>{};
}

Task<Result<>> restart_api_servers(Context* context, const Cluster* cluster) {
  std::vector<Change> changes;
  for (const Board& board : cluster->boards) {
    if (board.role != BoardRole::apiserver || !board.answers() ||
        !board.status.settings_problem.empty())
      continue;
    Change change = CO_TRY(co_await draft_change(context, board));
    changes.push_back(std::move(change));
  }
  CO_TRY(co_await apply_changes(context, std::move(changes)));
  co_return Result<>{};
}

Task<Result<>> wait_for_api_server(Context* context, Board survivor) {
  if (survivor.role != BoardRole::etcd) co_return Result<>{};
  for (Wait wait(*context, std::min<Duration>(context->timeout, api_server_start_timeout));;) {
    const Cluster now = co_await survey(context, Browse::if_missing);
    if (now.ready_board() != nullptr) co_return Result<>{};
    const auto refusal = refuse(
        {.remedies = {remedy::show_status(), remedy::recover().after("when one is ready")}},
        "etcd goes on from {}, but no API server is ready to add the other members", survivor.name);
    CO_TRY(co_await wait.or_fail(refusal));
  }
}

}  // namespace tripod::operations
