#pragma once
// Makes the signed files that boards take as updates (platform/boards/update/update_file.h).

#include "firmware/admin/context.h"
#include "platform/boards/update/update_file.h"

namespace tripod::operations {

inline constexpr std::size_t update_file_bytes_max =
    boards::update_image_bytes_max + boards::update_head_bytes_max;
inline constexpr std::size_t update_key_bytes_max = 64 << 10;

/// `manifest` has the kind of board, the version and the build. `image`: of a boot slot.
Result<Bytes> sign_update(os::World world, boards::UpdateManifest manifest, Bytes image,
                          const std::string& key_file);

}  // namespace tripod::operations
