#include "firmware/backup/restic/retention.h"

#include <algorithm>
#include <set>

#include "platform/base/check.h"

namespace tripod::operations {
namespace {

using BackupNames = std::set<std::string>;

constexpr SnapshotQuality all_qualities[] = {SnapshotQuality::empty, SnapshotQuality::shrunk,
                                             SnapshotQuality::inconsistent, SnapshotQuality::good};

/// Is offered backups, the newest first.
class PolicySlots {
 public:
  explicit PolicySlots(const RetentionPolicy& policy) : policy_(policy) {}

  /// Returns whether the backup has got a slot.
  bool offer(const std::string& time) {
    const auto take = [](std::set<std::string>& periods, std::size_t periods_max,
                         std::string period) {
      return periods.size() < periods_max && periods.insert(std::move(period)).second;
    };
    const auto day = std::chrono::floor<std::chrono::days>(parse_rfc3339(time).value());
    const auto monday = day - (std::chrono::weekday(day) - std::chrono::Monday);
    const bool taken[] = {
        ++count_ <= policy_.last, take(days_, policy_.daily, time.substr(0, 10)),
        take(weeks_, policy_.weekly, std::to_string(monday.time_since_epoch().count())),
        take(months_, policy_.monthly, time.substr(0, 7))};
    return std::ranges::contains(taken, true);
  }
  bool is_full() const {
    return count_ >= policy_.last && days_.size() == policy_.daily &&
           weeks_.size() == policy_.weekly && months_.size() == policy_.monthly;
  }

 private:
  RetentionPolicy policy_;
  std::size_t count_ = 0;
  std::set<std::string> days_;
  std::set<std::string> weeks_;
  std::set<std::string> months_;
};

struct Retention {
  const RepositorySnapshots& snapshots;
  RetentionPolicy policy;
  std::vector<StoredBackup> backups;  // of this cluster, beginning with the new one
  BackupNames kept = {};
  BackupNames expired = {};  // older than all that the policy keeps

  /// Returns whether all slots are taken. Backups that are dated after the new one have slots of
  /// their own, because either their clock or the present one is wrong.
  template <typename Predicate>
  bool keep_by_policy(Predicate counts) {
    // A backup that is dated far back must not take the slot of a real month either.
    std::vector<StoredBackup> by_date = backups;
    std::ranges::stable_sort(by_date, std::greater(), &StoredBackup::time);
    bool is_full = true;
    for (const std::vector<StoredBackup>* order : {&backups, &by_date}) {
      PolicySlots past(policy);
      PolicySlots future(policy);
      for (const StoredBackup& backup : *order) {
        if (counts(backup) &&
            (backup.time > backups.front().time ? future : past).offer(backup.time))
          kept.insert(backup.name);
      }
      is_full = is_full && past.is_full();
    }
    return is_full;
  }

  /// By the order of backups, so that a clock that jumps ahead expires nothing.
  void find_expired() {
    for (auto backup = backups.rbegin(); backup != backups.rend(); ++backup) {
      if (backup->time > backups.front().time) continue;
      if (kept.contains(backup->name)) return;
      expired.insert(backup->name);
    }
  }

  void keep_existing_claim(const protocol::Claim& claim) {
    const auto best = best_snapshot(snapshots, backups, claim);
    if (!best) return;
    kept.insert(best->backup);
    const RepositorySnapshots history =
        history_of(snapshots, backups, claim.snapshot_path(), claim.volume);
    for (const SnapshotQuality least : all_qualities) {
      if (least > best->quality) return;
      BackupNames holders;
      for (const RepositorySnapshot& each : history) {
        if (each.quality >= least && (holders.empty() || !expired.contains(each.backup)))
          holders.insert(each.backup);
      }
      keep_by_policy([&](const StoredBackup& backup) { return holders.contains(backup.name); });
    }
  }

  void keep_last_copies(const std::string& path, const std::string& volume) {
    RepositorySnapshots history = history_of(snapshots, backups, path);
    std::erase_if(history, [&](const RepositorySnapshot& each) { return each.volume != volume; });
    for (const SnapshotQuality least :
         {SnapshotQuality::shrunk, SnapshotQuality::inconsistent, SnapshotQuality::good}) {
      const auto last =
          std::ranges::find_if(history, [&](const auto& each) { return each.quality >= least; });
      if (last != history.end() && !expired.contains(last->backup)) kept.insert(last->backup);
    }
    if (const auto best = best_of(history); best && best->quality != SnapshotQuality::empty) return;
    std::string attempt;
    for (const RepositorySnapshot& each : snapshots) {
      if (each.path == path && each.volume == volume && each.quality != SnapshotQuality::empty &&
          each.backup.starts_with(backups.front().prefix))
        attempt = std::max(attempt, each.backup);
    }
    if (expired.empty() || attempt > *expired.rbegin()) kept.insert(attempt);
  }
};

}  // namespace

std::vector<std::string> surplus_snapshots(const RepositorySnapshots& snapshots,
                                           const StoredBackup& newest,
                                           const RetentionPolicy& policy,
                                           const std::vector<protocol::Claim>& claims) {
  CHECK(policy.last > 0);
  Retention retention{
      snapshots, policy,
      backups_of_cluster(backups_in(snapshots, parse_rfc3339(newest.time).value()), newest.prefix)};
  std::erase_if(retention.backups,
                [&](const StoredBackup& each) { return each.name == newest.name; });
  retention.backups.insert(retention.backups.begin(), newest);
  retention.keep_by_policy([](const StoredBackup& backup) { return backup.is_complete; });
  const bool is_full = retention.keep_by_policy([](const StoredBackup&) { return true; });
  if (is_full) retention.find_expired();
  for (const protocol::Claim& claim : claims) {
    if (!claim.is_excluded) retention.keep_existing_claim(claim);
  }
  std::set<std::pair<std::string, std::string>> volumes;
  for (const RepositorySnapshot& each : snapshots) {
    if (each.path != state_snapshot_path) volumes.emplace(each.path, each.volume);
  }
  for (const auto& [path, volume] : volumes) retention.keep_last_copies(path, volume);
  CHECK(retention.kept.contains(newest.name));
  std::vector<std::string> surplus;
  for (const RepositorySnapshot& each : snapshots) {
    if (each.backup.starts_with(newest.prefix) && !retention.kept.contains(each.backup))
      surplus.push_back(each.id);
  }
  return surplus;
}

}  // namespace tripod::operations
