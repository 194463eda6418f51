// `tripod move`: all boards get new addresses.

#include <algorithm>

#include "firmware/admin/boards/lock.h"
#include "firmware/admin/consoles/console_access.h"
#include "firmware/operations/cluster/address.h"
#include "firmware/operations/cluster/address_plan.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/relocate.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"

namespace tripod::operations {
namespace {

/// Where the cluster goes. A job keeps it for the time after its board's reboot.
struct Destination {
  std::string server = {};
  std::string virtual_ip = {};
  std::vector<protocol::BoardRecord> boards = {};  // with their new addresses

  static void fields(auto& self, auto visit) {
    visit("server", self.server);
    visit("virtualIP", self.virtual_ip);
    visit("boards", self.boards);
  }
};

struct MoveDraft {
  Destination destination = {};
  std::vector<Change> changes = {};  // in the order of its boards
};

ErrorDetails replaced_worker(const Board& board) {
  return {.remedies = {remedy::advice("start its successor"),
                       remedy::replace_board(board.name).after("to keep this one")}};
}

/// After an interrupted move, a worker has its new address while the cluster still records the old
/// one. It then looks like a worker that was replaced.
Result<> include_moved_workers(const Context& context, Cluster& cluster) {
  auto in_folder = recorded_boards(context);
  for (Board& board : cluster.boards) {
    if (!board.is_removed) continue;
    const auto record =
        std::ranges::find(cluster.records, board.name, &protocol::BoardRecord::name);
    const auto is_successor = [&](const Board& other) {
      return other.name == board.name && !other.is_removed;
    };
    if (!board.is_worker() || record == cluster.records.end() ||
        std::ranges::any_of(cluster.boards, is_successor)) {
      context.warn(std::format("{} is no longer in the cluster, and is left out", describe(board)));
      continue;
    }
    const auto network = boards::parse_prefix(board.prefix_of(board.address));
    const auto recorded = boards::parse_ip(record->address);
    const bool has_left_network = network && recorded && !boards::holds(*network, *recorded);
    if (in_folder[board.name] != board.address && !has_left_network) {
      return refuse(replaced_worker(board),
                    "the cluster has the worker {} at {}, but it answers at {}", board.name,
                    record->address, board.address);
    }
    board.is_removed = false;
  }
  return {};
}

Task<Result<>> check_move_of(Context* context, const Cluster* cluster, Board board,
                             std::string address) {
  // A worker that an interrupted move has left unregistered is at its new address already.
  const protocol::BoardRecord own{board.name, board.role, board.address};
  if (board.is_worker() && address != board.address && cluster->has_quorum() &&
      !std::ranges::contains(cluster->records, own)) {
    co_return refuse(replaced_worker(board), "the worker {} at {} has been replaced", board.name,
                     board.address);
  }
  if (!board.is_card() && board.prefix_of(address).empty())
    co_return refuse({.field = "address"},
                     "{} does not have {}; change the machine's own network settings first",
                     board.name, address);
  co_return explain({.field = "address"}, co_await check_address_free(context, address, {board}));
}

Task<Result<MoveDraft>> draft_move(Context* context, const protocol::MoveCluster* request) {
  Cluster cluster =
      CO_TRY(co_await find_or_lock_cluster(context, request->dry_run, Browse::always));
  if (const auto all = cluster.all(); !all)
    co_return wrap("all boards must answer, or one would be left behind", all.error());
  CO_TRY(include_moved_workers(*context, cluster));
  std::erase_if(cluster.boards, [](const Board& board) { return board.is_removed; });
  const Authorities authorities = CO_TRY(co_await find_authorities(context, &cluster));
  Site site{.virtual_ip = cluster.virtual_ip, .server = context->admin.server};
  MoveDraft draft;
  for (const Board& board : cluster.boards) {
    Change change = CO_TRY(co_await draft_change(context, board));
    const node::Config config = CO_TRY(change.next.config());
    if ((!cluster.has_quorum() || !cluster.has_ready_api_server()) && site.virtual_ip.empty())
      site.virtual_ip = join(config.balancer.virtual_ip, ", ");
    site.profiles.push_back(change.next);
    draft.changes.push_back(std::move(change));
  }
  CO_TRY(relocate(*context, site, authorities, "existing", request->address, request->network));
  draft.destination = {site.server, site.virtual_ip};
  for (std::size_t i = 0; i < draft.changes.size(); ++i) {
    Change& change = draft.changes[i];
    change.next = site.profiles[i];
    change.is_move = true;
    const std::string address = change.next.config()->address();
    CO_TRY(co_await check_move_of(context, &cluster, change.board, address));
    CO_TRY(co_await check_change(context, change));
    draft.destination.boards.push_back({change.board.name, change.board.role, address});
  }
  const Result<> is_free = co_await check_virtual_ip_free(
      context, request->network.virtual_ip.value_or(""), cluster.boards);
  CO_TRY(explain({.field = "virtual-ip"}, is_free));
  co_return draft;
}

Plan plan_of_draft(const Context& context, const MoveDraft& draft) {
  const Destination& to = draft.destination;
  std::vector<Board> boards;
  std::ranges::transform(draft.changes, std::back_inserter(boards), &Change::board);
  Plan plan = plan_move(boards, to.boards, to.server);
  const std::string host = node::parse_endpoint(to.server).value_or(node::EtcdServer()).host;
  if (const std::string notice = console_notice(context, host); !notice.empty())
    plan.notes.emplace_back(trim(notice));
  return plan;
}

void note_unfinished_move(Context& context, protocol::MoveCluster request) {
  request.common = {};
  context.begin_work("move",
                     {"the move is not finished, and some boards may have their new addresses",
                      {},
                      {remedy::ready_to_run(request, "finish the move")}});
}

/// Checks, asks, and restarts the boards. On a card, a job does not return from here.
Task<Result<Cluster>> begin_move(Context* context, const protocol::MoveCluster* request,
                                 Destination* to) {
  context->begin_step("Checking the boards");
  context->console.expect_steps(2);
  MoveDraft draft = CO_TRY(co_await draft_move(context, request));
  CO_TRY(co_await context->confirm(plan_of_draft(*context, draft)));
  *to = draft.destination;
  CO_TRY(context->checkpoint.save("move", json::write_fields(*to)));
  note_unfinished_move(*context, *request);
  context->begin_step("Restarting the boards at their new addresses");
  if (context->checkpoint.is_on_board()) {
    // The page may be on the first board that restarts.
    CO_TRY(use_server(*context, to->server));
    co_await context->console.announce_move(context->admin.host, "");
  }
  co_return co_await start_together(context, std::move(draft.changes));
}

/// The home of a resumed job has the settings that its board has now.
Result<bool> has_own_board_moved(Context& context) {
  const std::vector<Board> changed = boards_of_own_change(context);
  if (changed.empty()) return false;
  TRY(context.log_in());
  return std::ranges::any_of(recorded_boards(context), [&](const auto& board) {
    return board.second == changed.back().host;
  });
}

/// The job's own board was the last to get its change, so all have theirs.
Task<Result<Cluster>> resume_move(Context* context, Destination* to) {
  json::read_fields(context->checkpoint.recall("move"), *to);
  CO_TRY(use_server(*context, to->server));
  std::vector<Board> moved;
  for (const protocol::BoardRecord& each : to->boards) {
    moved.push_back({.host = each.address, .name = each.name, .role = each.role});
    context->board_addresses.push_back(each.address);
  }
  Cluster cluster = CO_TRY(co_await wait_for_members(context, std::move(moved)));
  co_return co_await lock_boards(context, std::move(cluster), Browse::never);
}

/// Each member enters its new address by itself, and the others then connect to it again.
Task<Result<>> wait_for_member_list(Context* context, const Destination* to) {
  constexpr std::chrono::seconds timeout{30};
  std::vector<std::string> hosts;
  std::ranges::transform(to->boards, std::back_inserter(hosts), &protocol::BoardRecord::address);
  const auto has_moved = [&](const Member& member) {
    return member.connected && std::ranges::contains(hosts, member.address);
  };
  for (Wait wait(*context, timeout);;) {
    const Cluster cluster = co_await survey(context, Browse::never, hosts);
    if (cluster.has_quorum() && std::ranges::all_of(cluster.members, has_moved)) break;
    if (CO_TRY(co_await wait.next())) continue;
    context->warn("etcd does not list all of its members at their new addresses yet");
    break;
  }
  co_return Result<>{};
}

}  // namespace

Command move_cluster(Context* context, protocol::MoveCluster request) {
  if (!request.address)
    co_return refuse(
        {.field = "address"},
        "expected the first board's new address, with its prefix, for example 192.168.1.11/24");
  if (request.dry_run) {
    const MoveDraft draft = CO_TRY(co_await draft_move(context, &request));
    co_return dry_run_output(plan_of_draft(*context, draft));
  }
  const bool is_resumed = CO_TRY(has_own_board_moved(*context));
  Destination to;
  auto moving = is_resumed ? resume_move(context, &to) : begin_move(context, &request, &to);
  const Cluster moved = CO_TRY(co_await std::move(moving));
  context->begin_step("Announcing the new addresses");
  const Site site{.virtual_ip = to.virtual_ip, .server = to.server};
  CO_TRY(co_await announce(context, &moved, &site));
  std::vector<NewWorker> workers;
  for (const protocol::BoardRecord& each : to.boards) {
    if (each.role == BoardRole::worker)
      workers.push_back({.planned = {.name = each.name, .address = each.address}});
  }
  CO_TRY(co_await register_workers(context, &moved, std::move(workers)));
  CO_TRY(co_await wait_for_member_list(context, &to));
  warn_unless_recorded(*context, co_await update_consoles(context, updatable_consoles(moved),
                                                          {.server = to.server}));
  co_return Output{std::format("The cluster is ready at {}{}\n", to.server,
                               context->checkpoint.is_on_board()
                                   ? ". Download a new kubeconfig, and make a backup."
                                   : std::format(", and {} names it.", context->admin.server_file)),
                   json::Object{{"server", to.server}}};
}

}  // namespace tripod::operations
