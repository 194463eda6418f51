#include "firmware/management/changes/journal.h"

#include <format>

#include "firmware/management/healing/second_copies.h"
#include "platform/base/hash/sha256.h"
#include "platform/json/fields.h"
#include "platform/json/items.h"

namespace tripod::management {
namespace {

/// A journal has this name between its commit and its removal.
constexpr std::string_view closed_journal_name = "closed-change.json";

/// Releases up to 0.3.0 write no checksum, and ignore it.
bool matches_checksum(json::Value record) {
  if (json::find(record, "sha256") == nullptr) return true;
  const std::string stored(json::get_string(record, "sha256"));
  json::erase(record, {"sha256"});
  return stored == to_hex(sha256(json::serialize(record)));
}

}  // namespace

Result<> Journal::write(const JournalEntry& entry) {
  json::Value record = json::Object{{"id", entry.id},
                                    {"profile", entry.profile.to_json()},
                                    {"etcdDir", entry.etcd_dir},
                                    {"trialSeconds", entry.trial_s},
                                    {"needsReady", entry.needs_ready},
                                    {"unappliedBefore", json::write_fields(entry.unapplied_before)},
                                    {"skipOnce", entry.skip_once}};
  json::set(record, {"sha256"}, json::Value(to_hex(sha256(json::serialize(record)))));
  return write_copied_file(storage_, layout_, layout_.state("change.json"),
                           json::serialize(record));
}

Result<> Journal::install(const Profile& profile) {
  std::vector<std::string> paths = {layout_.settings_file};
  for (const auto& [path, content] : profile.files) paths.push_back(path);
  TRY(forget_copies(storage_, layout_, paths));
  return layout_.unlock([&]() -> Result<> {
    for (const auto& [path, content] : profile.files) TRY(write_private(storage_, path, content));
    return write_private(storage_, layout_.settings_file, profile.settings);
  });
}

Result<> Journal::swap_data(const JournalEntry& entry) {
  const std::string& folder = entry.etcd_dir;
  if (folder.empty() || !storage_.exists(staged_dir(folder))) return {};
  if (storage_.exists(folder))
    TRY(storage_.rename_file(folder, std::format("{}-replaced-{}", folder, entry.id)));
  return storage_.rename_file(staged_dir(folder), folder);
}

Result<> Journal::keep_copy(const std::string& path, BytesView content) {
  if (path.ends_with(".crt") || path.ends_with(".key")) return {};
  const std::string name = path.substr(path.rfind('/') + 1);
  return write_private(storage_,
                       std::format("{}/pki/replaced/{}-{}", layout_.data_dir, name,
                                   to_hex(sha256(content)).substr(0, 8)),
                       content);
}

void Journal::keep_rejected_files(const Profile& old) {
  for (const auto& [path, content] : old.files) {
    const auto rejected = storage_.read_file(path, profile_file_bytes_max);
    if (!rejected || *rejected == content) continue;
    std::ignore = keep_copy(path, *rejected);
  }
}

Result<> Journal::replay(const JournalEntry& entry, std::string_view why) {
  if (entry.trial_s > 0) keep_rejected_files(entry.profile);
  if (auto swapped = swap_data(entry); !swapped) {
    // As for a mount point, which cannot be renamed. Nothing has changed yet.
    if (storage_.exists(entry.etcd_dir) && storage_.exists(staged_dir(entry.etcd_dir)))
      return close(entry.id, swapped.error().message);
    return swapped;
  }
  TRY(install(entry.profile));
  return close(entry.id, entry.trial_s > 0 ? std::format("rolled back: {}", why) : "");
}

Result<> Journal::close(const std::string& id, std::string_view failure) {
  // The outcome comes first, because nothing could tell it after the commit.
  const std::string outcome = layout_.state("last-change.json");
  const std::string text = json::serialize(json::Object{{"id", id}, {"failure", failure}});
  const bool is_recorded = write_private(storage_, outcome, text).has_value();
  // The rename is the commit: it is synced, and needs no free space. It may free some.
  const std::string closed = layout_.state(closed_journal_name);
  TRY(storage_.rename_file(layout_.state("change.json"), is_recorded ? closed : outcome));
  std::ignore = is_recorded ? storage_.remove_file(closed) : write_private(storage_, outcome, text);
  return {};
}

json::Value Journal::last_outcome() {
  const json::Value open = read_record(storage_, layout_.state("change.json"));
  json::Value outcome = read_record(storage_, layout_.state("last-change.json"));
  if (!open.is_null() && json::get_string(open, "id") == json::get_string(outcome, "id")) return {};
  return outcome;
}

Result<std::optional<JournalEntry>> Journal::recover(
    const std::function<std::string(const Profile&)>& find_failure) {
  std::ignore = storage_.remove_file(layout_.state(closed_journal_name));  // it may hold keys
  if (!is_open()) return std::nullopt;
  const json::Value record = read_record(storage_, layout_.state("change.json"));
  const json::Value* profile = json::find(record, "profile");
  if (profile == nullptr || !matches_checksum(record) || !Profile::from_json(*profile)) {
    TRY(close("", "its journal was damaged"));
    return std::nullopt;
  }
  JournalEntry entry{.id = std::string(json::get_string(record, "id")),
                     .etcd_dir = std::string(json::get_string(record, "etcdDir")),
                     .trial_s = json::get_int(record, "trialSeconds").value_or(0),
                     .needs_ready = json::get_bool(record, "needsReady")};
  entry.profile = TRY(Profile::from_json(*profile));
  for (const json::Value& each : json::items_of(record, "unappliedBefore"))
    entry.unapplied_before.emplace_back(json::as_string(each));
  const std::string failure = find_failure ? find_failure(entry.profile) : "";
  if (failure.empty() && json::get_bool(record, "skipOnce") && write(entry)) return entry;
  TRY(replay(entry,
             failure.empty() ? "the board restarted before the change was confirmed" : failure));
  return std::nullopt;
}

}  // namespace tripod::management
