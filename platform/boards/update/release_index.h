#pragma once
// The signed index of a release on a web server. docs/project/release.md has its format. Pure.

#include <functional>
#include <map>
#include <vector>

#include "platform/base/time.h"
#include "platform/boards/update/update_file.h"

namespace tripod::boards {

inline constexpr std::string_view release_index_name = "release-index.txt";
inline constexpr std::size_t release_index_bytes_max = 64 << 10;

struct IndexedRelease {
  struct Image {
    std::uint64_t bytes = 0;
    std::string sha256;  // of the .img.xz
  };

  std::string version;
  std::int64_t build = 0;
  std::map<std::string, Image> images;  // by the kind of board
  std::string url;                      // of its folder; empty for the index's own folder
};

struct ReleaseIndex : IndexedRelease {
  std::int64_t sequence = 0;
  WallTime expires;
  /// The last release of each earlier minor version. This index vouches for their images, so their
  /// own indexes may have expired, or be signed by a former key.
  std::vector<IndexedRelease> earlier;
};

using SignatureCheck = std::function<bool(BytesView message, BytesView signature)>;

/// Reads no field unless `is_trusted` accepts one of the signatures; it fails with `denied` then.
Result<ReleaseIndex> read_release_index(BytesView text, const SignatureCheck& is_trusted);
/// Refuses a replay with `conflict`. `seen_sequence`: the highest that this channel has served.
Result<> check_index_is_current(const ReleaseIndex& index, std::int64_t seen_sequence,
                                WallTime now);
/// By version, and then by build. The build 0 is unknown, and equals any other.
std::weak_ordering compare_releases(std::string_view version, std::int64_t build,
                                    std::string_view other_version, std::int64_t other_build);
/// "0.6" if a board with the version `running` must install a release of 0.6 before `offered`.
/// Otherwise it is empty.
std::string required_minor_version(std::string_view running, std::string_view offered);

}  // namespace tripod::boards
