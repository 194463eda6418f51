#include "firmware/admin/changes/profiles.h"

#include <algorithm>
#include <set>

#include "firmware/management/console/local_ca.h"
#include "firmware/management/protocol.h"
#include "firmware/node/config/problems.h"
#include "firmware/node/provisioning/certificates.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"
#include "platform/ini/form.h"

namespace tripod::operations {
namespace {

bool names_own_hardware(std::string_view key) {
  return key == "board.data-disk" || key == "board.interface";
}

/// `paths`: absolute ones. Settings that name them relatively get absolute ones.
Result<> rename_files(Profile& profile, const Renames& paths) {
  const node::Config config = TRY(profile.config());
  for (const ini::Setting& setting : node::config_keys()) {
    if (setting.kind != ini::Kind::path) continue;
    if (const auto found = paths.find(ini::text_field(setting, &config)); found != paths.end())
      TRY(profile.set(std::format("{}.{}", setting.section, setting.key), found->second));
  }
  if (const auto& keys = config.apiserver.key_files; !keys.empty())
    TRY(profile.set("apiserver.service-account-key-file", rename_in(join(keys, ", "), paths)));
  return {};
}

/// Without a shared address, clients know only the balancer of the board that is replaced.
Result<> add_balancer(Profile& profile, const node::Config& other, const os::Address& listen,
                      const std::string& folder) {
  TRY(profile.set("node.roles", join(other.role_names, ", ") + ", balancer"));
  TRY(profile.set("balancer.listen", listen.to_string()));
  TRY(profile.set("balancer.health-check-ca-file", other.apiserver.files.authority));
  TRY(profile.set("balancer.health-check-cert-file", folder + "balancer.crt"));
  return profile.set("balancer.health-check-key-file", folder + "balancer.key");
}

/// The page shows a URL without its password, and may send that back.
Result<> check_not_redacted(std::string_view name, std::string_view value) {
  if (!value.contains(":***@") && !value.contains("/***@")) return {};
  return refuse({.field = lower(name)}, "{}: expected the password in place of ***", name);
}

Result<> assign_text(Profile& profile, std::string_view name, const std::string& value) {
  const ini::Setting* setting = node::find_setting(name);
  const bool is_duration = setting != nullptr && setting->kind == ini::Kind::duration;
  Result<> assigned = profile.set(name, is_duration ? ini::days_as_hours(value) : value);
  if (assigned || !ini::parse(profile.settings, "")) return assigned;
  return explain({.field = lower(name)}, assigned);
}

}  // namespace

std::string ip_of(std::string_view prefix) {
  return std::string(prefix.substr(0, prefix.find_first_of("/-")));
}

Result<> edit_values(
    Profile& profile,
    const std::function<std::string(const std::string&, const std::string&)>& edit) {
  for (const ini::Entry& entry : TRY(ini::parse(profile.settings, profile.settings_file))) {
    const std::string name = entry.section + "." + entry.key;
    TRY(profile.set(name, edit(name, entry.value)));
  }
  return {};
}

bool names_own_address(std::string_view key) {
  return key.ends_with("-urls") || key == "board.address" || key == "apiserver.bind-address" ||
         key == "balancer.listen" || key == "kubelet.node-ip" || key == "metrics.listen";
}

std::string rename_in(std::string_view text, const Renames& renames) {
  const auto is_part = [&](std::size_t at) {
    return at < text.size() &&
           (std::isalnum(static_cast<unsigned char>(text[at])) != 0 || text[at] == '.');
  };
  std::string out;
  for (std::size_t at = 0; at < text.size();) {
    const Renames::value_type* longest = nullptr;
    for (const auto& rename : renames) {
      if (!rename.first.empty() && text.substr(at).starts_with(rename.first) &&
          (at == 0 || !is_part(at - 1)) && !is_part(at + rename.first.size())) {
        longest = &rename;
      }
    }
    out += longest != nullptr ? std::string_view(longest->second) : text.substr(at, 1);
    at += longest != nullptr ? longest->first.size() : 1;
  }
  return out;
}

Result<Profile> derive_profile(const Context& context, Profile other, const Member& member,
                               const Authorities& authorities) {
  const node::Config old = TRY(other.config());
  std::vector<std::string> api_names;
  if (old.has(node::Role::apiserver))
    api_names = TRY(pki::describe(other.text_of(old.apiserver.files.certificate))).names;
  const std::string folder = std::format("{}/pki/{}/", other.data_dir, member.name);
  Profile profile = std::move(other);
  Renames paths;
  for (const node::CertificateFiles& files : node::certificate_files(old)) {
    paths[files.certificate] = std::format("{}{}.crt", folder, files.use->name);
    paths[files.key] = std::format("{}{}.key", folder, files.use->name);
  }
  std::erase_if(profile.files, [&](const auto& file) {
    return paths.contains(file.first) || file.first.contains("/pki/" + old.name + "/");
  });
  TRY(rename_files(profile, paths));
  TRY(edit_values(profile, [&](const std::string& name, const std::string& value) {
    if (name == "node.name" || name == "etcd.name" || name == "board.hostname") return member.name;
    if (!names_own_address(name)) return value;
    return rename_in(value, {{old.address(), member.address}});
  }));
  if (profile.settings.starts_with("# tripod, " + old.name))
    profile.settings.replace(0, profile.settings.find('\n'), "# tripod, " + member.name);
  for (const char* name : {"board.data-disk", "board.interface", "balancer.virtual-ip-preferred"})
    TRY(profile.set(name, std::nullopt));
  if (const os::Address server{context.admin.host, context.admin.port};
      old.has(node::Role::apiserver) && !std::ranges::contains(old.role_names, "balancer") &&
      server == os::Address{member.address, old.balancer.options.listen.port}) {
    TRY(add_balancer(profile, old, server, folder));
  }
  TRY(profile.set("node.witness", std::nullopt));
  if (member.role == BoardRole::witness) TRY(profile.set("node.witness", "true"));
  if (old.has(node::Role::etcd)) TRY(set_members(profile, {member}, "existing"));
  TRY(reissue(context.world, profile, authorities, api_names));
  return profile;
}

Result<Profile> derive_worker_profile(const Profile& model, const Member& worker,
                                      const std::string& server) {
  const node::Config old = TRY(model.config());
  const std::string keys = model.data_dir + "/pki/";
  Profile profile{.settings_file = model.settings_file,
                  .data_dir = model.data_dir,
                  .settings = std::format("# tripod, {}: a worker.\n", worker.name)};
  std::vector<std::pair<std::string, std::string>> values = {
      {"node.name", worker.name},
      {"node.data-dir", model.data_dir},
      {"node.roles", "kubelet"},
      {"kubelet.api-server", server},
      {"kubelet.worker-ca-file", keys + "ca.crt"},
      {"kubelet.worker-cert-file", keys + worker.name + "/worker.crt"},
      {"kubelet.worker-key-file", keys + worker.name + "/worker.key"}};
  for (const ini::Entry& entry : TRY(ini::parse(model.settings, model.settings_file))) {
    const std::string name = entry.section + "." + entry.key;
    if (protocol::is_shared_with_workers(name) && !names_own_hardware(name))
      values.emplace_back(name, entry.value);
  }
  values.emplace_back("board.hostname", worker.name);
  values.emplace_back("kubelet.node-ip", worker.address);
  for (const std::string& prefix : old.board.address) {
    if (ip_of(prefix) != old.address()) continue;
    values.emplace_back("board.address", rename_in(prefix.substr(0, prefix.find('@')),
                                                   {{old.address(), worker.address}}));
  }
  for (const auto& [name, value] : values) TRY(profile.set(name, value));
  std::vector<std::string> shared = management::input_files(TRY(profile.config()));
  shared.push_back(keys + "update.pub");
  for (const std::string& path : shared) {
    if (const auto found = model.files.find(path); found != model.files.end())
      profile.files.insert(*found);
  }
  profile.files[keys + "ca.crt"] = model.text_of(old.apiserver.files.authority);
  return profile;
}

bool is_for_role(BoardRole role, std::string_view assignment) {
  std::string name = lower(assignment.substr(0, assignment.find('=')));
  if (!assignment.contains('=') && name.ends_with('-')) name.pop_back();
  return protocol::has_setting(role, name);
}

bool is_for_workers(std::string_view assignment) {
  return is_for_role(BoardRole::worker, assignment);
}

Result<Profile> derive_from_folder(const Context& context, Profile etcd_board, const Member& member,
                                   const Authorities& authorities) {
  const std::string keys = etcd_board.data_dir + "/pki/";
  const node::Config donor = TRY(etcd_board.config());
  Profile profile = etcd_board;
  std::erase_if(profile.files,
                [&](const auto& file) { return file.first.starts_with(keys + donor.name + "/"); });
  const auto present = profile.files;
  const std::string folder = context.home() + "/" + member.name;
  if (!context.world.storage.exists(folder + "/tripod.ini"))
    return refuse({.field = "dir"}, "no API server's board answers, and {} has no settings",
                  folder);
  TRY(load_folder(context, folder, profile));
  // The folder may be older than a rotation of the CAs.
  for (const auto& [path, content] : present) profile.files[path] = content;
  const node::Config config = TRY(profile.config());
  const std::string certificate = config.apiserver.files.certificate;
  if (!profile.files.contains(certificate))
    profile.files[certificate] = TRY(context.world.storage.read_file(
        context.home() + "/pki/board-1/apiserver.crt", management::profile_file_bytes_max));
  for (const std::string& path : management::input_files(config)) {
    if (profile.files.contains(path) || !path.starts_with(keys)) continue;
    if (auto content =
            context.world.storage.read_file(context.home() + "/pki/" + path.substr(keys.size()),
                                            management::profile_file_bytes_max))
      profile.files[path] = std::move(*content);
  }
  return derive_profile(context, std::move(profile), member, authorities);
}

std::string server_for_workers(std::string_view virtual_ip, std::span<const node::Config> boards) {
  const auto best = std::ranges::max_element(boards, {}, [](const node::Config& board) {
    return std::tuple(board.has(node::Role::balancer), protocol::serves_api(board.board_role()),
                      board.has(node::Role::apiserver));
  });
  CHECK(best != boards.end() && !best->is_worker());
  const std::uint16_t port = best->balancer.options.listen.port;
  if (!virtual_ip.empty()) return node::url_of({true, ip_of(virtual_ip), port});
  return node::url_of(
      {true, best->address(),
       best->has(node::Role::balancer) ? port : best->apiserver.options.secure_port});
}

Result<> set_members(Profile& profile, const std::vector<Member>& members, std::string_view state) {
  for (const char* name :
       {"node.join", "node.join-token", "node.join-ca-hash", "etcd.force-new-cluster"})
    TRY(profile.set(name, std::nullopt));
  profile.set_recovering(false);
  std::string list;
  for (const Member& member : members)
    list += std::format("{}{}={}", list.empty() ? "" : ",", member.name, member.peer_url);
  TRY(profile.set("etcd.initial-cluster", list));
  return profile.set("etcd.initial-cluster-state", state);
}

Result<> fit_to(Profile& profile, const Profile& target) {
  const std::string keys = profile.data_dir + "/pki/";
  Renames paths;
  std::map<std::string, Bytes> files;
  for (const auto& [path, content] : profile.files) {
    std::string name = path.substr(path.starts_with(keys) ? keys.size() : 1);
    if (!path.starts_with(keys)) std::ranges::replace(name, '/', '-');
    if (name.starts_with('.') || name.contains("/.")) continue;  // what macOS leaves on a card
    paths[path] = target.data_dir + "/pki/" + name;
    files[paths[path]] = content;
  }
  TRY(rename_files(profile, paths));
  TRY(profile.set("node.data-dir", target.data_dir));
  profile = {target.settings_file, target.data_dir, profile.settings, std::move(files)};
  return {};
}

Result<> assign(const Context& context, Profile& profile, std::string_view assignment) {
  const std::size_t equals = assignment.find('=');
  if (equals == std::string_view::npos) {
    if (!assignment.ends_with('-'))
      return refuse("\"{}\": expected SECTION.KEY=VALUE, or SECTION.KEY- to remove it", assignment);
    return profile.set(assignment.substr(0, assignment.size() - 1), std::nullopt);
  }
  const std::string_view name = assignment.substr(0, equals);
  const std::string value(assignment.substr(equals + 1));
  if (const ini::Setting* setting = node::find_setting(name)) {
    if (value.empty() && setting->fallback.empty()) return profile.set(name, std::nullopt);
    if (setting->kind == ini::Kind::path && !profile.files.contains(value) &&
        context.world.storage.exists(value))
      context.progress(std::format(
          "note: {1} means a path on the board; {0}=@{1} uploads your file", name, value));
  }
  if (context.refuses_doubtful_input) TRY(check_not_redacted(name, value));
  if (!value.starts_with('@')) return assign_text(profile, name, value);
  Bytes content = TRY(explain(
      {.field = lower(name)},
      context.world.storage.read_file(value.substr(1), management::profile_file_bytes_max)));
  return assign_file(profile, name, std::move(content));
}

Result<> assign_file(Profile& profile, std::string_view name, Bytes content) {
  const std::string path = std::format("{}/pki/files/{}", profile.data_dir, name);
  profile.files[path] = std::move(content);
  return profile.set(name, path);
}

Result<> load_folder(const Context& context, const std::string& path, Profile& profile) {
  os::Storage& storage = context.world.storage;
  const bool is_folder = storage.list(path).has_value();
  profile.settings =
      TRY(storage.read_file(is_folder ? path + "/tripod.ini" : path, ini::file_bytes_max));
  if (!is_folder) return {};
  const pki::KeyPair local_ca = management::local_ca_in(profile);
  for (const std::string& file : TRY(management::files_below(storage, path + "/pki"))) {
    if (file.ends_with("/admin.key") || file.ends_with("/update.key"))
      return refuse("{} belongs on no board; expected the folder of one board", file);
    if (file.substr(path.size()).contains("/.")) continue;
    Bytes content = TRY(storage.read_file(file, management::profile_file_bytes_max));
    profile.files[profile.data_dir + file.substr(path.size())] = std::move(content);
  }
  // The folder may be older than the replacement of the local CA.
  if (!management::local_ca_id(local_ca).empty()) management::set_local_ca(profile, local_ca);
  return {};
}

Result<> record_board(const Context& context, const Profile& profile) {
  if (!local_authorities(context)) return {};  // as ~/.kube, which is no place for it
  const std::string name = TRY(profile.config()).name;
  const std::string file = std::format("{}/{}/tripod.ini", context.home(), name);
  TRY(management::back_up(context.world.storage, file, profile.settings));
  return management::write_private(context.world.storage, file, profile.settings);
}

}  // namespace tripod::operations
