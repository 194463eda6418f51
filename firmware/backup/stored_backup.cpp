#include "firmware/backup/stored_backup.h"

#include <algorithm>
#include <ranges>

#include "firmware/admin/context.h"
#include "firmware/health/thresholds.h"
#include "firmware/protocol/requests/backups.h"
#include "platform/base/text.h"

namespace tripod::operations {

std::optional<StoredBackup> parse_backup_name(std::string_view name) {
  constexpr std::string_view form = "tripod-01234567-20261231T070000Z";
  constexpr std::size_t time_at = 16;
  if (name.size() != form.size() || !name.starts_with("tripod-") || !name.ends_with('Z'))
    return std::nullopt;
  std::string time(name.substr(time_at));
  time.insert(13, ":").insert(11, ":").insert(6, "-").insert(4, "-");
  if (!parse_rfc3339(time)) return std::nullopt;
  return StoredBackup{std::string(name), std::string(name.substr(0, time_at)), std::move(time)};
}

void order_backups(std::vector<StoredBackup>& backups, WallTime now) {
  const std::string latest = to_rfc3339(now + health::backup_lead_max);
  for (StoredBackup& backup : backups) backup.is_from_future = backup.time > latest;
  std::ranges::stable_sort(backups, std::greater(), [](const StoredBackup& backup) {
    return std::pair(backup.sequence > 0 || !backup.is_from_future, backup.time);
  });
  // The numbered backups of each cluster change places among themselves.
  std::map<std::string, std::vector<StoredBackup>> numbered;
  for (const StoredBackup& backup : backups | std::views::reverse) {
    if (backup.sequence > 0) numbered[backup.prefix].push_back(backup);
  }
  for (auto& [prefix, own] : numbered) std::ranges::stable_sort(own, {}, &StoredBackup::sequence);
  for (StoredBackup& backup : backups) {
    if (backup.sequence <= 0) continue;
    std::vector<StoredBackup>& own = numbered[backup.prefix];
    backup = std::move(own.back());
    own.pop_back();
  }
}

Result<StoredBackup> choose_backup(const std::vector<StoredBackup>& backups, std::string_view name,
                                   std::string_view own_prefix) {
  if (!name.empty()) {
    const auto named = std::ranges::find(backups, name, &StoredBackup::name);
    if (named != backups.end()) return *named;
    return refuse({.field = "backup",
                   .remedies = {remedy::ready_to_run(protocol::ListBackups{}, "list the backups")}},
                  "it has no backup {}", name);
  }
  if (backups.empty()) return refuse("it has no backups");
  const bool has_own = std::ranges::contains(backups, own_prefix, &StoredBackup::prefix);
  // Of each cluster: the newest, and the newest complete one.
  std::vector<StoredBackup> candidates;
  std::vector<std::string> names;
  for (const StoredBackup& backup : backups) {
    const auto displaces = [&](const StoredBackup& newer) {
      return newer.prefix == backup.prefix && (newer.is_complete || !backup.is_complete);
    };
    if ((has_own && backup.prefix != own_prefix) || std::ranges::any_of(candidates, displaces))
      continue;
    candidates.push_back(backup);
    names.push_back(backup.name + (backup.is_complete ? "" : " (incomplete)"));
  }
  const bool is_foreign = !own_prefix.empty() && !has_own;
  if (candidates.size() == 1 && !is_foreign) return candidates.front();
  const bool is_shared = std::ranges::any_of(candidates, [&](const StoredBackup& each) {
    return each.prefix != candidates.front().prefix;
  });
  const char* why = is_foreign  ? "its backups are of another cluster, or from before a restore"
                    : is_shared ? "it has the backups of several clusters"
                                : "its newest backup is incomplete";
  return refuse({.field = "backup"}, "{}; choose one, for example from: {}", why,
                join(names, ", "));
}

}  // namespace tripod::operations
