#pragma once
// The address of a folder on an SMB server, and the login for it. Pure.

#include "platform/boards/backup/smb_mount.h"

namespace tripod::node {

inline constexpr std::string_view smb_scheme = "smb://";

/// Parses "smb://SERVER[:PORT]/SHARE[/FOLDER]". Share and folder may be percent-encoded.
Result<boards::SmbFolder> parse_smb_url(std::string_view url);

/// Parses a credentials file of mount.cifs(8). No error quotes the text.
Result<boards::SmbLogin> parse_smb_login(std::string_view text);

}  // namespace tripod::node
