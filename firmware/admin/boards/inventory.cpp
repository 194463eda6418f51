#include "firmware/admin/boards/inventory.h"

#include <algorithm>
#include <set>

#include "firmware/kube/values/cidr.h"
#include "firmware/management/protocol.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/os/listing.h"
#include "platform/pki/authority.h"

namespace tripod::operations {
namespace {

/// Two more polls, a second apart as heartbeats are.
constexpr Duration state_lag_timeout = Milliseconds(1900);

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

BoardRole recorded_role(const Cluster& cluster, const std::string& name) {
  const auto record = std::ranges::find(cluster.records, name, &protocol::BoardRecord::name);
  return record == cluster.records.end() ? BoardRole::member : record->role;
}

/// The settings in NAME/tripod.ini of the context's home.
std::optional<node::Config> recorded_config(const Context& context, const std::string& name) {
  const std::string file = std::format("{}/{}/tripod.ini", context.home(), name);
  const auto text = context.world.storage.read_file(file, ini::file_bytes_max);
  if (!text) return std::nullopt;
  auto config = node::load_config(*text, file, {});
  if (!config || config->name != name) return std::nullopt;
  return std::move(*config);
}

/// What the API servers know of an external etcd. Its members count only if they are boards.
void add_external_view(const Cluster& cluster, bool has_member, protocol::MemberReport& report) {
  const auto server = std::ranges::max_element(cluster.boards, {}, [](const Board& board) {
    const auto& view = board.status.external_etcd;
    return std::tuple(view.has_value(), view && view->has_leader, board.is_ready());
  });
  if (!server->status.external_etcd) return;
  const protocol::MemberReport& view = *server->status.external_etcd;
  if (!has_member) {
    report = view;
    if (!std::ranges::contains(view.records.value_or(std::vector<protocol::BoardRecord>()),
                               BoardRole::etcd, &protocol::BoardRecord::role))
      report.members.clear();
  }
  // Only an API server knows its etcd-prefix. Its records may be a moment older than the leader's.
  const auto is_of_server = [](const auto& record) { return !protocol::votes(record.role); };
  if (!report.records || std::ranges::none_of(*report.records, is_of_server))
    report.records = view.records;
  if (report.virtual_ip.empty()) report.virtual_ip = view.virtual_ip;
}

/// A member that has only begun to join has no record yet.
BoardRole role_of_member(const Cluster& cluster, const Member& member) {
  const BoardRole role = recorded_role(cluster, member.name);
  const auto is_stacked = [](const Board& board) {
    return protocol::votes(board.role) && protocol::has_api_server(board.role);
  };
  const bool is_apart = cluster.is_external() && std::ranges::none_of(cluster.boards, is_stacked);
  return role == BoardRole::member && is_apart ? BoardRole::etcd : role;
}

/// Nothing stops the server of such a board, so it is removed only by a successor that runs.
bool has_successor(const Cluster& cluster, const Board& board) {
  return std::ranges::any_of(cluster.boards, [&](const Board& other) {
    const protocol::BoardRecord record{other.name, other.role, other.address};
    return other.name == board.name && other.address != board.address &&
           std::ranges::contains(cluster.records, record);
  });
}

/// As the board with the newest state knows them.
void add_members(Cluster& cluster) {
  const auto best = std::ranges::max_element(cluster.boards, {}, [](const Board& board) {
    return std::tuple(board.leads(), board.has_leader(), board.status.etcd.has_value(),
                      board.member().applied_index, board.status.initial_cluster.size());
  });
  if (best == cluster.boards.end()) return;
  protocol::MemberReport report = best->member();
  add_external_view(cluster, best->status.etcd.has_value(), report);
  cluster.virtual_ip = report.virtual_ip;
  cluster.members = members_of(report.members);
  if (cluster.members.empty()) cluster.members = parse_members(best->status.initial_cluster);
  cluster.records = report.records.value_or(std::vector<protocol::BoardRecord>());
  for (Member& member : cluster.members) member.role = role_of_member(cluster, member);
  for (Board& board : cluster.boards) {
    if (board.is_worker()) {
      const protocol::BoardRecord own{board.name, board.role, board.address};
      board.is_removed = report.has_leader && report.records.has_value() &&
                         !std::ranges::contains(cluster.records, own);
      continue;
    }
    if (board.role == BoardRole::apiserver) {
      board.is_removed = has_successor(cluster, board);
      continue;
    }
    // One that is about to join is no member yet, either.
    const bool was_member =
        board.status.joins ? !board.status.last_end.empty() : !board.status.initial_cluster.empty();
    // If its server has ended while the member of its name runs elsewhere, it was replaced.
    const auto named = std::ranges::find(cluster.members, board.name, &Member::name);
    const bool has_name =
        named != cluster.members.end() && (board.status.last_end.empty() || !named->connected ||
                                           !board.prefix_of(named->address).empty());
    board.is_removed = report.has_leader && was_member && !board.is_ready() && !has_name &&
                       !std::ranges::contains(cluster.members, board.address, &Member::address);
  }
}

/// A folder of release 0.2.0 has no id, and only its addresses say whose it is.
bool is_other_folder(const Context& context, const std::vector<Board>& boards) {
  if (!context.options.dir || boards.empty() || has_recorded_id(context)) return false;
  const auto recorded = recorded_boards(context);
  return !recorded.empty() && std::ranges::none_of(recorded, [&](const auto& entry) {
    return std::ranges::contains(boards, entry.second, &Board::address);
  });
}

/// `named`: the addresses of the user's flags, kubeconfig and folder.
void set_copies_apart(const Context& context, const Seen& seen,
                      const std::vector<std::string>& named, Cluster& cluster) {
  Expectation expected{.ids = context.expected_ids};
  for (const auto& [host, board] : seen) {
    const std::string shared = board.status.store() ? board.status.store()->virtual_ip : "";
    for (const std::string& address : {host, board.address, shared.substr(0, shared.find('/'))}) {
      if (!address.empty() && std::ranges::contains(named, address))
        expected.runs.insert(board.status.run);
    }
  }
  Identification sorted = identify(std::move(cluster.boards), expected);
  cluster.boards = std::move(sorted.own);
  cluster.copies = std::move(sorted.copies);
  cluster.id = sorted.id;
  cluster.doubt = sorted.doubt;
  if (cluster.doubt == Doubt::none && is_other_folder(context, cluster.boards))
    cluster.doubt = Doubt::other_folder;
}

std::string why_absent(const Cluster& cluster, const Seen& seen, const std::string& address) {
  const auto tried = seen.find(address);
  if (tried != seen.end() && !tried->second.answers()) return tried->second.error;
  if (std::ranges::contains(cluster.copies, address, &Board::host))
    return "a board of another cluster is at its address";
  return std::ranges::contains(cluster.boards, address, &Board::address)
             ? "another board is at its address"
             : "a blank board is at its address";
}

/// The members and workers that have not answered.
void add_absent_boards(Cluster& cluster, const Seen& seen) {
  std::vector<protocol::BoardRecord> expected;
  expected.reserve(cluster.members.size() + cluster.records.size());
  for (const Member& member : cluster.members)
    expected.push_back({member.name, member.role, member.address});
  for (const protocol::BoardRecord& record : cluster.records) {
    if (!protocol::votes(record.role)) expected.push_back(record);
  }
  for (const protocol::BoardRecord& each : expected) {
    // A member that has not started has no name yet.
    const auto is_it = [&](const Board& board) {
      return board.name == each.name || (each.role != BoardRole::worker && !board.is_worker() &&
                                         board.address == each.address);
    };
    if (std::ranges::any_of(cluster.boards, is_it)) continue;
    cluster.boards.push_back(
        {.host = each.address,
         .name = each.name,
         .address = each.address,
         .error = why_absent(cluster, seen, each.address),
         .role = each.role,
         .refuses_caller = seen.contains(each.address) && seen.at(each.address).refuses_caller});
  }
}

/// A machine also finds itself in its inner networks, such as Docker's. Less is better: a network
/// with other boards, then one with the gateway, then that of the earlier interface.
auto network_rank(const Seen& seen, const Board& board) {
  const std::string prefix = board.prefix_of(board.host);
  const auto is_near = [network = kube::parse_cidr(prefix)](const std::string& host) {
    const auto ip = kube::parse_ip(host);
    return network && ip && network->contains(*ip);
  };
  const bool is_alone = std::ranges::none_of(seen, [&](const auto& other) {
    return other.second.answers() && other.second.status.run != board.status.run &&
           is_near(other.first);
  });
  const protocol::NetworkStatus& network = board.status.network;
  return std::tuple(is_alone, !is_near(network.gateway),
                    std::ranges::find(network.addresses, prefix) - network.addresses.begin());
}

Cluster assemble(const Context& context, const Seen& seen, const std::vector<std::string>& named) {
  // A board answers at several addresses. Its own is best; a shared one may move to another board.
  const auto kind = [&](const Board& board) {
    return std::tuple(board.host != board.address,
                      !board.name.empty() && board.host == context.admin.host,
                      board.host.contains(':'));
  };
  std::vector<Board> found;
  for (const auto& [host, board] : seen) {
    const auto is_better = [&](const Board& other) {
      return other.fingerprint == board.fingerprint && other.status.run == board.status.run &&
             kind(other) == kind(board) && network_rank(seen, other) < network_rank(seen, board);
    };
    if (std::ranges::none_of(seen, is_better, &Seen::value_type::second)) found.push_back(board);
  }
  std::ranges::stable_sort(
      found, {}, [&](const Board& board) { return std::pair(kind(board), board.host.size()); });
  Cluster cluster;
  std::set<std::string> identities;
  for (const Board& board : found) {
    if (!board.answers()) cluster.unreachable += std::format("\n  {}: {}", board.host, board.error);
    if (!identities.insert(board.fingerprint + board.status.run).second) continue;
    if (board.owner == Board::Owner::other_cluster) cluster.foreign.push_back(board);
    if (!board.answers()) continue;
    const bool blank = board.owner == Board::Owner::nobody ||
                       (board.name.empty() && board.status.settings_problem.empty());
    (blank ? cluster.spares : cluster.boards).push_back(board);
  }
  set_copies_apart(context, seen, named, cluster);
  for (const Board& board : cluster.copies) {
    cluster.unreachable +=
        std::format("\n  {}: it has the same CAs, but belongs to another cluster", board.host);
  }
  add_members(cluster);
  add_absent_boards(cluster, seen);
  // A board that was replaced may have come back. Its successor is the one that has the name.
  std::ranges::stable_sort(cluster.boards, {}, [&](const Board& board) {
    const bool is_member = std::ranges::contains(cluster.members, board.address, &Member::address);
    return std::tuple(board.name, !board.is_ready(), !is_member);
  });
  return cluster;
}

std::string list_hosts(const std::vector<Board>& boards) {
  std::vector<std::string> hosts;
  for (const Board& board : boards) {
    if (board.answers()) hosts.push_back(board.host);
  }
  return join(hosts, ", ");
}

std::string describe_doubt(const Context& context, const Cluster& cluster) {
  if (cluster.doubt == Doubt::other_id) {
    return std::format(
        "the boards at {} have the CAs of this cluster, but are another cluster: a restored copy "
        "of it, or its original",
        list_hosts(cluster.copies));
  }
  if (cluster.doubt == Doubt::several)
    return std::format("the boards at {} belong to several clusters with the same CAs",
                       list_hosts(cluster.boards));
  if (cluster.doubt == Doubt::other_folder)
    return std::format("{} has the addresses of other boards than those at {}", context.home(),
                       list_hosts(cluster.boards));
  return std::format(
      "no board answers at {}; those at {} have the same CAs, but may be a restored copy or the "
      "original",
      context.board_addresses.empty() ? context.admin.host : join(context.board_addresses, ", "),
      list_hosts(cluster.boards));
}

ErrorDetails remedies_for_doubt(const Context& context, const Cluster& cluster) {
  const Remedy switch_off = remedy::advice("switch the boards of the other cluster off");
  // The console's folder is made anew for each job.
  if (context.checkpoint.is_on_board()) return {.remedies = {switch_off}};
  const std::string file = identity_file(context.home());
  std::string advice = "name the boards of one cluster by --boards";
  if (cluster.doubt == Doubt::other_id) advice = "delete " + file;
  if (cluster.doubt == Doubt::other_folder)
    advice = std::format("run: echo {} > {}", cluster.id.empty() ? "0000000000000000" : cluster.id,
                         file);
  return {.remedies = {remedy::advice(advice).after("if you mean them"), switch_off}};
}

/// From now on the operation is about the boards that were in doubt.
Task<Cluster> accept_doubt(Context* context, Cluster cluster, Browse browse) {
  if (cluster.doubt != Doubt::other_id) co_return cluster;
  context->expected_ids.clear();
  co_return co_await survey(context, browse);
}

/// --yes does not answer this question: a script cannot have meant it.
Task<Result<Cluster>> resolve_doubt(Context* context, Cluster cluster, Browse browse) {
  if (cluster.doubt != Doubt::none) {
    const std::string doubt = describe_doubt(*context, cluster);
    bool accepted = false;
    if (cluster.doubt != Doubt::several && context->console.is_interactive()) {
      context->announce({.action = as_sentence(doubt) + " Are they the cluster that you mean?"});
      accepted = co_await context->console.ask();
    }
    if (!accepted)
      co_return refuse(remedies_for_doubt(*context, cluster), "nothing was changed: {}", doubt);
    cluster = co_await accept_doubt(context, std::move(cluster), browse);
    if (cluster.doubt == Doubt::several)
      co_return refuse(remedies_for_doubt(*context, cluster), "{}",
                       describe_doubt(*context, cluster));
    if (!cluster.id.empty()) context->expected_ids = {cluster.id};
  }
  context->confirmed_id = cluster.id;
  co_return cluster;
}

/// Asks again while a board's state lags or the leader was missed. Fails if no board answers.
Task<Result<Cluster>> settle_survey(Context* context, Cluster cluster, Browse browse) {
  // A board's state is that of its last heartbeat, which may be from before an election ended.
  const auto lags = [](const Board& board) { return !board.is_ready() && board.reaches_leader(); };
  for (Wait wait(*context, state_lag_timeout);;) {
    if (std::ranges::none_of(cluster.boards, lags) && !cluster.missed_leader()) break;
    if (!CO_TRY(co_await wait.next())) break;
    cluster = co_await survey(context, browse);
  }
  if (!cluster.boards.empty() ||
      std::ranges::contains(cluster.spares, Board::Owner::this_cluster, &Board::owner))
    co_return cluster;
  const auto own = pki::describe(context->admin.client_certificate_data);
  if (own && own->not_after < context->world.clock.wall_now()) {
    co_return refuse({.remedies = {remedy::renew_certificates().after("if the clock is right")}},
                     "your certificate expired on {}", to_rfc3339(own->not_after));
  }
  ErrorDetails details{.remedies = {remedy::advice("check the boards' power and cables")}};
  if (!context->checkpoint.is_on_board()) {
    details.remedies.push_back(remedy::advice(std::format(
        "check that {} is a current administrator's kubeconfig", context->admin.server_file)));
    details.remedies.push_back(
        remedy::advice("name other addresses by --boards. Boards started by `tripod run` have no "
                       "management API"));
  }
  co_return explain(
      std::move(details),
      {ErrorCode::unavailable, std::format("no board of this cluster answers on port {}{}",
                                           management::port, cluster.unreachable)});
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

std::vector<Member> members_of(const std::vector<protocol::PeerReport>& peers) {
  std::vector<Member> members;
  members.reserve(peers.size());
  for (const protocol::PeerReport& peer : peers) {
    members.push_back({peer.name.empty() ? peer.id : peer.name, peer.peer_url,
                       host_of_url(peer.peer_url), peer.learner, peer.connected, peer.started});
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
    return explain(
        {.remedies = {remedy::advice("check its power and its cable")}},
        {ErrorCode::unavailable, std::format("{} does not answer: {}", name, board.error)});
  }
  for (const Board& spare : spares) {
    if (spare.owner == Board::Owner::this_cluster && spare.host == name) return spare;
  }
  return fail(ErrorCode::not_found,
              std::format("no board \"{}\"; there are {}", name, join(names, ", ")));
}

Result<Board> Cluster::find_member(const Member& member) const {
  Result<Board> board = find(member.address);
  return board && board->name == member.name ? board : find(member.name);
}

Result<std::vector<Board>> Cluster::all() const {
  std::vector<Board> ordered = boards;
  std::erase_if(ordered, [](const Board& board) { return board.is_removed; });
  for (const Board& board : ordered) TRY(find(board.label()));
  if (ordered.empty()) return refuse("no board of this cluster has settings");
  if (std::ranges::all_of(ordered, &Board::is_worker))
    return fail(ErrorCode::unavailable, "only workers answer, and no member" + unreachable);
  // Those that are down first: restarting them costs no vote.
  std::ranges::stable_sort(ordered, {},
                           [](const Board& each) { return each.is_ready() + each.leads(); });
  return ordered;
}

const Board* Cluster::ready_board(std::string_view except) const {
  const auto rank = [](const Board& board) {
    return std::pair(protocol::serves_api(board.role), board.leads());
  };
  const Board* best = nullptr;
  for (const Board& board : boards) {
    if (!board.is_ready() || !protocol::has_api_server(board.role) || board.is_removed ||
        board.name == except)
      continue;
    if (best == nullptr || rank(board) > rank(*best)) best = &board;
  }
  return best;
}

bool Cluster::has_quorum() const {
  return std::ranges::any_of(boards, [](const Board& board) {
    return (board.is_ready() && protocol::votes(board.role)) || board.reaches_leader();
  });
}

bool Cluster::has_ready_api_server() const {
  return std::ranges::any_of(boards, [](const Board& board) {
    return board.is_ready() && protocol::serves_api(board.role);
  });
}

bool Cluster::is_external() const {
  return std::ranges::any_of(boards, protocol::is_of_external_topology, &Board::role);
}

bool Cluster::missed_leader() const {
  const auto may_lead_unseen = [this](const Member& member) {
    const auto board = std::ranges::find(boards, member.name, &Board::name);
    return !member.learner && member.connected && (board == boards.end() || !board->status.etcd);
  };
  return std::ranges::any_of(boards, &Board::has_leader) &&
         std::ranges::none_of(boards, &Board::leads) &&
         std::ranges::none_of(members, may_lead_unseen);
}

Result<> Cluster::check_spare_vote(std::string_view name, Overrides overrides) const {
  if (const auto board = find(name); board && !protocol::votes(board->role)) return {};
  const auto voters = std::ranges::count(members, false, &Member::learner);
  const auto others = std::ranges::count_if(members, [&](const Member& member) {
    const auto board = find(member.name);
    return !member.learner && member.name != name && member.connected && board && board->is_ready();
  });
  if (overrides.may_lose_quorum() || !has_quorum() || voters <= 1 || 2 * others > voters) return {};
  return refuse({.override_flag = "force"},
                "without {}, {} of {} members would be up, which is no quorum", name, others,
                voters);
}

Result<> Cluster::check_member_remains(std::string_view name, Overrides overrides) const {
  if (is_external()) {
    const auto serves = [](const Board& board) {
      return protocol::serves_api(board.role) && !board.is_removed;
    };
    const auto last = std::ranges::find_if(boards, serves);
    if (overrides.may_lose_last_member() || std::ranges::count_if(boards, serves) != 1 ||
        last->name != name)
      return {};
    return refuse({.override_flag = "force"}, "without {}, no board would serve the API", name);
  }
  const auto is_other_member = [&](const Member& member) {
    return member.role == BoardRole::member && member.name != name;
  };
  if (overrides.may_lose_last_member() || std::ranges::any_of(members, is_other_member) ||
      members.size() < 2 || !std::ranges::contains(members, name, &Member::name))
    return {};
  return refuse({.override_flag = "force"},
                "without {}, only a witness would be left, which serves no API", name);
}

const Board* Cluster::stranded_worker(std::string_view name) const {
  const auto found = std::ranges::find_if(copies, [&](const Board& board) {
    return board.is_worker() && board.name == name && !board.is_ready();
  });
  return found == copies.end() ? nullptr : &*found;
}

Result<Session> Cluster::api(const Context& context, std::string_view except) const {
  const Board* board = ready_board(except);
  if (board == nullptr)
    return explain({.remedies = {remedy::show_status()}},
                   {ErrorCode::unavailable, "no board is ready"});
  return api_of(context, *board);
}

std::map<std::string, std::string> recorded_boards(const Context& context) {
  std::map<std::string, std::string> boards;
  os::Storage& storage = context.world.storage;
  if (context.admin.server_file.empty()) return boards;
  // These are hints. An operation that decides by them has called need_home().
  for (const std::string& name : os::empty_on_error(storage.list(context.home()))) {
    if (const auto config = recorded_config(context, name)) boards[name] = config->address();
  }
  return boards;
}

BoardRole role_of(const Context& context, const Cluster& cluster, const std::string& name) {
  const auto board = std::ranges::find(cluster.boards, name, &Board::name);
  if (board != cluster.boards.end() && board->answers()) return board->role;
  const BoardRole role = recorded_role(cluster, name);
  const auto member = std::ranges::find(cluster.members, name, &Member::name);
  if (role != BoardRole::member) return role;
  if (member != cluster.members.end() && (member->started || member->role == BoardRole::etcd))
    return member->role;
  const auto config = recorded_config(context, name);
  if (config) return config->board_role();
  if (cluster.has_foreign_etcd()) return BoardRole::apiserver;
  return cluster.is_external() ? BoardRole::etcd : BoardRole::member;
}

Task<Cluster> survey(Context* context, Browse browse, std::vector<std::string> known) {
  if (context->options.boards) {
    // `tripod update` also takes the port of the API server.
    for (const std::string& item : *context->options.boards)
      known.push_back(os::parse_address(item).value_or(os::Address{item, 0}).ip);
  } else if (known.empty() && !context->board_addresses.empty()) {
    known = context->board_addresses;
  } else if (known.empty()) {
    known.push_back(context->admin.host);
    for (const auto& [name, address] : recorded_boards(*context)) known.push_back(address);
  }
  const std::vector<std::string> named = known;
  // Boards on loopback are on no link.
  if (context->options.boards || context->admin.host.starts_with("127.")) browse = Browse::never;
  Seen seen;
  while (true) {
    if (browse == Browse::always) {
      const auto hosts = co_await context->services.browse(std::string(management::service_type));
      known.insert(known.end(), hosts.begin(), hosts.end());
    }
    co_await inspect_new(context, known, &seen);
    for (const Board& board : assemble(*context, seen, named).boards)
      known.push_back(board.address);
    co_await inspect_new(context, known, &seen);
    Cluster cluster = assemble(*context, seen, named);
    if (context->expected_ids.empty() && cluster.doubt == Doubt::none && !cluster.id.empty())
      context->expected_ids = {cluster.id};
    if (browse != Browse::if_missing || cluster.all()) co_return cluster;
    browse = Browse::always;
  }
}

Task<Cluster> survey_from(Context* context, Board own, std::vector<std::string> known) {
  Seen seen = {{own.host, own}};
  // The second pass finds the boards that only the others know.
  for (int pass = 0; pass < 2; ++pass) {
    for (const Board& board : assemble(*context, seen, {own.host}).boards)
      known.push_back(board.address);
    co_await inspect_new(context, known, &seen);
    std::erase_if(seen, [&](const auto& each) {
      return each.first != own.host && each.second.status.run == own.status.run;
    });
  }
  co_return assemble(*context, seen, {own.host});
}

Task<Result<Cluster>> survey_without_doubt(Context* context, Browse browse) {
  Cluster cluster = co_await survey(context, browse);
  co_return co_await resolve_doubt(context, std::move(cluster), browse);
}

Task<Result<Cluster>> find_cluster(Context* context, Browse browse) {
  if (context->admin.client_certificate_data.empty()) CO_TRY(context->log_in());
  Cluster cluster = CO_TRY(co_await survey_without_doubt(context, browse));
  co_return co_await settle_survey(context, std::move(cluster), browse);
}

Task<Result<Cluster>> observe_cluster(Context* context) {
  if (context->admin.client_certificate_data.empty()) CO_TRY(context->log_in());
  Cluster cluster = co_await survey(context, Browse::if_missing);
  if (cluster.doubt == Doubt::none) {
    context->confirmed_id = cluster.id;
  } else {
    context->warn(describe_doubt(*context, cluster));
    cluster = co_await accept_doubt(context, std::move(cluster), Browse::if_missing);
  }
  co_return co_await settle_survey(context, std::move(cluster), Browse::if_missing);
}

Task<Result<Session>> open_server(Context* context) {
  CO_TRY(context->log_in_to_api());
  if (context->expected_ids.empty()) co_return context->server();
  const Board board = co_await inspect(context, context->admin.host);
  const std::string& id = board.status.cluster_id;
  if (!id.empty() && !context->expected_ids.contains(id)) {
    CO_TRY(co_await resolve_doubt(context, {.copies = {board}, .doubt = Doubt::other_id},
                                  Browse::never));
  }
  co_return context->server();
}

Task<Result<std::vector<os::Address>>> published_servers(Session session) {
  kube::Client client = session.client();
  const json::Value endpoints =
      CO_TRY(co_await client.get(resources::endpoints, "default", "kubernetes"));
  std::vector<os::Address> servers;
  for (const json::Value& subset : json::items_of(endpoints, "subsets")) {
    for (const json::Value& port : json::items_of(subset, "ports")) {
      const auto number = static_cast<std::uint16_t>(json::get_int(port, "port").value_or(0));
      for (const json::Value& address : json::items_of(subset, "addresses"))
        servers.push_back({text_at(address, "ip"), number});
    }
  }
  co_return servers;
}

Cluster cluster_of(const Context& context, const Seen& seen,
                   const std::vector<std::string>& named) {
  return assemble(context, seen, named);
}

}  // namespace tripod::operations
