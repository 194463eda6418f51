#include "firmware/operations/cluster/workers.h"

#include <algorithm>

#include "firmware/backup/restore_folders.h"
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
  const kube::BoardService& add = node::worker_services::add;
  const MonotonicTime deadline = context->world.clock.now() + context->timeout;
  while (true) {
    const auto done = co_await ask(session, std::string(add.method), add.path_for(worker.name),
                                   json::Object{{"address", worker.address}});
    if (done) co_return Result<>{};
    if (done.error() != ErrorCode::unavailable || context->world.clock.now() > deadline)
      co_return wrap("registering " + worker.name, done.error());
    CO_TRY(co_await context->pause());
  }
}

Task<Result<json::Value>> check_node_ready(Session session, std::string name) {
  const auto node = co_await ask(std::move(session), "GET", "/api/v1/nodes/" + name, {});
  if (node && kube::condition_status(*node, "Ready") == "True") co_return nullptr;
  co_return refuse(
      {.reason = std::format(
           "{} is not ready to run applications. Look at its problems and its log.", name)},
      "the Node {0} is not ready; see `kubectl describe node {0}` and `tripod logs {0}`", name);
}

Task<Result<>> wait_for_worker(Context* context, Session session, Board board) {
  const Board ready = CO_TRY(co_await wait_ready(context, std::move(board)));
  CO_TRY(co_await retry(context, context->timeout,
                        [&] { return check_node_ready(session, ready.name); }));
  co_return Result<>{};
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
  if (members.empty())
    co_return refuse({.reason = "No member answers."}, "no member answers; see `tripod status`");
  co_return server_for_workers(cluster->virtual_ip, members);
}

Result<> check_knows_workers(const Board& board) {
  if (!board.answers() || board.status.role) return {};
  return refuse(
      {.reason = std::format(
           "The release on {} knows no workers and no witnesses. Update it first.", board.label())},
      "{} runs tripod {}, which knows no workers and no witnesses; {}", describe(board),
      board.status.version,
      board.name.empty() ? "give it this release" : "run `tripod update` first");
}

Result<> check_worker_address(const node::Config& member, const std::string& address) {
  const auto ip = kube::parse_ip(address);
  const auto pool = controllers::AddressPool::parse(member.controller_manager.load_balancer_pool);
  if (ip && pool && pool->contains(*ip))
    return refuse(
        {.field = "address",
         .reason = std::format(
             "{} is among the addresses for applications. Choose one that is free.", address)},
        "{} is in services.load-balancer-pool; expected a free address", address);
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
  return refuse(
      {.reason =
           std::format("The board at {} has other keys than this cluster. Switch it off, and "
                       "replace it by a blank board. Keep its card until its volumes are restored.",
                       worker.address)},
      "the board at {1} has another CA. If it is {0} and has missed a CA rotation, nothing proves "
      "that any more. Make it blank, and run this command again.\n"
      "A Debian machine keeps its volumes. Run there, as root:\n"
      "  systemctl stop tripod\n"
      "  tripod reset\n"
      "  rm /etc/tripod/tripod.ini\n"
      "  tripod install --unclaimed\n"
      "  systemctl start tripod\n"
      "A card must be written again, which erases its volumes. Use a second card, and keep "
      "the old one until `tripod volume restore` has brought its claims back",
      worker.name, worker.address);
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
    context->warn2("without a virtual IP, workers depend on the board at " + server,
                   "Without a virtual IP, the workers depend on one board.");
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
    CO_TRY(co_await record_worker(context, session, workers[i].planned));
    CO_TRY(record_board(*context, changes[i].next));
  }
  const std::vector<Board> started = CO_TRY(co_await apply_changes(context, std::move(changes)));
  for (const Board& board : started) {
    CO_TRY(co_await wait_for_worker(context, session, board));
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

Task<Result<>> wait_until_worker_stops(Context* context, Board board) {
  if (!board.is_worker() || !board.is_ready()) co_return Result<>{};
  CO_TRY(co_await wait_until(context, std::move(board), "stops", std::not_fn(&Board::is_ready)));
  co_return Result<>{};
}

Task<Result<Cluster>> lock_for_workers(Context* context, Session session) {
  const kube::BoardService& list = node::worker_services::list;
  const auto listed =
      co_await ask(std::move(session), std::string(list.method), std::string(list.path), {});
  if (!listed && listed.error() == ErrorCode::not_found) co_return Cluster();  // an older release
  if (!listed) co_return std::unexpected(listed.error());
  if (json::items_of(*listed, "workers").empty()) co_return Cluster();
  Cluster cluster = CO_TRY(co_await lock_cluster(context));
  for (const Board& board : cluster.boards) {
    if (!board.is_worker() || board.answers()) continue;
    co_return refuse(
        {.reason = std::format(
             "The worker {} does not answer, and would lose the cluster. Start it, or remove it.",
             board.name)},
        "the worker {0} does not answer, and would lose the API; start it, or run `tripod board "
        "remove {0}`",
        board.name);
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
  const MonotonicTime deadline = context->world.clock.now() + worker_return_timeout;
  std::vector<std::string> hosts = hosts_of_members(cluster);
  const std::size_t members = hosts.size();
  for (const auto& [name, address] : recorded_boards(*context)) {
    if (role_of(*context, cluster, name) == BoardRole::worker) hosts.push_back(address);
  }
  bool is_due = hosts.size() > members || std::ranges::any_of(cluster.boards, is_missing);
  while (is_due && co_await context->pause()) {
    cluster = co_await survey(context, Browse::never, hosts);
    is_due =
        std::ranges::any_of(cluster.boards, is_missing) && context->world.clock.now() < deadline;
  }
  co_return cluster;
}

}  // namespace tripod::operations
