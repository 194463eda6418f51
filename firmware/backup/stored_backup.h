#pragma once
// A backup in a target, and the choice among several. Pure.

#include <optional>
#include <string>
#include <vector>

#include "platform/base/result.h"
#include "platform/base/time.h"

namespace tripod::operations {

struct StoredBackup {
  std::string name;
  std::string prefix;  // the same for all backups of one cluster
  std::string time;    // RFC 3339
  std::int64_t size_bytes = 0;
  bool is_complete = true;
  std::int64_t sequence = 0;  // counts the backups of a cluster in a repository; 0: it has none
  bool is_from_future = false;
  std::vector<std::string> inconsistent_claims = {};
  /// Each is of one moment, but not of the same as the other claims of its pod.
  std::vector<std::string> apart_claims = {};
  bool is_grouped = false;  // releases up to 0.4.0 have saved all claims apart
};

/// From a name such as "tripod-01234567-20261231T070000Z".
std::optional<StoredBackup> parse_backup_name(std::string_view name);
/// Puts the newest first. Sequence numbers decide before dates. Without one, a backup that is dated
/// in the future comes last.
void order_backups(std::vector<StoredBackup>& backups, WallTime now);
/// `backups`: the newest first. Without a `name`, takes the newest with `own_prefix`; if that is
/// empty, all must be of one cluster. Fails where the user has to choose, as between an incomplete
/// one and an older one.
Result<StoredBackup> choose_backup(const std::vector<StoredBackup>& backups, std::string_view name,
                                   std::string_view own_prefix);

}  // namespace tripod::operations
