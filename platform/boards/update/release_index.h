#pragma once
// The signed index of a release on a web server. docs/project/release.md has its format. Pure.

#include <functional>
#include <map>

#include "platform/base/time.h"
#include "platform/boards/update/update_file.h"

namespace tripod::boards {

inline constexpr std::string_view release_index_name = "release-index.txt";
inline constexpr std::size_t release_index_bytes_max = 64 << 10;

struct ReleaseIndex {
  struct Image {
    std::uint64_t bytes = 0;
    std::string sha256;  // of the .img.xz
  };

  std::int64_t sequence = 0;
  WallTime expires;
  std::string version;
  std::int64_t build = 0;
  std::map<std::string, Image> images;  // by the kind of board
};

using SignatureCheck = std::function<bool(BytesView message, BytesView signature)>;

/// Reads no field unless `is_trusted` accepts one of the signatures; it fails with `denied` then.
Result<ReleaseIndex> read_release_index(BytesView text, const SignatureCheck& is_trusted);
/// Refuses a replay with `denied`. `seen_sequence`: the highest that this channel has served.
Result<> check_index_is_current(const ReleaseIndex& index, std::int64_t seen_sequence,
                                WallTime now);
/// By version, and then by build. The build 0 is unknown, and equals any other.
std::weak_ordering compare_releases(std::string_view version, std::int64_t build,
                                    std::string_view other_version, std::int64_t other_build);

}  // namespace tripod::boards
