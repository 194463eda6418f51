#include "firmware/storage/steps/transitions.h"

#include <algorithm>
#include <utility>

#include "platform/base/check.h"

namespace tripod::storage {
namespace {

bool is_same_file(const Copy& one, const Copy& other) {
  return one.board == other.board && one.id == other.id;
}

/// Forgets what was said about the copies in their old roles.
Record with_new_primary(Record record, Copy primary) {
  record.primary = std::move(primary);
  record.primary_lost = record.primary_complete = record.replica_differs = false;
  record.waiting_attachment.clear();
  record.previous_session = 0;
  record.wanted_by.clear();
  return in_new_session(std::move(record));
}

void check_copies(const Record& old, const Record& next) {
  const bool keeps_session = next.session == old.session;
  if (next.phase != Phase::deleting) {
    CHECK(!next.primary.board.empty() && next.primary.board != next.replica.board);
    CHECK(!keeps_session || is_same_file(next.primary, old.primary));
    CHECK(!keeps_session || is_same_file(next.replica, old.replica));
    CHECK(!keeps_session || next.primary.attachment == old.primary.attachment);
    CHECK(!keeps_session || next.replica.attachment == old.replica.attachment);
  }
  // Within a session the replica only ever becomes current, and a session begins with it stale.
  CHECK(keeps_session ? next.replica_current >= old.replica_current : !next.replica_current);
  if (next.replica_current && !old.replica_current)
    CHECK(!next.primary_lost && !next.replica.attachment.empty() && next.previous.board.empty());
  // A copy that may lack a write is put to use again only in a new session.
  if (old.primary_is_stale() && keeps_session) CHECK(next.primary_is_stale());
  if (next.previous_session > 0) CHECK(!next.mounted && !next.previous.board.empty());
  if (next.previous_session > 0 && old.previous_session == 0)
    CHECK(old.replica_current && is_same_file(next.previous, old.replica));
}

}  // namespace

Record in_new_session(Record record) {
  record.begin_session();
  return record;
}

Record with_replica(Record record, std::string board) {
  CHECK(board != record.primary.board);
  // While there is a previous copy, no later replica has been complete.
  if (record.previous.board.empty() && !record.replica.board.empty() &&
      record.phase == Phase::ready)
    record.previous = {record.replica.board, record.replica.id, record.replica.attachment};
  record.begin_session();
  if (record.wanted_by == board) record.wanted_by.clear();
  record.replica = {.board = std::move(board), .id = record.session};
  record.replica_differs = false;
  return record;
}

Record with_replica_moved(Record record) {
  CHECK(!record.mounted && !record.wanted_by.empty());
  if (record.replica_current && record.phase == Phase::ready) {
    record.previous = {};
    record.previous_session = record.session;
  }
  std::string board = record.wanted_by;
  return with_replica(std::move(record), std::move(board));
}

Record with_primary_lost(Record record, bool is_complete) {
  record.primary_complete = is_complete && !record.primary_is_stale();
  record.primary_lost = true;
  return record;
}

Record with_primary_attached(Record record, std::string attachment) {
  CHECK(!attachment.empty());
  record.primary.attachment = std::move(attachment);
  record.primary_lost = record.primary_complete = false;
  record.waiting_attachment.clear();
  return in_new_session(std::move(record));
}

Record with_roles_swapped(Record record) {
  CHECK(!record.replica.board.empty());
  Copy promoted = std::exchange(record.replica, record.primary);
  record.replica.attachment.clear();
  record.drop_checks_of(promoted);
  return with_new_primary(std::move(record), std::move(promoted));
}

Record with_previous_promoted(Record record) {
  CHECK(!record.previous.board.empty());
  const Copy promoted =
      std::exchange(record.previous, Copy{record.primary.board, record.primary.id});
  // A copy that was half filled from the old primary begins anew.
  const std::string target = record.replica.board == promoted.board ? "" : record.replica.board;
  record.drop_checks_of(promoted);
  record.mounted = record.pristine = false;
  record = with_new_primary(std::move(record), {promoted.board, promoted.id});
  record.replica = {.board = target, .id = record.session};
  return record;
}

Record with_forced_primary(Record record) {
  record.primary.synced_session = 0;
  record.pristine = false;
  std::string board = record.replica.board;
  return with_replica(std::move(record), std::move(board));
}

Record with_imported_copy(Record record, Copy copy, std::uint64_t size_bytes) {
  record.replica = record.previous = {};
  record.pending_checks.clear();
  record.pristine = record.mounted = record.damaged = false;
  record.differing_bytes = 0;
  record.size_bytes = std::max(record.size_bytes, size_bytes);
  return with_new_primary(std::move(record), std::move(copy));
}

Record as_deleted(Record record) {
  record.phase = Phase::deleting;
  record.previous_session = 0;
  return in_new_session(std::move(record));
}

void check_transition(const Record& old, const Record& next) {
  CHECK(next.session >= old.session);
  // After a restore of etcd, a board puts the record beside its copy in place of an older one.
  if (next.compared != old.compared || next.history != old.history) return;
  CHECK(next.index == old.index && next.secret == old.secret);
  CHECK(next.phase >= old.phase);
  CHECK(next.size_bytes >= old.size_bytes);
  CHECK(old.pristine || !next.pristine);
  check_copies(old, next);
}

}  // namespace tripod::storage
