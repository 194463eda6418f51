#include "firmware/backup/restic/catalog.h"

#include <algorithm>
#include <format>
#include <ranges>
#include <set>

#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr std::string_view claim_count_tag = "claims=";
constexpr std::string_view volume_tag = "volume=";
constexpr std::string_view apart_tag = "apart=";
constexpr std::string_view grouped_tag = "grouped";
constexpr std::string_view sequence_tag = "sequence=";

/// An application that has lost its files soon writes a few new ones.
void mark_shrunk(RepositorySnapshots& history) {
  constexpr std::int64_t earlier_bytes_min = 1 << 20;
  RepositorySnapshot earlier;
  for (RepositorySnapshot& each : history | std::views::reverse) {
    if (each.quality != SnapshotQuality::good) continue;
    if (earlier.size_bytes >= earlier_bytes_min && each.size_bytes < earlier.size_bytes / 100) {
      each.quality = SnapshotQuality::shrunk;
    } else {
      earlier = each;
    }
  }
}

/// From the name of a backup, or from its prefix.
std::string host_flag(const std::string& name) {
  return "--host=" + name.substr(0, name.rfind('-'));
}

}  // namespace

std::vector<std::string> snapshot_flags(const std::string& backup) {
  // restic compares with the last snapshot of the same host and path, whichever board made it.
  return {"--json", host_flag(backup), "--tag=tripod", "--tag=" + backup};
}

std::vector<std::string> claim_snapshot_flags(const std::string& backup,
                                              const std::string& volume) {
  std::vector<std::string> flags = snapshot_flags(backup);
  flags.push_back(std::format("--tag={}{}", volume_tag, volume));
  return flags;
}

std::vector<std::string> state_snapshot_flags(std::size_t claims, const StoredBackup& backup) {
  std::vector<std::string> flags{"--stdin", std::format("--stdin-filename={}", state_snapshot_path),
                                 std::format("--tag={}{}", claim_count_tag, claims),
                                 std::format("--tag={}{}", sequence_tag, backup.sequence)};
  if (!backup.is_complete) flags.emplace_back("--tag=incomplete");
  flags.push_back(std::format("--tag={}", grouped_tag));
  for (const std::string& claim : backup.apart_claims)
    flags.push_back(std::format("--tag={}{}", apart_tag, claim));
  return flags;
}

std::vector<std::string> latest_state_arguments(const std::string& prefix) {
  const std::string path = state_snapshot_path;
  return {"dump", host_flag(prefix), "--tag=tripod", "--path=" + path, "latest", path};
}

std::vector<std::string> snapshot_list_arguments() {
  return {"snapshots", "--json", "--tag=tripod"};
}

Result<RepositorySnapshots> parse_snapshots(std::string_view printed) {
  const auto listed = json::parse(printed, {.bytes_max = printed.size()});
  if (!listed) return wrap("restic's list of snapshots", listed.error());
  RepositorySnapshots snapshots;
  for (const json::Value& each : json::items_of(*listed)) {
    const auto paths = json::items_of(each, "paths");
    if (paths.size() != 1) continue;
    RepositorySnapshot snapshot{
        .id = std::string(json::get_string(each, "id")),
        .backup = {},
        .path = std::string(json::as_string(paths.front())),
        .size_bytes = json::get_int(each, "summary", "total_bytes_processed").value_or(0)};
    for (const json::Value& item : json::items_of(each, "tags")) {
      const std::string_view tag = json::as_string(item);
      if (parse_backup_name(tag)) snapshot.backup = tag;
      if (tag == "repaired") snapshot.is_repaired = true;
      if (tag == "incomplete") snapshot.is_incomplete = true;
      if (tag == inconsistent_tag) snapshot.quality = SnapshotQuality::inconsistent;
      if (tag.starts_with(volume_tag)) snapshot.volume = tag.substr(volume_tag.size());
      if (tag.starts_with(namespace_tag))
        snapshot.namespaces.emplace_back(tag.substr(namespace_tag.size()));
      if (tag == grouped_tag) snapshot.is_grouped = true;
      if (tag.starts_with(apart_tag))
        snapshot.apart_claims.emplace_back(tag.substr(apart_tag.size()));
      if (tag.starts_with(sequence_tag))
        snapshot.sequence = to_number<std::int64_t>(tag.substr(sequence_tag.size())).value_or(0);
      if (tag.starts_with(claim_count_tag))
        snapshot.claims = to_number<std::size_t>(tag.substr(claim_count_tag.size())).value_or(0);
    }
    // A draft lacks files on purpose, and is nobody's last copy.
    if (json::get_int(each, "summary", "total_bytes_processed") == 0 ||
        std::ranges::contains(json::items_of(each, "tags"), json::Value("draft")))
      snapshot.quality = SnapshotQuality::empty;
    if (!snapshot.backup.empty()) snapshots.push_back(std::move(snapshot));
  }
  return snapshots;
}

const RepositorySnapshot* find_snapshot(const RepositorySnapshots& snapshots,
                                        std::string_view backup, std::string_view path) {
  const RepositorySnapshot* found = nullptr;
  for (const RepositorySnapshot& each : snapshots) {
    // A repair may leave the damaged original beside its result.
    if (each.backup == backup && each.path == path && (found == nullptr || each.is_repaired))
      found = &each;
  }
  return found;
}

std::vector<StoredBackup> backups_in(const RepositorySnapshots& snapshots, WallTime now) {
  std::vector<StoredBackup> backups;
  for (const RepositorySnapshot& state : snapshots) {
    if (state.path != state_snapshot_path ||
        find_snapshot(snapshots, state.backup, state.path) != &state)
      continue;
    StoredBackup backup = parse_backup_name(state.backup).value();
    backup.is_complete = !state.is_incomplete;
    backup.sequence = state.sequence;
    backup.is_grouped = state.is_grouped;
    backup.apart_claims = state.apart_claims;
    std::set<std::string_view> paths;
    for (const RepositorySnapshot& part : snapshots) {
      if (part.backup != state.backup) continue;
      if (paths.insert(part.path).second) backup.size_bytes += part.size_bytes;
      if (const std::string root = protocol::Claim().snapshot_path();
          part.quality == SnapshotQuality::inconsistent && part.path.starts_with(root))
        backup.inconsistent_claims.push_back(part.path.substr(root.size()));
      if (part.is_repaired) backup.is_complete = false;
    }
    for (const std::string& claim : state.apart_claims) {
      if (!std::ranges::contains(backup.inconsistent_claims, claim))
        backup.inconsistent_claims.push_back(claim);
    }
    if (paths.size() <= state.claims) backup.is_complete = false;
    backups.push_back(std::move(backup));
  }
  order_backups(backups, now);
  return backups;
}

std::vector<StoredBackup> backups_of_cluster(std::vector<StoredBackup> backups,
                                             std::string_view prefix) {
  std::erase_if(backups, [&](const StoredBackup& each) { return each.prefix != prefix; });
  return backups;
}

RepositorySnapshots history_of(const RepositorySnapshots& snapshots,
                               const std::vector<StoredBackup>& backups, std::string_view path,
                               std::string_view volume) {
  std::map<std::string_view, const RepositorySnapshot*> by_backup;
  for (const RepositorySnapshot& each : snapshots) {
    // A volume's path changes when it outlives its claim.
    if (volume.empty() || each.volume.empty() ? each.path != path : each.volume != volume) continue;
    if (each.is_repaired || !by_backup.contains(each.backup)) by_backup[each.backup] = &each;
  }
  RepositorySnapshots history;
  bool is_busy = false;
  for (const StoredBackup& backup : backups) {
    const auto found = by_backup.find(backup.name);
    if (found == by_backup.end() || found->second->is_repaired) continue;
    RepositorySnapshot& added = history.emplace_back(*found->second);
    // Release 0.3.0 did not notice files that changed.
    if (is_busy && added.volume.empty())
      added.quality = std::min(added.quality, SnapshotQuality::inconsistent);
    if (added.quality == SnapshotQuality::inconsistent) is_busy = true;
  }
  mark_shrunk(history);
  return history;
}

std::optional<RepositorySnapshot> best_of(const RepositorySnapshots& history) {
  if (history.empty()) return std::nullopt;
  return *std::ranges::max_element(history, {}, &RepositorySnapshot::quality);
}

std::optional<RepositorySnapshot> best_snapshot(const RepositorySnapshots& snapshots,
                                                const std::vector<StoredBackup>& backups,
                                                const protocol::Claim& claim) {
  const RepositorySnapshots own =
      history_of(snapshots, backups, claim.snapshot_path(), claim.volume);
  if (claim.may_be_empty && !own.empty() && own.front().quality <= SnapshotQuality::shrunk)
    return own.front();
  const RepositorySnapshots by_name = history_of(snapshots, backups, claim.snapshot_path());
  auto best = best_of(own);
  if (!best || best->quality == SnapshotQuality::empty) return best_of(by_name);
  const auto compared = std::ranges::find(by_name, best->id, &RepositorySnapshot::id);
  const bool is_reinstalled =
      compared != by_name.end() && compared->quality == SnapshotQuality::shrunk;
  return is_reinstalled && !claim.may_be_empty ? best_of(by_name) : best;
}

std::string last_backup_together(const RepositorySnapshots& snapshots,
                                 const std::vector<StoredBackup>& backups,
                                 const protocol::Claim& claim) {
  for (const RepositorySnapshot& each :
       history_of(snapshots, backups, claim.snapshot_path(), claim.volume)) {
    const StoredBackup& backup = *std::ranges::find(backups, each.backup, &StoredBackup::name);
    if (each.quality == SnapshotQuality::good && backup.is_grouped &&
        !std::ranges::contains(backup.apart_claims, claim.claim))
      return each.backup;
  }
  return "";
}

std::optional<RepositorySnapshot> largest_of_other_volumes(const RepositorySnapshots& snapshots,
                                                           const std::vector<StoredBackup>& backups,
                                                           std::string_view path,
                                                           std::string_view volume) {
  std::map<std::string, RepositorySnapshots> by_volume;
  for (const RepositorySnapshot& each : history_of(snapshots, backups, path)) {
    if (!each.volume.empty() && each.volume != volume) by_volume[each.volume].push_back(each);
  }
  std::optional<RepositorySnapshot> largest;
  for (const auto& [name, history] : by_volume) {
    const RepositorySnapshot best = best_of(history).value();
    if (best.size_bytes > (largest ? largest->size_bytes : 0)) largest = best;
  }
  return largest;
}

}  // namespace tripod::operations
