#pragma once
// The folder that `tripod export` writes and `tripod import` reads. While it is open, no other
// command can open it. Loop thread only; the calls that are no tasks block.

#include <map>
#include <span>

#include "firmware/admin/context.h"
#include "firmware/migration/folder/export_index.h"
#include "firmware/migration/transfer/archive_inspector.h"
#include "platform/linux/files/locked_folder.h"

namespace tripod::operations {

struct ExportContents {
  /// As the old cluster's API gave them, with the user's edits.
  std::vector<json::Value> objects;
  std::vector<std::string> edits;  // "objects/... was changed"
  std::set<std::string> edited;    // as objects::identity_of() has them
};

enum class ExportEdits : std::uint8_t { refused, accepted };
enum class IncompleteExport : std::uint8_t { refused, accepted };

class ExportFolder {
 public:
  /// Makes the folder if need be, and closes it to other users. Fails if it has other files than
  /// an export, or if its file system cannot keep it private.
  static Result<ExportFolder> open_for_export(os::Storage& storage, const std::string& path);
  /// It may be read-only.
  static Result<ExportFolder> open_for_import(
      os::Storage& storage, const std::string& path,
      IncompleteExport incomplete = IncompleteExport::refused);

  const std::string& path() const { return path_; }
  bool is_private() const { return lock_.is_private(); }
  const ExportIndex& index() const { return index_; }
  /// `claim` is "namespace/name".
  std::string archive_path(std::string_view claim) const;

  /// Records the progress durably, and marks the export as incomplete. It precedes other writes.
  Result<> save_index(ExportIndex index);
  /// Replaces all objects. Every run that is to finish() calls it.
  Result<> save_objects(std::span<const json::Value> objects);
  /// Makes the folder of archive_path(), and returns that path.
  Result<std::string> prepare_archive(std::string_view claim);
  /// Writes the checksums, and marks the export as complete.
  Result<> finish();

  /// Verifies all but the archives.
  Result<ExportContents> read_contents(ExportEdits edits) const;
  /// Reads the whole archive. Fails if it is damaged, or could write outside its claim.
  Task<Result<ArchiveSummary>> verify_archive(Context* context, ExportedClaim claim) const;

 private:
  using Checksums = std::map<std::string, std::string, std::less<>>;  // in hex, by file

  ExportFolder(os::Storage& storage, std::string path, linux_os::LockedFolder lock)
      : storage_(&storage), path_(std::move(path)), lock_(std::move(lock)) {}

  std::string path_of(std::string_view file) const;
  Result<> write_index(ExportIndex index);
  Result<> read_index();
  /// Returns the checksum of source.jsonl.
  Result<std::string> write_objects(const std::string& folder,
                                    std::span<const json::Value> objects);
  Result<> keep_source_of_lost_claims(std::span<const json::Value> objects);
  Result<> verify_index() const;
  Result<ExportContents> read_objects(ExportEdits policy) const;
  Result<std::vector<std::string>> unlisted_archives() const;

  os::Storage* storage_;
  std::string path_;
  linux_os::LockedFolder lock_;
  ExportIndex index_;
  Checksums checksums_;  // of what this run has written
};

}  // namespace tripod::operations
