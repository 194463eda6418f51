#pragma once
// The only code that reads a folder. A read that fails half way is an error, and only a folder that
// does not exist gives not_found. "." and ".." are left out. Calls block.

#include <functional>
#include <limits>
#include <string>
#include <string_view>

#include "platform/os/listing.h"

namespace tripod::linux_os {

inline constexpr std::size_t all_names = std::numeric_limits<std::size_t>::max();

struct FolderEntry {
  const char* name = nullptr;  // valid during the visit
  bool may_be_folder = false;  // some file systems do not tell the type
};

/// Visits the entries in the file system's order, until `visit` returns false. `folder` may be an
/// O_PATH descriptor, and its position is not used. `path` is only for the error's message.
Result<> read_folder(int folder, std::string_view path,
                     const std::function<bool(const FolderEntry&)>& visit);

/// Sorted. Of a folder with more than `count_max` names, any that many.
os::Listing names_in(int folder, std::string_view path, std::size_t count_max = all_names);
os::Listing names_in(const std::string& path, std::size_t count_max = all_names);

}  // namespace tripod::linux_os
