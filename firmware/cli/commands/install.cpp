#include "firmware/cli/commands/install.h"

#include <format>

#include "firmware/admin/errors.h"
#include "firmware/appliance/boot/boot.h"
#include "firmware/appliance/boot/card_folder.h"
#include "firmware/appliance/boot/drop_ins.h"
#include "firmware/management/identity.h"
#include "firmware/node/config/plausible.h"
#include "platform/base/text.h"
#include "platform/ini/schema.h"

namespace tripod::cli {
namespace {

struct InstallPaths {
  std::string source;
  std::string settings;  // the folder of tripod.ini
  std::string data;
};

/// What `config` names in pki/ must come with it, unless the board gets it by joining.
Result<> check_source(os::Storage& storage, const InstallPaths& paths, const node::Config& config) {
  for (const char* name : {"admin.key", "update.key"}) {
    if (storage.exists(std::format("{}/pki/{}", paths.source, name))) {
      return fail(ErrorCode::invalid,
                  std::format("{}/pki/{} belongs on no board; expected the pki/ of one board",
                              paths.source, name));
    }
  }
  if (config.joins()) return {};
  const std::string data_folder = appliance::data_folder;
  for (const ini::Setting& setting : node::config_keys()) {
    if (setting.kind != ini::Kind::path) continue;
    const std::string& path = ini::text_field(setting, &config);
    if (!config.sources.is_set(&config, &path) || !path.starts_with(data_folder + "/pki/"))
      continue;
    const std::string name = path.substr(data_folder.size());
    if (storage.exists(paths.source + name) || storage.exists(paths.data + name)) continue;
    return fail(ErrorCode::not_found,
                std::format("no {}{}, which tripod.ini names; expected the whole folder of {}",
                            paths.source, name, config.name));
  }
  return {};
}

/// Other keys or another name would cut the machine off from its stored data.
Result<> check_same_board(os::Storage& storage, const InstallPaths& paths,
                          const node::Config& config) {
  const auto conflict = [&](std::string_view what) {
    return fail(ErrorCode::conflict,
                std::format("{}. To replace that board, stop tripod and move {} and {} away", what,
                            paths.settings, paths.data));
  };
  for (const char* name : {"/pki/ca.crt", "/pki/etcd-ca.crt"}) {
    const auto installed = storage.read_file(paths.data + name, ini::file_bytes_max);
    const auto given = storage.read_file(paths.source + name, ini::file_bytes_max);
    if (installed && given && *installed != *given)
      return conflict(std::format("{}{} is of another cluster", paths.data, name));
  }
  const std::string file = paths.settings + "/tripod.ini";
  if (const auto text = storage.read_file(file, ini::file_bytes_max)) {
    const auto installed = node::load_config(*text, file, {});
    if (installed && installed->name != config.name)
      return conflict(std::format("this machine is {}, not {}", installed->name, config.name));
    if (installed && installed->data_dir != config.data_dir)
      return conflict(
          std::format("its data-dir is {}, not {}", installed->data_dir, config.data_dir));
  }
  return {};
}

/// Returns lines about the files that were replaced.
Result<std::string> install_files(os::Storage& storage, const InstallPaths& paths, BytesView text) {
  // On their own, so that missing parents do not become private.
  TRY(storage.make_directories(paths.data.substr(0, paths.data.rfind('/')), 0755));
  TRY(storage.make_directories(paths.data, 0700));
  TRY(storage.make_directories(paths.settings, 0755));
  const bool had_keys = storage.exists(paths.data + "/pki");
  const auto copied =
      TRY(appliance::copy_drop_ins(storage, {.from = paths.source + "/pki",
                                             .to = paths.data + "/pki",
                                             .record = paths.data + "/board/dropped-in",
                                             .keep_replaced = true}));
  std::string remark;
  if (had_keys && !copied.empty())
    remark = std::format("  copied into pki/, where what differed stays as NAME.old: {}\n",
                         join(copied, ", "));
  const std::string file = paths.settings + "/tripod.ini";
  const std::string backup = TRY(management::back_up(storage, file, text));
  if (!backup.empty()) remark += std::format("  the earlier tripod.ini is {} now\n", backup);
  TRY(storage.replace_file(file, text, 0600));  // it may hold a token
  return remark;
}

/// A line for the owner, or nothing. Raspberry Pi OS starts with cgroup_disable=memory.
std::string memory_cgroup_advice(os::Storage& storage, const std::string& root) {
  const auto offered = boards::read_text(root + "/sys/fs/cgroup/cgroup.controllers");
  if (!offered || std::ranges::contains(split(trim(*offered), ' '), "memory")) return "";
  const std::string file = "/boot/firmware/cmdline.txt";
  return std::format(
      "  pods need the memory cgroup, which is off: add cgroup_enable=memory to {}, and reboot\n",
      storage.exists(root + file) ? "the end of the one line in " + file
                                  : "the kernel's command line");
}

Result<std::string> install_unclaimed(os::World world, const std::string& root) {
  const management::Layout layout{root + "/etc/tripod/tripod.ini", root + appliance::data_folder};
  for (const std::string& path : {layout.settings_file, layout.data_dir})
    TRY(world.storage.make_directories(management::folder_of(path), 0755));
  const std::string fingerprint = TRY(management::make_unclaimed(world, layout));
  TRY(world.storage.replace_file(layout.settings_file, "", 0600));
  return std::format(
      "unclaimed, with the fingerprint {}\n"
      "  once it runs, the first `tripod adopt` on the network gets root on this machine\n{}"
      "  start it: systemctl enable tripod && systemctl restart tripod\n",
      fingerprint, memory_cgroup_advice(world.storage, root));
}

}  // namespace

Result<std::string> install_command(linux_os::Machine& machine, const protocol::Install& request) {
  if (request.folder.has_value() == request.unclaimed)
    return fail(ErrorCode::invalid, "expected the folder of one board");
  os::Storage& storage = machine.world().storage;
  const std::string root = request.root.value_or("");
  if (request.root && !storage.list(root))
    return operations::refuse({.field = "root"}, "\"{}\": no such folder", root);
  if (request.unclaimed) return install_unclaimed(machine.world(), root);
  const std::string source = TRY(appliance::find_card_folder(storage, *request.folder));
  const InstallPaths paths{
      .source = source, .settings = root + "/etc/tripod", .data = root + appliance::data_folder};
  const auto text = storage.read_file(source + "/tripod.ini", ini::file_bytes_max);
  if (!text) return wrap("expected the folder of one board", text.error());
  const node::Config config = TRY(node::load_config(*text, source + "/tripod.ini", {}));
  TRY(node::check_plausible(config));
  TRY(check_source(storage, paths, config));
  TRY(check_same_board(storage, paths, config));
  auto remark = install_files(storage, paths, *text);
  if (!remark && remark.error() == ErrorCode::denied) return wrap("run it as root", remark.error());
  if (!remark) return remark;
  std::string out = std::format("{}: installed in {} and {}\n{}", config.name, paths.settings,
                                paths.data, *remark);
  for (const std::string& address : config.board.address) {
    if (address.contains('/'))
      out += std::format("  the machine's own network settings must give it {}\n", address);
  }
  if (config.has(node::Role::kubelet) && !storage.exists(root + "/usr/bin/crun"))
    out += "  pods need crun: apt install crun\n";
  if (config.has(node::Role::kubelet)) out += memory_cgroup_advice(storage, root);
  return out + "  start it: systemctl enable tripod && systemctl restart tripod\n";
}

}  // namespace tripod::cli
