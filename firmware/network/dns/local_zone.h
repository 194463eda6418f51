#pragma once
// DNS answers for the local hosts of Ingresses (firmware/kube/ingress/local_hosts.h), and for the
// fixed hosts of the settings. Pure.

#include "firmware/kube/dns/settings.h"
#include "firmware/kube/ingress/local_hosts.h"
#include "firmware/network/dns/zone.h"

namespace tripod::network {

/// For pods. Nullopt unless an Ingress has the name and an address: the router knows the others.
std::optional<ZoneAnswer> answer_local_host(const kube::LocalHostTable& table,
                                            const dns::Question& question);

/// For pods. Nullopt unless the name is a fixed host, or the reverse name of one. Other
/// servers answer for the types that are not about addresses.
std::optional<ZoneAnswer> answer_fixed_host(const kube::FixedHosts& hosts,
                                            const dns::Question& question);

/// For the LAN, as the authority of home.arpa. It refuses names outside that zone.
ZoneAnswer answer_home_arpa(const kube::LocalHostTable& table, const dns::Question& question);

}  // namespace tripod::network
