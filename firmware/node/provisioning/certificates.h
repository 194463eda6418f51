#pragma once
// The certificates of a board: who signs each, whom it names, and which keys of the configuration
// name its files. Pure.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/node/config/config.h"
#include "platform/pki/authority.h"

namespace tripod::node {

enum class Signer : std::uint8_t { kubernetes, etcd };

struct CertificateUse {
  std::string_view name;  // of the file, "apiserver"
  Signer signer = Signer::kubernetes;
  /// Where the configuration names them.
  const TlsFiles& (*files)(const Config&) = nullptr;
};

/// Those of a member.
std::span<const CertificateUse> certificate_uses();
/// The stored certificate of a worker: that of a node, which also names its address as a server.
const CertificateUse& worker_use();
/// What a kubelet's port shows. It has no files. It is a node's and only a server's, so commands
/// take it for no board's (operations/client/board.cpp).
const CertificateUse& kubelet_use();
inline constexpr std::string_view nodes_group = "system:nodes";
inline constexpr std::string_view node_user_prefix = "system:node:";
/// Null: there is none of that name.
const CertificateUse* find_use(std::string_view name);

/// What such a certificate of that board says; `names` are the alternative names, for uses that
/// have them.
pki::CertificateRequest certificate_request(const CertificateUse& use, const std::string& board,
                                            std::vector<std::string> names);

/// How long a certificate lasts that a board signs for this use. Browsers see the API server's,
/// which the console shows too, so that one lasts two years at most.
std::chrono::seconds lifetime_for(const CertificateUse& use, std::chrono::seconds configured);

/// Its files, as this configuration names them.
struct CertificateFiles {
  const CertificateUse* use = nullptr;
  std::string certificate;
  std::string key;
};
/// Of the uses whose files the configuration names, without that for an etcd with a CA of its own.
std::vector<CertificateFiles> certificate_files(const Config& config);
/// Where the configuration wants that authority's certificate, each file once.
std::vector<std::string> authority_files(const Config& config, Signer signer);

/// The addresses that all boards share, and all API servers are reached by.
std::vector<std::string> shared_names(const Config& config);
/// What this board is called and reached by.
std::vector<std::string> board_names(const Config& config);

}  // namespace tripod::node
