#pragma once
// Rules of os::filter as expressions of the kernel's nftables machine, made by libnftnl.

#include "platform/os/packet_filter.h"

struct nftnl_rule;

namespace tripod::boards {

/// NFPROTO_IPV4 or NFPROTO_IPV6.
std::uint16_t netfilter_family(os::filter::Family family);

/// Adds the expressions of all statements to `out`, which owns them.
void add_expressions(nftnl_rule* out, const os::filter::Rule& rule, os::filter::Family family);

}  // namespace tripod::boards
