#include "firmware/etcd/server/history/report.h"

#include <algorithm>
#include <format>
#include <ranges>

#include "firmware/etcd/api/wire.h"
#include "firmware/etcd/raft/packing.h"

namespace tripod::etcd {
namespace {

enum Field : std::uint8_t {
  life = 1,
  serial,
  term,
  leads,
  committed_index,
  committed_term,
  last_index,
  last_term,
  base,
  epoch,
  receiver_has_started,
};

Bytes encode_epoch(const Epoch& one) {
  Bytes out;
  wire::append_number(out, 1, one.term);
  wire::append_number(out, 2, one.index);
  wire::append_number(out, 3, one.nonce);
  wire::append_number(out, 4, std::to_underlying(one.kind));
  return out;
}

std::optional<Epoch> decode_epoch(BytesView bytes) {
  Epoch one;
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.next(field)) {
    if (field.number == 1) one.term = field.value;
    if (field.number == 2) one.index = field.value;
    if (field.number == 3) one.nonce = field.value;
    if (field.number == 4) one.kind = static_cast<Epoch::Kind>(field.value & 3U);
  }
  return reader.ok() ? std::optional(one) : std::nullopt;
}

/// Up to this index, the log of `one` must be the log that `other` has committed. A leader has
/// everything that was committed in its term or before.
std::uint64_t binding_index(const HistoryReport& one, const HistoryReport& other) {
  return one.leads && one.term >= other.term ? UINT64_MAX : one.committed.index.value;
}

/// The first index at which the log of `one` cannot be what `other` has committed.
std::optional<std::uint64_t> contradiction(const HistoryReport& one, const HistoryReport& other) {
  const std::uint64_t binding = binding_index(one, other);
  const std::uint64_t index = other.committed.index.value;
  const std::uint64_t its_term = other.committed.term.value;
  for (const Epoch& each : one.epochs | std::views::values) {
    if (each.index > binding) continue;
    if ((each.term <= its_term) != (each.index <= index)) return std::min(each.index, index);
  }
  if (one.committed.index <= other.committed.index && one.committed.term > other.committed.term) {
    return one.committed.index.value;
  }
  return std::nullopt;
}

/// Ordinary epochs of earlier terms may have been deleted.
std::uint64_t oldest_term_kept(const Epochs& epochs) {
  const auto ordinary = [](const auto& each) { return !each.second.starts_history(); };
  if (static_cast<std::size_t>(std::ranges::count_if(epochs, ordinary)) < epochs_kept_max) return 0;
  return std::ranges::find_if(epochs, ordinary)->first;
}

/// The first index at which `peer` has an epoch that `own` should have, too.
std::optional<std::uint64_t> missing_epoch(const HistoryReport& own, const HistoryReport& peer) {
  const std::uint64_t shared = std::min(binding_index(own, peer), binding_index(peer, own));
  const std::uint64_t committed = std::max(own.committed.index, peer.committed.index).value;
  const std::uint64_t oldest = oldest_term_kept(own.epochs);
  for (const Epoch& each : peer.epochs | std::views::values) {
    const auto found = own.epochs.find(each.term);
    if (found != own.epochs.end()) {
      // A term has one leader, whether its entries were committed or not.
      if (found->second != each) return std::min(each.index, found->second.index);
    } else if (each.index <= std::min(shared, committed) &&
               (each.starts_history() || each.term >= oldest)) {
      return each.index;
    }
  }
  return std::nullopt;
}

}  // namespace

std::uint64_t HistoryReport::id() const {
  for (const Epoch& each : epochs | std::views::values | std::views::reverse) {
    if (each.starts_history() && each.index <= committed.index.value) return each.nonce;
  }
  return 0;
}

Result<Epochs> read_epochs(raft::LogStore& log, std::uint64_t after) {
  Epochs epochs;
  for (const raft::TermRun& run : log.recovered().term_runs) {
    if (run.first.value <= after) continue;
    for (const raft::Entry& entry : TRY(log.read(run.first, run.first, 1))) {
      const auto one = decode_epoch_entry(entry.term.value, raft::unpacked(entry).view());
      if (one) epochs[one->term] = *one;
    }
  }
  return epochs;
}

HistoryReport report_of_committed(raft::LogPosition committed, Epochs epochs) {
  std::erase_if(epochs,
                [&](const auto& each) { return each.second.index > committed.index.value; });
  // It is unknown in which term that was committed, so no leader is bound to have it.
  return {.term = UINT64_MAX,
          .committed = committed,
          .last = committed,
          .base = std::nullopt,
          .epochs = std::move(epochs)};
}

Bytes encode(const HistoryReport& report) {
  Bytes out;
  wire::append_number(out, Field::life, report.life);
  wire::append_number(out, Field::serial, report.serial);
  wire::append_number(out, Field::term, report.term);
  wire::append_number(out, Field::leads, report.leads ? 1 : 0);
  wire::append_number(out, Field::committed_index, report.committed.index.value);
  wire::append_number(out, Field::committed_term, report.committed.term.value);
  wire::append_number(out, Field::last_index, report.last.index.value);
  wire::append_number(out, Field::last_term, report.last.term.value);
  if (report.base) wire::append_number(out, Field::base, *report.base);
  wire::append_number(out, Field::receiver_has_started, report.receiver_has_started ? 1 : 0);
  std::size_t ordinary = 0;
  std::size_t starts = 0;
  for (const Epoch& each : report.epochs | std::views::values | std::views::reverse) {
    std::size_t& sent = each.starts_history() ? starts : ordinary;
    if (sent++ < HistoryReport::epochs_sent_max) {
      wire::append_bytes(out, Field::epoch, encode_epoch(each));
    }
  }
  return out;
}

Result<HistoryReport> decode_report(BytesView bytes) {
  HistoryReport report;
  wire::Reader reader(bytes);
  wire::Field field;
  while (reader.next(field)) {
    if (field.number == Field::life) report.life = field.value;
    if (field.number == Field::serial) report.serial = field.value;
    if (field.number == Field::term) report.term = field.value;
    if (field.number == Field::leads) report.leads = field.value != 0;
    if (field.number == Field::committed_index) report.committed.index = {field.value};
    if (field.number == Field::committed_term) report.committed.term = {field.value};
    if (field.number == Field::last_index) report.last.index = {field.value};
    if (field.number == Field::last_term) report.last.term = {field.value};
    if (field.number == Field::base) report.base = field.value;
    if (field.number == Field::receiver_has_started) report.receiver_has_started = field.value != 0;
    if (field.number != Field::epoch) continue;
    const auto one = decode_epoch(field.bytes);
    if (!one || report.epochs.size() >= epochs_kept_max) {
      return fail(ErrorCode::corrupt, "malformed epochs in a history report");
    }
    report.epochs[one->term] = *one;
  }
  if (!reader.ok()) return fail(ErrorCode::corrupt, "malformed history report");
  return report;
}

std::optional<std::string> find_conflict(const HistoryReport& own, const HistoryReport& peer) {
  if (own.blank() || peer.blank()) return std::nullopt;
  if (own.base && peer.base && own.base != peer.base) {
    if (own.base == 0 || peer.base == 0) return "only one of them was restored from a snapshot";
    return "they were restored from different snapshots";
  }
  std::optional<std::uint64_t> index = missing_epoch(own, peer);
  if (!index) index = contradiction(own, peer);
  if (!index) index = contradiction(peer, own);
  if (!index) return std::nullopt;
  if (*index <= 1) return "they were founded or restored separately";
  return std::format("their logs differ at entry {}", *index);
}

bool was_forced_from(const HistoryReport& own, const HistoryReport& peer) {
  const auto kind = [](const auto& each) { return each.second.kind; };
  if (!std::ranges::contains(own.epochs, Epoch::Kind::forced, kind)) return false;
  const auto first = std::ranges::find(peer.epochs, Epoch::Kind::first, kind);
  if (first == peer.epochs.end()) return true;  // as far as its release has recorded
  const auto found = own.epochs.find(first->first);
  return found != own.epochs.end() && found->second == first->second;
}

}  // namespace tripod::etcd
