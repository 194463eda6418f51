#pragma once
// Which upgrade notes belong to an update. README.md has the format of their table. Pure.

#include <span>

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/json/fields.h"

namespace tripod::operations {

struct UpgradeNote {
  std::string version = {};  // the release that brings the change
  std::string id = {};
  std::string title = {};  // whom it concerns
  std::string change = {};
  std::string remedy = {};
  std::string unchecked = {};   // what no check can see
  json::Value check = nullptr;  // it stays JSON, because a later release may add keys

  static void fields(auto& self, auto visit) {
    visit("version", self.version);
    visit("id", self.id);
    visit("title", self.title);
    visit("change", self.change);
    visit("remedy", self.remedy);
    visit("unchecked", self.unchecked);
    visit("check", self.check);
  }
};

Result<std::vector<UpgradeNote>> parse_upgrade_notes(std::string_view table);

struct TargetRelease {
  std::string version;
  Result<std::vector<UpgradeNote>> notes;  // of that release, and of those before it

  /// Takes the table in the boot slot. Without one, this program knows the notes of its own release
  /// and of earlier ones.
  static TargetRelease from_slot(std::string version, BytesView slot);
};

/// The notes of the releases after the oldest of `running`, up to the target. An empty version is
/// that of a board that does not answer. Notes that are not known yield one unchecked note, and so
/// does a rollback.
std::vector<UpgradeNote> notes_between(std::span<const std::string> running,
                                       const TargetRelease& target);

}  // namespace tripod::operations
