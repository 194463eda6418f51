#include "firmware/cli/manage/volumes/volume.h"

#include <algorithm>

#include "firmware/cli/human_size.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::cli::manage {
namespace {

/// Nodes that are no members are not in the inventory, and count as up.
bool is_board_down(const Cluster& cluster, std::string_view name) {
  const auto board = std::ranges::find(cluster.boards, name, &Board::name);
  return board != cluster.boards.end() && !board->answers();
}

std::string namespace_of_claim(const Volume& volume) {
  return volume.claim.substr(0, volume.claim.find('/'));
}

std::string fix_for_degraded(const Volume& volume, const Cluster& cluster) {
  for (const Volume::Copy& copy : volume.copies) {
    if (is_board_down(cluster, copy.board))
      return std::format("start {0}; if it is lost: tripod board replace {0}", copy.board);
  }
  if (volume.copies.size() > 1) return "wait for the resync: tripod volume list";
  return "a second board needs room for it: tripod disk usage BOARD, or tripod board replace NAME";
}

}  // namespace

std::string Volume::primary() const {
  const auto found = std::ranges::find(copies, true, &Copy::primary);
  return found == copies.end() ? "" : found->board;
}

Volumes parse_volumes(const json::Value& list) {
  Volumes volumes;
  for (const json::Value& each : json::items_of(list, "volumes")) {
    Volume volume{.name = text_at(each, "name"),
                  .claim = text_at(each, "claim"),
                  .size_bytes = json::get_int(each, "sizeBytes").value_or(0),
                  .state = text_at(each, "state"),
                  .message = text_at(each, "message"),
                  .mounted = json::get_bool(each, "mounted")};
    for (const json::Value& copy : json::items_of(each, "copies"))
      volume.copies.push_back({text_at(copy, "board"), text_at(copy, "role") == "primary",
                               json::get_bool(copy, "current")});
    const auto position = std::ranges::upper_bound(volumes, volume.claim, {}, &Volume::claim);
    volumes.insert(position, std::move(volume));
  }
  return volumes;
}

json::Value reported_volumes(const Cluster& cluster) {
  const auto list_of = [](const Board& board) {
    return json::get_array(board.status, "etcd", "volumes");
  };
  const auto best = std::ranges::max_element(cluster.boards, {}, [&](const Board& board) {
    return std::tuple(list_of(board) != nullptr, board.is_ready(), board.leads(),
                      json::get_int(board.status, "etcd", "appliedIndex"));
  });
  if (best == cluster.boards.end() || list_of(*best) == nullptr) return nullptr;
  return json::Object{{"volumes", *list_of(*best)}};
}

json::Value observed_volumes(const Cluster& cluster) {
  json::Value list = reported_volumes(cluster);
  if (list.is_null()) return list;
  for (json::Value& volume : json::ensure_array(list, {"volumes"})) {
    std::vector<std::string> silent;
    bool has_copy = false;
    bool primary_is_silent = false;
    for (const json::Value& copy : json::items_of(volume, "copies")) {
      const std::string board = text_at(copy, "board");
      const bool is_down = is_board_down(cluster, board);
      if (is_down && text_at(copy, "role") == "primary") primary_is_silent = true;
      if (!json::get_bool(copy, "current")) continue;
      has_copy = has_copy || !is_down;
      if (is_down) silent.push_back(board);
    }
    if (primary_is_silent) json::set(volume, {"mounted"}, json::Value(false));
    const std::string state = text_at(volume, "state");
    if (silent.empty() || (state != "Healthy" && (state != "Degraded" || has_copy))) continue;
    json::merge_over(volume, json::Object{{"state", has_copy ? "Degraded" : "Unavailable"},
                                          {"message", "no answer from " + join(silent, " or ")}});
  }
  return list;
}

Result<Volume> find_volume(const Volumes& volumes, std::string_view wanted) {
  std::vector<std::string> names;
  for (const Volume& volume : volumes) {
    if (volume.state != "Deleting" && (volume.claim == wanted || volume.name == wanted))
      names.push_back(volume.name);
  }
  if (names.size() == 1) return *std::ranges::find(volumes, names[0], &Volume::name);
  if (names.size() > 1)
    return refuse("several volumes were made for {}; name one of {}", wanted, join(names, ", "));
  return fail(ErrorCode::not_found,
              std::format("no replicated volume is bound to \"{}\"; expected NAMESPACE/CLAIM of a "
                          "Bound claim of the class `replicated`, as in `tripod volume list`",
                          wanted));
}

Table volume_table(const Volumes& volumes) {
  Table table = {{"CLAIM", "SIZE", "STATE", "MOUNTED", "PRIMARY", "REPLICA"}};
  for (const Volume& volume : volumes) {
    std::vector<std::string> primaries;
    std::vector<std::string> replicas;
    for (const Volume::Copy& copy : volume.copies)
      (copy.primary ? primaries : replicas)
          .push_back(copy.board + (copy.current ? "" : " (stale)"));
    table.push_back({volume.claim, human_size(volume.size_bytes), volume.state,
                     volume.mounted ? "yes" : "no", join(primaries, ", "), join(replicas, ", ")});
  }
  return table;
}

std::optional<VolumeProblem> diagnose_volume(const Volume& volume, const Cluster& cluster) {
  const std::string detail = volume.message.empty() ? "" : ": " + volume.message;
  if (volume.state == "Degraded")
    return VolumeProblem{false, "only one copy is current" + detail,
                         fix_for_degraded(volume, cluster)};
  if (volume.state == "Recovering")
    return VolumeProblem{false, "the boards compare their copies after a restore" + detail,
                         "start all boards; for one that is lost: tripod board replace NAME"};
  if (!volume.is_offline()) return std::nullopt;
  std::string fix = std::format("tripod volume restore {} FILE", volume.claim);
  if (!promotable_board(volume, cluster).empty())
    fix += ", or go on from the stale copy: tripod volume promote " + volume.claim;
  if (volume.state == "Lost") return VolumeProblem{true, "no current copy exists" + detail, fix};
  std::vector<std::string> holders;
  for (const Volume::Copy& copy : volume.copies) {
    if (copy.current) holders.push_back(copy.board);
  }
  return VolumeProblem{true, "no board with a current copy is up" + detail,
                       std::format("start {}; if it is lost: {}", join(holders, " or "), fix)};
}

std::string promotable_board(const Volume& volume, const Cluster& cluster) {
  for (const Volume::Copy& copy : volume.copies) {
    if (!copy.primary && !copy.current && cluster.find(copy.board)) return copy.board;
  }
  return "";
}

Result<> SoleCopies::check(std::string_view board) const {
  if (claims.empty()) return {};
  return refuse("{} has the only current copy of {}; see `tripod status`. --force does it anyway",
                board, join(claims, ", "));
}

SoleCopies sole_copies(const Volumes& volumes, const Cluster& cluster, std::string_view board) {
  SoleCopies sole;
  for (const Volume& volume : volumes) {
    bool here = false;
    bool elsewhere = false;
    bool resyncing = false;
    for (const Volume::Copy& copy : volume.copies) {
      if (copy.board == board) {
        here = copy.current;
      } else if (!is_board_down(cluster, copy.board) || is_board_down(cluster, board)) {
        (copy.current ? elsewhere : resyncing) = true;
      }
    }
    if (!volume.has_data() || !here || elsewhere) continue;
    sole.claims.push_back(volume.claim);
    if (!resyncing || volume.is_offline()) sole.resyncing = false;
  }
  return sole;
}

std::vector<Board> rank_for_import(std::vector<Board> boards, const Volumes& volumes,
                                   const Volume& volume) {
  std::map<std::string, std::pair<int, std::int64_t>> cost;
  for (const Volume& other : volumes) {
    if (other.is_offline()) continue;
    if (namespace_of_claim(other) == namespace_of_claim(volume)) --cost[other.primary()].first;
    cost[other.primary()].second += other.size_bytes;
  }
  std::ranges::stable_sort(boards, {}, [&](const Board& board) { return cost[board.name]; });
  return boards;
}

}  // namespace tripod::cli::manage
