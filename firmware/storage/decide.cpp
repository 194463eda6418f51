#include "firmware/storage/decide.h"

#include <algorithm>

namespace tripod::storage {
namespace {

using Link = os::ReplicaState::Link;

Record in_new_session(Record record) {
  record.begin_session();
  return record;
}

/// With a new, empty copy on `board`.
Record with_replica(Record record, std::string board) {
  record.begin_session();
  if (record.wanted_by == board) record.wanted_by.clear();
  record.replica = {.board = std::move(board), .id = record.session};
  return record;
}

bool is_up(const View& view, std::string_view board) {
  return presence_of(view.boards, board) == Presence::up;
}

bool has_space(const Record& record, const View& view) {
  return view.local.spare_bytes + view.local.other_bytes >= record.size_bytes;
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
    record.primary_lost = true;
  if (record.compared.contains(mark_of(record.replica.board + "/blank"))) record.begin_session();
  record.history = view.history;
  record.compared.clear();
  return record;
}

Step next_deletion_step(Record record, const View& view) {
  if (view.local.exists || view.local.other_bytes > 0) return Verb::prune;
  for (Copy* copy : {&record.primary, &record.replica}) {
    if (copy->board != view.self) continue;
    *copy = {};
    return record;
  }
  if (view.boards.contains(record.primary.board) || view.boards.contains(record.replica.board))
    return Wait();
  return Erase();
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

/// Of a primary that may write.
Step next_serving_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  const Record before = record;
  record.mounted = view.wanted || local.mounted || view.file_system_busy;
  record.replica_current = local.link == Link::in_sync;
  if (local.formatted) record.phase = Phase::ready;
  if (record != before) return record;
  // A replica that is catching up is not replaced, or two waiting pods would take turns forever.
  if (!record.mounted && is_up(view, record.wanted_by) &&
      record.copy_of(record.wanted_by) == nullptr &&
      (record.replica_current || !is_up(view, record.replica.board)))
    return with_replica(record, record.wanted_by);
  if (local.mapped_bytes < record.size_bytes) return Verb::extend;
  if (local.link == Link::none && !record.replica.attachment.empty() &&
      view.boards.contains(record.replica.board))
    return Verb::connect;
  if (local.link == Link::in_sync && local.device_bytes < record.size_bytes) return Verb::resize;
  return next_maintenance_step(record, record.primary, view);
}

Step next_primary_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  if (record.phase == Phase::creating) {
    if (!local.exists) return Verb::create_zeroed;
    record.phase = Phase::formatting;
    return record;
  }
  const bool hands_over = record.replica_current &&
                          (local.failed || view.keeps_failing || is_rolled_back(record, view));
  if (!hands_over && local.failed) return Verb::stop;
  if (!hands_over && local.exists && !local.active) return Verb::attach;
  const bool is_lost = hands_over || !local.exists || !local.consistent;
  if (std::exchange(record.primary_lost, is_lost) != is_lost) return record;
  if (is_lost) return Wait();
  // Each of these writes also defeats a write "the replica is current" that may be under way.
  if (std::exchange(record.primary.attachment, local.attachment) != local.attachment)
    return in_new_session(record);
  if (local.session > record.session) return Wait();
  if (local.session < record.session)
    return record.replica_current ? Step(in_new_session(record)) : Step(Verb::promote);
  if (!local.primary || local.suspended || (record.replica_current && local.link != Link::in_sync))
    return in_new_session(record);
  return next_serving_step(std::move(record), view);
}

bool wants_promotion(const Record& record, const View& view) {
  const Presence primary = presence_of(view.boards, record.primary.board);
  if (record.primary_lost || primary >= Presence::overdue) return true;
  if (primary == Presence::up) return view.wanted && !record.mounted;
  return view.wanted || is_up(view, record.wanted_by);
}

Step next_replica_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  // A disk that the kernel has dropped may have missed writes; one that blocks has not.
  if (record.replica_current &&
      ((local.failed && !local.consistent) || is_rolled_back(record, view)))
    return in_new_session(record);
  if (local.failed) return Verb::stop;
  const bool is_dispensable =
      !record.replica_current && !record.primary_lost && is_up(view, record.primary.board);
  if (view.keeps_failing && is_dispensable) return with_replica(record, "");
  if (!local.exists) {
    if (!record.replica.attachment.empty()) return with_replica(record, view.self);
    if (!has_space(record, view)) return with_replica(record, "");
    if (local.spare_bytes < record.size_bytes)
      return view.transfers || !is_dispensable ? Step(Wait()) : Step(Verb::prune);
    return record.pristine ? Verb::create_zeroed : Verb::create_blank;
  }
  if (!local.active) return Verb::attach;
  if (record.replica_current && local.consistent && record.phase == Phase::ready &&
      wants_promotion(record, view)) {
    record.replica.attachment = local.attachment;
    record.mounted = view.wanted;
    return with_roles_swapped(std::move(record));
  }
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
  if (view.handshake_fails && is_dispensable) return with_replica(record, view.self);
  return Verb::connect;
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

Step next_step(const Record& record, const View& view) {
  if (record.history != view.history) return compare_histories(record, view);
  if (must_stop(record, view)) return Verb::stop;
  if (presence_of(view.boards, view.self) != Presence::up) return Wait();
  if (record.phase == Phase::deleting) return next_deletion_step(record, view);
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
  if (local.mounted && !view.wanted) return Verb::unmount;
  if (!local.mounted && view.wanted && record.mounted) return Verb::mount;
  if (local.mounted && local.file_system_bytes < local.device_bytes) return Verb::grow_file_system;
  return std::nullopt;
}

bool is_usable(const Record& record, const View& view) {
  return is_primary_here(record, view) && view.local.mounted && !view.file_system_busy;
}

bool is_rolled_back(const Record& record, const View& view) {
  // Both holders have saved a session before they connect in it.
  return record.replica_current && view.saved && view.saved->session < record.session;
}

bool has_vacancy(const Record& record, const Boards& boards) {
  const Presence limit = record.volume_uid.empty() ? Presence::down : Presence::overdue;
  return record.phase != Phase::creating && !record.primary_lost && !record.replica_current &&
         presence_of(boards, record.primary.board) == Presence::up &&
         presence_of(boards, record.replica.board) >= limit;
}

Record as_deleted(Record record) {
  record.phase = Phase::deleting;
  return in_new_session(std::move(record));
}

Record with_roles_swapped(Record record) {
  std::swap(record.primary, record.replica);
  record.replica.attachment.clear();
  record.wanted_by.clear();
  record.primary_lost = false;
  record.begin_session();
  return record;
}

}  // namespace tripod::storage
