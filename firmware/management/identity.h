#pragma once
// Whom the management API trusts, and the certificate that it shows. Both are the API server's. A
// copy is kept, for a board whose settings or files are broken. Calls block.

#include "firmware/management/profile.h"
#include "platform/os/board.h"
#include "platform/tls/context.h"

namespace tripod::management {

struct Identity {
  std::string authority_pem;  // empty: the board is unclaimed
  std::string certificate_pem;
  std::string key_pem;
  /// Of the API server's own client certificates. It shows them when it proxies for other users.
  std::vector<std::string> refused_names;

  bool claimed() const { return !authority_pem.empty(); }
  bool is_administrator(const os::PeerCertificate& peer) const;
  Result<std::shared_ptr<const tls::Context>> open(os::Entropy& entropy) const;

  json::Value to_json() const;
  static Identity from_json(const json::Value& value);
  friend bool operator==(const Identity&, const Identity&) = default;
};

/// Nothing if the profile lacks a part of it.
std::optional<Identity> identity_in(const Profile& profile);
/// That of the profile if it is usable, else the copy. An unclaimed one counts only on a blank
/// board.
Result<Identity> load_identity(os::World world, const Layout& layout);
Result<> save_identity(os::Storage& storage, const Layout& layout, const Identity& identity);

/// No settings, no keys and no etcd data.
bool is_blank(os::Storage& storage, const Layout& layout);
/// Lets the first caller claim a blank board. Returns the fingerprint.
Result<std::string> make_unclaimed(os::World world, const Layout& layout);
/// 80 bits of the hash of the public key: "1a2b-3c4d-5e6f-7a8b-9c0d".
std::string fingerprint_of(const std::string& certificate);

}  // namespace tripod::management
