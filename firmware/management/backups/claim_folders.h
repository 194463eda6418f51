#pragma once
// The folders of local-path claims on this board, and their origins. Calls block.

#include "firmware/management/profile.h"
#include "firmware/protocol/claims.h"

namespace tripod::management {

/// `directories` has a path on each line. The default directory is always listed.
Result<protocol::FolderReport> list_claim_folders(const Layout& layout,
                                                  std::string_view directories);
/// Its `bytes` on the disk, and the number of its `files`. Reads all its folders.
Result<json::Value> measure_claim_folder(const Layout& layout, const std::string& path);
/// Gives a claim's folder a name that no claim uses, and returns the new path.
Result<std::string> set_claim_folder_aside(const std::string& path, std::uint32_t unique);

protocol::FolderOrigin read_folder_origin(const std::string& folder);
Result<> write_folder_origin(const std::string& folder, const protocol::FolderOrigin& origin);

/// None without scheduled backups.
std::optional<protocol::BackupScope> backup_scope_of(const node::Config& config);

}  // namespace tripod::management
