#include "firmware/admin/changes/changes.h"

#include "firmware/admin/boards/lock.h"
#include "firmware/admin/changes/authorities.h"
#include "firmware/admin/changes/trial_checks.h"
#include "firmware/protocol/requests/boards.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/human_size.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr Duration reboot_allowance = std::chrono::minutes(5);
constexpr Duration rollback_timeout = std::chrono::seconds(30);
/// A board that is ready may have to wait for an election, or for a webhook's endpoints.
constexpr Duration failing_trial_time_max = std::chrono::seconds(30);

struct StartedChange {
  Change change;
  Abilities before;
  std::string id = {};
  std::optional<Error> objection = {};  // why its trial is not confirmed
  std::optional<MonotonicTime> objecting_since = {};
};

/// A change of the board that runs the operation.
struct OwnChange {
  std::string id = {};  // empty once it is kept
  std::string name = {};
  bool on_trial = false;
  bool was_ready = false;
  bool is_alone = false;  // it can pass its trial without reaching another board
  Abilities before = {};
  std::vector<std::string> addresses = {};  // of all that were changed at once; its own last

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("name", self.name);
    visit("onTrial", self.on_trial);
    visit("wasReady", self.was_ready);
    visit("alone", self.is_alone);
    visit("takesWrites", self.before.takes_writes);
    visit("unreadableObjects", self.before.unreadable_objects);
    visit("addresses", self.addresses);
  }
};

OwnChange recall_own_change(const Context& context) {
  OwnChange saved;
  json::read_fields(context.checkpoint.recall("change"), saved);
  return saved;
}

json::Value change_request(const Context& context, const Change& change, bool dry_run) {
  // The board may have renewed a file since.
  Profile next = change.next;
  std::erase_if(next.files, [&](const auto& file) {
    const auto old = change.base.files.find(file.first);
    return old != change.base.files.end() && old->second == file.second;
  });
  return json::Object{{"profile", next.to_json()},
                      {"base", to_hex(sha256(change.base.settings))},
                      {"data", change.data},
                      {"trialSeconds", change.on_trial ? context.timeout.count() : 0},
                      {"dryRun", dry_run}};
}

Task<Result<json::Value>> post_change(Context* context, Board board, json::Value request) {
  auto reply = co_await call(context, board, "POST /v1/change", std::move(request));
  if (reply) co_return reply;
  ErrorDetails details;
  if (reply.error() == ErrorCode::conflict)
    details.remedies = {remedy::advice("try again when that has ended")};
  if (reply.error() == ErrorCode::no_space) details.remedies = {remedy::show_disk(board.label())};
  co_return explain(std::move(details), reply.error());
}

/// Whether the board has answered that it changes nothing.
bool is_refusal(const Error& error) {
  return error == ErrorCode::invalid || error == ErrorCode::conflict ||
         error == ErrorCode::denied || error == ErrorCode::no_space;
}

/// The first write would raise the alarm NOSPACE on all boards.
Result<> check_quota(const Change& change) {
  constexpr std::int64_t quota_bytes_min = 1 << 20;
  const auto before = change.base.config();
  const auto after = change.next.config();
  if (!before || !after) return {};
  const std::int64_t quota = after->etcd.options.quota_backend_bytes;
  const std::int64_t needed = std::max(change.board.member().size_bytes, quota_bytes_min);
  const std::int64_t old_quota = before->etcd.options.quota_backend_bytes;
  const bool is_lowered = quota > 0 && (old_quota <= 0 || quota < old_quota);
  if (!is_lowered || quota > needed) return {};
  return refuse(
      {.field = "etcd.quota-backend-bytes"},
      "{}: etcd.quota-backend-bytes={} would refuse all writes; expected a number of bytes above "
      "{} ({})",
      change.board.label(), quota, needed, human_size(needed));
}

std::vector<Remedy> erase_and_add(const Board& board, BoardRole role) {
  return {remedy::reset_board(board.label()).after("to change that"),
          remedy::ready_to_run(protocol::AddBoard{.role = role}, "add it again").after("then")};
}

/// A worker must get no keys but its own, whatever settings it has shown.
Result<> check_same_role(const Change& change) {
  const Board& board = change.board;
  const auto after = change.next.config();
  if (!after && board.is_worker()) return wrap(board.label(), after.error());
  if (!after) return {};  // the board refuses it, and names the line
  // A member that became a witness would leave its pods, its Node and its volumes behind.
  const auto before = change.base.config();
  if (board.is_worker() != after->is_worker() ||
      (before && before->witness != after->witness && change.data == "keep")) {
    return refuse({.remedies = erase_and_add(board, after->board_role())},
                  "{} is {}, and these are the settings of {}", board.label(),
                  describe_role(board.role), describe_role(after->board_role()));
  }
  const bool keeps_address = board.address.empty() || after->address() == board.address;
  if (!board.is_worker() || (after->name == board.name && (keeps_address || change.is_move)))
    return {};
  return refuse({.remedies = erase_and_add(board, BoardRole::worker)},
                "{}: a worker keeps the name and the address of its certificate, {}", board.label(),
                board.address);
}

/// Confirms the trial, or ends it if the board has lost an ability. True: it is kept.
Task<bool> judge_trial(Context* context, Board board, StartedChange* started) {
  const Result<> able = co_await check_abilities(context, board, started->before);
  if (able) {
    started->objection.reset();
    co_return (co_await call(context, board, "POST /v1/confirm", json::Object{{"id", started->id}},
                             status_timeout))
        .has_value();
  }
  const bool may_pass = able.error() == ErrorCode::unavailable;
  if (may_pass && !board.is_ready()) co_return false;  // the board knows the reason better
  const MonotonicTime now = context->world.clock.now();
  const MonotonicTime since = started->objecting_since.value_or(now);
  started->objecting_since = since;
  started->objection = able.error();
  // Release 0.2.0 lacks the route, and rolls back when the trial's time is up.
  if (!may_pass || now - since > failing_trial_time_max) {
    std::ignore = co_await call(context, board, "POST /v1/rollback",
                                json::Object{{"why", able.error().message}}, status_timeout);
  }
  co_return false;
}

std::string address_after(const Change& change) {
  const auto config = change.next.config();
  return config ? config->address() : change.board.address;
}

/// Saves what finish_own_change() needs.
Task<Result<>> prepare_own_change(Context* context, StartedChange* own,
                                  const std::vector<StartedChange>* all) {
  own->id = std::format("{:08x}", context->world.entropy.next() >> 32);
  OwnChange saved{
      .id = own->id,
      .name = own->change.board.name,
      .on_trial = own->change.on_trial,
      .was_ready = own->change.board.is_ready(),
      .is_alone = !own->change.board.is_ready() || (!own->change.board.status.external_etcd &&
                                                    own->change.board.member().members.size() <= 1),
      .before = own->before};
  for (const StartedChange& each : *all) saved.addresses.push_back(address_after(each.change));
  if (own->change.board.address != saved.addresses.back())
    co_await context->console.announce_move(
        context->admin.host, console_authority(own->change.next, context->admin.host));
  co_return context->checkpoint.save("change", json::write_fields(saved));
}

std::string work_key(const Board& board) {
  return "change " + board.label();
}

/// Ends the trial of the change with this id, and waits until the board has its old settings.
Task<Result<>> roll_back(Context* context, std::vector<std::string> hosts, std::string id) {
  for (Wait wait(*context, rollback_timeout);;) {
    for (const std::string& host : hosts) {
      const Board now = co_await inspect(context, host);
      if (now.owner != Board::Owner::this_cluster || !now.answers()) continue;
      if (now.status.change == ChangePhase::none) {
        const bool is_kept =
            now.status.last_change.id == id && now.status.last_change.failure.empty();
        context->progress(now.label() +
                          (is_kept ? " has kept the new settings" : " has its old settings"));
        co_return Result<>{};
      }
      if (now.status.change != ChangePhase::trial) continue;
      std::ignore =
          co_await call(context, now, "POST /v1/rollback",
                        json::Object{{"why", "its command was interrupted"}}, status_timeout);
    }
    CO_TRY(co_await wait.or_fail(refuse("it has not ended the trial yet")));
  }
}

PendingWork pending_change(Context* context, const StartedChange& started) {
  const Board& board = started.change.board;
  if (!started.change.on_trial)
    return {board.label() + " may go on applying its new settings, because they have no trial"};
  std::vector<std::string> hosts = {board.host};
  if (address_after(started.change) != board.address)
    hosts.push_back(address_after(started.change));
  return {board.label() + " goes back to its old settings by itself, when the trial's time is up",
          [context, hosts, id = started.id] { return roll_back(context, hosts, id); }};
}

/// A trial is confirmed only at the board's new address: that is what proves it reachable.
Task<Result<Board>> await_change(Context* context, StartedChange started) {
  const Board& before = started.change.board;
  const std::string address = address_after(started.change);
  const std::string host = address == before.address ? before.host : address;
  Wait wait(*context, context->timeout + (started.change.on_trial ? reboot_allowance : Duration()));
  while (CO_TRY(co_await wait.next())) {
    Board now = co_await inspect(context, host);
    if (now.owner == Board::Owner::this_cluster && now.status.change == ChangePhase::trial &&
        co_await judge_trial(context, now, &started)) {
      context->end_work(work_key(before));
      co_return now;
    }
    if (!now.answers() && host != before.host) now = co_await inspect(context, before.host);
    if (now.owner != Board::Owner::this_cluster || now.status.last_change.id != started.id ||
        now.status.change != ChangePhase::none) {
      continue;
    }
    context->end_work(work_key(before));
    if (now.status.last_change.failure.empty()) co_return now;
    // The next command should find the board as it was.
    if (started.change.on_trial && before.is_ready())
      std::ignore = co_await wait_ready(context, now);
    if (started.objection)
      co_return refuse(details_of(*started.objection), "{}: rolled back: {}", now.label(),
                       started.objection->message);
    co_return refuse({.remedies = {remedy::show_log(now.label())}}, "{}: {}", now.label(),
                     now.status.last_change.failure);
  }
  co_return refuse({.remedies = {remedy::advice(
                        "check its power and its cable, and run this again when it is back")}},
                   "{} has not come back at {}", before.label(), host);
}

}  // namespace

Task<Result<Change>> draft_change(Context* context, Board board) {
  const Profile profile = CO_TRY(co_await fetch_profile(context, board));
  co_return Change{.board = std::move(board), .base = profile, .next = profile};
}

Task<Result<ChangeEffect>> predict_change(Context* context, Change change) {
  CO_TRY(check_same_role(change));
  CO_TRY(check_quota(change));
  const json::Value reply =
      CO_TRY(co_await post_change(context, change.board, change_request(*context, change, true)));
  co_return ChangeEffect{.is_needed = change.base.settings != change.next.settings ||
                                      !json::items_of(reply, "changed").empty(),
                         .reboots = json::get_bool(reply, "reboot")};
}

Task<Result<bool>> check_change(Context* context, Change change) {
  const ChangeEffect effect = CO_TRY(co_await predict_change(context, std::move(change)));
  co_return effect.is_needed;
}

Task<Result<std::vector<Board>>> apply_changes(Context* context, std::vector<Change> changes) {
  for (const Change& change : changes) CO_TRY(check_same_role(change));
  if (!changes.empty()) CO_TRY(co_await renew_lock(context));
  const auto is_own = [&](const Change& change) {
    return context->checkpoint.is_own_run(change.board.status.run);
  };
  if (const auto own = std::ranges::find_if(changes, is_own); own != changes.end())
    std::rotate(own, own + 1, changes.end());
  std::vector<StartedChange> started;
  for (Change& change : changes) {
    const Abilities before = co_await measure_abilities(context, &change);
    started.push_back({std::move(change), before});
  }
  for (StartedChange& each : started) {
    json::Value request = change_request(*context, each.change, false);
    if (is_own(each.change)) {
      CO_TRY(co_await prepare_own_change(context, &each, &started));
      json::set(request, {"id"}, json::Value(each.id));
    }
    CO_TRY(context->checkpoint.note_restart_of(each.change.board.status.run));
    const std::string key = work_key(each.change.board);
    context->begin_work(key, pending_change(context, each));
    const auto posted = co_await post_change(context, each.change.board, std::move(request));
    if (!posted && is_refusal(posted.error())) context->end_work(key);
    const json::Value reply = CO_TRY(posted);
    context->progress(
        std::format("{}: {} with the new settings", each.change.board.label(),
                    json::get_bool(reply, "reboot") ? "rebooting" : "starting the server"));
    each.id = text_at(reply, "id");
    context->begin_work(key, pending_change(context, each));
    if (!json::get_bool(reply, "reboot")) CO_TRY(context->checkpoint.note_no_restart());
  }
  std::vector<Board> boards;
  for (StartedChange& each : started) {
    Board board = CO_TRY(co_await await_change(context, std::move(each)));
    boards.push_back(std::move(board));
  }
  co_return boards;
}

std::vector<Board> boards_of_own_change(const Context& context) {
  std::vector<Board> boards;
  const OwnChange saved = recall_own_change(context);
  boards.reserve(saved.addresses.size());
  for (const std::string& address : saved.addresses) boards.push_back({.host = address});
  return boards;
}

Task<Result<>> finish_own_change(Context* context, std::string address) {
  OwnChange saved = recall_own_change(*context);
  if (saved.id.empty()) co_return Result<>{};
  Board own{.host = address, .name = saved.name, .address = address};
  own = CO_TRY(co_await wait_until(context, own, "answers", &Board::answers));
  if (own.status.change == ChangePhase::trial && saved.is_alone) {
    // The board always reaches itself, so only the answer shows that its network works.
    const Result<> kept =
        co_await context->confirm({own.name + " runs with the new settings. Keep them?"});
    if (!kept) {
      std::ignore = co_await call(context, own, "POST /v1/rollback",
                                  json::Object{{"why", "nobody has confirmed it"}});
    }
  }
  CO_TRY(co_await await_change(
      context, {{.board = own, .on_trial = saved.on_trial}, saved.before, saved.id}));
  if (saved.was_ready) CO_TRY(co_await wait_ready(context, own));
  saved.id.clear();
  co_return context->checkpoint.save("change", json::write_fields(saved));
}

}  // namespace tripod::operations
