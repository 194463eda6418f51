#pragma once
// The settings as the page shows them. No secret is among the values.

#include "firmware/admin/boards/inventory.h"

namespace tripod::operations {

/// Whether the setting names a file that the owner uploads.
bool is_file_setting(const ini::Setting& setting);
/// Empty for a secret and for a file. A URL loses its password.
std::string shown_value(const ini::Setting& setting, std::string_view value);
/// What the profile sets, by SECTION.KEY.
Result<std::map<std::string, std::string>> written_values(const Profile& profile);

/// The answer to GET /api/settings. It needs no quorum, and `boards` may be empty.
Task<json::Value> list_settings(Context* context, std::vector<Board> boards);

}  // namespace tripod::operations
