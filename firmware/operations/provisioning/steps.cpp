#include "firmware/operations/provisioning/steps.h"

#include <algorithm>

#include "firmware/management/changes/validation.h"
#include "firmware/management/identity.h"
#include "firmware/management/protocol.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/protocol/requests/setup.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"

namespace tripod::operations {
namespace {

constexpr Duration rejoin_timeout = std::chrono::seconds(30);

std::unexpected<Error> refuse_shortage(const SpareChoice& choice, const Cluster& cluster,
                                       std::ptrdiff_t needed, std::ptrdiff_t cards,
                                       std::ptrdiff_t blank) {
  ErrorDetails details{.remedies = {remedy::advice("start blank boards; a new card takes a minute"),
                                    remedy::discover()}};
  std::ranges::copy(choice.remedies, std::back_inserter(details.remedies));
  if (!cluster.foreign.empty())
    details.remedies.push_back(remedy::ready_to_run(protocol::Install{.unclaimed = true},
                                                    "make it blank there, and restart its service")
                                   .after("if a machine with the package has kept its owner"));
  if (blank >= needed) details.field = "address";
  return refuse(std::move(details),
                "{} blank card(s) needed, {} found. A machine with the package counts only if its "
                "own network settings give it the board's address",
                needed, cards);
}

}  // namespace

std::string describe(const Board& board) {
  if (!board.name.empty()) return std::format("{} at {}", board.name, board.host);
  return std::format("the blank {} at {} ({})", board.is_card() ? board.status.model : "machine",
                     board.host,
                     board.owner == Board::Owner::nobody ? "fingerprint " + board.fingerprint
                     : board.has_node_certificate        ? "claimed as a worker"
                                                         : "claimed");
}

Result<std::vector<Board>> chosen_spares(const SpareChoice& choice, const Cluster& cluster) {
  if (!choice.with) return cluster.spares;
  std::vector<Board> chosen;
  for (const std::string& name : *choice.with) {
    const auto found = std::ranges::find_if(cluster.spares, [&](const Board& spare) {
      return spare.host == name || spare.fingerprint == lower(name);
    });
    // A command that is run again may have made it a board of the cluster.
    const auto is_taken = [&](const Board& board) {
      return board.answers() && (board.host == name || board.fingerprint == lower(name));
    };
    if (found == cluster.spares.end() && std::ranges::any_of(cluster.boards, is_taken)) continue;
    if (found == cluster.spares.end()) {
      ErrorDetails details{.field = "with", .remedies = {remedy::discover()}};
      std::ranges::copy(choice.remedies, std::back_inserter(details.remedies));
      return refuse(std::move(details), "no blank board has the address or fingerprint {}", name);
    }
    if (std::ranges::contains(chosen, found->host, &Board::host))
      return refuse({.field = "with"}, "the board at {} is named twice", found->host);
    chosen.push_back(*found);
  }
  return chosen;
}

Result<std::vector<Board>> assign_boards(const SpareChoice& choice, const Cluster& cluster,
                                         const std::vector<Member>& wanted) {
  std::vector<Board> spares = TRY(chosen_spares(choice, cluster));
  // What a blank board says of itself proves nothing, so it must not decide among several.
  const auto needed =
      std::ranges::count_if(wanted, [&](const Member& each) { return !cluster.find(each.name); });
  if (needed > 0 && needed < std::ssize(spares))
    return refuse({.field = "with", .remedies = {remedy::discover()}},
                  "{} blank board(s) needed, {} found; choose among them", needed, spares.size());
  std::vector<Board> boards(wanted.size());
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    const auto there = std::ranges::find_if(
        spares, [&](const Board& spare) { return !spare.prefix_of(wanted[i].address).empty(); });
    if (auto own = cluster.find_member(wanted[i])) {
      boards[i] = std::move(*own);
    } else if (there != spares.end()) {
      boards[i] = std::move(*there);
      spares.erase(there);
    }
  }
  const auto unassigned = std::ssize(spares);
  if (!choice.with) std::erase_if(spares, std::not_fn(&Board::is_card));
  const auto missing = std::ranges::count(boards, false, &Board::answers);
  if (missing > std::ssize(spares) ||
      (missing > 0 && !std::ranges::all_of(spares, &Board::is_card))) {
    return refuse_shortage(choice, cluster, missing, std::ranges::count_if(spares, &Board::is_card),
                           unassigned);
  }
  if (missing < std::ssize(spares) && choice.with)
    return refuse(
        {.field = "with"},
        "more boards are named than are missing; switch off a board that is to be replaced");
  auto next = spares.begin();
  for (Board& board : boards) {
    if (!board.answers()) board = *next++;
  }
  // A worker may only pretend to be blank.
  for (std::size_t i = 0; i < wanted.size() && !choice.with; ++i) {
    if (boards[i].has_node_certificate && boards[i].name.empty() &&
        wanted[i].role != BoardRole::worker) {
      return refuse({.field = "with"},
                    "{} would get the cluster's keys as {}; if you mean that, name it explicitly",
                    describe(boards[i]), wanted[i].name);
    }
  }
  return boards;
}

Result<> check_host_address(const Context& context, std::string_view address,
                            const std::vector<Board>& boards) {
  const auto ip = boards::parse_ip(address.substr(0, address.find('/')));
  if (!ip || ip->v6) return {};
  std::uint32_t number = 0;
  for (std::size_t i = 0; i < 4; ++i) number = number << 8U | ip->octets[i];
  const auto is_at_an_end = [&](const std::string& text) {
    const auto network = boards::parse_prefix(text);
    if (!network || network->bits > 30 || !boards::holds(*network, *ip)) return false;
    const std::uint32_t host_mask = UINT32_MAX >> network->bits;
    return (number & host_mask) == 0 || (number & host_mask) == host_mask;
  };
  const auto reserves_it = [&](const Board& board) {
    return std::ranges::any_of(board.status.network.addresses, is_at_an_end);
  };
  if (std::ranges::none_of(boards, reserves_it)) return {};
  return context.doubt(
      refuse({.field = "address"}, "{} stands for the whole network; choose another", address));
}

Task<Result<>> check_address_free(Context* context, std::string address,
                                  std::vector<Board> boards) {
  CO_TRY(check_host_address(*context, address, boards));
  for (const Board& board : boards) {
    if (!board.prefix_of(address).empty()) co_return Result<>{};
  }
  const auto reached = co_await async::with_timeout(
      context->world.clock, std::chrono::seconds(1),
      async::connect(context->world.network, {address, management::port}));
  if (!reached && reached.error() != ErrorCode::refused) co_return Result<>{};
  co_return refuse({.field = "address"},
                   "another machine has the address {}; expected one that is free", address);
}

Task<Result<>> check_virtual_ip_free(Context* context, std::string addresses,
                                     std::vector<Board> boards) {
  for (const std::string& shared : ini::split_list(addresses)) {
    const std::string address = shared.substr(0, shared.find('/'));
    const Result<> free = co_await check_address_free(context, address, boards);
    if (free) continue;
    // One of the boards may have taken it since its status was read.
    const Board holder = co_await inspect(context, address);
    const auto is_holder = [&](const Board& board) {
      return board.status.run == holder.status.run;
    };
    if (!holder.answers() || std::ranges::none_of(boards, is_holder))
      co_return explain({.field = "virtual-ip"}, free);
  }
  co_return Result<>{};
}

Result<> assign_all(const Context& context, Profile& profile, const TextList& settings) {
  const auto config = profile.config();
  const BoardRole role = config ? config->board_role() : BoardRole::member;
  for (const std::string& setting : settings) {
    if (is_for_role(role, setting))
      TRY(explain({.field = lower(setting.substr(0, setting.find('=')))},
                  assign(context, profile, setting)));
  }
  return {};
}

void warn_of_card_settings(const Context& context, const Board& board, BytesView before,
                           BytesView after) {
  if (board.is_card()) return;
  const Profile next{.settings = Bytes(after)};
  const std::vector<std::string> present = management::changed_names("", next);
  std::vector<std::string> names = management::changed_names(before, next);
  std::erase_if(names, [&](const std::string& name) {
    return !name.starts_with("board.") || name == "board.memory-max" ||
           !std::ranges::contains(present, name);
  });
  if (names.empty()) return;
  context.warn(std::format("{} is not a card, and ignores {}. Configure its own system instead",
                           board.label(), join(names, ", ")));
}

namespace {

/// `adopt` writes these keys unasked, so they must not keep out a spare card of an older release.
Result<> drop_unknown_lease_keys(Context& context, const Board& board, Profile& profile) {
  if (board.status.has(protocol::Capability::lease_settings)) return {};
  const auto entries = TRY(ini::parse(profile.settings, profile.settings_file));
  for (const ini::Entry& entry : entries) {
    const std::string name = entry.section + "." + entry.key;
    if (name != "board.fallback-ntp-servers" && name != "board.search-domains" &&
        name != "board.mtu")
      continue;
    TRY(profile.set(name, std::nullopt));
    context.warn(
        std::format("the release on {} does not know {}; set it after an update", board.host, name),
        {.remedies = {remedy::update()}});
  }
  return {};
}

/// The settings of `profile` without the keys that `assignments` give a value.
Result<Bytes> without_assigned(const Profile& profile, const TextList& assignments) {
  Profile rest{.settings = profile.settings};
  for (const std::string_view assignment : assignments) {
    if (const std::size_t equals = assignment.find('='); equals != std::string_view::npos)
      TRY(rest.set(assignment.substr(0, equals), std::nullopt));
  }
  return std::move(rest.settings);
}

}  // namespace

Task<Result<Change>> prepare_board(Context* context, Board board, Profile profile, std::string data,
                                   TextList settings) {
  CO_TRY(drop_unknown_lease_keys(*context, board, profile));
  CO_TRY(assign_all(*context, profile, settings));
  // An assignment also counts if the profile has inherited the same value from another board.
  const Bytes generated = CO_TRY(without_assigned(profile, settings));
  const node::Config config = CO_TRY(profile.config());
  if (board.owner == Board::Owner::nobody) {
    const auto identity = management::identity_in(profile);
    if (!identity) co_return refuse("{} has no certificate for its API server", config.name);
    json::Value claim = identity->to_json();
    json::set(claim, {"time"}, json::Value(to_rfc3339_micro(context->world.clock.wall_now())));
    CO_TRY(co_await call(context, board, "POST /v1/claim", std::move(claim)));
    context->progress(std::format("{}: claimed {}", config.name, board.host));
    board.has_node_certificate = config.is_worker();
  }
  if (board.name.empty()) board.role = config.board_role();
  board.name = config.name;
  warn_of_card_settings(*context, board, generated, profile.settings);
  Change change = CO_TRY(co_await draft_change(context, std::move(board)));
  CO_TRY(fit_to(profile, change.next));
  change.next = std::move(profile);
  change.data = std::move(data);
  const auto checked = co_await check_change(context, change);
  if (!checked) co_return explain_refusal(*context, change, checked.error());
  co_return change;
}

Task<Result<>> recheck_spare_vote(Context* context, Board board, Overrides overrides) {
  if (context->options.yes || !board.is_ready()) co_return Result<>{};
  const Cluster now = co_await survey(context, Browse::never, {board.host});
  co_return now.check_spare_vote(board.name, overrides);
}

Plan plan_roll_out(const Cluster& cluster, const std::vector<Change>& changes) {
  Plan plan;
  std::vector<std::string> needed;
  const auto servers = std::ranges::count_if(cluster.boards, [](const Board& board) {
    return board.is_ready() && protocol::serves_api(board.role);
  });
  for (const Change& change : changes) {
    const Board& board = change.board;
    const std::string& name = board.label();
    plan.pauses.push_back(change.reboots ? Pause{PauseKind::board, name, false,
                                                 name + " and its pods, while it reboots"}
                                         : Pause{PauseKind::server, name, false,
                                                 "the server of " + name + ", while it restarts"});
    const bool is_last_server =
        servers == 1 && board.is_ready() && protocol::serves_api(board.role);
    if (is_last_server || !cluster.check_spare_vote(board.name, {}))
      needed.push_back(board.label());
  }
  if (!needed.empty())
    plan.pauses.push_back(
        {.kind = PauseKind::api,
         .text = "the Kubernetes API, during the restart of " + join(needed, ", ")});
  return plan;
}

Task<Result<std::vector<std::string>>> roll_out(Context* context, std::vector<Change> changes,
                                                protocol::ChangeOptions options) {
  std::vector<Change> needed;
  for (Change& change : changes) {
    if (CO_TRY(co_await check_change(context, change))) needed.push_back(std::move(change));
  }
  std::vector<std::string> names;
  json::read_fields(context->checkpoint.recall("rolledOut"), names);
  for (const Change& change : needed) std::erase(names, change.board.label());
  if (!options.dry_run) context->console.expect_steps(needed.size());
  for (const Change& change : needed) {
    if (options.dry_run) {
      names.push_back(change.board.label());
      continue;
    }
    context->begin_step("Applying the change to " + change.board.label());
    // The board before this one may need a moment to be counted again.
    for (Wait wait(*context, rejoin_timeout);;) {
      const Cluster cluster = co_await survey(context, Browse::if_missing, {change.board.host});
      const Result<> spare = cluster.check_spare_vote(change.board.name, options.overrides);
      if (spare) break;
      if (names.empty()) CO_TRY(spare);
      CO_TRY(co_await wait.or_fail(std::unexpected(spare.error())));
    }
    json::Array begun(names.begin(), names.end());
    begun.emplace_back(change.board.label());
    CO_TRY(context->checkpoint.save("rolledOut", std::move(begun)));
    const Board board = CO_TRY(co_await apply_changes(context, {change})).front();
    if (!change.on_trial && change.board.is_ready()) CO_TRY(co_await wait_ready(context, board));
    names.push_back(board.label());
    context->begin_work("rollout", {"these boards have the change already: " + join(names, ", ")});
  }
  context->end_work("rollout");
  co_return names;
}

Task<Result<Cluster>> start_together(Context* context, std::vector<Change> changes) {
  for (const Change& change : changes) CO_TRY(record_board(*context, change.next));
  std::vector<Board> boards = CO_TRY(co_await apply_changes(context, std::move(changes)));
  co_return co_await wait_for_members(context, std::move(boards));
}

Task<Result<Cluster>> wait_for_members(Context* context, std::vector<Board> boards) {
  std::vector<std::string> hosts;
  std::set<std::string> ids;
  for (const Board& board : boards) {
    if (board.is_worker()) continue;
    const Board ready = CO_TRY(co_await wait_ready(context, board));
    hosts.push_back(ready.host);
    if (!ready.status.cluster_id.empty()) ids.insert(ready.status.cluster_id);
  }
  // These boards are the cluster now, whatever the folder has said.
  if (!ids.empty()) {
    context->expected_ids = ids;
    context->confirmed_id.clear();
    CO_TRY(record_cluster(*context, ids));
  }
  co_return co_await survey(context, Browse::never, hosts);
}

}  // namespace tripod::operations
