#include "firmware/operations/setup/foreign_snapshot.h"

#include <algorithm>

#include "platform/archive/small_tar.h"

namespace tripod::operations {
namespace {

constexpr std::size_t foreign_snapshot_bytes_max = std::size_t{1} << 31;

std::string time_in_name(const Backup& backup) {
  std::string time = to_rfc3339(backup.time);
  std::erase_if(time, [](char c) { return c == ':' || c == '-'; });
  return time;
}

}  // namespace

bool has_voter(const Site& site) {
  return std::ranges::any_of(site.profiles, [](const Profile& profile) {
    const auto config = profile.config();
    return config && config->has(node::Role::etcd);
  });
}

Result<> check_has_voter(const protocol::Restore& request, const Site& site) {
  if (has_voter(site)) return {};
  protocol::Restore unpack = request;
  unpack.keys_only = true;
  return refuse({.remedies = {remedy::ready_to_run(unpack, "unpack the snapshot")
                                  .after("to get its snapshot for etcdutl")}},
                "this cluster's external etcd does not run on boards, so tripod cannot restore it");
}

Result<std::string> write_foreign_snapshot(const Context& context, const Backup& backup) {
  std::string file = std::format("{}/etcd-snapshot-{}.db", context.home(), time_in_name(backup));
  const Bytes snapshot = TRY(archive::gunzip(backup.snapshot_gz, foreign_snapshot_bytes_max));
  TRY(context.world.storage.replace_file(file, snapshot, 0600));
  return file;
}

Result<std::string> write_saved_boards(const Context& context, const Backup& backup) {
  std::string folder = std::format("{}/boards-{}", context.home(), time_in_name(backup));
  for (const Profile& profile : backup.site.profiles) {
    const std::string own = folder + "/" + TRY(profile.config()).name;
    TRY(management::write_private(context.world.storage, own + "/tripod.ini", profile.settings));
    for (const auto& [path, content] : profile.files) {
      if (path.contains("/../")) return refuse("the backup has a file with the path {}", path);
      const std::string name = path.starts_with(profile.data_dir + "/")
                                   ? path.substr(profile.data_dir.size())
                                   : "/other" + path;
      TRY(management::write_private(context.world.storage, own + name, content));
    }
  }
  return folder;
}

}  // namespace tripod::operations
