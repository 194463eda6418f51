#include "firmware/management/console/local_ca.h"

#include "firmware/management/healing/second_copies.h"
#include "platform/base/hash/sha256.h"

namespace tripod::management {

pki::KeyPair local_ca_in(const Profile& profile) {
  const std::string folder = profile.data_dir + "/pki/";
  return {profile.text_of(folder + pki::local_certificate_file),
          profile.text_of(folder + pki::local_key_file)};
}

void set_local_ca(Profile& profile, const pki::KeyPair& pair) {
  const std::string folder = profile.data_dir + "/pki/";
  profile.files[folder + pki::local_certificate_file] = pair.certificate_pem;
  profile.files[folder + pki::local_key_file] = pair.key_pem;
}

std::string local_ca_id(const pki::KeyPair& pair) {
  if (pair.key_pem.empty() || !pki::is_local_authority(pair.certificate_pem)) return "";
  return to_hex(hmac_sha256(pair.key_pem, pair.certificate_pem)).substr(0, 16);
}

std::optional<protocol::LocalCaStatus> local_ca_status(const Profile& profile,
                                                       const node::Config& config) {
  if (config.is_worker()) return std::nullopt;
  return protocol::LocalCaStatus{.id = local_ca_id(local_ca_in(profile)),
                                 .signs = !config.ca_key_file.empty(),
                                 .is_needed = config.controller_manager.ingress.has_local_names};
}

Result<> store_local_ca(os::World world, const Layout& layout, const pki::KeyPair& pair) {
  if (const auto config = read_profile(world.storage, layout).config();
      config && config->is_worker())
    return fail(ErrorCode::conflict, "a worker holds no key of a CA");
  if (const auto opened = pki::open_local_authority(pair, world.entropy); !opened)
    return fail(ErrorCode::invalid, opened.error().message);
  const std::string folder = layout.data_dir + "/pki/";
  TRY(write_copied_file(world.storage, layout, folder + pki::local_key_file, pair.key_pem));
  return write_copied_file(world.storage, layout, folder + pki::local_certificate_file,
                           pair.certificate_pem);
}

}  // namespace tripod::management
