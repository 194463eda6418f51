#include "firmware/cli/manage/client/inventory.h"

#include <algorithm>
#include <set>

#include "firmware/management/protocol.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"
#include "platform/boards/net/mdns/service_discovery.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"

namespace tripod::cli::manage {
namespace {

constexpr int state_retries_max = 2;  // a second apart, as heartbeats are

using Seen = std::map<std::string, Board>;  // by host

Task<void> inspect_into(Context* context, std::string host, Board* out) {
  *out = co_await inspect(context, std::move(host));
}

Task<void> inspect_new(Context* context, std::vector<std::string> hosts, Seen* seen) {
  async::ChildScope scope(co_await async::current_scope());
  for (const std::string& host : hosts) {
    if (!host.empty() && !seen->contains(host))
      scope.spawn(inspect_into(context, host, &(*seen)[host]));
  }
  co_await scope.join();
}

std::string host_of_url(std::string_view url) {
  return node::parse_endpoint(url).value_or(node::EtcdServer()).host;
}

/// As the board with the newest state knows them.
void add_members(Cluster& cluster) {
  const auto best = std::ranges::max_element(cluster.boards, {}, [](const Board& board) {
    return std::tuple(board.leads(), json::get_bool(board.status, "etcd", "hasLeader"),
                      json::get_int(board.status, "etcd", "appliedIndex"),
                      text_at(board.status, "initialCluster").size());
  });
  if (best == cluster.boards.end()) return;
  cluster.virtual_ip = text_at(best->status, "etcd", "virtualIP");
  for (const json::Value& each : json::items_of(best->status, "etcd", "members")) {
    const std::string url = text_at(each, "peerURL");
    cluster.members.push_back({text_at(each, text_at(each, "name").empty() ? "id" : "name"), url,
                               host_of_url(url), json::get_bool(each, "learner"),
                               json::get_bool(each, "connected"), json::get_bool(each, "started")});
  }
  if (cluster.members.empty())
    cluster.members = parse_members(text_at(best->status, "initialCluster"));
}

Cluster assemble(const Context& context, const Seen& seen) {
  std::vector<Board> found;
  for (const auto& [host, board] : seen) found.push_back(board);
  // A board answers at several addresses. Its own is best; a shared one may move to another board.
  std::ranges::stable_sort(found, {}, [&](const Board& board) {
    return std::tuple(board.host != board.address, board.host == context.admin.host,
                      board.host.contains(':'), board.host.size());
  });
  Cluster cluster;
  std::set<std::string> identities;
  for (const Board& board : found) {
    if (!board.answers()) cluster.unreachable += std::format("\n  {}: {}", board.host, board.error);
    if (!identities.insert(board.fingerprint + text_at(board.status, "run")).second) continue;
    if (board.owner == Board::Owner::other_cluster) cluster.foreign.push_back(board);
    if (!board.answers()) continue;
    const bool blank = board.owner == Board::Owner::nobody ||
                       (board.name.empty() && text_at(board.status, "settingsProblem").empty());
    (blank ? cluster.spares : cluster.boards).push_back(board);
  }
  add_members(cluster);
  for (const Member& member : cluster.members) {
    if (std::ranges::contains(cluster.boards, member.name, &Board::name) ||
        std::ranges::contains(cluster.boards, member.address, &Board::address)) {
      continue;
    }
    const auto tried = seen.find(member.address);
    const bool failed = tried != seen.end() && !tried->second.answers();
    cluster.boards.push_back(
        {.host = member.address,
         .name = member.name,
         .address = member.address,
         .error = failed ? tried->second.error : "a blank board is at its address"});
  }
  std::ranges::stable_sort(cluster.boards, {}, [](const Board& board) {
    return std::pair(board.name, !board.is_ready());
  });
  return cluster;
}

}  // namespace

std::vector<Member> parse_members(std::string_view initial_cluster) {
  std::vector<Member> members;
  for (const std::string& item : ini::split_list(initial_cluster)) {
    const std::string url = item.substr(item.find('=') + 1);
    members.push_back({item.substr(0, item.find('=')), url, host_of_url(url)});
  }
  return members;
}

Result<Board> Cluster::find(std::string_view name) const {
  std::vector<std::string> names;
  for (const Board& board : boards) {
    names.push_back(board.label());
    if (name.empty() || (board.name != name && board.address != name && board.host != name))
      continue;
    if (board.answers()) return board;
    return fail(ErrorCode::unavailable, std::format("{} does not answer: {}", name, board.error));
  }
  for (const Board& spare : spares) {
    if (spare.owner == Board::Owner::this_cluster && spare.host == name) return spare;
  }
  return fail(ErrorCode::not_found,
              std::format("no board \"{}\"; there are {}", name, join(names, ", ")));
}

Result<std::vector<Board>> Cluster::all() const {
  for (const Board& board : boards) TRY(find(board.label()));
  if (boards.empty()) return refuse("no board of this cluster has settings");
  std::vector<Board> ordered = boards;
  // Those that are down first: restarting them costs no vote.
  std::ranges::stable_sort(ordered, {},
                           [](const Board& each) { return each.is_ready() + each.leads(); });
  return ordered;
}

const Board* Cluster::ready_board(std::string_view except) const {
  const Board* best = nullptr;
  for (const Board& board : boards) {
    if (board.is_ready() && board.name != except && (best == nullptr || board.leads()))
      best = &board;
  }
  return best;
}

bool Cluster::has_quorum() const {
  return std::ranges::any_of(boards, [](const Board& board) {
    return board.is_ready() || json::get_bool(board.status, "etcd", "hasLeader");
  });
}

Result<> Cluster::check_spare_vote(const Context& context, std::string_view name) const {
  const auto voters = std::ranges::count(members, false, &Member::learner);
  const auto others = std::ranges::count_if(members, [&](const Member& member) {
    const auto board = find(member.name);
    return !member.learner && member.name != name && member.connected && board && board->is_ready();
  });
  if (context.flags.on("force") || !has_quorum() || voters <= 1 || 2 * others > voters) return {};
  return refuse(
      "without {}, {} of {} members would be up, which is no quorum; --force does it anyway", name,
      others, voters);
}

Result<Session> Cluster::api(const Context& context, std::string_view except) const {
  const Board* board = ready_board(except);
  if (board == nullptr)
    return fail(ErrorCode::unavailable, "no board is ready; see `tripod status`");
  return api_of(context, *board);
}

Result<Session> api_of(const Context& context, const Board& board) {
  return context.session(
      board.host.contains('%') ? board.address : board.host,
      static_cast<std::uint16_t>(json::get_int(board.status, "apiPort").value_or(0)));
}

std::map<std::string, std::string> recorded_boards(const Context& context) {
  std::map<std::string, std::string> boards;
  os::Storage& storage = context.world.storage;
  if (context.admin.server_file.empty()) return boards;
  for (const std::string& name :
       storage.list(context.home()).value_or(std::vector<std::string>())) {
    const std::string file = std::format("{}/{}/tripod.ini", context.home(), name);
    const auto text = storage.read_file(file, ini::file_bytes_max);
    if (!text) continue;
    if (const auto config = node::load_config(*text, file, {}); config && config->name == name)
      boards[name] = config->apiserver.options.advertise_address;
  }
  return boards;
}

Task<Cluster> survey(Context* context, Browse browse, std::vector<std::string> known) {
  if (context->flags.has("boards")) {
    std::ranges::move(ini::split_list(context->flags.get("boards")), std::back_inserter(known));
  } else if (known.empty()) {
    known.push_back(context->admin.host);
    for (const auto& [name, address] : recorded_boards(*context)) known.push_back(address);
  }
  // Boards on loopback are on no link.
  if (context->flags.has("boards") || context->admin.host.starts_with("127."))
    browse = Browse::never;
  Seen seen;
  while (true) {
    if (browse == Browse::always) {
      const auto hosts = co_await boards::browse_service(&context->machine.loop(),
                                                         std::string(management::service_type));
      known.insert(known.end(), hosts.begin(), hosts.end());
    }
    co_await inspect_new(context, known, &seen);
    for (const Board& board : assemble(*context, seen).boards) known.push_back(board.address);
    co_await inspect_new(context, known, &seen);
    Cluster cluster = assemble(*context, seen);
    if (browse != Browse::if_missing || cluster.all()) co_return cluster;
    browse = Browse::always;
  }
}

Task<Result<Cluster>> find_cluster(Context* context, Browse browse) {
  if (context->admin.client_certificate_data.empty()) CO_TRY(context->log_in());
  Cluster cluster = co_await survey(context, browse);
  // A board's state is that of its last heartbeat, which may be from before an election ended.
  const auto lags = [](const Board& board) {
    return !board.is_ready() && json::get_bool(board.status, "etcd", "hasLeader");
  };
  for (int retry = 0; retry < state_retries_max && std::ranges::any_of(cluster.boards, lags);
       ++retry) {
    CO_TRY(co_await context->pause());
    cluster = co_await survey(context, browse);
  }
  if (!cluster.boards.empty() ||
      std::ranges::contains(cluster.spares, Board::Owner::this_cluster, &Board::owner))
    co_return cluster;
  const auto own = pki::describe(context->admin.client_certificate_data);
  if (own && own->not_after < context->world.clock.wall_now()) {
    co_return refuse("your certificate expired on {}; run `tripod certs renew`",
                     to_rfc3339(own->not_after));
  }
  co_return refuse(
      "no board of this cluster answers on port {}. Is {} a current administrator's kubeconfig? "
      "--boards names other addresses. Boards started by `tripod run` have no management API{}",
      management::port, context->admin.server_file, cluster.unreachable);
}

}  // namespace tripod::cli::manage
