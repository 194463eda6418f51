#include "firmware/console/access/local_certificates.h"

#include <algorithm>

#include "firmware/admin/consoles/console_certificate.h"
#include "platform/boards/net/ip.h"
#include "platform/pki/local_authority.h"

namespace tripod::console {
namespace {

/// Temporary IPv6 addresses come and go.
constexpr std::size_t stored_hosts_max = 32;

bool names_host(const std::string& certificate, const std::string& host) {
  const auto facts = pki::describe(certificate);
  return facts && std::ranges::contains(facts->names, host, pki::comparable);
}

/// It also serves while its renewal is due, and while the board lacks the CA.
bool is_shared_usable(const std::string& certificate, const std::string& local_ca, WallTime now) {
  const auto facts = pki::describe(certificate);
  return facts && now < facts->not_after &&
         (!pki::is_local_authority(local_ca) || pki::is_signed_by(certificate, local_ca));
}

}  // namespace

std::optional<pki::KeyPair> LocalCertificates::find(const management::ConsoleCredentials& shared,
                                                    const management::Identity& own,
                                                    const std::string& server_name,
                                                    const std::string& local_ip) {
  const os::World& world = board_.world;
  const std::string host = pki::comparable(server_name.empty() ? local_ip : server_name);
  if (!shared.uses_local_ca() || !pki::is_local_name(host)) return std::nullopt;
  const bool is_shared = names_host(shared.local_certificate, host);
  // A client must not choose what is signed.
  if (!is_shared && host != pki::comparable(local_ip) && !names_host(own.certificate_pem, host) &&
      host != pki::comparable(world.board.hostname() + ".local"))
    return std::nullopt;
  const pki::KeyPair local_ca =
      pki::read_local_authority(world.storage, board_.layout.data_dir + "/pki");
  const WallTime now = world.clock.wall_now();
  std::string inputs = to_rfc3339(std::chrono::floor<std::chrono::days>(now)) +
                       local_ca.certificate_pem + shared.local_certificate + local_ca.key_pem;
  if (inputs != inputs_) chosen_.clear();
  inputs_ = std::move(inputs);
  if (const auto found = chosen_.find(host); found != chosen_.end()) return found->second;
  Result<pki::KeyPair> pair = pki::KeyPair{shared.local_certificate, shared.local_key};
  if (!is_shared || !is_shared_usable(shared.local_certificate, local_ca.certificate_pem, now))
    pair = load_or_issue(host, own, local_ca);
  std::optional<pki::KeyPair>& chosen = chosen_[host];
  if (pair) {
    chosen = std::move(*pair);
  } else {
    board_.print("the local CA does not sign for " + host + ": " + pair.error().message);
  }
  return chosen;
}

Result<pki::KeyPair> LocalCertificates::load_or_issue(const std::string& host,
                                                      const management::Identity& own,
                                                      const pki::KeyPair& local_ca) const {
  const os::World& world = board_.world;
  const std::string path = board_.paths.host_certificates();
  json::Value stored = management::read_record(world.storage, path);
  pki::KeyPair pair{text_at(stored, host, "certificate"), text_at(stored, host, "key")};
  operations::NameSet names = {host};
  if (pki::is_matching_pair(pair, world.entropy) &&
      !operations::is_console_certificate_due(pair.certificate_pem, local_ca.certificate_pem, names,
                                              world.clock.wall_now()))
    return pair;
  // Behind a forwarded port, the client knows another address than the board sees.
  const pki::CertificateFacts own_facts = TRY(pki::describe(own.certificate_pem));
  for (const std::string& name : own_facts.names) {
    if (boards::parse_ip(host) && boards::parse_ip(name)) names.insert(name);
  }
  const pki::Authority local = TRY(pki::open_local_authority(local_ca, world.entropy));
  pair = TRY(operations::issue_local_console_certificate(world, local, names));
  if (!stored.is_object() || stored.as_object().size() >= stored_hosts_max) stored = json::Object();
  stored.as_object()[host] =
      json::Object{{"certificate", pair.certificate_pem}, {"key", pair.key_pem}};
  // On a full disk, it lasts as long as this process.
  std::ignore = management::write_private(world.storage, path, json::serialize(stored));
  return pair;
}

}  // namespace tripod::console
