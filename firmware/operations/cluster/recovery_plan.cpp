#include "firmware/operations/cluster/recovery_plan.h"

#include <algorithm>

#include "firmware/protocol/requests/backups.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

using protocol::DataDamage;
using protocol::DataPosition;

enum class Copy : std::uint8_t {
  running,
  damaged_log,  // the board can go on with the part before the damage
  removed,      // from the cluster, with whole data
  damaged_state,
  outvoted_state,  // the board goes on with it only if the owner names it
  stopped,         // for a reason that a recovery does not end
  empty,
  unknown,  // the board answers, but cannot tell
  absent,
};

/// A board that votes or may have voted, and its copy of the cluster's data.
struct Candidate {
  const Board* board = nullptr;
  Copy copy = Copy::absent;
  DataPosition position = {};  // the term is 0 on a running board of release 0.4.0 or older

  bool can_survive() const {
    return copy == Copy::running || copy == Copy::damaged_log || copy == Copy::removed;
  }
};

Candidate candidate_of(const Board& board, const DataPositions& positions) {
  if (!board.answers()) return {&board, Copy::absent};
  const auto found = positions.find(board.host);
  if (found == positions.end()) {
    return {&board,
            board.status.etcd ? Copy::running : Copy::unknown,
            {.index = board.member().applied_index}};
  }
  const DataPosition& position = found->second;
  if (position.damage == DataDamage::state) return {&board, Copy::damaged_state, position};
  if (position.damage == DataDamage::outvoted_state)
    return {&board, Copy::outvoted_state, position};
  if (position.index == 0) return {&board, Copy::empty, position};
  if (board.status.etcd) return {&board, Copy::running, position};
  const bool is_held_back = !board.status.settings_problem.empty() || !board.status.problem.empty();
  // A member that has no peer to ask sets no mark, and ends.
  const bool has_damaged_log = position.damage == DataDamage::log ||
                               board.status.last_exit == protocol::ExitReason::data_lost;
  if (is_held_back) return {&board, Copy::stopped, position};
  if (has_damaged_log) return {&board, Copy::damaged_log, position};
  return {&board, position.is_removed ? Copy::removed : Copy::stopped, position};
}

/// As Raft compares logs.
bool is_behind(const Candidate& one, const Candidate& other) {
  const bool has_terms = one.position.term != 0 && other.position.term != 0;
  if (has_terms && one.position.term != other.position.term)
    return one.position.term < other.position.term;
  return one.position.index < other.position.index;
}

/// Null if none matches. Of equal ones, a running member is best, and a witness worst.
const Candidate* newest_of(const std::vector<Candidate>& all, bool (*matches)(const Candidate&)) {
  const auto rank = [](const Candidate& each) {
    return std::tuple(each.can_survive(), each.copy == Copy::running,
                      each.board->role == BoardRole::member, each.board->status.recovering);
  };
  const Candidate* best = nullptr;
  for (const Candidate& each : all) {
    if (!matches(each)) continue;
    if (best == nullptr || is_behind(*best, each) ||
        (!is_behind(each, *best) && rank(each) > rank(*best)))
      best = &each;
  }
  return best;
}

std::string describe_copy(const Candidate& each) {
  const std::string entry =
      std::format("log entry {}{}", each.position.index,
                  each.position.term == 0 ? "" : std::format(" of term {}", each.position.term));
  switch (each.copy) {
    case Copy::running: return "has all up to " + entry;
    case Copy::damaged_log: return "has all up to " + entry + "; its log is damaged after that";
    case Copy::removed: return "has all up to " + entry + ", when it was removed from the cluster";
    case Copy::damaged_state: return "has a damaged state, from which no cluster can go on";
    case Copy::outvoted_state:
      return "has all up to " + entry + ", but its state has differed from the others'";
    case Copy::stopped: return "has all up to " + entry + ", but its server does not start";
    case Copy::empty: return "has no data";
    case Copy::unknown: return "does not run, and cannot tell what it has";
    case Copy::absent: return "does not answer";
  }
  CHECK(false);
}

/// Each line begins with a line break.
std::string list_copies(const std::vector<Candidate>& all) {
  std::string lines;
  for (const Candidate& each : all)
    lines += std::format("\n  {} {}", each.board->label(), describe_copy(each));
  return lines;
}

Remedy recover_from(const Candidate& survivor) {
  return remedy::recover(survivor.board->label());
}

Remedy start_server(const Board& board) {
  if (!board.status.settings_problem.empty())
    return remedy::edit_settings(board.label()).after("to let its server start");
  return remedy::show_log(board.label()).after("if its server does not start within a minute");
}

/// For a copy that is not chosen as it is.
Remedy remedy_to_use(const Candidate& each) {
  if (each.copy == Copy::absent) return remedy::advice("switch " + each.board->label() + " on");
  if (each.copy == Copy::stopped) return start_server(*each.board);
  return recover_from(each).after(each.copy == Copy::unknown
                                      ? "if only its log is damaged"
                                      : "to go on although a value may be wrong");
}

/// No board can go on as it is. A backup is the last resort.
std::unexpected<Error> refuse_without_survivor(const std::vector<Candidate>& all) {
  ErrorDetails details;
  for (const Candidate& each : all) {
    if (each.copy != Copy::damaged_state && each.copy != Copy::empty)
      details.remedies.push_back(remedy_to_use(each));
  }
  details.remedies.push_back(
      remedy::with_placeholder(protocol::Restore{.source = "FILE"}, "restore a backup")
          .after("if no board has its data any more"));
  return refuse(std::move(details), "no board can go on with its data:{}", list_copies(all));
}

Result<const Candidate*> choose_newest(const std::vector<Candidate>& all) {
  const Candidate* best = newest_of(all, [](const Candidate& each) { return each.can_survive(); });
  if (best == nullptr) return refuse_without_survivor(all);
  for (const Candidate& each : all) {
    const bool is_ahead =
        (each.copy == Copy::stopped || each.copy == Copy::outvoted_state) && is_behind(*best, each);
    if (!is_ahead && each.copy != Copy::unknown) continue;
    return refuse({.field = "SURVIVOR",
                   .remedies = {remedy_to_use(each),
                                recover_from(*best).after("to give up the newer writes")}},
                  "{} {} newer data than {}:{}", each.board->label(), is_ahead ? "has" : "may have",
                  best->board->label(), list_copies(all));
  }
  return best;
}

Result<const Candidate*> choose_named(const std::vector<Candidate>& all, const Cluster& cluster,
                                      const std::string& name) {
  const Board board = TRY(explain({.field = "SURVIVOR"}, cluster.find(name)));
  const auto found =
      std::ranges::find(all, board.host, [](const Candidate& each) { return each.board->host; });
  if (found == all.end())
    return refuse({.field = "SURVIVOR"}, "{} has no etcd member", board.label());
  if (found->can_survive() || found->copy == Copy::unknown || found->copy == Copy::outvoted_state)
    return &*found;
  ErrorDetails details{.field = "SURVIVOR", .remedies = {remedy::recover()}};
  if (found->copy == Copy::stopped) details.remedies = {start_server(board)};
  return refuse(std::move(details), "the etcd member of {} does not run:{}", board.label(),
                list_copies(all));
}

/// While force-new-cluster stays in the survivor's settings, their initial-cluster says whom the
/// recovery has yet to bring back.
std::vector<Member> members_to_restore(const Cluster& cluster, const Candidate& survivor) {
  const protocol::Status& status = survivor.board->status;
  if (status.recovering) return parse_members(status.initial_cluster);
  std::vector<Member> members =
      members_of(status.etcd ? status.etcd->members : survivor.position.members);
  if (members.empty()) members = cluster.members;
  std::erase_if(members, [](const Member& each) { return each.learner && !each.started; });
  return members;
}

/// What `other` has, or may have, that the survivor lacks. Empty if there is nothing.
std::string writes_only_on(const Candidate& other, const Candidate& survivor) {
  const std::string& name = other.board->label();
  if (other.copy == Copy::absent)
    return std::format("any writes that reached only {}, which does not answer", name);
  if (other.copy == Copy::unknown || other.copy == Copy::damaged_state)
    return std::format("any newer writes that {} has", name);
  if (other.copy == Copy::empty)
    return std::format("any newer writes that {} had before it lost its data", name);
  if (is_behind(survivor, other))
    return std::format("the newer writes that {} has, up to log entry {}; {} is behind it", name,
                       other.position.index, survivor.board->label());
  // The survivor's log has a new term since then, so the positions tell nothing.
  if (survivor.board->status.recovering && other.position.term < survivor.position.term)
    return std::format("any writes that only {} had when this recovery began", name);
  if (&other == &survivor && other.position.is_removed)
    return std::format("all writes since {} was removed", name);
  if (other.copy == Copy::damaged_log)
    return std::format("any writes in the damaged end of the log of {}", name);
  return "";
}

}  // namespace

Result<RecoveryPlan> plan_recovery(const Cluster& cluster, const DataPositions& positions,
                                   const std::optional<std::string>& named) {
  CHECK(!cluster.has_quorum());
  if (cluster.has_foreign_etcd())
    return refuse({.remedies = {remedy::advice("follow etcd's own disaster recovery")}},
                  "the external etcd does not run on boards, so tripod cannot recover it");
  std::vector<Candidate> all;
  for (const Board& board : cluster.boards) {
    if (protocol::votes(board.role)) all.push_back(candidate_of(board, positions));
  }
  const Candidate& survivor = *TRY(named ? choose_named(all, cluster, *named) : choose_newest(all));
  const std::string& name = survivor.board->label();
  Plan plan{.action = std::format("{} goes on alone, with the data that it has.{}", name,
                                  list_copies(all))};
  for (const Candidate& other : all) {
    if (std::string text = writes_only_on(other, survivor); !text.empty())
      plan.losses.push_back({.kind = LossKind::writes,
                             .board = other.board->label(),
                             .kept_revision = survivor.position.revision,
                             .text = std::move(text)});
  }
  plan.pauses.push_back({.kind = PauseKind::server,
                         .subject = name,
                         .text = std::format("the server of {}, while it restarts", name)});
  if (cluster.is_external())
    plan.pauses.push_back(
        {.kind = PauseKind::server, .text = "the API servers, which restart to drop their caches"});
  if (survivor.copy == Copy::outvoted_state)
    plan.notes.emplace_back("Some objects may have wrong values. Check them afterwards.");
  if (std::ranges::contains(all, Copy::absent, &Candidate::copy))
    plan.notes.emplace_back(
        "Make sure that the boards which do not answer are dead or switched off, and not just cut "
        "off from it.");
  if (all.size() > 1)
    plan.notes.push_back(std::format(
        "The other boards then join {} anew. Those that answer set their own data aside.", name));
  return RecoveryPlan{*survivor.board, members_to_restore(cluster, survivor), std::move(plan)};
}

}  // namespace tripod::operations
