#include "firmware/management/changes/validation.h"

#include <format>

#include "firmware/node/check_files.h"
#include "firmware/node/config/plausible.h"
#include "firmware/node/config/stored_data.h"

namespace tripod::management {
namespace {

/// The file system as it will be with the profile installed; read-only.
class OverlayStorage final : public os::Storage {
 public:
  OverlayStorage(os::Storage& lower, const Profile& profile)
      : lower_(lower), files_(profile.files) {
    files_[profile.settings_file] = profile.settings;
  }

  std::string vfs_name() const override { return lower_.vfs_name(); }
  Result<Bytes> read_file(const std::string& path, std::size_t bytes_max) override {
    const auto found = files_.find(path);
    if (found == files_.end()) return lower_.read_file(path, bytes_max);
    if (found->second.size() <= bytes_max) return found->second;
    return fail(ErrorCode::too_large, std::format("{}: more than {} bytes", path, bytes_max));
  }
  bool exists(const std::string& path) override {
    return files_.contains(path) || lower_.exists(path);
  }
  Result<std::vector<std::string>> list(const std::string& path) override {
    return lower_.list(path);
  }
  Result<std::uint64_t> free_bytes(const std::string& path) override {
    return lower_.free_bytes(path);
  }
  Result<> replace_file(const std::string&, BytesView, unsigned) override { return read_only(); }
  Result<std::unique_ptr<os::FileWriter>> create_file(const std::string&, unsigned) override {
    return read_only();
  }
  Result<> rename_file(const std::string&, const std::string&) override { return read_only(); }
  Result<> make_directories(const std::string&, unsigned) override { return read_only(); }
  Result<> remove_file(const std::string&) override { return read_only(); }

 private:
  static std::unexpected<Error> read_only() { return fail(ErrorCode::denied, "read-only"); }

  os::Storage& lower_;
  std::map<std::string, Bytes> files_;
};

os::World with_storage(os::World world, os::Storage& storage) {
  return {world.executor, world.clock,       world.network, storage,     world.storage_lane,
          world.log_lane, world.crypto_lane, world.entropy, world.board, world.log};
}

Result<> check_paths(os::Storage& storage, const Layout& layout, const Profile& next) {
  const std::string keys = layout.data_dir + "/pki/";
  const std::string beside = folder_of(layout.settings_file) + "/";
  for (const auto& [path, content] : next.files) {
    const auto existing = storage.read_file(path, profile_file_bytes_max);
    const auto child = next.files.lower_bound(path + "/");
    if ((!path.starts_with(keys) && !path.starts_with(beside)) || path.contains("/.") ||
        path.contains('\0') || path.ends_with('/') || path == layout.settings_file ||
        (!existing && existing.error() != ErrorCode::not_found) ||
        (child != next.files.end() && child->first.starts_with(path + "/"))) {
      return fail(ErrorCode::invalid,
                  std::format("{}: expected a file below {} or {}", path, keys, beside));
    }
  }
  return {};
}

constexpr std::string_view fixed_by_data =
    "this cannot be changed, because the board's data are stored under it";

ini::Problems find_moved_data(const std::string& folder, const node::Config& next) {
  ini::Problems problems;
  if (next.data_dir != folder)
    node::add_problem(problems, next, &next.data_dir, "this board's data are in " + folder,
                      fixed_by_data);
  return problems;
}

/// These would separate the board from its data.
ini::Problems find_lost_data(const node::Config& old, const node::Config& next, ChangeScope scope) {
  ini::Problems problems;
  using Pair = std::pair<const std::string*, const std::string*>;
  for (const auto& [before, after] :
       {Pair(&old.name, &next.name), Pair(&old.etcd.options.name, &next.etcd.options.name),
        Pair(&old.etcd.options.data_dir, &next.etcd.options.data_dir),
        Pair(&old.apiserver.etcd_prefix, &next.apiserver.etcd_prefix)}) {
    if (*before == *after) continue;
    node::add_problem(problems, next, after,
                      std::format("this board's data belong to \"{}\"", *before), fixed_by_data);
    return problems;
  }
  if (!scope.on_trial) return problems;
  if (old.board.data_disk != next.board.data_disk) {
    problems.add(
        "[board] data-disk moves the data, which cannot be undone; add --no-rollback",
        {"board.data-disk", "this moves the board's data to that disk, which cannot be undone"});
  } else if (next.etcd.options.force_new_cluster && !old.etcd.options.force_new_cluster) {
    problems.add("[etcd] force-new-cluster: use `tripod recover`",
                 {"etcd.force-new-cluster",
                  "only a recovery sets this; the overview offers one when the majority of the "
                  "boards is lost"});
  }
  return problems;
}

}  // namespace

Result<node::Config> validate(os::World world, const Layout& layout, const Profile& next,
                              ChangeScope scope) {
  TRY(check_paths(world.storage, layout, next));
  OverlayStorage overlay(world.storage, next);
  node::Config config = TRY(node::read_config_file(overlay, layout.settings_file, {})).config;
  TRY(node::check_plausible(config));
  auto old = node::read_config_file(world.storage, layout.settings_file, {});
  if (!old) old = node::read_config_file(world.storage, layout.state("last-good.ini"), {});
  TRY(find_moved_data(old ? old->config.data_dir : layout.data_dir, config).result());
  if (old && !old->config.board.data_disk.empty() &&
      config.board.data_disk != old->config.board.data_disk &&
      (world.storage.exists(layout.data_dir + "/data-disk-uuid") ||
       world.storage.exists(layout.data_dir + "/data-disk-owner"))) {
    return fail(ErrorCode::invalid,
                "[board] data-disk: the board's data are on that disk; to go on without them, use "
                "`tripod board reset`");
  }
  if (old && scope.keeps_data) TRY(find_lost_data(old->config, config, scope).result());
  TRY(node::check_files(config, with_storage(world, overlay)));
  return config;
}

ini::Problems find_change_problems(os::World world, const Profile& base, const Profile& next,
                                   ChangeScope scope) {
  const auto config = next.config();
  if (!config) return node::find_config_problems(next.settings);
  ini::Problems problems = node::find_implausible(*config);
  if (const auto old = base.config()) {
    problems.merge(find_moved_data(old->data_dir, *config));
    if (!problems.any() && scope.keeps_data) problems = find_lost_data(*old, *config, scope);
  }
  if (problems.any()) return problems;
  OverlayStorage overlay(world.storage, next);
  return node::find_file_problems(*config, with_storage(world, overlay));
}

Result<> check_profile(os::World world, const Profile& profile) {
  OverlayStorage overlay(world.storage, profile);
  const node::Config config =
      TRY(node::read_config_file(overlay, profile.settings_file, {})).config;
  return node::check_files(config, with_storage(world, overlay));
}

std::vector<std::string> changed_names(BytesView old_settings, const Profile& next) {
  std::map<std::string, std::array<std::optional<std::string>, 2>> values;
  for (const bool is_next : {false, true}) {
    for (const ini::Entry& entry : ini::parse(is_next ? BytesView(next.settings) : old_settings, "")
                                       .value_or(std::vector<ini::Entry>())) {
      values[entry.section + "." + entry.key][is_next] = entry.value;
    }
  }
  std::vector<std::string> names;
  for (const auto& [name, both] : values) {
    if (both[0] != both[1]) names.push_back(name);
  }
  for (const auto& [path, content] : next.files) names.push_back(path);
  return names;
}

}  // namespace tripod::management
