#pragma once
// Finds the folders of claims, and keeps a record of their origin on them. Calls block.

#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::boards {

/// Empty if there is no folder at `path`. A folder that cannot be read is an error.
Result<std::vector<std::string>> first_names_in(const std::string& path, std::size_t count_max);

/// The record is an extended attribute, so it moves with its folder, and pods do not see it. Empty
/// if there is none.
Bytes read_origin_record(const std::string& folder);
/// It is on the disk afterwards. After a failure, the folder has no record.
Result<> write_origin_record(const std::string& folder, BytesView record);

}  // namespace tripod::boards
