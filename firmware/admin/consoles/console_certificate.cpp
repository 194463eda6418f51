#include "firmware/admin/consoles/console_certificate.h"

#include <algorithm>

#include "firmware/admin/consoles/console_access.h"
#include "firmware/management/console/local_ca.h"
#include "firmware/management/console/shared_facts.h"
#include "firmware/node/provisioning/certificates.h"
#include "platform/boards/net/ip.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::days shared_certificate_lifetime{800};
constexpr std::chrono::days shared_certificate_left_min{90};

NameSet only_local_names(NameSet names) {
  std::erase_if(names, [](const std::string& name) { return !pki::is_local_name(name); });
  return names;
}

pki::CertificateRequest console_request(const NameSet& names) {
  return {.common_name = "tripod console",
          .names = {names.begin(), names.end()},
          .server = true,
          .lifetime = shared_certificate_lifetime};
}

}  // namespace

NameSet console_names(const std::string& api_certificate) {
  const std::vector<std::string> local = management::local_names();
  NameSet names(local.begin(), local.end());
  const auto facts = pki::describe(api_certificate).value_or(pki::CertificateFacts());
  for (const std::string& name : facts.names) {
    // Names without a dot come and go with boards. The boards' own certificates serve them.
    if (name.contains('.') && !name.starts_with("kubernetes.default") && !boards::parse_ip(name))
      names.insert(pki::comparable(name));
  }
  return names;
}

NameSet console_names(const Profile& profile) {
  const auto config = profile.config();
  NameSet names =
      console_names(config ? profile.text_of(config->identity_files().certificate) : "");
  if (!config) return names;
  for (const std::string& ip : node::shared_names(*config)) names.insert(pki::comparable(ip));
  return names;
}

NameSet virtual_ips_of(const Cluster& cluster) {
  NameSet ips;
  for (const std::string& prefix : ini::split_list(cluster.virtual_ip))
    ips.insert(pki::comparable(prefix.substr(0, prefix.find('/'))));
  return ips;
}

bool is_console_certificate_due(const std::string& certificate, const std::string& authority,
                                const NameSet& names, WallTime now) {
  const auto facts = pki::describe(certificate);
  const auto signer = pki::describe(authority);
  if (!facts || !signer) return true;
  const auto is_named = [&](const std::string& name) {
    return std::ranges::contains(facts->names, name, pki::comparable);
  };
  // No new certificate could be valid outside the time of its CA.
  return facts->not_before > std::max(now, signer->not_before) ||
         facts->not_after <
             std::min<WallTime>(now + shared_certificate_left_min, signer->not_after) ||
         !std::ranges::all_of(names, is_named) || !pki::is_signed_by(certificate, authority);
}

bool are_console_certificates_due(const management::ConsoleCredentials& credentials,
                                  const std::string& authority, const std::string& local_authority,
                                  const NameSet& names, WallTime now) {
  if (is_console_certificate_due(credentials.certificate, authority, names, now)) return true;
  if (local_authority.empty()) return credentials.uses_local_ca();
  return is_console_certificate_due(credentials.local_certificate, local_authority,
                                    only_local_names(names), now);
}

Result<pki::KeyPair> issue_local_console_certificate(os::World world, const pki::Authority& local,
                                                     const NameSet& names) {
  return issue(world, local, console_request(only_local_names(names)));
}

Result<> issue_console_certificate(os::World world, const Authorities& authorities,
                                   const LocalCa& local, const NameSet& names,
                                   management::ConsoleCredentials& credentials) {
  pki::KeyPair pair = TRY(issue(world, authorities.kubernetes, console_request(names)));
  pki::KeyPair local_pair;
  if (local) local_pair = TRY(issue_local_console_certificate(world, *local, names));
  credentials.certificate = std::move(pair.certificate_pem);
  credentials.certificate_key = std::move(pair.key_pem);
  credentials.local_certificate = std::move(local_pair.certificate_pem);
  credentials.local_key = std::move(local_pair.key_pem);
  return {};
}

bool consoles_use_local_ca(const Cluster& cluster) {
  return std::ranges::any_of(cluster.boards, [](const Board& board) {
    return !board.is_removed && board.status.console && board.status.console->uses_local_ca;
  });
}

Task<Result<>> renew_console_certificate(Context* context, const Cluster* cluster,
                                         ConsoleSigner signer) {
  using management::ConsoleCredentials;
  std::vector<Board> boards = updatable_consoles(*cluster);
  if (boards.empty()) co_return Result<>{};
  // Browsers know the certificate of the board that has the virtual IP.
  std::ranges::stable_partition(boards, [](const Board& board) {
    return board.status.server && board.status.server->holds_virtual_ip;
  });
  NameSet names = virtual_ips_of(*cluster);
  std::vector<ConsoleCredentials> usable;
  std::vector<pki::KeyPair> local_pairs;
  for (const Board& board : boards) {
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    names.merge(console_names(profile));
    local_pairs.push_back(management::local_ca_in(profile));
    if (auto credentials = console_credentials_in(profile))
      usable.push_back(std::move(*credentials));
  }
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  LocalCa local;
  if (signer == ConsoleSigner::local_ca ||
      (signer == ConsoleSigner::unchanged && consoles_use_local_ca(*cluster))) {
    local = pki::newest_local_authority(std::move(local_pairs), context->world.entropy);
    if (!local) co_return refuse("no board has the local CA");
  }
  std::erase_if(usable, [&](const ConsoleCredentials& each) {
    return are_console_certificates_due(each, authorities.kubernetes.pair().certificate_pem,
                                        local ? local->pair().certificate_pem : "", names,
                                        context->world.clock.wall_now());
  });
  if (usable.empty())
    CO_TRY(issue_console_certificate(context->world, authorities, local, names,
                                     usable.emplace_back()));
  const ConsoleCredentials& chosen = usable.front();
  std::erase_if(boards, [&](const Board& board) {
    return board.status.console->certificate_id == chosen.certificate_id();
  });
  co_return co_await update_consoles(context, std::move(boards),
                                     {.certificate = chosen.certificate,
                                      .certificate_key = chosen.certificate_key,
                                      .local_certificate = chosen.local_certificate,
                                      .local_key = chosen.local_key});
}

}  // namespace tripod::operations
