#include "firmware/operations/cluster/workers.h"

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/backup/restore/restore_folders.h"
#include "firmware/controllers/addresses/address_pool.h"
#include "firmware/kube/object.h"
#include "firmware/node/provisioning/worker_services.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr Duration worker_return_timeout = std::chrono::seconds(30);

Task<Result<Profile>> profile_of_worker(Context* context, NewWorker worker, const Profile* model,
                                        std::string server) {
  if (!worker.board.name.empty()) {
    Profile own = CO_TRY(co_await fetch_profile(context, worker.board));
    if (own.config()) {
      CO_TRY(own.set("kubelet.api-server", server));
      co_return own;
    }
  }
  co_return derive_worker_profile(*model, worker.planned, server);
}

Task<Result<>> record_worker(Context* context, Session session, Member worker) {
  const json::Value body = json::Object{{"address", worker.address}};
  for (Wait wait(*context);;) {
    const auto done = co_await call_service(session, node::worker_services::add, body, worker.name);
    if (done) co_return Result<>{};
    const auto failure = wrap("registering " + worker.name, done.error());
    if (done.error() != ErrorCode::unavailable) co_return failure;
    CO_TRY(co_await wait.or_fail(failure));
  }
}

Task<Result<>> wait_for_worker(Context* context, Session session, Board board) {
  const Board ready = CO_TRY(co_await wait_ready(context, std::move(board)));
  for (Wait wait(*context);;) {
    const auto node = co_await find_object(session.client(), resources::nodes, "", ready.name);
    if (node && kube::condition_status(*node, "Ready") == "True") co_return Result<>{};
    CO_TRY(co_await wait.or_fail(refuse({.remedies = {remedy::show_log(ready.name)}},
                                        "the Node {} is not ready", ready.name)));
  }
}

std::vector<std::string> hosts_of_members(const Cluster& cluster) {
  std::vector<std::string> hosts;
  for (const Board& board : cluster.boards) {
    if (!board.is_worker()) hosts.push_back(board.host);
  }
  return hosts;
}

}  // namespace

Task<Result<std::string>> find_server_for_workers(Context* context, const Cluster* cluster) {
  std::vector<node::Config> members;
  for (const Board& board : cluster->boards) {
    if (!board.answers() || board.is_worker() || board.is_removed) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    if (auto config = profile.config()) members.push_back(std::move(*config));
  }
  if (members.empty()) co_return refuse({.remedies = {remedy::show_status()}}, "no member answers");
  co_return server_for_workers(cluster->virtual_ip, members);
}

Result<> check_knows_workers(const Board& board) {
  if (!board.answers() || board.status.has(protocol::Capability::workers)) return {};
  return refuse({.remedies = {board.name.empty() ? remedy::advice("give it this release")
                                                 : remedy::update()}},
                "{} runs release {}, which knows no workers and no witnesses", describe(board),
                board.status.version);
}

Result<> check_knows_external_topology(const Board& board) {
  if (!board.answers() || board.status.has(protocol::Capability::external_topology)) return {};
  return refuse({.remedies = {board.name.empty() ? remedy::advice("give it this release")
                                                 : remedy::update()}},
                "{} runs release {}, which cannot be managed in the external topology",
                describe(board), board.status.version);
}

PendingWork unfinished_joining(const Member& member) {
  const protocol::ReplaceBoard again{
      .board = member.name, .role = member.role, .address = member.address};
  return {member.name + " has not joined yet; it goes on by itself once it has its settings",
          {},
          {remedy::ready_to_run(again, "add " + member.name).after("if it does not")}};
}

Result<> check_worker_address(const node::Config& member, const std::string& address) {
  const auto ip = kube::parse_ip(address);
  const auto pool = controllers::AddressPool::parse(member.controller_manager.load_balancer_pool);
  if (ip && pool && pool->contains(*ip))
    return refuse({.field = "address"},
                  "{} is among the addresses for applications; expected a free address", address);
  for (const auto& [taken, whose] : {std::pair(&member.balancer.virtual_ip, "the virtual IP"),
                                     std::pair(&member.board.gateway, "the gateway")}) {
    for (const std::string& each : *taken) {
      if (each.substr(0, each.find('/')) == address)
        return refuse({.field = "address"}, "{} is {}; expected a free address", address, whose);
    }
  }
  return {};
}

Result<> check_worker_has_current_ca(const Cluster& cluster, const Member& worker) {
  if (!std::ranges::contains(cluster.foreign, worker.address, &Board::host)) return {};
  Remedy on_debian = remedy::external(
      "systemctl stop tripod; tripod reset; rm /etc/tripod/tripod.ini; tripod install --unclaimed; "
      "systemctl start tripod",
      "reset it, and install it unclaimed");
  Remedy on_card =
      remedy::advice("use a second card, and keep the old one until its volumes are restored");
  return refuse(
      {.remedies = {std::move(on_debian).after(
                        "as root on a Debian machine, which keeps its volumes"),
                    std::move(on_card).after("for a card")}},
      "the board at {} has another CA. If it is {} and has missed a CA rotation, nothing proves "
      "that any more. Make it blank, and try again",
      worker.address, worker.name);
}

Task<Result<>> add_workers(Context* context, const Cluster* cluster, std::vector<NewWorker> workers,
                           TextList settings, Drain mode) {
  if (workers.empty()) co_return Result<>{};
  const Session session = CO_TRY(cluster->api(*context));
  const Profile model = CO_TRY(co_await fetch_profile(context, *cluster->ready_board()));
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  const std::string server = CO_TRY(co_await find_server_for_workers(context, cluster));
  const node::Config member = CO_TRY(model.config());
  for (const NewWorker& worker : workers)
    CO_TRY(check_worker_address(member, worker.planned.address));
  if (cluster->virtual_ip.empty() && cluster->members.size() > 1)
    context->warn("without a virtual IP, workers depend on the board at " + server);
  std::vector<Change> changes;
  for (const NewWorker& worker : workers) {
    Profile profile = CO_TRY(co_await profile_of_worker(context, worker, &model, server));
    CO_TRY(reissue(context->world, profile, authorities));
    Change change =
        CO_TRY(co_await prepare_board(context, worker.board, std::move(profile), "keep", settings));
    if (worker.board.name.empty())
      CO_TRY(co_await set_folders_aside_before_joining(context, *cluster, change.board));
    changes.push_back(std::move(change));
  }
  for (std::size_t i = 0; i < workers.size(); ++i) {
    context->begin_work("member " + workers[i].planned.name,
                        unfinished_joining(workers[i].planned));
    CO_TRY(co_await record_worker(context, session, workers[i].planned));
    CO_TRY(record_board(*context, changes[i].next));
  }
  const std::vector<Board> started = CO_TRY(co_await apply_changes(context, std::move(changes)));
  for (const Board& board : started) {
    CO_TRY(co_await wait_for_worker(context, session, board));
    context->end_work("member " + board.name);
    CO_TRY(co_await uncordon(context, board, mode));
  }
  co_return Result<>{};
}

Task<Result<>> register_workers(Context* context, const Cluster* cluster,
                                std::vector<NewWorker> workers) {
  if (workers.empty()) co_return Result<>{};
  const Session session = CO_TRY(cluster->api(*context));
  // All are recorded first, so that one that fails does not strand the others.
  for (const NewWorker& worker : workers)
    CO_TRY(co_await record_worker(context, session, worker.planned));
  for (const NewWorker& worker : workers) {
    CO_TRY(co_await wait_for_worker(context, session,
                                    {.host = worker.planned.address, .name = worker.planned.name}));
  }
  co_return Result<>{};
}

Task<Result<Cluster>> lock_for_workers(Context* context, Session session, bool dry_run) {
  const auto listed = co_await call_service(std::move(session), node::worker_services::list);
  if (!listed && listed.error() == ErrorCode::not_found) co_return Cluster();  // an older release
  if (!listed) co_return std::unexpected(listed.error());
  if (json::items_of(*listed, "workers").empty()) co_return Cluster();
  Cluster cluster = CO_TRY(co_await find_or_lock_cluster(context, dry_run));
  for (const Board& board : cluster.boards) {
    if (!board.is_worker() || board.answers()) continue;
    co_return refuse({.remedies = {remedy::advice("start it"),
                                   remedy::remove_board(board.name).after("if it is lost")}},
                     "the worker {} does not answer, and would lose the API", board.name);
  }
  co_return cluster;
}

Task<Result<std::string>> redirect_workers(Context* context, Cluster cluster) {
  if (cluster.boards.empty()) co_return "";
  const Cluster now = co_await survey(context, Browse::never, hosts_of_members(cluster));
  const std::string server = CO_TRY(co_await find_server_for_workers(context, &now));
  std::vector<Change> changes;
  for (const Board& board : cluster.boards) {
    if (!board.is_worker() || board.is_removed) continue;
    Change change = CO_TRY(co_await draft_change(context, board));
    CO_TRY(change.next.set("kubelet.api-server", server));
    if (CO_TRY(co_await check_change(context, change))) changes.push_back(std::move(change));
  }
  const std::vector<Board> changed = CO_TRY(co_await apply_changes(context, std::move(changes)));
  for (const Board& board : changed) CO_TRY(co_await wait_ready(context, board));
  co_return std::format("The boards that are workers use {}.\n", server);
}

Task<Cluster> wait_for_workers(Context* context, Cluster cluster) {
  const auto is_missing = [](const Board& board) { return board.is_worker() && !board.is_ready(); };
  std::vector<std::string> hosts = hosts_of_members(cluster);
  const std::size_t members = hosts.size();
  for (const auto& [name, address] : recorded_boards(*context)) {
    if (role_of(*context, cluster, name) == BoardRole::worker) hosts.push_back(address);
  }
  bool is_due = hosts.size() > members || std::ranges::any_of(cluster.boards, is_missing);
  for (Wait wait(*context, worker_return_timeout); is_due;) {
    if (!(co_await wait.next()).value_or(false)) break;
    cluster = co_await survey(context, Browse::never, hosts);
    is_due = std::ranges::any_of(cluster.boards, is_missing);
  }
  co_return cluster;
}

}  // namespace tripod::operations
