#include "firmware/management/diagnostics/profile_cache.h"

#include "firmware/management/console/local_ca.h"
#include "firmware/management/diagnostics/shared_settings.h"
#include "firmware/node/provisioning/certificates.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::management {
namespace {

std::string etcd_authority_file(const node::Config& config) {
  if (config.has(node::Role::etcd)) return config.etcd.peer_files.authority;
  const auto files = node::authority_files(config, node::Signer::etcd);
  return files.empty() ? "" : files.front();
}

std::vector<protocol::CertificateStatus> certificate_status(const Profile& profile,
                                                            const node::Config& config) {
  std::map<std::string, std::string> paths = {{"ca", config.identity_files().authority},
                                              {"etcd-ca", etcd_authority_file(config)}};
  if (!config.etcd_ca_file.empty())
    paths.emplace(protocol::foreign_etcd_client_name, config.apiserver.etcd_files.certificate);
  paths.emplace("next-ca", profile.data_dir + "/pki/next-ca.crt");  // during a rotation
  paths.emplace(protocol::local_ca_name, profile.data_dir + "/pki/" + pki::local_certificate_file);
  for (const node::CertificateFiles& files : node::certificate_files(config))
    paths.emplace(files.use->name, files.certificate);
  std::vector<protocol::CertificateStatus> certificates;
  for (const auto& [name, path] : paths) {
    if (const auto facts = pki::describe(profile.text_of(path)))
      certificates.push_back(
          {name, facts->is_authority, to_rfc3339(facts->not_after), to_rfc3339(facts->not_before)});
  }
  return certificates;
}

/// An owner may add a CA for clients. Only a rotation adds one for etcd's peers, too.
bool is_rotating(const Profile& profile, const node::Config& config) {
  const auto has_several = [&](const std::string& path) {
    constexpr std::string_view header = "-----BEGIN CERTIFICATE-----";
    const std::string bundle = profile.text_of(path);
    return bundle.find(header) != bundle.rfind(header);
  };
  return has_several(config.identity_files().authority) && has_several(etcd_authority_file(config));
}

ProfileSummary summarize_profile(os::Storage& storage, const Layout& layout) {
  ProfileSummary summary{.profile = read_profile(storage, layout)};
  const Profile& profile = summary.profile;
  auto config = profile.config();
  if (!config) {
    const auto last_good = storage.read_file(layout.state("last-good.ini"), ini::file_bytes_max);
    if (last_good || !profile.settings.empty())
      summary.settings_problem = to_utf8(config.error().message);
    config = node::load_config(last_good.value_or(""), layout.settings_file, {});
  }
  if (!config) return summary;
  summary.certificates = certificate_status(profile, *config);
  summary.local_ca = local_ca_status(profile, *config);
  summary.is_rotating = is_rotating(profile, *config);
  if (summary.settings_problem.empty() &&
      (config->has(node::Role::apiserver) || config->has(node::Role::etcd) || config->is_worker()))
    summary.shared_settings = shared_settings(profile, *config);
  summary.config = std::move(*config);
  return summary;
}

}  // namespace

const ProfileSummary& ProfileCache::read(os::Storage& storage, const Layout& layout) {
  if (!is_current(storage)) summary_ = summarize_profile(storage, layout);
  return summary_;
}

bool ProfileCache::is_current(os::Storage& storage) const {
  if (!summary_.config || !summary_.settings_problem.empty()) return false;
  const Profile& profile = summary_.profile;
  return storage.read_file(profile.settings_file, ini::file_bytes_max).value_or("") ==
             profile.settings &&
         read_profile_files(storage, profile.data_dir, &*summary_.config) == profile.files;
}

}  // namespace tripod::management
