#include "firmware/operations/migration/folder/export_folder.h"

#include <format>

#include "firmware/operations/migration/folder/object_files.h"
#include "firmware/operations/objects/plan.h"
#include "platform/base/check.h"
#include "platform/base/hash/sha256.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

constexpr unsigned export_folder_mode = 0700;
constexpr unsigned export_file_mode = 0600;

Result<> make_parent_folder(os::Storage& storage, const std::string& path) {
  return storage.make_directories(path.substr(0, path.rfind('/')), export_folder_mode);
}

}  // namespace

Result<ExportFolder> ExportFolder::open_for_export(os::Storage& storage, const std::string& path) {
  TRY(storage.make_directories(path, export_folder_mode));
  ExportFolder folder(storage, path, TRY(linux_os::LockedFolder::open(path)));
  std::vector<std::string> names = TRY(storage.list(path));
  std::erase(names, "lost+found");
  std::erase(names, std::format("{}.new", export_index_file));
  if (std::ranges::contains(names, export_index_file)) {
    TRY(folder.read_index());
  } else if (!names.empty()) {
    return fail(ErrorCode::exists,
                std::format("{} has other files, such as {}; name a new or empty folder", path,
                            printable(names.front())));
  }
  if (!folder.lock_.make_private())
    return fail(ErrorCode::denied,
                std::format("{} cannot be closed to other users, and it would hold Secrets; choose "
                            "a folder of your own, or mount that disk with umask=077",
                            path));
  return folder;
}

std::string ExportFolder::path_of(std::string_view file) const {
  return std::format("{}{}{}", path_, path_.ends_with('/') ? "" : "/", file);
}

std::string ExportFolder::archive_path(std::string_view claim) const {
  return path_of(export_archive_file(claim));
}

Result<> ExportFolder::write_index(ExportIndex index) {
  TRY(storage_->replace_file(path_of(export_index_file), serialize_export_index(index),
                             export_file_mode));
  index_ = std::move(index);
  return {};
}

Result<> ExportFolder::save_index(ExportIndex index) {
  index.format = export_format;
  index.is_complete = false;
  return write_index(std::move(index));
}

Result<> ExportFolder::save_objects(std::span<const json::Value> objects) {
  CHECK(index_.format == export_format && !index_.is_complete);
  checksums_.clear();
  TRY(lock_.remove_tree("objects"));
  const std::map<std::string, ObjectFile> files = plan_object_files(objects);
  const auto source = TRY(storage_->create_file(path_of(export_source_file), export_file_mode));
  Sha256 source_digest;
  for (const json::Value& object : objects) {
    json::Object record;
    if (const auto found = files.find(objects::identity_of(object)); found != files.end()) {
      const std::string& file = found->second.path;
      const std::string text = yaml::serialize(found->second.object);
      TRY(make_parent_folder(*storage_, path_of(file)));
      const auto writer = TRY(storage_->create_file(path_of(file), export_file_mode));
      TRY(writer->append(text));
      checksums_[file] = to_hex(sha256(text));
      record = {{"file", file}, {"sha256", checksums_[file]}};
    }
    record["object"] = object;
    const std::string line = json::serialize(std::move(record)) + "\n";
    source_digest.update(line);
    TRY(source->append(line));
  }
  TRY(source->sync());
  checksums_.emplace(export_source_file, to_hex(source_digest.finish()));
  return {};
}

Result<std::string> ExportFolder::prepare_archive(std::string_view claim) {
  CHECK(index_.format == export_format && !index_.is_complete);
  TRY(make_parent_folder(*storage_, archive_path(claim)));
  return archive_path(claim);
}

Result<> ExportFolder::finish() {
  CHECK(checksums_.contains(export_source_file));
  ExportIndex complete = index_;
  complete.is_complete = true;
  for (const ExportedClaim& each : index_.claims)
    checksums_[export_archive_file(each.claim)] = each.sha256;
  checksums_[std::string(export_index_file)] = to_hex(sha256(serialize_export_index(complete)));
  // The archive of a claim that was deleted or skipped since an earlier run may be its last copy.
  for (const std::string& file : TRY(unlisted_archives()))
    TRY(storage_->rename_file(path_of(file), path_of(file + ".unused")));
  std::string lines;
  for (const auto& [file, digest] : checksums_) lines += std::format("{}  {}\n", digest, file);
  TRY(storage_->replace_file(path_of(export_checksums_file), lines, export_file_mode));
  TRY(lock_.sync());
  // The old boards are erased next, so the export is complete only if import can read it.
  TRY(read_objects(checksums_, ExportEdits::refused));
  return write_index(std::move(complete));
}

}  // namespace tripod::operations
