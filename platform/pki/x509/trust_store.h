#pragma once
// The certificates that are trusted, and the verification of a peer's chain against them.
//
// mbedTLS follows one path, in the order in which the peer sent it, and knows no name constraints.
// So the search for a path (RFC 4158) and its rules (RFC 5280, section 6) are here, and they are
// those of Go's crypto/x509, except that chosen anchors allow a server's name in its common name.
// mbedTLS checks each signature and reads the time.
//
// Not thread-safe: verify() runs on one thread at a time.

#include <set>

#include "platform/base/time.h"
#include "platform/pki/x509/certificate.h"

namespace tripod::x509 {

struct Purpose {
  std::optional<std::string> server_name;  // nullopt: the peer is a client
  /// A server's certificate whose backdating was limited (pki/validity.h) counts as valid from the
  /// start of its CA, so that a board without a clock accepts it.
  bool extends_backdating = false;
  bool checks_only_issuance = false;  // neither dates nor the extended key usage count
};

/// When all certificates of a path are valid.
struct Validity {
  mbedtls_x509_time from = {};
  mbedtls_x509_time to = {};

  bool has_begun() const { return mbedtls_x509_time_is_future(&from) == 0; }
  bool has_ended() const { return mbedtls_x509_time_is_past(&to) != 0; }
  WallTime end() const;
};

struct Verdict {
  /// From worst to best. `expired` means that nothing else is wrong.
  enum class Kind : std::uint8_t { missing, unknown_authority, refused, expired, trusted };

  Kind kind = Kind::missing;
  std::string reason = {};  // it follows "the certificate": "expired on 2026-11-21T09:08:42Z"
  Validity validity = {};   // for `expired` and `trusted`
  bool is_by_common_name = false;  // for `trusted`: no alternative name has the server's name

  bool is_trusted() const { return kind == Kind::trusted; }
};

/// The names that a certificate has in its subject. Empty if a DNS name or an IP address is among
/// its alternative names, because then only those count (RFC 6125, 6.4.4).
std::vector<std::string> fallback_names(const Certificate& certificate);
/// The one of those that stands for `host`.
std::optional<GeneralName> fallback_name_for(const Certificate& certificate, std::string_view host);

class TrustStore {
 public:
  using Certificates = std::vector<std::unique_ptr<Certificate>>;
  struct Skipped {
    Bytes subject;
    std::string message;  // names the file, the certificate and the reason
  };

  /// Certificates that cannot be read are skipped. `origin` names the text in messages.
  /// With `allows_common_name`, the fallback_names() of a server count on paths to these anchors.
  void add(const std::string& pem, std::string_view origin, bool allows_common_name = false);
  /// The common name counts on no path through one of these CAs, whichever anchor it ends at.
  void forbid_common_name_below(const std::string& pem);
  /// `path`: the peer's certificate first, and an anchor last.
  bool allows_common_name(std::span<const Certificate* const> path) const;
  /// Fails with `invalid` if certificates were added and none of them could be read.
  Result<> check_usable() const;
  const Certificates& anchors() const { return anchors_; }
  const std::vector<Skipped>& skipped() const { return skipped_; }

  /// `chain`: the peer's certificate in DER, then any others in any order.
  Verdict verify(std::span<const BytesView> chain, const Purpose& purpose) const;

 private:
  std::string unknown_authority_reason(std::span<const BytesView> chain) const;

  Certificates anchors_;
  std::vector<Skipped> skipped_;
  std::set<const Certificate*> anchors_with_common_name_;
  std::set<Bytes, std::less<>> keys_without_common_name_;  // a CA may have several certificates
};

}  // namespace tripod::x509
