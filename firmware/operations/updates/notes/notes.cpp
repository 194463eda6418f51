#include "firmware/operations/updates/notes/notes.h"

#include "firmware/admin/errors.h"
#include "firmware/management/version.h"
#include "firmware/operations/updates/notes/table.h"
#include "platform/boards/update/update_file.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

constexpr std::string_view notes_first_line = "# tripod upgrade notes\n";
constexpr std::string_view notes_last_line = "\n...\n";
constexpr std::size_t notes_bytes_max = 1 << 20;
constexpr std::size_t notes_alignment_bytes = 512;

/// tools/image makes sure that the file is in one piece, and FAT begins each file at a sector.
std::optional<BytesView> find_notes_in_slot(BytesView slot) {
  for (std::size_t at = 0; at < slot.size(); at += notes_alignment_bytes) {
    const BytesView rest = slot.substr(at, notes_bytes_max);
    if (rest.starts_with(notes_first_line)) return rest;
  }
  return std::nullopt;
}

}  // namespace

Result<std::vector<UpgradeNote>> parse_upgrade_notes(std::string_view table) {
  const std::size_t end = table.find(notes_last_line);
  if (end == std::string_view::npos) return refuse("their table has no end");
  const yaml::Document document = TRY(yaml::parse(table.substr(0, end + 1)));
  if (!document.value.is_array()) return refuse("their table has an unknown format");
  std::vector<UpgradeNote> notes;
  json::read_fields(document.value, notes);
  for (const UpgradeNote& note : notes) {
    if (!boards::version_of(note.version) || note.title.empty())
      return refuse("a note lacks its version or its title");
  }
  return notes;
}

TargetRelease TargetRelease::from_slot(std::string version, BytesView slot) {
  if (const auto table = find_notes_in_slot(slot))
    return {std::move(version), parse_upgrade_notes(*table)};
  if (boards::version_of(version) > boards::version_of(management::version))
    return {std::move(version), refuse("the image has none")};
  return {std::move(version), parse_upgrade_notes(built_in_upgrade_notes)};
}

std::vector<UpgradeNote> notes_between(std::span<const std::string> running,
                                       const TargetRelease& target) {
  const boards::Version to = boards::version_of(target.version).value_or(boards::Version());
  const boards::Version oldest_updatable{to.major, to.minor - 1, 0};
  boards::Version oldest = to;
  boards::Version newest = to;
  for (const std::string& text : running) {
    const boards::Version version = boards::version_of(text).value_or(oldest_updatable);
    oldest = std::min(oldest, version);
    newest = std::max(newest, version);
  }
  std::vector<UpgradeNote> notes;
  if (newest > to) {
    notes.push_back({.version = target.version,
                     .id = "rollback",
                     .title = "Clusters that go back to an older release",
                     .remedy = "Do the steps under \"Before a rollback\" in the upgrade notes.",
                     .unchecked = "The notes for a rollback have no checks."});
  }
  if (oldest == to) return notes;
  if (!target.notes) {
    notes.push_back({.version = target.version,
                     .id = "unknown-notes",
                     .title = "All clusters",
                     .remedy = "Read the upgrade notes in that release's manual.",
                     .unchecked = std::format("The release's notes cannot be read: {}.",
                                              target.notes.error().message)});
    return notes;
  }
  for (const UpgradeNote& note : *target.notes) {
    const auto version = boards::version_of(note.version);
    if (oldest < version && version <= to) notes.push_back(note);
  }
  return notes;
}

}  // namespace tripod::operations
