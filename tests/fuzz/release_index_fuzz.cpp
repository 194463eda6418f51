// The index of a release: nothing is taken without a signature, and no field can change a URL.

#include <cstddef>
#include <cstdint>

#include "platform/base/check.h"
#include "platform/boards/update/release_index.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod;
  const BytesView input(reinterpret_cast<const char*>(data), size);
  CHECK(!boards::read_release_index(input, [](BytesView, BytesView) { return false; }));
  BytesView covered;
  const auto index = boards::read_release_index(input, [&](BytesView message, BytesView) {
    covered = message;
    return true;
  });
  if (!index) return 0;
  std::vector<boards::IndexedRelease> releases = index->earlier;
  releases.push_back(static_cast<const boards::IndexedRelease&>(*index));
  for (const boards::IndexedRelease& release : releases) {
    CHECK(release.version.find_first_not_of("0123456789.") == std::string::npos);
    for (const auto& [kind, image] : release.images)
      CHECK(covered.contains(image.sha256) && kind.find_first_of("/.?#% ") == std::string::npos);
  }
  CHECK(!boards::check_index_is_current(*index, 0, index->expires));
  return 0;
}
