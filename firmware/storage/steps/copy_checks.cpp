#include "firmware/storage/steps/copy_checks.h"

#include "platform/base/check.h"

namespace tripod::storage {
namespace {

/// This board's copy, if it was current in a later session than a restored etcd knows.
const Copy* copy_ahead_of_record(const Record& record, const View& view) {
  if (!view.saved) return nullptr;
  const Record& saved = *view.saved;
  const bool missed_restore = saved.history != record.history && record.restored_session > 0;
  const Copy* own = saved.copy_of(view.self);
  if (own == nullptr ||
      saved.session <= (missed_restore ? record.restored_session : record.session))
    return nullptr;
  const bool was_current = own == &saved.primary ? !saved.primary_lost : saved.replica_current;
  const bool is_current =
      own->id == record.primary.id || (record.replica_current && own->id == record.replica.id);
  return was_current && !is_current ? own : nullptr;
}

void ask(Record& record, const Copy& copy, std::int64_t generation) {
  record.drop_checks_of(copy);
  record.pending_checks.push_back({copy.board, copy.id, generation});
}

std::optional<Step> answer_check(Record record, CopyCheck check, const View& view) {
  const bool is_awaited = record.is_awaited(check);
  if (view.local.copies.contains(check.copy) && check.copy != record.primary.id) {
    if (!view.header && (is_awaited || !view.keeps_failing)) return Verb::inspect;
    const bool may_be_ahead =
        !view.header || (view.header->consistent && view.header->base == check.generation);
    if (may_be_ahead && is_awaited) {
      return check.copy == record.replica.id ? with_roles_swapped(std::move(record))
                                             : with_previous_promoted(std::move(record));
    }
    if (may_be_ahead && !view.local.kept.contains(check.copy)) return Verb::keep;
    if (is_awaited && !record.primary_lost && view.header->generation == check.generation) {
      // The answer makes the replica stale, which it must not be if it has to take over.
      if (presence_of(view.boards, record.primary.board) != Presence::up) return std::nullopt;
      record.drop_checks_of(record.replica);
      record.drop_checks_of(record.previous);
      std::string attachment = record.waiting_attachment;
      return with_primary_attached(std::move(record), std::move(attachment));
    }
  }
  std::erase(record.pending_checks, check);
  return record;
}

}  // namespace

bool is_dropped(const os::ReplicaState& local) {
  return local.failed && !local.consistent && !local.attachment.empty();
}

bool was_dropped(const Copy& own, const os::ReplicaState& local) {
  if (own.attachment.empty()) return false;
  return own.attachment == local.dropped_attachment ||
         (own.attachment == local.attachment && is_dropped(local));
}

std::int64_t copy_to_inspect(const Record& record, const std::string& self) {
  if (const CopyCheck* check = record.check_for(self)) return check->copy;
  const Copy* own = record.copy_of(self);
  return own == nullptr ? 0 : own->id;
}

std::optional<KeptCopy> copy_to_keep(const Record& record, const View& view) {
  if (const CopyCheck* check = record.check_for(view.self)) return KeptCopy{check->copy, "newer"};
  if (const Copy* ahead = copy_ahead_of_record(record, view)) return KeptCopy{ahead->id, "newer"};
  // Nothing says which of two differing copies is right. Without room, two copies matter more.
  if (record.replica_differs && !record.replica_current && record.replica.board == view.self &&
      view.local.spare_bytes >= record.size_bytes)
    return KeptCopy{record.replica.id, "different"};
  return std::nullopt;
}

std::optional<Step> next_check_step(Record record, const View& view) {
  if (const CopyCheck* check = record.check_for(view.self))
    return answer_check(record, *check, view);
  const std::optional<KeptCopy> copy = copy_to_keep(record, view);
  if (copy && view.local.copies.contains(copy->id) && !view.local.kept.contains(copy->id))
    return Verb::keep;
  return std::nullopt;
}

Step next_return_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  CHECK(local.consistent && !record.primary_is_stale());
  if (record.waiting_attachment == local.attachment) {
    const bool must_know = was_dropped(record.primary, local);
    if (record.primary_waits() && (must_know || !view.replica_is_silent)) return Wait();
    // No copy is left that could confirm this one.
    if (must_know) return with_primary_lost(std::move(record), false);
    return with_primary_attached(std::move(record), local.attachment);
  }
  // `mounted` ends only after the primary has seen its last write on both disks, or has gone on.
  if (!record.mounted) return with_primary_attached(std::move(record), local.attachment);
  if (!view.header) return Verb::inspect;
  // With a base, it is this copy that has gone on alone.
  if (view.header->base != 0) return with_primary_attached(std::move(record), local.attachment);
  for (const Copy* other : {&record.previous, &record.replica}) {
    if (!other->attachment.empty() && other->board != view.self)
      ask(record, *other, view.header->generation);
  }
  record.waiting_attachment = local.attachment;
  return record;
}

Step next_takeover_step(Record record, const View& view) {
  const os::ReplicaState& local = view.local;
  CHECK(record.replica_current && local.consistent && !local.failed);
  // Nobody knows whether its disk was dropped just before the reboot. The old primary will.
  if (record.mounted && record.replica.attachment != local.attachment) {
    if (!view.header) return Verb::inspect;
    ask(record, record.primary, view.header->generation);
  }
  record.replica.attachment = local.attachment;
  record.mounted = view.wanted;
  return with_roles_swapped(std::move(record));
}

}  // namespace tripod::storage
