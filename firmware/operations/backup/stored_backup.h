#pragma once
// A backup in a target, and the choice among several. Pure.

#include <optional>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::operations {

struct StoredBackup {
  std::string name;
  std::string prefix;  // the same for all backups of one cluster
  std::string time;    // RFC 3339
  std::int64_t size_bytes = 0;
  bool is_complete = true;
};

/// From a name such as "tripod-01234567-20261231T070000Z".
std::optional<StoredBackup> parse_backup_name(std::string_view name);
/// `backups`: the newest first. Without a `name`, takes the newest with `own_prefix`; if that is
/// empty, all must be of one cluster. Fails where the user has to choose, as between an incomplete
/// one and an older one.
Result<StoredBackup> choose_backup(const std::vector<StoredBackup>& backups, std::string_view name,
                                   std::string_view own_prefix);

}  // namespace tripod::operations
