#include "firmware/management/diagnostics/disk.h"

#include <algorithm>

#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/system/host.h"

namespace tripod::management {

Result<> check_removable(const std::string& path) {
  constexpr std::string_view removable[] = {
      "host/",      "volumes/",       "kubelet/pods/",      "log/",
      "snapshots/", "etcd-replaced-", "replicated-orphans/"};
  if (path.contains('\0') ||
      std::ranges::none_of(removable, [&](auto prefix) { return path.starts_with(prefix); })) {
    return fail(ErrorCode::invalid,
                path +
                    ": expected etcd-replaced-*, or a path inside host, volumes, kubelet/pods, "
                    "log, snapshots or replicated-orphans");
  }
  for (const std::string_view name : split(path, '/')) {
    if (name.empty() || name == "." || name == "..")
      return fail(ErrorCode::invalid, path + ": expected a path without . and ..");
  }
  return {};
}

Result<json::Value> disk_usage(os::Storage& storage, const Layout& layout,
                               const std::string& path) {
  constexpr std::size_t entries_max = 50;
  boards::PodGround ground;
  const std::string root = TRY(storage.real_path(layout.data_dir));
  const std::string folder = path.empty() ? root : root + "/" + path;
  if ((!path.empty() && ground.is_remote_mount_point(folder)) ||
      storage.real_path(folder).value_or("") != folder || ground.kind_of(folder) != "directory")
    return fail(ErrorCode::not_found, path + ": no such folder in " + layout.data_dir);
  std::vector<std::pair<std::uint64_t, std::string>> sizes;
  for (const std::string& name : TRY(storage.list(folder))) {
    const std::string child = folder + "/" + name;
    if (ground.is_remote_mount_point(child)) continue;  // not on this disk, and it may not answer
    const std::string kind =
        storage.real_path(child).value_or("") == child ? ground.kind_of(child) : "link";
    std::uint64_t bytes = kind == "directory" ? ground.folder_use(child).bytes : 0;
    if (kind == "file") {
      if (const auto file = storage.open_file(child)) bytes = (*file)->size_bytes();
    }
    sizes.emplace_back(bytes, child.substr(root.size() + 1));
  }
  std::ranges::sort(sizes, std::greater());
  sizes.resize(std::min(sizes.size(), entries_max));
  json::Array entries;
  for (const auto& [bytes, name] : sizes)
    entries.push_back(json::Object{{"path", to_utf8(name)},
                                   {"bytes", bytes},
                                   {"folder", ground.kind_of(root + "/" + name) == "directory"},
                                   {"removable", check_removable(name).has_value()}});
  return json::Object{{"entries", std::move(entries)}};
}

Result<> remove_from_disk(const Layout& layout, const std::string& path) {
  TRY(check_removable(path));
  return boards::remove_beneath(layout.data_dir, path);
}

}  // namespace tripod::management
