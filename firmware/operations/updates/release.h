#pragma once
// The card images of a release, as `tools/release` names them: tripod-VERSION-KIND.img.xz, with
// tripod-VERSION-KIND.manifest beside it. Calls block.

#include <vector>

#include "firmware/admin/context.h"
#include "platform/boards/update/update_file.h"

namespace tripod::operations {

struct ReleaseImage {
  std::string path;
  boards::UpdateManifest manifest;  // the kind of board, the version and the build
  std::string packed_sha256;        // by SHA256SUMS; empty without that file
  std::string image_sha256;         // of the whole card, by the manifest
};

/// Whether `path` is a folder or a packed image, and no update file.
bool is_release(os::Storage& storage, const std::string& path);
/// The image at `path`, or all in that folder. A folder must have SHA256SUMS.
Result<std::vector<ReleaseImage>> find_release_images(os::Storage& storage,
                                                      const std::string& path);
/// The image's boot slot. Fails unless the whole image matches its checksums.
Result<Bytes> read_boot_slot(os::Storage& storage, const ReleaseImage& image);
/// The same for the content of an .img.xz that has been verified.
Result<Bytes> unpack_boot_slot(BytesView packed);

}  // namespace tripod::operations
