#pragma once
// Evaluates the checks of upgrade notes, and words what they find. Pure.

#include <map>
#include <set>

#include "firmware/operations/updates/notes/notes.h"

namespace tripod::operations {

/// The name of the list of boards. The other lists are named by their paths in the API.
inline constexpr std::string_view boards_list = "boards";

struct NoteListing {
  std::vector<json::Value> items = {};
  std::string gap = {};  // a sentence that says why items may be missing
};
using NoteListings = std::map<std::string, NoteListing>;

struct NoteFinding {
  UpgradeNote note;
  std::vector<std::string> found = {};   // "Pod default/web", "Board board-1 (alerts.webhook)"
  std::set<std::string> unchecked = {};  // sentences

  bool is_clear() const { return found.empty() && unchecked.empty(); }
};

/// The lists that the note's check reads. None if this program does not understand the check.
std::vector<std::string> lists_read_by(const UpgradeNote& note);
/// `listings` has all of lists_read_by().
NoteFinding evaluate_note(const UpgradeNote& note, const NoteListings& listings);

/// A paragraph for each finding, or one line if there is none.
std::string describe_findings(std::span<const NoteFinding> findings);
json::Value findings_as_json(std::span<const NoteFinding> findings);

}  // namespace tripod::operations
