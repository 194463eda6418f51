#include "firmware/operations/volumes/volume.h"

#include <algorithm>

#include "firmware/kube/object.h"
#include "firmware/operations/human_size.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

/// Nodes that are no members are not in the inventory, and count as up.
bool is_board_down(const Cluster& cluster, std::string_view name) {
  const auto board = std::ranges::find(cluster.boards, name, &Board::name);
  return board != cluster.boards.end() && !board->answers();
}

/// Replaces what one board has said from its own knowledge by what all of them say.
void gather_local_facts(json::Value& volume, const Cluster& cluster) {
  for (const char* key : {"usedBytes", "usedPercent", "warnings"}) volume.as_object().erase(key);
  for (const Board& board : cluster.boards) {
    if (!board.status.etcd) continue;
    for (const json::Value& seen : json::items_of(board.status.etcd->volumes)) {
      if (text_at(seen, "name") != text_at(volume, "name")) continue;
      for (const char* key : {"usedBytes", "usedPercent"}) {
        if (const json::Value* value = json::find(seen, key)) volume.as_object()[key] = *value;
      }
      for (const json::Value& warning : json::items_of(seen, "warnings"))
        json::ensure_array(volume, {"warnings"}).push_back(warning);
    }
  }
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
    volume.used_percent = json::get_int(each, "usedPercent");
    volume.used_bytes = json::get_int(each, "usedBytes").value_or(0);
    for (const json::Value& warning : json::items_of(each, "warnings"))
      volume.warnings.push_back(
          {text_at(warning, "reason"), text_at(warning, "message"), text_at(warning, "fix")});
    const auto position = std::ranges::upper_bound(volumes, volume.claim, {}, &Volume::claim);
    volumes.insert(position, std::move(volume));
  }
  return volumes;
}

json::Value reported_volumes(const Cluster& cluster) {
  const auto list_of = [](const Board& board) {
    return board.status.etcd ? board.status.etcd->volumes.if_array() : nullptr;
  };
  const auto best = std::ranges::max_element(cluster.boards, {}, [&](const Board& board) {
    return std::tuple(list_of(board) != nullptr, board.is_ready(), board.leads(),
                      board.member().applied_index);
  });
  if (best == cluster.boards.end() || list_of(*best) == nullptr) return nullptr;
  return json::Object{{"volumes", *list_of(*best)}};
}

json::Value observed_volumes(const Cluster& cluster) {
  json::Value list = reported_volumes(cluster);
  if (list.is_null()) return list;
  for (json::Value& volume : json::ensure_array(list, {"volumes"})) {
    gather_local_facts(volume, cluster);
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
    if (silent.empty() && state == "Healthy" && json::get_int(volume, "usedPercent") >= 100)
      json::set(volume, {"state"}, json::Value("Full"));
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
  Table table = {{"CLAIM", "SIZE", "STATE", "MOUNTED", "PRIMARY", "REPLICA", "USED"}};
  for (const Volume& volume : volumes) {
    std::vector<std::string> primaries;
    std::vector<std::string> replicas;
    for (const Volume::Copy& copy : volume.copies)
      (copy.primary ? primaries : replicas)
          .push_back(copy.board + (copy.current ? "" : " (stale)"));
    const std::string used =
        volume.used_percent
            ? std::format("{} ({}%)", human_size(volume.used_bytes), *volume.used_percent)
            : "";
    table.push_back({volume.claim, human_size(volume.size_bytes), volume.state,
                     volume.mounted ? "yes" : "no", join(primaries, ", "), join(replicas, ", "),
                     used});
  }
  return table;
}

std::optional<VolumeProblem> diagnose_volume(const Volume& volume, const Cluster& cluster) {
  const std::string detail = volume.message.empty() ? "" : ": " + volume.message;
  if (volume.state == "Degraded")
    return VolumeProblem{false, "only one copy is current" + detail,
                         fix_for_degraded(volume, cluster)};
  if (volume.state == "Damaged")
    return VolumeProblem{true, "it cannot be mounted" + detail,
                         std::format("tripod volume repair {} FILE", volume.claim)};
  if (volume.state == "Recovering")
    return VolumeProblem{false, "the boards compare their copies after a restore" + detail,
                         "start all boards; for one that is lost: tripod board replace NAME"};
  if (!volume.is_offline()) return std::nullopt;
  std::string fix = std::format("tripod volume restore {} FILE", volume.claim);
  if (!stale_copies(volume, cluster).empty())
    fix += ", or go on from the stale copy: tripod volume promote " + volume.claim;
  if (volume.state == "Lost") return VolumeProblem{true, "no current copy exists" + detail, fix};
  std::vector<std::string> holders;
  for (const Volume::Copy& copy : volume.copies) {
    if (copy.current) holders.push_back(copy.board);
  }
  // The primary waits for a replica that may have newer writes.
  if (holders.empty() && volume.copies.size() > 1) holders.push_back(volume.copies[1].board);
  return VolumeProblem{true, "no board with a current copy is up" + detail,
                       std::format("start {}; if it is lost: {}", join(holders, " or "), fix)};
}

std::vector<Volume::Copy> stale_copies(const Volume& volume, const Cluster& cluster) {
  std::vector<Volume::Copy> stale;
  for (const Volume::Copy& copy : volume.copies) {
    if (!copy.current && cluster.find(copy.board)) stale.push_back(copy);
  }
  // A primary becomes stale only while its replica is current.
  if (stale.size() > 1 && stale[0].primary && stale[1].board == volume.copies[1].board)
    std::swap(stale[0], stale[1]);
  return stale;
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

std::set<std::string> nodes_of_users(const json::Value& pods, const Volume& volume) {
  std::set<std::string> nodes;
  for (const json::Value& pod : json::items_of(pods, "items")) {
    for (const json::Value& each : json::items_of(pod, "spec", "volumes")) {
      const std::string claim =
          json::find(each, "ephemeral") != nullptr
              ? std::format("{}-{}", kube::name_of(pod), text_at(each, "name"))
              : std::string(json::get_string(each, "persistentVolumeClaim", "claimName"));
      if (volume.name_space() + "/" + claim == volume.claim && !kube::is_pod_finished(pod))
        nodes.emplace(json::get_string(pod, "spec", "nodeName"));
    }
  }
  return nodes;
}

std::vector<Board> rank_for_import(std::vector<Board> boards, const Volumes& volumes,
                                   const Volume& volume, const std::set<std::string>& user_nodes) {
  std::map<std::string, std::pair<int, std::int64_t>> cost;
  for (const Volume& other : volumes) {
    if (other.is_offline()) continue;
    if (other.name_space() == volume.name_space()) --cost[other.primary()].first;
    cost[other.primary()].second += other.size_bytes;
  }
  std::ranges::stable_sort(boards, {}, [&](const Board& board) {
    return std::pair(!user_nodes.contains(board.name), cost[board.name]);
  });
  return boards;
}

}  // namespace tripod::operations
