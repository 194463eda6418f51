#include "firmware/alerts/aliases.h"

#include "firmware/health/remedies.h"

namespace tripod::alerts {
namespace {

using health::BoardFacts;
using health::CheckId;
using health::ClusterFacts;
using health::Problem;
using health::Problems;

bool is_voter(const BoardFacts& board) {
  return protocol::votes(board.role) && !board.is_removed;
}

bool is_of(const AlertRecord& alert, CheckId id) {
  return alert.alert == health::check_of(id).name;
}

const Problem* find_problem(const Problems& problems, CheckId id, std::string_view board) {
  const auto found = std::ranges::find_if(
      problems, [&](const Problem& each) { return each.id == id && each.subject.name == board; });
  return found == problems.end() ? nullptr : &*found;
}

/// In the view of the leader, or else of any other member.
bool is_out_of_etcd(const ClusterFacts& facts, const BoardFacts& board) {
  if (board.leads()) return false;
  const protocol::MemberReport* view = nullptr;
  for (const BoardFacts& other : facts.boards) {
    if (&other == &board || !is_voter(other) || !other.status.etcd) continue;
    if (view == nullptr || other.leads()) view = &*other.status.etcd;
  }
  if (view == nullptr) {
    return board.answers() && !board.is_ready() && !board.status.etcd &&
           std::ranges::count_if(facts.boards, is_voter) > 1;
  }
  const auto peer = std::ranges::find(view->members, board.name, &protocol::PeerReport::name);
  return peer != view->members.end() && !peer->connected;
}

/// BoardGone stood for every member without a connection, whatever the cause.
void add_board_gone(const ClusterFacts& facts, const BoardFacts& board, Problems& aliases) {
  if (!is_out_of_etcd(facts, board)) return;
  aliases.push_back({CheckId::board_gone,
                     {board.name},
                     "it runs, but takes no part in etcd",
                     {health::remedy::show_log(board.name)}});
}

/// BackupOld came from each voting board, and only with a schedule.
void add_backup_old(const ClusterFacts& facts, const Problems& problems, const BoardFacts& board,
                    Problems& aliases) {
  const Problem* old = find_problem(problems, CheckId::backup_old, "");
  const auto has_schedule = [](const BoardFacts& each) {
    return each.status.backup_interval_s.has_value();
  };
  if (old == nullptr || std::ranges::none_of(facts.boards, has_schedule)) return;
  aliases.push_back({CheckId::backup_old, {board.name}, old->message, old->remedies});
}

/// DataDamaged stood for all damage that keeps a server from running. It has no delay, so the alias
/// waits for DamageOpen, which gives the board time to heal.
void add_data_damaged(const Problems& problems, const Records& sent, const BoardFacts& board,
                      Problems& aliases) {
  const Problem* open = find_problem(problems, CheckId::damage_open, board.name);
  const auto was_sent = [&](const AlertRecord& each) {
    return is_of(each, CheckId::damage_open) && each.board == board.name && each.is_firing();
  };
  if (open == nullptr || board.is_ready() || std::ranges::none_of(sent, was_sent)) return;
  aliases.push_back({CheckId::data_damaged, {board.name}, open->text(), open->remedies});
}

bool may_be_alias_in(const Records& alerts, const AlertRecord& alert) {
  if (is_always_alias(alert)) return true;
  const auto is_of_same_board = [&](const AlertRecord& other) {
    return &other != &alert && !other.board.empty() && other.board == alert.board;
  };
  return (is_of(alert, CheckId::board_gone) || is_of(alert, CheckId::data_damaged)) &&
         std::ranges::any_of(alerts, is_of_same_board);
}

}  // namespace

Problems aliases_of(const ClusterFacts& facts, const Problems& problems, const Records& sent) {
  Problems aliases;
  for (const BoardFacts& board : facts.boards) {
    if (!protocol::votes(board.role)) continue;
    // A board that heals its etcd data is no member for a while.
    add_data_damaged(problems, sent, board, aliases);
    if (board.is_removed) continue;
    // A server without a supervisor sees the others only through etcd, as 0.3.0 did.
    if (facts.is_managed && !board.is_down()) add_board_gone(facts, board, aliases);
    add_backup_old(facts, problems, board, aliases);
  }
  std::erase_if(aliases, [&](const Problem& alias) {
    return find_problem(problems, alias.id, alias.subject.name) != nullptr;
  });
  return aliases;
}

bool is_always_alias(const AlertRecord& alert) {
  return is_of(alert, CheckId::backup_old) && !alert.board.empty();
}

std::vector<Records> split_off_aliases(const Records& alerts) {
  std::vector<Records> messages(1);
  for (const AlertRecord& alert : alerts) {
    if (may_be_alias_in(alerts, alert)) {
      messages.push_back({alert});
    } else {
      messages.front().push_back(alert);
    }
  }
  std::erase_if(messages, [](const Records& each) { return each.empty(); });
  return messages;
}

}  // namespace tripod::alerts
