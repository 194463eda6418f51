#include "firmware/etcd/server/repair/healer.h"

#include <format>

#include "firmware/etcd/server/origin/bootstrap.h"
#include "firmware/etcd/server/origin/force_new_cluster.h"
#include "platform/base/text.h"

namespace tripod::etcd::repair {
namespace {

constexpr Duration connect_timeout = std::chrono::seconds(10);
constexpr Duration retry_interval = std::chrono::seconds(2);
/// After a power cut the other boards need a while to start, and to elect a leader.
constexpr Duration stuck_after = std::chrono::seconds(15);
constexpr Duration disk_backoff_max = std::chrono::minutes(30);
constexpr int repairs_max = 3;  // of one start

}  // namespace

Healer::Healer(os::World world, const Options& options, PeerTls tls)
    : world_(world),
      options_(options),
      tls_(std::move(tls)),
      log_(world.log, "etcd.repair"),
      files_(world.storage, options) {}

Task<Result<>> Healer::check_marks() {
  RepairMarks& marks = files_.marks();
  if (is_salvaged_) co_return Result<>{};
  CO_TRY(sqlite::check_unlocked(options_.data_dir + "/raft.db", world_.storage.vfs_name()));
  CO_TRY(files_.install_log());
  // With force-new-cluster, the owner says that this state is the one to keep.
  if (marks.has(RepairMark::replace_state))
    CO_TRY(co_await skip_force_with_quorum(world_, options_, tls_));
  if (marks.has(RepairMark::replace_state) && force_is_pending(world_, options_))
    CO_TRY(marks.clear(RepairMark::replace_state));
  for (const RepairMark mark : {RepairMark::rejoin, RepairMark::replace_state})
    if (marks.has(mark)) co_return fail(ErrorCode::corrupt, marks.reason(mark));
  if (const std::string state = options_.data_dir + "/state.db";
      world_.storage.exists(MemberRecord::path_in(options_.data_dir)) &&
      !world_.storage.exists(state))
    co_return fail(ErrorCode::corrupt, state + " is missing");
  if (!marks.has(RepairMark::check_state)) co_return Result<>{};
  part_ = Damage::Part::state;
  damage_ = marks.reason(RepairMark::check_state);
  report(Damage::Stage::healing, "all of it is being checked", "wait");
  CO_TRY(co_await on_disk([this] { return files_.check_state(); }));
  co_return marks.clear(RepairMark::check_state);
}

Result<Damage::Part> Healer::find_damaged_part() {
  Result<std::uint64_t> applied = 0;
  if (world_.storage.exists(options_.data_dir + "/state.db")) applied = files_.check_state();
  // `tripod recover` must not choose a damaged state. The next start checks it again.
  if (applied) std::ignore = files_.marks().clear(RepairMark::check_state);
  if (!applied && applied.error() == ErrorCode::corrupt)
    std::ignore = files_.marks().set(RepairMark::check_state, applied.error().message);
  if (files_.marks().has(RepairMark::rejoin)) return Damage::Part::log;
  auto log = files_.check_log();
  if (!log && log.error() == ErrorCode::corrupt) return Damage::Part::log;
  whole_log_ = TRY(std::move(log));
  // A whole state proves that the log once had its entries.
  return applied.value_or(0) > whole_log_.last.value ? Damage::Part::log : Damage::Part::state;
}

Task<Result<>> Healer::heal(Error damage) {
  damage_ = std::move(damage.message);
  part_ = CO_TRY(co_await on_disk([this] { return find_damaged_part(); }));
  const bool is_log = part_ == Damage::Part::log;
  const std::string replace = "tripod board replace " + options_.name;
  if (++repairs_ > repairs_max)
    co_return give_up("it comes back after each repair", "replace this card, then: " + replace);
  if (!force_is_pending(world_, options_)) CO_TRY(review_force(world_, options_));
  CO_TRY(co_await skip_force_with_quorum(world_, options_, tls_, /*may_vote=*/!is_log));
  if (is_log && force_is_pending(world_, options_)) {
    report(Damage::Stage::healing, "force-new-cluster goes on with what is left of it", "wait");
    CO_TRY(files_.marks().set(RepairMark::rejoin, damage_));  // until the setting has acted
    if (const auto salvaged = files_.salvage_log(); !salvaged)
      co_return give_up(salvaged.error().message,
                        "tripod recover OTHER-BOARD; if none has data: tripod restore BACKUP");
    is_salvaged_ = true;
    co_return Result<>{};
  }
  auto record = files_.identify();
  if (!record) co_return give_up(record.error().message, replace);
  record_ = std::move(*record);
  if (peers().empty()) {
    std::string remedy = "tripod restore BACKUP --dir FOLDER";
    if (is_log) {
      remedy +=
          "; or, to go on without the last writes: tripod recover, which sets "
          "etcd.force-new-cluster";
    }
    co_return give_up("no other member is known that has a copy", remedy);
  }
  if (!options_.healing.enabled) {
    co_return give_up("[node] self-heal is off",
                      "tripod config set node.self-heal=true, or: " + replace);
  }
  co_return co_await ask_until_healed();
}

/// The settings may have newer addresses, and are all there is if the record is damaged, too.
std::vector<std::pair<std::string, os::Address>> Healer::peers() const {
  std::vector<std::pair<std::string, os::Address>> all;
  const auto add = [&](const std::string& name, const std::vector<std::string>& urls) {
    for (const os::Address& address : addresses_of(urls).value_or(std::vector<os::Address>())) {
      if (name != options_.name && !std::ranges::contains(all, std::pair(name, address)))
        all.emplace_back(name, address);
    }
  };
  const std::vector<MemberInfo>& members = record_.cluster.members;
  for (const MemberInfo& member : members)
    if (member.id != record_.self) add(member.name, member.peer_urls);
  for (const PlannedMember& member : plan_cluster(options_).value_or(ClusterPlan()).members) {
    if (members.empty() || std::ranges::contains(members, member.name, &MemberInfo::name))
      add(member.name, member.peer_urls);
  }
  return all;
}

Task<Result<>> Healer::ask_until_healed() {
  const bool is_log = part_ == Damage::Part::log;
  const std::string replace = "tripod board replace " + options_.name;
  if (is_log) {
    const auto own = std::ranges::find(record_.cluster.members, record_.self, &MemberInfo::id);
    CO_TRY(files_.marks().set(RepairMark::rejoin, damage_));
    if (own == record_.cluster.members.end() || !own->is_learner)
      CO_TRY(files_.marks().set(RepairMark::regain_vote, damage_));
  }
  report(Damage::Stage::healing,
         is_log ? "the board joins the cluster anew" : "the board fetches another one's copy",
         "wait");
  const MonotonicTime began = world_.clock.now();
  for (;;) {
    std::vector<std::string> refusals;
    for (const auto& [name, address] : peers()) {
      const Result<> healed = co_await ask(address);
      if (healed) log_.info("repaired", LogField("by", name));
      if (healed || healed.error() == ErrorCode::cancelled) co_return healed;
      if (healed.error() == ErrorCode::not_found && !is_disk_at_fault_)
        co_return give_up(healed.error().message, replace);
      if (is_disk_at_fault_) {
        CO_TRY(co_await wait_for_disk(healed.error()));
        continue;
      }
      refusals.push_back(std::format("{}: {}", name, healed.error().message));
    }
    if (world_.clock.now() - began >= stuck_after && !refusals.empty()) {
      report(Damage::Stage::stuck,
             std::format("the board waits for {} ({})",
                         is_log ? "a majority without it" : "one that has a copy",
                         join(refusals, "; ")),
             "switch the other boards on. If they have a quorum: " + replace +
                 ". If most are lost or damaged: tripod recover, or tripod restore BACKUP");
    }
    CO_TRY(co_await async::sleep_for(world_.clock, retry_interval));
  }
}

/// Each attempt may write the whole state, so they become rare.
Task<Result<>> Healer::wait_for_disk(Error error) {
  const bool is_full = error == ErrorCode::no_space;
  report(Damage::Stage::stuck, "the repair fails: " + error.message,
         (is_full ? "make room; see: tripod disk usage "
                  : "replace this card, then: tripod board replace ") +
             options_.name);
  disk_backoff_ = std::clamp(2 * disk_backoff_, retry_interval, disk_backoff_max);
  co_return co_await async::sleep_for(world_.clock, disk_backoff_);
}

Task<Result<>> Healer::ask(os::Address address) {
  is_disk_at_fault_ = false;
  peer::GuestConnection connection;
  const Result<> opened = co_await async::with_timeout(
      world_.clock, connect_timeout, connection.open(world_, tls_, std::move(address)));
  if (!opened && opened.error() != ErrorCode::cancelled)
    co_return fail(ErrorCode::unavailable, "it does not answer");
  CO_TRY(opened);
  auto repair = part_ == Damage::Part::log ? rejoin(&connection) : fetch_state(&connection);
  co_return co_await std::move(repair);
}

Task<Result<Response>> Healer::call(peer::GuestConnection* connection, Request::Kind kind) {
  const Request request{kind, record_.cluster.cluster, record_.self, record_.history,
                        whole_log_.base.index.value};
  const Result<Bytes> answer = co_await async::with_timeout(
      world_.clock, peer::repair_timeout,
      connection->call(peer::FrameType::repair, to_bytes(request), peer::FrameType::repair));
  if (!answer && answer.error() == ErrorCode::denied)
    co_return fail(ErrorCode::unavailable, "it refuses repairs, as releases before 0.4.0 do");
  Response response = CO_TRY(answer.and_then(parse_response));
  if (response.refusal.empty()) co_return response;
  co_return fail(response.is_removed ? ErrorCode::not_found : ErrorCode::unavailable,
                 response.refusal);
}

Task<Result<>> Healer::fetch_state(peer::GuestConnection* connection) {
  const Response offer = CO_TRY(co_await call(connection, Request::Kind::open_state));
  const raft::LogPosition position{{offer.facts.index}, {offer.facts.term}};
  if (position.index < whole_log_.base.index ||
      (position.index <= whole_log_.hard_state.commit && whole_log_.lacks(position)))
    co_return fail(ErrorCode::conflict, "its state does not fit this member's log");
  auto writer = CO_TRY(co_await on_disk([&] { return files_.receive_state(offer.size_bytes); }));
  for (std::uint64_t left = offer.size_bytes; left > 0;) {
    const Response piece = CO_TRY(co_await call(connection, Request::Kind::read_state));
    if (piece.data.empty() || piece.data.size() > left)
      co_return fail(ErrorCode::invalid, "its snapshot has another size than it said");
    left -= piece.data.size();
    CO_TRY(co_await on_disk(
        [&] { return left > 0 ? writer.append(piece.data) : writer.finish(piece.data); }));
  }
  writer = {};
  co_return co_await on_disk(
      [&] { return files_.install_state(offer.facts, record_.self, damage_); });
}

Task<Result<>> Healer::rejoin(peer::GuestConnection* connection) {
  const Response response = CO_TRY(co_await call(connection, Request::Kind::rejoin));
  const MemberRecord next = CO_TRY(parse_record(response.data));
  const auto own = std::ranges::find(next.cluster.members, next.self, &MemberInfo::id);
  if (own == next.cluster.members.end() || !own->is_learner || next.self == record_.self)
    co_return fail(ErrorCode::conflict, "the members have changed meanwhile");
  Result<> started = files_.start_as_learner(next);
  is_disk_at_fault_ = !started;
  co_return started;
}

void Healer::report(Damage::Stage stage, const std::string& progress, std::string remedy) {
  const std::string detail = std::format("{}; {}", damage_, progress);
  if (std::exchange(reported_, detail) == detail) return;
  log_.error("this member's data are damaged", LogField("what", detail), LogField("do", remedy));
  options_.healing.hooks->report({part_, stage, detail, std::move(remedy)});
}

std::unexpected<Error> Healer::give_up(const std::string& why, const std::string& remedy) {
  report(Damage::Stage::stuck, why, remedy);
  return fail(ErrorCode::corrupt, std::format("{}. To fix it: {}", reported_, remedy));
}

}  // namespace tripod::etcd::repair
