#include "firmware/management/backups/claim_folders.h"

#include <set>

#include "firmware/protocol/replaced_data.h"
#include "platform/base/text.h"
#include "platform/boards/backup/folder_records.h"
#include "platform/boards/backup/local_folder.h"
#include "platform/boards/containers/host_paths.h"
#include "platform/boards/containers/pod_ground.h"

namespace tripod::management {
namespace {

constexpr std::string_view aside_prefix = "aside-";
constexpr std::size_t directory_entries_max = 10'000;

/// The paths of all that lies in those folders.
Result<std::vector<std::string>> children_of(const std::vector<std::string>& folders) {
  std::vector<std::string> children;
  for (const std::string& folder : folders) {
    for (const std::string& name : TRY(boards::first_names_in(folder, directory_entries_max))) {
      if (!name.starts_with('.')) children.push_back(std::format("{}/{}", folder, name));
    }
    if (children.size() >= directory_entries_max)
      return fail(ErrorCode::too_large, folder + " has too many entries");
  }
  return children;
}

Result<protocol::ClaimDirectory> list_claim_directory(const Layout& layout,
                                                      const std::string& path) {
  boards::PodGround ground;
  if (boards::is_root_in_memory())
    TRY(ground.persist_host_path(path, layout.data_dir + "/host", ""));
  // A directory that is yet to be made will have the room of this one.
  std::string existing = path;
  while (!existing.empty() && ground.kind_of(existing).empty())
    existing.resize(existing.rfind('/'));
  if (boards::is_root_in_memory() && existing != path) existing = layout.data_dir;
  const os::DiskFacts disk = ground.disk(existing + "/");
  protocol::ClaimDirectory directory{path, disk.total_bytes, disk.free_bytes};
  for (const std::string& folder :
       TRY(children_of({path}).and_then(children_of).and_then(children_of))) {
    const std::string name = folder.substr(folder.rfind('/') + 1);
    if (!name.starts_with(aside_prefix) && protocol::directory_of_folder(folder).empty()) continue;
    // A pod has mounted over it, and that file system may never answer.
    if (ground.is_remote_mount_point(folder)) {
      directory.folders.push_back({to_utf8(folder), false, {}});
      continue;
    }
    if (ground.kind_of(folder) != "directory") continue;
    const auto names = boards::first_names_in(folder, 1);
    directory.folders.push_back(
        {to_utf8(folder), names && names->empty(), read_folder_origin(folder)});
  }
  return directory;
}

}  // namespace

Result<protocol::FolderReport> list_claim_folders(const Layout& layout,
                                                  std::string_view directories) {
  std::set<std::string> paths;
  if (layout.data_dir.starts_with('/')) paths.insert(layout.data_dir + "/volumes");
  for (const std::string_view path : split(directories, '\n')) {
    if (path.starts_with('/')) paths.emplace(path);
  }
  protocol::FolderReport report{layout.data_dir};
  for (const std::string& path : paths)
    report.directories.push_back(TRY(list_claim_directory(layout, path)));
  return report;
}

Result<json::Value> measure_claim_folder(const Layout& layout, const std::string& path) {
  std::string_view own = path;
  if (own.ends_with(protocol::download_suffix)) own.remove_suffix(protocol::download_suffix.size());
  if (protocol::directory_of_folder(own).empty() || path.contains('\0'))
    return fail(ErrorCode::invalid, path + " is not the folder of a local volume");
  boards::PodGround ground;
  if (boards::is_root_in_memory())
    TRY(ground.persist_host_path(path, layout.data_dir + "/host", ""));
  if (ground.is_remote_mount_point(path))
    return fail(ErrorCode::unavailable, "another file system is mounted over the claim's folder");
  if (ground.kind_of(path) != "directory") return fail(ErrorCode::io, "the claim's folder is gone");
  TRY(boards::first_names_in(path, 1));  // folder_use() leaves out what it cannot read
  const os::FolderUse use = ground.folder_use(path);
  return json::Object{{"bytes", use.bytes}, {"files", use.inodes}};
}

Result<std::string> set_claim_folder_aside(const std::string& path, std::uint32_t unique) {
  if (protocol::directory_of_folder(path).empty() || path.contains('\0'))
    return fail(ErrorCode::invalid, path + " is not the folder of a local volume");
  std::string aside = std::format("{}/{}{:08x}", folder_of(path), aside_prefix, unique);
  if (!boards::PodGround().kind_of(aside).empty())
    return fail(ErrorCode::conflict, aside + " exists");
  TRY(boards::swap_in_folder(path, aside));
  return aside;
}

protocol::FolderOrigin read_folder_origin(const std::string& folder) {
  protocol::FolderOrigin origin;
  json::read_fields(json::parse(boards::read_origin_record(folder)).value_or(json::Value()),
                    origin);
  return origin;
}

Result<> write_folder_origin(const std::string& folder, const protocol::FolderOrigin& origin) {
  CHECK(!origin.version.id.empty());
  return boards::write_origin_record(folder, json::serialize(json::write_fields(origin)));
}

std::optional<protocol::BackupScope> backup_scope_of(const node::Config& config) {
  using protocol::BackupScope;
  if (config.backup.target.empty() || !protocol::may_run_pods(config.board_role()))
    return std::nullopt;
  if (!config.backup.volumes) return BackupScope::none;
  return config.backup.target.starts_with(node::restic_scheme) ? BackupScope::local_and_replicated
                                                               : BackupScope::replicated;
}

}  // namespace tripod::management
