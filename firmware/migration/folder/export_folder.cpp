#include "firmware/migration/folder/export_folder.h"

#include <format>

#include "firmware/claims/objects/plan.h"
#include "firmware/migration/folder/object_files.h"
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
  std::erase(names, ".DS_Store");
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
  index.source_sha256 = index_.source_sha256;
  index.is_complete = false;
  return write_index(std::move(index));
}

Result<std::string> ExportFolder::write_objects(const std::string& folder,
                                                std::span<const json::Value> objects) {
  for (const char* name : {export_objects_folder, export_unportable_folder})
    TRY(storage_->make_directories(folder + name, export_folder_mode));
  const std::map<std::string, ObjectFile> files = plan_object_files(objects);
  const auto source = TRY(storage_->create_file(folder + export_source_file, export_file_mode));
  Sha256 source_digest;
  for (const json::Value& object : objects) {
    json::Object record;
    if (const auto found = files.find(objects::identity_of(object)); found != files.end()) {
      const std::string& file = found->second.path;
      const std::string text = yaml::serialize(found->second.object);
      TRY(make_parent_folder(*storage_, folder + file));
      const auto writer = TRY(storage_->create_file(folder + file, export_file_mode));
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
  return to_hex(source_digest.finish());
}

/// An application that was deleted since an earlier run may have its last copy here.
Result<> ExportFolder::keep_source_of_lost_claims(std::span<const json::Value> objects) {
  std::vector<std::string> archives = TRY(unlisted_archives());
  for (const json::Value& object : objects) {
    if (objects::kind_name(object) == "PersistentVolumeClaim")
      std::erase(archives, export_archive_file(kube::key_of(object)));
  }
  if (archives.empty() || !storage_->exists(path_of(export_source_file))) return {};
  return storage_->rename_file(
      path_of(export_source_file),
      path_of(std::format("source-{:.12}.jsonl.unused", export_file_name(index_.source_sha256))));
}

Result<> ExportFolder::save_objects(std::span<const json::Value> objects) {
  CHECK(index_.format == export_format && !index_.is_complete);
  const std::string staging = "objects.new";
  checksums_.clear();
  TRY(lock_.remove_tree(staging));
  ExportIndex index = index_;
  index.source_sha256 = TRY(write_objects(path_of(staging + "/"), objects));
  TRY(lock_.sync());
  TRY(keep_source_of_lost_claims(objects));
  for (const char* name : {export_objects_folder, export_unportable_folder})
    TRY(lock_.remove_tree(name));
  for (const char* name : {export_objects_folder, export_unportable_folder, export_source_file})
    TRY(storage_->rename_file(path_of(staging + "/" + name), path_of(name)));
  TRY(write_index(std::move(index)));
  checksums_[export_source_file] = index_.source_sha256;
  return lock_.remove_tree(staging);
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
  for (const std::string& file : TRY(unlisted_archives()))
    TRY(storage_->rename_file(path_of(file), path_of(file + ".unused")));
  for (const std::string& file : TRY(lock_.list_files("volumes"))) {
    if (file.ends_with(".unused") || file.ends_with(".partial"))
      complete.not_saved.push_back(
          {file, "an earlier run has left this file, and import does not read it"});
  }
  checksums_[std::string(export_index_file)] = to_hex(sha256(serialize_export_index(complete)));
  std::string lines;
  for (const auto& [file, digest] : checksums_) lines += std::format("{}  {}\n", digest, file);
  TRY(storage_->replace_file(path_of(export_checksums_file), lines, export_file_mode));
  // The old boards are erased next, so the export is complete only if import can read it.
  TRY(read_objects(ExportEdits::refused));
  return write_index(std::move(complete));
}

}  // namespace tripod::operations
