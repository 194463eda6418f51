// A peer's history report becomes an error or a report that can be compared and written again.

#include "firmware/etcd/server/history/report.h"
#include "platform/base/check.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace tripod::etcd;
  const tripod::BytesView bytes(reinterpret_cast<const char*>(data), size);
  (void)decode_epoch_entry(1, bytes);
  const auto report = decode_report(bytes);
  if (!report) return 0;
  const auto again = decode_report(encode(*report));
  CHECK(again.has_value() && encode(*again) == encode(*report));
  (void)find_conflict(*report, *again);
  (void)was_forced_from(*report, *again);
  return 0;
}
