#include "firmware/storage/record.h"

#include <algorithm>
#include <array>
#include <utility>

#include "platform/json/items.h"

namespace tripod::storage {
namespace {

constexpr std::int64_t record_format = 1;
constexpr auto phase_names =
    std::to_array<std::string_view>({"creating", "formatting", "ready", "deleting"});

/// Calls `visit` with the name and the member of each plain field.
template <typename AnyRecord, typename Visit>
void visit_fields(AnyRecord& record, const Visit& visit) {
  visit("claim", record.claim);
  visit("volumeUID", record.volume_uid);
  visit("source", record.source);
  visit("secret", record.secret);
  visit("index", record.index);
  visit("sizeBytes", record.size_bytes);
  visit("requestedBytes", record.requested_bytes);
  for (const auto& [role, copy] : {std::pair(std::string("primary"), &record.primary),
                                   std::pair(std::string("replica"), &record.replica)}) {
    visit(role, copy->board);
    visit(role + "ID", copy->id);
    visit(role + "Attachment", copy->attachment);
    visit(role + "ReservedBytes", copy->reserved_bytes);
  }
  visit("session", record.session);
  visit("replicaCurrent", record.replica_current);
  visit("primaryLost", record.primary_lost);
  visit("pristine", record.pristine);
  visit("mounted", record.mounted);
  visit("wantedBy", record.wanted_by);
  visit("history", record.history);
}

/// The same for those that are stored only if they are not empty or zero.
template <typename AnyRecord, typename Visit>
void visit_optional_fields(AnyRecord& record, const Visit& visit) {
  visit("restoredSession", record.restored_session);
  visit("primarySyncedSession", record.primary.synced_session);
  visit("replicaSyncedSession", record.replica.synced_session);
  visit("primaryComplete", record.primary_complete);
  visit("waitingAttachment", record.waiting_attachment);
  visit("previous", record.previous.board);
  visit("previousID", record.previous.id);
  visit("previousAttachment", record.previous.attachment);
  visit("previousSession", record.previous_session);
  visit("damaged", record.damaged);
  visit("verifyAt", record.verify_at);
  visit("verifiedAt", record.verified_at);
  visit("differingBytes", record.differing_bytes);
  visit("replicaDiffers", record.replica_differs);
}

template <typename Field>
void read_field(const json::Value& object, std::string_view name, Field& value) {
  if constexpr (std::is_same_v<Field, std::string>) {
    value = json::get_string(object, name);
  } else if constexpr (std::is_same_v<Field, bool>) {
    value = json::get_bool(object, name);
  } else {
    value = static_cast<Field>(json::get_int(object, name).value_or(0));
  }
}

}  // namespace

const Copy* Record::copy_of(std::string_view board) const {
  return primary.board == board ? &primary : replica.board == board ? &replica : nullptr;
}

bool Record::is_awaited(const CopyCheck& check) const {
  const auto is_of = [&](const Copy& copy) {
    return copy.board == check.board && copy.id == check.copy;
  };
  return !waiting_attachment.empty() && (is_of(replica) || is_of(previous));
}

std::vector<std::string> Record::awaited_boards() const {
  std::vector<std::string> boards;
  for (const CopyCheck& check : pending_checks)
    if (is_awaited(check) && !std::ranges::contains(boards, check.board))
      boards.push_back(check.board);
  return boards;
}

const CopyCheck* Record::check_for(std::string_view board) const {
  const auto found = std::ranges::find(pending_checks, board, &CopyCheck::board);
  return found == pending_checks.end() ? nullptr : &*found;
}

void Record::drop_checks_of(const Copy& copy) {
  std::erase_if(pending_checks, [&](const CopyCheck& check) {
    return check.board == copy.board && check.copy == copy.id;
  });
}

void Record::begin_session() {
  ++session;
  replica_current = false;
}

std::string encode(const Record& record) {
  json::Object object{{"format", record_format},
                      {"phase", phase_names[std::to_underlying(record.phase)]}};
  visit_fields(record, [&](std::string_view name, const auto& value) { object[name] = value; });
  json::Array compared;
  for (const std::string& board : record.compared) compared.emplace_back(board);
  object["compared"] = std::move(compared);
  visit_optional_fields(record, [&]<typename Field>(std::string_view name, const Field& value) {
    if (value != Field()) object[name] = value;
  });
  json::Array checks;
  for (const CopyCheck& check : record.pending_checks)
    checks.push_back(json::Object{
        {"board", check.board}, {"copy", check.copy}, {"generation", check.generation}});
  if (!checks.empty()) object["pendingChecks"] = std::move(checks);
  return json::serialize(object);
}

std::optional<Record> decode(std::string_view text) {
  const auto object = json::parse(text);
  if (!object || json::get_int(*object, "format") != record_format) return std::nullopt;
  const auto* phase = std::ranges::find(phase_names, json::get_string(*object, "phase"));
  if (phase == phase_names.end()) return std::nullopt;
  Record record{.phase = static_cast<Phase>(phase - phase_names.begin())};
  bool is_whole = true;
  visit_fields(record, [&](std::string_view name, auto& value) {
    is_whole = is_whole && json::find(*object, name) != nullptr;
    read_field(*object, name, value);
  });
  visit_optional_fields(
      record, [&](std::string_view name, auto& value) { read_field(*object, name, value); });
  for (const json::Value& each : json::items_of(*object, "pendingChecks")) {
    CopyCheck& check = record.pending_checks.emplace_back();
    read_field(each, "board", check.board);
    read_field(each, "copy", check.copy);
    read_field(each, "generation", check.generation);
  }
  for (const json::Value& board : json::items_of(*object, "compared"))
    record.compared.emplace(json::as_string(board));
  return is_whole ? std::optional(std::move(record)) : std::nullopt;
}

}  // namespace tripod::storage
