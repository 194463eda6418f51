#include "firmware/storage/steps/verification.h"

namespace tripod::storage {

std::optional<Step> next_verification_step(Record record, const View& view) {
  const View::Verification& verification = view.verification;
  if (verification.interval_s == 0 || record.phase != Phase::ready || !record.replica_current ||
      view.local.verifying)
    return std::nullopt;
  const std::int64_t next_at = verification.now_s + verification.interval_s;
  if (verification.has_begun) {
    record.verified_at = verification.now_s;
    record.verify_at = next_at;
    record.differing_bytes = view.local.out_of_sync_bytes;
    record.replica_differs = record.differing_bytes > 0;
    if (record.replica_differs) record.begin_session();
    return record;
  }
  // A time that lies far ahead is of a wrong clock, or of a longer interval.
  if (record.verify_at == 0 || record.verify_at > next_at + verification.interval_s) {
    record.verify_at = next_at;
    return record;
  }
  if (verification.now_s >= record.verify_at && verification.has_turn) return Verb::verify;
  return std::nullopt;
}

}  // namespace tripod::storage
