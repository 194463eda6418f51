#pragma once
// When the kernel drops a failing disk, the other copy goes on alone, and the record learns that
// late or never. These steps find such a copy before it is overwritten (README.md). Pure.

#include "firmware/storage/decide.h"

namespace tripod::storage {

/// The kernel has dropped this board's disk, and has not been stopped since.
bool is_dropped(const os::ReplicaState& local);
/// That happened to `own`, under the attachment that the record has for it.
bool was_dropped(const Copy& own, const os::ReplicaState& local);

/// The copy whose header View::header is.
std::int64_t copy_to_inspect(const Record& record, const std::string& self);

struct KeptCopy {
  std::int64_t id = 0;
  std::string_view reason;  // "newer" or "different"
};
/// A copy on this board that may have data which the primary lacks.
std::optional<KeptCopy> copy_to_keep(const Record& record, const View& view);

/// Answers this board's CopyCheck, or keeps a copy. Nothing if neither is due.
std::optional<Step> next_check_step(Record record, const View& view);
/// Of a primary that is attached anew, until it may go on.
Step next_return_step(Record record, const View& view);
/// Of a current replica that is to become the primary.
Step next_takeover_step(Record record, const View& view);

}  // namespace tripod::storage
