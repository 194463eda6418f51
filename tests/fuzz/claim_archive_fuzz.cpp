// The archive of a claim gets the same verdict however its bytes are cut, because export sees it in
// other pieces than import.

#include "firmware/migration/transfer/archive_inspector.h"
#include "platform/base/check.h"

namespace {

using namespace tripod;

Result<operations::ArchiveSummary> inspect(BytesView input, std::size_t piece_bytes) {
  operations::ArchiveInspector inspector;
  for (std::size_t at = 0; at < input.size(); at += piece_bytes)
    TRY(inspector.add(input.substr(at, piece_bytes)));
  return inspector.finish();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const BytesView input(reinterpret_cast<const char*>(data), size);
  const auto whole = inspect(input, size);
  const auto pieces = inspect(input, 7);
  CHECK(whole.has_value() == pieces.has_value());
  CHECK(!whole || *whole == *pieces);
  return 0;
}
