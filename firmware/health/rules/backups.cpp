// Whether a recent backup has all data.

#include "firmware/health/rules/rules.h"

namespace tripod::health {

void check_backups(const ClusterFacts& facts, WallTime now, Problems& found) {
  std::optional<std::chrono::seconds> interval;
  for (const BoardFacts& board : facts.boards) {
    const protocol::Status& status = board.status;
    if (board.is_removed) continue;
    if (status.backup_interval_s) interval = std::chrono::seconds(*status.backup_interval_s);
    if (status.backup_failure.empty()) continue;
    found.push_back(with_cause({CheckId::backup_failed,
                                {board.name},
                                "the scheduled backup failed",
                                {remedy::get_setting("backup.target"),
                                 remedy::back_up_now().after("once that target works")}},
                               status.backup_failure));
  }
  const auto back_up = interval ? remedy::back_up_now : remedy::back_up_to_file;
  // A backup file lacks local-path claims, so it does not make up for a scheduled backup.
  const protocol::BackupRecord last = facts.last_scheduled_backup(now);
  const std::string missing = last.missing.empty() ? facts.last_backup(now).missing : last.missing;
  if (!missing.empty()) {
    found.push_back({CheckId::backup_incomplete,
                     {},
                     "the last backup lacks " + missing,
                     {back_up().after("once these volumes are available or restored")}});
  }
  // Boards of release 0.3.0 list no claims.
  if (!last.unsupported.empty() && facts.claims() == nullptr) {
    found.push_back(
        {CheckId::backup_skips_claims,
         {},
         std::format("backups have no files of {}, which is neither local-path nor replicated",
                     last.unsupported),
         {remedy::external(
              std::format("kubectl annotate pvc NAME {}=false", protocol::backup_annotation),
              "have the claim excluded from backups")
              .after("back it up where it is stored, then")}});
  }
  if (!last.warning.empty()) {
    found.push_back(with_cause(
        {CheckId::backup_warning,
         {},
         "the last backup is stored, but its target has a problem",
         {back_up().after("check that, or the permissions for the backup target; then")}},
        last.warning));
  }
  const auto time = parse_rfc3339(last.time);
  if (time && std::chrono::abs(now - *time) <=
                  (interval ? backup_age_max(*interval) : manual_backup_age_max))
    return;
  found.push_back({time ? CheckId::backup_old : CheckId::no_backup,
                   {},
                   !time         ? "no board knows of a backup"
                   : *time > now ? "the last backup is dated in the future"
                                 : "the last backup is old",
                   {back_up()}});
  if (!interval)
    found.back().remedies.push_back(
        remedy::choose_setting("backup.target", "TARGET", "set up scheduled backups").after("or"));
}

}  // namespace tripod::health
