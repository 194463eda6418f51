#include "firmware/operations/cluster/console/console_certificate.h"

#include <algorithm>

#include "firmware/management/console/shared_facts.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/operations/cluster/console/console_access.h"
#include "platform/boards/net/ip.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::days shared_certificate_lifetime{800};
constexpr std::chrono::days shared_certificate_left_min{90};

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

Result<> issue_console_certificate(os::World world, const Authorities& authorities,
                                   const NameSet& names,
                                   management::ConsoleCredentials& credentials) {
  pki::KeyPair pair = TRY(issue(world, authorities.kubernetes,
                                {.common_name = "tripod console",
                                 .names = {names.begin(), names.end()},
                                 .server = true,
                                 .lifetime = shared_certificate_lifetime}));
  credentials.certificate = std::move(pair.certificate_pem);
  credentials.certificate_key = std::move(pair.key_pem);
  return {};
}

Task<Result<>> renew_console_certificate(Context* context, const Cluster* cluster) {
  using management::ConsoleCredentials;
  std::vector<Board> boards = updatable_consoles(*cluster);
  if (boards.empty()) co_return Result<>{};
  // Browsers know the certificate of the board that has the virtual IP.
  std::ranges::stable_partition(boards, [](const Board& board) {
    return board.status.server && board.status.server->holds_virtual_ip;
  });
  NameSet names = virtual_ips_of(*cluster);
  std::vector<ConsoleCredentials> usable;
  for (const Board& board : boards) {
    const Profile profile = CO_TRY(co_await fetch_profile(context, board));
    names.merge(console_names(profile));
    if (auto credentials = console_credentials_in(profile))
      usable.push_back(std::move(*credentials));
  }
  const Authorities authorities = CO_TRY(co_await find_authorities(context, cluster));
  std::erase_if(usable, [&](const ConsoleCredentials& each) {
    return is_console_certificate_due(each.certificate,
                                      authorities.kubernetes.pair().certificate_pem, names,
                                      context->world.clock.wall_now());
  });
  if (usable.empty())
    CO_TRY(issue_console_certificate(context->world, authorities, names, usable.emplace_back()));
  const ConsoleCredentials& chosen = usable.front();
  std::erase_if(boards, [&](const Board& board) {
    return board.status.console->certificate_id == chosen.certificate_id();
  });
  co_return co_await update_consoles(context, std::move(boards),
                                     {chosen.certificate, chosen.certificate_key});
}

}  // namespace tripod::operations
