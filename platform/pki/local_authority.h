#pragma once
// The local CA: a root that people import into browsers, and whose name constraints (RFC 5280,
// 4.2.1.10) permit only names in .local and .home.arpa, and private addresses. No server may send
// it in its chain, because mbedTLS refuses a peer's certificate with critical constraints.

#include "platform/os/storage.h"
#include "platform/pki/authority.h"

namespace tripod::pki {

inline constexpr const char* local_certificate_file = "local-ca.crt";
inline constexpr const char* local_key_file = "local-ca.key";

/// Whether the constraints permit this DNS name or IP address.
bool is_local_name(std::string_view name);
/// Whether it is a single certificate with exactly these constraints.
bool is_local_authority(const std::string& certificate_pem);

/// It is valid since `begin`, and for twenty years from `now`. Whatever the clock says, it ends
/// after the CA that it replaces, so the newest of several is the one that ends last.
Result<Authority> create_local_authority(WallTime begin, WallTime now, os::Entropy& entropy,
                                         const std::string& replaced_pem = {});
/// Authority::open() that refuses any other kind of CA.
Result<Authority> open_local_authority(KeyPair pair, os::Entropy& entropy);
/// Ignores those that cannot be opened.
std::optional<Authority> newest_local_authority(std::vector<KeyPair> pairs, os::Entropy& entropy);
/// A file that cannot be read is empty. Blocks.
KeyPair read_local_authority(os::Storage& storage, const std::string& folder);

/// The SHA-256 of the first certificate as browsers show it: "AB:CD:...".
std::string certificate_fingerprint(const std::string& pem);

}  // namespace tripod::pki
