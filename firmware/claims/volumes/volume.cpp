#include "firmware/claims/volumes/volume.h"

#include <algorithm>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/health/volume_view.h"
#include "firmware/kube/object.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

/// Nodes that are no members are not in the inventory, and count as up.
bool is_board_down(const Cluster& cluster, std::string_view name) {
  const auto board = std::ranges::find(cluster.boards, name, &Board::name);
  return board != cluster.boards.end() && !board->answers();
}

}  // namespace

json::Value reported_volumes(const Cluster& cluster) {
  return health::reported_volumes(facts_of(cluster));
}

json::Value observed_volumes(const Cluster& cluster) {
  return health::observed_volumes(facts_of(cluster));
}

Result<Volume> find_volume(const Volumes& volumes, std::string_view wanted) {
  std::vector<std::string> names;
  for (const Volume& volume : volumes) {
    if (volume.state != "Deleting" && (volume.claim == wanted || volume.name == wanted))
      names.push_back(volume.name);
  }
  if (names.size() == 1) return *std::ranges::find(volumes, names[0], &Volume::name);
  if (names.size() > 1)
    return refuse({.field = "NAMESPACE/CLAIM"}, "several volumes were made for {}; name one of {}",
                  wanted, join(names, ", "));
  return explain(
      {.field = "NAMESPACE/CLAIM", .remedies = {remedy::list_volumes()}},
      {ErrorCode::not_found,
       std::format("no replicated volume is bound to \"{}\"; expected NAMESPACE/CLAIM of a "
                   "Bound claim of the class replicated",
                   wanted)});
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
  return refuse({.override_flag = "force", .remedies = {remedy::show_status()}},
                "{} has the only current copy of {}", board, join(claims, ", "));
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

std::set<std::string> nodes_of_users(const json::Array& pods, const Volume& volume) {
  std::set<std::string> nodes;
  for (const json::Value& pod : pods) {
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
