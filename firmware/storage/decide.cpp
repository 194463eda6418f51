#include "firmware/storage/decide.h"

#include <algorithm>

#include "firmware/storage/steps/copy_checks.h"
#include "firmware/storage/steps/verification.h"

namespace tripod::storage {
namespace {

using Link = os::ReplicaState::Link;

bool is_up(const View& view, std::string_view board) {
  return presence_of(view.boards, board) == Presence::up;
}

bool must_stop(const Record& record, const View& view) {
  const os::ReplicaState& local = view.local;
  const Copy* own = record.copy_of(view.self);
  return local.active &&
         (own == nullptr || own->id != local.attached_copy || local.attachment.empty() ||
          record.phase == Phase::deleting || (local.primary && own != &record.primary));
}

/// After a restore of etcd, the newest record that any board has acted on counts.
Step compare_histories(Record record, const View& view) {
  const auto mark_of = [&](const std::string& board) { return view.history + "/" + board; };
  if (record.compared.insert(mark_of(view.self)).second) {
    if (!view.local.exists && view.local.other_bytes == 0)
      record.compared.insert(mark_of(view.self + "/blank"));
    const auto age = [](const Record& one) {
      return std::tuple(one.session, one.replica_current, one.phase, one.size_bytes);
    };
    if (!view.saved || age(*view.saved) <= age(record)) return record;
    Record newer = *view.saved;
    newer.history = record.history;
    newer.compared = record.compared;
    return newer;
  }
  for (const auto& [board, presence] : view.boards)
    if (!record.compared.contains(mark_of(board))) return Wait();
  // In the same write, so that a volume never seems to have survived a restore onto blank boards.
  if (record.compared.contains(mark_of(record.primary.board + "/blank")) &&
      record.phase != Phase::creating)
    record = with_primary_lost(std::move(record), true);
  record.restored_session = record.session;
  if (record.compared.contains(mark_of(record.replica.board + "/blank"))) record.begin_session();
  // It may have been written to since; the primary corrects this.
  record.mounted = record.phase == Phase::ready && !record.primary_lost;
  record.previous_session = 0;
  record.history = view.history;
  record.compared.clear();
  return record;
}

Step next_deletion_step(Record record, const View& view) {
  if (view.local.exists || view.local.other_bytes > 0) return Verb::prune;
  if (!view.local.kept.empty()) return Verb::remove_kept;
  bool has_holder = false;
  for (Copy* copy : {&record.primary, &record.replica, &record.previous}) {
    has_holder = has_holder || view.boards.contains(copy->board);
    if (copy->board != view.self) continue;
    *copy = {};
    return record;
  }
  return has_holder ? Step(Wait()) : Step(Erase());
}

/// What both holders do when nothing is more urgent. `own` is a part of `record`.
Step next_maintenance_step(Record& record, Copy& own, const View& view) {
  const os::ReplicaState& local = view.local;

  if (!view.transfers && local.other_bytes > 0 && record.replica_current) return Verb::prune;
  if (record.requested_bytes <= record.size_bytes || !record.replica_current) return Wait();
  if (local.reserved_bytes < record.requested_bytes) return Verb::reserve;
  if (own.reserved_bytes >= record.requested_bytes &&
      std::min(record.primary.reserved_bytes, record.replica.reserved_bytes) <
          record.requested_bytes)
    return Wait();
  if (std::exchange(own.reserved_bytes, local.reserved_bytes) >= record.requested_bytes)
    record.size_bytes = record.requested_bytes;
  return record;
}

/// With what the primary sees of its file system and its replica.
Record with_observations(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  record.mounted = view.wanted || view.repairs || local.mounted || view.file_system_busy;
  if (record.mounted) record.previous_session = 0;
  record.replica_current = local.link == Link::in_sync;
  if (record.replica_current) {
    record.primary.synced_session = record.replica.synced_session = record.session;
    record.previous = {};
    record.previous_session = 0;
    record.replica_differs = false;
  }
  if (local.formatted) record.phase = Phase::ready;
  record.damaged = view.damaged.value_or(record.damaged);
  return record;
}

/// Of a primary that may write.
Step next_serving_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  if (Record seen = with_observations(record, view); seen != record) return seen;
  // Writing it unchanged defeats a delayed "it is not mounted".
  if (view.has_open_write && (view.wanted || view.repairs) && !local.mounted) return record;
  // A replica that is catching up is not replaced, or two waiting pods would take turns forever.
  if (!record.mounted && is_up(view, record.wanted_by) &&
      record.copy_of(record.wanted_by) == nullptr &&
      (record.replica_current || !is_up(view, record.replica.board)))
    return with_replica_moved(std::move(record));
  if (local.mapped_bytes < record.size_bytes) return Verb::extend;
  if (local.link == Link::none && !record.replica.attachment.empty() &&
      view.boards.contains(record.replica.board))
    return Verb::connect;
  if (local.link == Link::in_sync && local.device_bytes < record.size_bytes && !local.verifying)
    return Verb::resize;
  Step step = next_maintenance_step(record, record.primary, view);
  if (!std::holds_alternative<Wait>(step)) return step;
  return next_verification_step(std::move(record), view).value_or(Wait());
}

/// What the record has to say first if the primary's disk or file cannot be used.
std::optional<Record> with_primary_failure(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  if (!record.primary_is_stale()) {
    if (record.replica_current && local.peer_dropped) return in_new_session(std::move(record));
    if ((record.replica_current && was_dropped(record.primary, local)) ||
        is_rolled_back(record, view))
      return with_primary_lost(std::move(record), false);
  }
  const bool is_incomplete = local.active && !local.failed && !local.consistent;
  const bool hands_over = record.has_successor() && (local.failed || view.keeps_failing);
  if (record.primary_lost || (local.exists && !is_incomplete && !hands_over)) return std::nullopt;
  // A disk that blocks has missed no acknowledged write, and a missing file may come back.
  return with_primary_lost(std::move(record), true);
}

Step next_primary_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  if (record.phase == Phase::creating) {
    if (!local.exists) return Verb::create_zeroed;
    record.phase = Phase::formatting;
    return record;
  }
  if (std::optional<Record> failed = with_primary_failure(record, view)) return std::move(*failed);
  if (record.primary_lost && record.has_successor() && !view.replica_is_silent) return Wait();
  if (local.failed) return Verb::stop;
  if (local.exists && !local.active) return Verb::attach;
  if (!local.exists || !local.consistent || record.primary_is_stale()) return Wait();
  // Each of these writes also defeats a write "the replica is current" that may be under way.
  if (record.primary_lost || record.primary.attachment != local.attachment)
    return next_return_step(std::move(record), view);
  if (local.session > record.session) return Wait();
  if (local.session < record.session)
    return record.replica_current ? Step(in_new_session(record)) : Step(Verb::promote);
  if (!local.primary || local.suspended || (record.replica_current && local.link != Link::in_sync))
    return in_new_session(record);
  return next_serving_step(std::move(record), view);
}

bool wants_promotion(const Record& record, const View& view) {
  const Presence primary = presence_of(view.boards, record.primary.board);
  if (record.primary_lost || view.local.peer_dropped || primary >= Presence::overdue) return true;
  if (primary == Presence::up) return view.wanted && !record.mounted;
  return view.wanted || is_up(view, record.wanted_by);
}

/// The primary does without this board's stale copy.
bool is_dispensable(const Record& record, const View& view) {
  return !record.replica_current && !record.primary_lost && is_up(view, record.primary.board);
}

/// A kept file must stay as it is. And DRBD takes an old image for the copy that it once was, so a
/// resync would leave out what was written since.
bool forbids_resync(const Record& record, const View& view) {
  return view.local.kept.contains(record.replica.id) || is_rolled_back(record, view);
}

/// Of a replica that lacks its file, or is better off with a new one.
std::optional<Step> next_file_step(const Record& record, const View& view) {
  const os::ReplicaState& local = view.local;
  const bool may_discard = is_dispensable(record, view);
  if (view.keeps_failing && may_discard) return with_replica(record, "");
  if (!local.exists) {
    if (!record.replica.attachment.empty()) return with_replica(record, view.self);
    if (!has_space(record, view)) return with_replica(record, "");
    if (local.spare_bytes < record.size_bytes)
      return view.transfers || !may_discard ? Step(Wait()) : Step(Verb::prune);
    return record.pristine ? Verb::create_zeroed : Verb::create_blank;
  }
  // A resync would leave a bad sector where it is. Without room for both, the old file has to go.
  const bool avoids_failed_file =
      view.failed_copy == record.replica.id &&
      (local.spare_bytes >= record.size_bytes || (view.failed_again && local.spare_bytes > 0));
  if (may_discard && (avoids_failed_file || forbids_resync(record, view)))
    return with_replica(record, view.self);
  return std::nullopt;
}

Step next_replica_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  // A disk that the kernel has dropped may have missed writes; one that blocks has not.
  if (record.replica_current &&
      (is_dropped(local) || was_dropped(record.replica, local) || is_rolled_back(record, view)))
    return in_new_session(record);
  if (local.failed) return Verb::stop;
  if (std::optional<Step> step = next_file_step(record, view)) return std::move(*step);
  if (!local.active) return Verb::attach;
  if (record.replica_current && local.consistent && record.phase == Phase::ready &&
      wants_promotion(record, view))
    return next_takeover_step(std::move(record), view);
  if (!record.replica_current && forbids_resync(record, view)) return Wait();
  if (record.replica.attachment != local.attachment) {
    // It stays promotable until the primary says otherwise: that may never come back.
    if (record.replica_current) return Wait();
    record.replica.attachment = local.attachment;
    record.pristine = false;
    return in_new_session(record);
  }
  if (local.mapped_bytes < record.size_bytes) return Verb::extend;
  if (local.session == record.session && local.link != Link::none)
    return next_maintenance_step(record, record.replica, view);
  if (!view.may_resync || !view.boards.contains(record.primary.board)) return Wait();
  // DRBD finds no common history of the two copies.
  if (view.handshake_fails && is_dispensable(record, view)) return with_replica(record, view.self);
  return Verb::connect;
}

/// Of the board that has `previous`.
std::optional<Step> next_previous_step(Record record, const View& view) {
  if (record.previous.board != view.self) return std::nullopt;
  if (!view.local.copies.contains(record.previous.id)) {
    record.previous = {};
    record.previous_session = 0;
    return record;
  }
  if (record.previous_session == 0) return std::nullopt;
  if (was_dropped(record.previous, view.local) || !view.saved ||
      view.saved->session < record.previous_session) {
    record.previous_session = 0;
    return record;
  }
  if (is_up(view, record.primary.board) && !record.primary_lost && !view.wanted)
    return std::nullopt;
  return with_previous_promoted(std::move(record));
}

Step next_spare_step(Record record, const View& view) {
  // An old copy is better than none, until there are two current ones.
  if (view.local.other_bytes > 0 && record.replica_current && !view.transfers) return Verb::prune;
  const bool fits = has_space(record, view) && !view.keeps_failing;
  if (fits && has_vacancy(record, view.boards) && (view.has_turn || view.wanted))
    return with_replica(record, view.self);
  const bool asks = fits && view.wanted;
  if (asks ? record.wanted_by == view.self || is_up(view, record.wanted_by)
           : record.wanted_by != view.self)
    return Wait();
  record.wanted_by = asks ? view.self : "";
  return record;
}

bool is_primary_here(const Record& record, const View& view) {
  return record.history == view.history && view.local.primary && !must_stop(record, view) &&
         view.local.session > 0;
}

}  // namespace

Presence presence_of(const Boards& boards, std::string_view board) {
  const auto found = boards.find(board);
  return found == boards.end() ? Presence::removed : found->second;
}

bool has_space(const Record& record, const View& view) {
  const bool holds_current = record.previous.board == view.self && record.previous_session > 0;
  return view.local.spare_bytes + (holds_current ? 0 : view.local.other_bytes) >= record.size_bytes;
}

std::uint64_t needed_room(const Record& record, const View& view) {
  if (record.history != view.history || record.phase == Phase::deleting || view.keeps_failing ||
      !is_up(view, view.self))
    return 0;
  const os::ReplicaState& local = view.local;
  std::uint64_t bytes = 0;
  if (record.copy_of(view.self) == nullptr) {
    if (view.wanted || (view.has_turn && has_vacancy(record, view.boards)))
      bytes = record.size_bytes;
  } else if (!local.exists) {
    if (record.replica.board == view.self || record.phase == Phase::creating)
      bytes = record.size_bytes;
  } else if (record.requested_bytes > std::max(record.size_bytes, local.reserved_bytes)) {
    bytes = record.requested_bytes - local.reserved_bytes;
  }
  return bytes > local.spare_bytes ? bytes : 0;
}

Step next_step(const Record& record, const View& view) {
  if (record.history != view.history) return compare_histories(record, view);
  if (must_stop(record, view)) return Verb::stop;
  if (record.phase != Phase::deleting) {
    if (std::optional<Step> step = next_check_step(record, view)) return std::move(*step);
  }
  if (presence_of(view.boards, view.self) != Presence::up) return Wait();
  if (record.phase == Phase::deleting) return next_deletion_step(record, view);
  if (std::optional<Step> step = next_previous_step(record, view)) return std::move(*step);
  Step step = record.primary.board == view.self   ? next_primary_step(record, view)
              : record.replica.board == view.self ? next_replica_step(record, view)
                                                  : next_spare_step(record, view);
  if (std::holds_alternative<Wait>(step) && view.local.has_transfer && !view.transfers)
    return Verb::end_transfer;
  return step;
}

std::optional<Verb> next_file_system_job(const Record& record, const View& view) {
  const os::ReplicaState& local = view.local;
  if (view.file_system_busy || !is_primary_here(record, view) || local.suspended)
    return std::nullopt;
  if (record.phase == Phase::formatting && !local.formatted) return Verb::format;
  if (record.phase != Phase::ready) return std::nullopt;
  if (local.mounted && (!view.wanted || local.file_system_stopped)) return Verb::unmount;
  const bool may_mount = !local.mounted && record.mounted && !view.has_open_write &&
                         !record.primary_lost && record.primary.attachment == local.attachment;
  if (may_mount && view.repairs) return Verb::repair;
  if (may_mount && view.wanted) return Verb::mount;
  if (local.mounted && local.file_system_bytes < local.device_bytes) return Verb::grow_file_system;
  return std::nullopt;
}

bool is_usable(const Record& record, const View& view) {
  return is_primary_here(record, view) && view.local.mounted && !view.local.file_system_stopped &&
         !view.file_system_busy;
}

bool is_rolled_back(const Record& record, const View& view) {
  // Both holders have saved a session before they connect in it.
  const Copy* own = record.copy_of(view.self);
  return own != nullptr && view.saved &&
         view.saved->session < (record.replica_current ? record.session : own->synced_session);
}

bool has_vacancy(const Record& record, const Boards& boards) {
  const Presence limit = record.volume_uid.empty() ? Presence::down : Presence::overdue;
  return record.phase != Phase::creating && !record.primary_lost && !record.replica_current &&
         !record.primary_waits() && presence_of(boards, record.primary.board) == Presence::up &&
         presence_of(boards, record.replica.board) >= limit;
}

}  // namespace tripod::storage
