#pragma once
// PEM (RFC 7468), and what a certificate in it says, for certificates that others verify. Unlike
// authority.h, this reads every algorithm, also Ed25519, and checks no signature. Pure.

#include <optional>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/time.h"

namespace tripod::pki {

inline constexpr std::string_view certificate_label = "CERTIFICATE";

struct PemBlock {
  std::string label;
  Bytes der;
  bool has_headers = false;
};

/// Skips the text between the blocks, and damaged blocks, as Go's encoding/pem does.
std::vector<PemBlock> read_pem(std::string_view text);
std::string write_pem(std::string_view label, BytesView der);

struct CertificateSummary {
  Bytes public_key;  // SubjectPublicKeyInfo
  WallTime not_before;
  WallTime not_after;
  bool is_authority = false;
  std::vector<std::string> dns_names;
};

/// Nullopt if it is no X.509 certificate.
std::optional<CertificateSummary> summarize_certificate(BytesView der);

}  // namespace tripod::pki
