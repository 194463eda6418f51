#include "firmware/admin/changes/authorities.h"

#include <algorithm>

#include "firmware/management/console/local_ca.h"
#include "firmware/management/protocol.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/protocol/requests/keys.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

Result<pki::Authority> read_authority(os::World world, const std::string& stem) {
  constexpr std::size_t bytes_max = management::profile_file_bytes_max;
  std::string certificate = TRY(os::read_text_file(world.storage, stem + ".crt", bytes_max));
  std::string key = TRY(os::read_text_file(world.storage, stem + ".key", bytes_max));
  return pki::Authority::open({std::move(certificate), std::move(key)}, world.entropy);
}

std::unexpected<Error> split_kubeconfig() {
  return refuse({.field = "kubeconfig"}, "expected cluster and user in one kubeconfig");
}

/// `path`: of the file that the kubeconfig may name in place of the data.
Result<> replace_credential(os::Storage& storage, std::string& kubeconfig, const std::string& path,
                            std::string& current, const std::string& next) {
  const std::string old = to_base64(std::exchange(current, next));
  if (!kubeconfig.contains(old)) {
    if (!path.empty()) return management::write_private(storage, path, next);
    return split_kubeconfig();
  }
  const std::string encoded = to_base64(next);
  for (std::size_t at = 0; (at = kubeconfig.find(old, at)) != std::string::npos;
       at += encoded.size())
    kubeconfig.replace(at, old.size(), encoded);
  return {};
}

Result<pki::KeyPair> issue_admin(os::World world, const pki::Authority& signer, std::string user) {
  return issue(world, signer,
               {.common_name = std::move(user),
                .organization = std::string(management::administrators),
                .client = true});
}

Result<kube::Kubeconfig> rewrite_kubeconfig(const Context& context, kube::Kubeconfig config,
                                            const std::string& authority_pem,
                                            const pki::Authority* signer) {
  os::Storage& storage = context.world.storage;
  std::string text =
      TRY(os::read_text_file(storage, config.server_file, kube::kubeconfig_bytes_max));
  TRY(replace_credential(storage, text, config.certificate_authority,
                         config.certificate_authority_data, authority_pem));
  if (signer != nullptr) {
    const auto user = TRY(pki::describe(config.client_certificate_data));
    const auto pair = TRY(issue_admin(context.world, *signer, user.common_name));
    TRY(replace_credential(storage, text, config.client_certificate, config.client_certificate_data,
                           pair.certificate_pem));
    TRY(replace_credential(storage, text, config.client_key, config.client_key_data, pair.key_pem));
  }
  const std::string file = TRY(storage.real_path(config.server_file));
  TRY(management::write_private(storage, file, text));
  return config;
}

}  // namespace

Result<Authorities> Authorities::read(os::World world, const std::string& prefix) {
  pki::Authority first = TRY(read_authority(world, prefix + "ca"));
  pki::Authority second = TRY(read_authority(world, prefix + "etcd-ca"));
  return Authorities{std::move(first), std::move(second)};
}

Result<> Authorities::write(os::World world, const std::string& prefix) const {
  for (const auto& [name, authority] :
       {std::pair("etcd-ca", &etcd), std::pair("ca", &kubernetes)}) {
    const pki::KeyPair& pair = authority->pair();
    TRY(management::write_private(world.storage, prefix + name + ".key", pair.key_pem));
    TRY(management::write_private(world.storage, prefix + name + ".crt", pair.certificate_pem));
  }
  return {};
}

Result<Authorities> Authorities::of(os::World world, const Profile& profile) {
  const node::Config config = TRY(profile.config());
  const auto open = [&](node::Signer signer, const std::string& key) -> Result<pki::Authority> {
    const auto files = node::authority_files(config, signer);
    if (files.empty() || key.empty()) return refuse("{} has no [node] ca-key-file", config.name);
    return pki::Authority::open({profile.text_of(files[0]), profile.text_of(key)}, world.entropy);
  };
  pki::Authority first = TRY(open(node::Signer::kubernetes, config.ca_key_file));
  pki::Authority second = TRY(open(node::Signer::etcd, config.etcd_ca_key_file));
  return Authorities{std::move(first), std::move(second)};
}

Result<Authorities> local_authorities(const Context& context) {
  auto found = Authorities::read(context.world, context.home() + "/pki/");
  if (found && pki::is_signed_by(found->kubernetes.pair().certificate_pem,
                                 context.admin.certificate_authority_data)) {
    return found;
  }
  if (context.checkpoint.is_on_board())
    return refuse("no board that answers has the keys of this cluster's CAs");
  return refuse(
      {.remedies = {remedy::advice("name the folder of `tripod adopt` or `tripod init` by --dir")}},
      "{}/pki has no keys of this cluster's CAs", context.home());
}

Task<Result<Authorities>> find_authorities(Context* context, const Cluster* cluster) {
  if (const auto folder = context->world.storage.list(context->home());
      context->options.dir && !folder)
    co_return explain({.field = "dir"}, folder.error());
  for (const Board& board : cluster->boards) {
    if (!board.answers() || board.is_worker()) continue;
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    if (auto found = Authorities::of(context->world, profile)) co_return found;
  }
  co_return local_authorities(*context);
}

Result<pki::KeyPair> issue(os::World world, const pki::Authority& authority,
                           pki::CertificateRequest request) {
  request.since_authority = true;
  return authority.issue(request, world.clock.wall_now(), world.entropy);
}

Result<> reissue(os::World world, Profile& profile, const Authorities& authorities,
                 const std::vector<std::string>& api_names) {
  const node::Config config = TRY(profile.config());
  for (const node::CertificateFiles& files : node::certificate_files(config)) {
    const std::string old = profile.text_of(files.certificate);
    const auto facts = pki::describe(old);
    const auto trusted = node::authority_files(config, files.use->signer);
    if (trusted.empty() || (facts && !pki::is_signed_by(old, profile.text_of(trusted[0]))))
      continue;
    std::vector<std::string> names = node::board_names(config);
    if (facts && !config.is_worker())
      names.insert(names.end(), facts->names.begin(), facts->names.end());
    if (files.use->name == "apiserver")
      names.insert(names.end(), api_names.begin(), api_names.end());
    std::ranges::sort(names);
    names.erase(std::ranges::unique(names).begin(), names.end());
    auto request = node::certificate_request(*files.use, config.name, std::move(names));
    request.lifetime = config.certificate_lifetime;
    const bool of_etcd = files.use->signer == node::Signer::etcd;
    const auto pair =
        TRY(issue(world, of_etcd ? authorities.etcd : authorities.kubernetes, request));
    profile.files[files.certificate] = pair.certificate_pem;
    profile.files[files.key] = pair.key_pem;
  }
  return {};
}

std::string kubeconfig_text(const std::string& server, const std::string& authority_pem,
                            const std::string& user, const pki::KeyPair& pair) {
  return std::format(
      R"(apiVersion: v1
kind: Config
current-context: {1}
contexts:
- name: {1}
  context: {{cluster: tripod, user: {0}}}
clusters:
- name: tripod
  cluster:
    server: {2}
    certificate-authority-data: {3}
users:
- name: {0}
  user:
    client-certificate-data: {4}
    client-key-data: {5}
)",
      json::serialize(json::Value(user)), json::serialize(json::Value(user + "@tripod")), server,
      to_base64(authority_pem), to_base64(pair.certificate_pem), to_base64(pair.key_pem));
}

Result<std::string> log_in_as(Context& context, const Authorities& authorities,
                              const std::string& server, const std::string& user) {
  const auto pair = TRY(issue_admin(context.world, authorities.kubernetes, user));
  std::string text =
      kubeconfig_text(server, authorities.kubernetes.pair().certificate_pem, user, pair);
  kube::Kubeconfig config = TRY(kube::Kubeconfig::parse(text));
  TRY(context.use_credentials(std::move(config)));
  return text;
}

Result<> check_kubeconfig_is_editable(const Context& context) {
  const kube::Kubeconfig& config = context.admin;
  const std::string text = TRY(
      os::read_text_file(context.world.storage, config.server_file, kube::kubeconfig_bytes_max));
  for (const auto& [data, path] :
       {std::tie(config.certificate_authority_data, config.certificate_authority),
        std::tie(config.client_certificate_data, config.client_certificate),
        std::tie(config.client_key_data, config.client_key)}) {
    if (path.empty() && !text.contains(to_base64(data))) return split_kubeconfig();
  }
  const auto user = TRY(pki::describe(config.client_certificate_data));
  if (std::ranges::contains(user.organizations, management::administrators)) return {};
  return refuse(
      {.remedies = {remedy::ready_to_run(protocol::MakeKubeconfig{}, "make a new kubeconfig")}},
      "{} is no administrator", user.common_name);
}

Result<> update_kubeconfig(Context& context, const std::string& authority_pem,
                           const pki::Authority* signer) {
  TRY(check_kubeconfig_is_editable(context));
  os::Storage& storage = context.world.storage;
  const std::string file = context.home() + "/admin.conf";
  const auto at_home = kube::Kubeconfig::load(storage, std::span(&file, 1));
  kube::Kubeconfig next = TRY(rewrite_kubeconfig(context, context.admin, authority_pem, signer));
  // The folder is what the owner keeps, so its kubeconfig has to follow the one that is in use.
  const bool is_of_this_cluster =
      at_home && (context.options.dir ||
                  at_home->certificate_authority_data == context.admin.certificate_authority_data);
  if (is_of_this_cluster &&
      storage.real_path(file).value_or("") != storage.real_path(next.server_file).value_or(""))
    TRY(rewrite_kubeconfig(context, *at_home, authority_pem, signer));
  return context.use_credentials(std::move(next));
}

std::optional<management::ConsoleCredentials> console_credentials_in(const Profile& profile) {
  return management::ConsoleCredentials::parse(
      profile.text_of(management::ConsolePaths{profile.data_dir}.credentials()));
}

std::string console_authority(const Profile& profile, const std::string& host) {
  const auto credentials = console_credentials_in(profile);
  std::string local = management::local_ca_in(profile).certificate_pem;
  if (credentials && credentials->uses_local_ca() && pki::is_local_name(host) &&
      pki::is_local_authority(local))
    return local;
  const auto config = profile.config();
  return config ? profile.text_of(config->identity_files().authority) : "";
}

}  // namespace tripod::operations
