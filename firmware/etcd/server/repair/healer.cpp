#include "firmware/etcd/server/repair/healer.h"

#include <format>

#include "firmware/etcd/server/origin/force_new_cluster.h"
#include "platform/base/text.h"

namespace tripod::etcd::repair {
namespace {

constexpr Duration retry_interval = std::chrono::seconds(2);
/// After a power cut the other boards need a while to start, and to elect a leader.
constexpr Duration stuck_after = std::chrono::seconds(15);
/// After the first donor has appeared, the others get this time, so that they can be compared.
constexpr Duration all_donors_timeout = std::chrono::seconds(5);
/// Each survey of members whose states differ makes them read all their rows.
constexpr Duration conflict_retry_interval = std::chrono::seconds(15);
constexpr Duration recheck_backoff_min = std::chrono::seconds(5);
constexpr Duration recheck_backoff_max = std::chrono::minutes(10);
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
  // The start would count this member as a part of a majority, and then ignore the setting.
  if (force_is_pending(world_, options_) &&
      world_.storage.exists(MemberRecord::path_in(options_.data_dir)) &&
      find_damaged_part() == Damage::Part::log)
    co_return fail(ErrorCode::corrupt, options_.data_dir + "/raft.db is damaged");
  if (!marks.has(RepairMark::check_state)) co_return Result<>{};
  part_ = Damage::Part::state;
  damage_ = marks.reason(RepairMark::check_state);
  if (!waiting_since_) report(Damage::Stage::healing, "all of it is being checked", "wait");
  CO_TRY(co_await async::run_on(world_.storage_lane, [this] { return files_.check_state(); }));
  co_return marks.clear(RepairMark::check_state);
}

Result<Damage::Part> Healer::find_damaged_part() {
  passes_checks_ = false;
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
  if (applied.value_or(0) > whole_log_.last.value) return Damage::Part::log;
  passes_checks_ = applied && !files_.marks().has(RepairMark::replace_state);
  return Damage::Part::state;
}

Task<Result<>> Healer::heal(Error damage) {
  damage_ = std::move(damage.message);
  part_ =
      CO_TRY(co_await async::run_on(world_.storage_lane, [this] { return find_damaged_part(); }));
  // The start also checks that the two files fit each other, so only it can clear them.
  const bool was_retried = std::exchange(has_retried_, passes_checks_);
  if (passes_checks_ && !was_retried) {
    report(Damage::Stage::healing, "it is being read again", "wait");
    co_return Result<>{};
  }
  const bool is_log = part_ == Damage::Part::log;
  const std::string replace = "tripod board replace " + options_.name;
  if (repairs_ >= repairs_max)
    co_return give_up("it comes back after each repair", "replace this card, then: " + replace);
  if (!force_is_pending(world_, options_)) CO_TRY(review_force(world_, options_));
  CO_TRY(co_await skip_force_with_quorum(world_, options_, tls_, /*may_vote=*/!is_log));
  if (is_log && force_is_pending(world_, options_)) {
    report(Damage::Stage::healing, "force-new-cluster goes on with what is left of it", "wait");
    ++repairs_;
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
  HistoryReport committed =
      co_await async::run_on(world_.storage_lane, [this] { return files_.read_committed(part_); });
  DonorClient client(world_, options_, tls_,
                     {record_, std::move(committed), is_log ? 0 : whole_log_.base.index.value},
                     differing_);
  if (client.peers().empty()) {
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
  co_return co_await ask_until_healed(&client);
}

Task<Result<>> Healer::ask_until_healed(DonorClient* client) {
  const bool is_log = part_ == Damage::Part::log;
  if (!waiting_since_) {
    waiting_since_ = world_.clock.now();
    report(Damage::Stage::healing,
           is_log ? "the board joins the cluster anew" : "the board fetches another one's copy",
           "wait");
  }
  recheck_backoff_ = std::clamp(2 * recheck_backoff_, recheck_backoff_min, recheck_backoff_max);
  const MonotonicTime recheck_at = world_.clock.now() + recheck_backoff_;
  // The scrub has fetched one before it stopped the member.
  bool is_healed = !is_log && (co_await install_spare()).has_value();
  while (!is_healed) {
    auto survey = co_await client->survey(part_);
    const Duration waited = world_.clock.now() - *waiting_since_;
    Result<bool> healed = survey.transform([](const auto&) { return false; });
    if (!survey || survey->donors.empty()) {
      donors_due_at_.reset();
    } else {
      if (!donors_due_at_) donors_due_at_ = world_.clock.now() + all_donors_timeout;
      if (survey->is_complete || world_.clock.now() >= *donors_due_at_)
        healed = co_await ask_donors(client, &*survey);
    }
    if (!healed && healed.error() == ErrorCode::not_found)
      co_return give_up(healed.error().message, "tripod board replace " + options_.name);
    is_healed = CO_TRY(healed);
    if (is_healed) break;
    if (waited >= stuck_after && !is_disk_at_fault_) report_waiting(*survey);
    CO_TRY(co_await async::sleep_for(
        world_.clock, survey->has_conflict ? conflict_retry_interval : retry_interval));
    if (world_.clock.now() >= recheck_at) co_return Result<>{};
  }
  ++repairs_;
  waiting_since_.reset();
  donors_due_at_.reset();
  recheck_backoff_ = {};
  co_return Result<>{};
}

Task<Result<bool>> Healer::ask_donors(DonorClient* client, DonorClient::Survey* survey) {
  is_disk_at_fault_ = false;
  for (const DonorClient::Peer& donor : survey->donors) {
    const Result<> healed = co_await repair_by(client, donor);
    if (healed) {
      log_.info("repaired", LogField("by", donor.name));
      co_return true;
    }
    if (is_disk_at_fault_) {
      CO_TRY(co_await wait_for_disk(healed.error()));
      co_return false;
    }
    if (healed.error() == ErrorCode::cancelled || healed.error() == ErrorCode::not_found)
      co_return std::unexpected(healed.error());
    survey->refusals.push_back(std::format("{}: {}", donor.name, healed.error().message));
  }
  co_return false;
}

Task<Result<>> Healer::repair_by(DonorClient* client, DonorClient::Peer donor) {
  const bool is_log = part_ == Damage::Part::log;
  Result<> granted;
  // A member that joins anew gives up its state, too, so that is compared first.
  if (!is_log || (!donor.is_confirmed && !files_.marks().has(RepairMark::rejoin)))
    granted = co_await client->fetch_state(donor);
  if (granted && is_log) {
    CO_TRY(mark_rejoin());
    granted = co_await client->rejoin(donor.address);
  }
  is_disk_at_fault_ = client->is_disk_at_fault();
  if (!granted || is_log) co_return granted;
  const Result<> installed = co_await install_spare();
  is_disk_at_fault_ = !installed && installed.error() != ErrorCode::conflict;
  co_return installed;
}

Task<Result<>> Healer::install_spare() {
  return async::run_on(world_.storage_lane,
                       [this] { return files_.install_spare(whole_log_, damage_); });
}

/// Once it is asked, the cluster may remove this member at any time. So the verdict on the log is
/// final from here on, and not before a majority is there.
Result<> Healer::mark_rejoin() {
  const auto own = std::ranges::find(record_.cluster.members, record_.self, &MemberInfo::id);
  TRY(files_.marks().set(RepairMark::rejoin, damage_));
  if (own != record_.cluster.members.end() && own->is_learner) return {};
  return files_.marks().set(RepairMark::regain_vote, damage_);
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

void Healer::report_waiting(const DonorClient::Survey& survey) {
  const bool is_log = part_ == Damage::Part::log;
  std::string remedy = std::format(
      "switch the other boards on. If they have a quorum: tripod board replace {}. If most are "
      "lost or damaged: tripod recover, or tripod restore BACKUP",
      options_.name);
  if (survey.has_conflict) {
    remedy = "find out which of the other boards has wrong data, and switch it off";
    if (is_log) remedy += ". If no quorum is left then: tripod recover";
  }
  report(Damage::Stage::stuck,
         std::format("the board waits for {} ({})",
                     is_log ? "a majority without it" : "one that has a copy",
                     join(survey.refusals, "; ")),
         std::move(remedy));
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
