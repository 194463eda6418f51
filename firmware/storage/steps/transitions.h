#pragma once
// The changes of a record that concern its copies, and what holds for every change. Pure.

#include "firmware/storage/record.h"

namespace tripod::storage {

Record in_new_session(Record record);
/// With a new, empty copy on `board`, or without a replica if that is empty. The copy that it
/// replaces is remembered as `previous`.
Record with_replica(Record record, std::string board);
/// The same because a pod waits on `wanted_by`. A current replica stays so as `previous`.
Record with_replica_moved(Record record);
/// `is_complete`: its file has every acknowledged write.
Record with_primary_lost(Record record, bool is_complete);
/// The primary goes on alone with that attachment.
Record with_primary_attached(Record record, std::string attachment);
/// The replica becomes the primary, and the primary a stale replica.
Record with_roles_swapped(Record record);
/// `previous` becomes the primary, and the primary a stale `previous`.
Record with_previous_promoted(Record record);
/// After an administrator has made a stale copy the primary. The other one is filled anew, because
/// DRBD may not know all the differences.
Record with_forced_primary(Record record);
/// That copy replaces all others.
Record with_imported_copy(Record record, Copy copy, std::uint64_t size_bytes);
/// Its holders delete their copies, and then the record.
Record as_deleted(Record record);

/// CHECKs that `next` may replace `old`.
void check_transition(const Record& old, const Record& next);

}  // namespace tripod::storage
