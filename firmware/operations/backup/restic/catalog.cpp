#include "firmware/operations/backup/restic/catalog.h"

#include <algorithm>
#include <format>

#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr std::string_view claim_count_tag = "claims=";
constexpr std::string_view volume_tag = "volume=";

/// `backups`: the newest first.
void add_kept(const std::vector<StoredBackup>& backups, const RetentionPolicy& policy,
              std::set<std::string>& kept) {
  std::size_t count = 0;
  std::set<std::string> days;
  std::set<std::string> weeks;
  std::set<std::string> months;
  const auto begins = [](std::set<std::string>& periods, std::size_t periods_max,
                         std::string period) {
    return periods.size() < periods_max && periods.insert(std::move(period)).second;
  };
  for (const StoredBackup& backup : backups) {
    const auto day = std::chrono::floor<std::chrono::days>(parse_rfc3339(backup.time).value());
    const auto monday = day - (std::chrono::weekday(day) - std::chrono::Monday);
    const bool reasons[] = {
        ++count <= policy.last, begins(days, policy.daily, backup.time.substr(0, 10)),
        begins(weeks, policy.weekly, std::to_string(monday.time_since_epoch().count())),
        begins(months, policy.monthly, backup.time.substr(0, 7))};
    if (std::ranges::contains(reasons, true)) kept.insert(backup.name);
  }
}

}  // namespace

std::vector<std::string> snapshot_flags(const std::string& backup) {
  // restic compares with the last snapshot of the same host and path, whichever board made it.
  return {"--json", "--host=" + backup.substr(0, backup.rfind('-')), "--tag=tripod",
          "--tag=" + backup};
}

std::vector<std::string> claim_snapshot_flags(const std::string& backup,
                                              const std::string& volume) {
  std::vector<std::string> flags = snapshot_flags(backup);
  flags.push_back(std::format("--tag={}{}", volume_tag, volume));
  return flags;
}

std::vector<std::string> state_snapshot_flags(std::size_t claims, bool is_complete) {
  std::vector<std::string> flags{"--stdin", std::format("--stdin-filename={}", state_snapshot_path),
                                 std::format("--tag={}{}", claim_count_tag, claims)};
  if (!is_complete) flags.emplace_back("--tag=incomplete");
  return flags;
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
      if (tag.starts_with(claim_count_tag))
        snapshot.claims = to_number<std::size_t>(tag.substr(claim_count_tag.size())).value_or(0);
    }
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

std::vector<StoredBackup> backups_in(const RepositorySnapshots& snapshots) {
  std::vector<StoredBackup> backups;
  for (const RepositorySnapshot& state : snapshots) {
    if (state.path != state_snapshot_path ||
        find_snapshot(snapshots, state.backup, state.path) != &state)
      continue;
    StoredBackup backup = parse_backup_name(state.backup).value();
    backup.is_complete = !state.is_incomplete;
    std::set<std::string_view> paths;
    for (const RepositorySnapshot& part : snapshots) {
      if (part.backup != state.backup) continue;
      if (paths.insert(part.path).second) backup.size_bytes += part.size_bytes;
      if (part.is_repaired) backup.is_complete = false;
    }
    if (paths.size() <= state.claims) backup.is_complete = false;
    backups.push_back(std::move(backup));
  }
  std::ranges::stable_sort(backups, std::greater(), &StoredBackup::time);
  return backups;
}

std::vector<std::string> surplus_snapshots(const RepositorySnapshots& snapshots,
                                           const StoredBackup& newest,
                                           const RetentionPolicy& policy) {
  std::vector<StoredBackup> own = backups_in(snapshots);
  std::erase_if(own, [&](const StoredBackup& each) {
    return each.prefix != newest.prefix || each.name == newest.name;
  });
  own.insert(own.begin(), newest);  // also if a wrong clock has dated others later
  std::set<std::string> kept;
  add_kept(own, policy, kept);
  std::erase_if(own, std::not_fn(&StoredBackup::is_complete));
  add_kept(own, policy, kept);
  kept.insert(newest.name);
  std::vector<std::string> surplus;
  for (const RepositorySnapshot& each : snapshots) {
    if (each.backup.starts_with(newest.prefix) && !kept.contains(each.backup))
      surplus.push_back(each.id);
  }
  return surplus;
}

}  // namespace tripod::operations
