#include "firmware/management/identity.h"

#include <algorithm>

#include "firmware/management/healing/second_copies.h"
#include "firmware/management/protocol.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"

namespace tripod::management {

bool Identity::is_administrator(const os::PeerCertificate& peer) const {
  return std::ranges::contains(peer.organizations, administrators) && !peer.common_name.empty() &&
         peer.common_name != "kube-apiserver-kubelet-client" &&
         !std::ranges::contains(refused_names, peer.common_name);
}

Result<std::shared_ptr<const tls::Context>> Identity::open(os::Entropy& entropy) const {
  using enum tls::PeerCertificates;
  return tls::Context::open(tls::Context::Side::server,
                            {.certificate_pem = certificate_pem,
                             .key_pem = key_pem,
                             .authority_pem = authority_pem,
                             .peers = claimed() ? required : none,
                             .alpn = {"h2", "http/1.1"}},
                            entropy);
}

json::Value Identity::to_json() const {
  return json::Object{{"authority", authority_pem},
                      {"certificate", certificate_pem},
                      {"key", key_pem},
                      {"refusedNames", json::Array(refused_names.begin(), refused_names.end())}};
}

Identity Identity::from_json(const json::Value& value) {
  Identity identity{.authority_pem = std::string(json::get_string(value, "authority")),
                    .certificate_pem = std::string(json::get_string(value, "certificate")),
                    .key_pem = std::string(json::get_string(value, "key"))};
  for (const json::Value& name : json::items_of(value, "refusedNames"))
    identity.refused_names.emplace_back(json::as_string(name));
  return identity;
}

std::optional<Identity> identity_in(const Profile& profile) {
  const auto config = profile.config();
  if (!config) return std::nullopt;
  const node::ApiserverSection& api = config->apiserver;
  node::TlsFiles own = config->identity_files();
  // Up to release 0.4.0, the settings of a board with only etcd could not name these files.
  if (config->board_role() == node::BoardRole::etcd && own.certificate.empty()) {
    const std::string stem = std::format("{}/pki/{}/apiserver", profile.data_dir, config->name);
    own = {stem + ".crt", stem + ".key", profile.data_dir + "/pki/ca.crt"};
  }
  Identity identity{.authority_pem = profile.text_of(own.authority),
                    .certificate_pem = profile.text_of(own.certificate),
                    .key_pem = profile.text_of(own.key)};
  if (!identity.claimed() || identity.certificate_pem.empty()) return std::nullopt;
  for (const node::TlsFiles* files : {&api.kubelet_files, &api.proxy_files}) {
    if (const auto facts = pki::describe(profile.text_of(files->certificate)))
      identity.refused_names.push_back(facts->common_name);
  }
  return identity;
}

namespace {

/// Where `tripod init` puts the files: for settings that have been wrong from the first start on.
Result<Identity> identity_by_convention(const Profile& profile) {
  for (const auto& [path, content] : profile.files) {
    if (!path.ends_with("/apiserver.crt")) continue;
    Identity identity{.authority_pem = profile.text_of(profile.data_dir + "/pki/ca.crt"),
                      .certificate_pem = profile.text_of(path),
                      .key_pem = profile.text_of(folder_of(path) + "/apiserver.key")};
    if (identity.claimed()) return identity;
  }
  return fail(ErrorCode::not_found, "the board has no certificate of an API server");
}

}  // namespace

Result<Identity> load_identity(os::World world, const Layout& layout) {
  const Profile profile = read_profile(world.storage, layout);
  Identity saved = Identity::from_json(read_record(world.storage, layout.state("identity.json")));
  if (const auto current = identity_in(profile);
      current && *current != saved && current->open(world.entropy)) {
    std::ignore = save_identity(world.storage, layout, *current);  // the disk may be full
    return *current;
  }
  if (saved.claimed() || (!saved.key_pem.empty() && is_blank(world.storage, layout))) return saved;
  return identity_by_convention(profile);
}

Result<> save_identity(os::Storage& storage, const Layout& layout, const Identity& identity) {
  return write_copied_file(storage, layout, layout.state("identity.json"),
                           json::serialize(identity.to_json()));
}

bool is_blank(os::Storage& storage, const Layout& layout) {
  const auto settings = storage.read_file(layout.settings_file, 0);
  const auto is_empty = [&](const char* folder) {
    const auto files = files_below(storage, layout.data_dir + folder);
    return files && files->empty();
  };
  return (settings || settings.error() == ErrorCode::not_found) &&
         !storage.exists(layout.state("last-good.ini")) && is_empty("/pki") && is_empty("/etcd");
}

Result<std::string> make_unclaimed(os::World world, const Layout& layout) {
  if (!is_blank(world.storage, layout))
    return fail(ErrorCode::conflict, "this machine has settings or data of a cluster");
  const WallTime now = world.clock.wall_now();
  const auto signer =
      TRY(pki::Authority::create("unclaimed", std::chrono::days(3650), now, world.entropy));
  const auto pair = TRY(
      signer.issue({.common_name = "unclaimed board", .names = {"tripod.local"}, .server = true},
                   now, world.entropy));
  TRY(save_identity(world.storage, layout,
                    {.certificate_pem = pair.certificate_pem, .key_pem = pair.key_pem}));
  return fingerprint_of(pair.certificate_pem);
}

std::string fingerprint_of(const std::string& certificate) {
  const auto pin = pki::public_key_pin(certificate);
  std::string text;
  for (std::size_t group = 0; pin && group < 5; ++group)
    text += (group == 0 ? "" : "-") + pin->substr(pin->find(':') + 1 + 4 * group, 4);
  return text;
}

}  // namespace tripod::management
