#include "platform/pki/x509/trust_store.h"

#include <mbedtls/oid.h>

#include <algorithm>
#include <array>
#include <format>
#include <map>

#include "platform/base/check.h"
#include "platform/pki/names.h"
#include "platform/pki/validity.h"

namespace tripod::x509 {
namespace {

/// The peer's certificate first, and then the issuer of each.
using Path = std::span<const Certificate* const>;

// The work for one chain, which anybody may send.
constexpr int search_steps_max = 100;
constexpr std::size_t signatures_max = 32;
constexpr std::size_t name_comparisons_max = 250'000;  // of one certificate with one CA

constexpr mbedtls_x509_crt_profile algorithms = {
    .allowed_mds = MBEDTLS_X509_ID_FLAG(MBEDTLS_MD_SHA256) |
                   MBEDTLS_X509_ID_FLAG(MBEDTLS_MD_SHA384) |
                   MBEDTLS_X509_ID_FLAG(MBEDTLS_MD_SHA512),
    .allowed_pks = MBEDTLS_X509_ID_FLAG(MBEDTLS_PK_RSA) |
                   MBEDTLS_X509_ID_FLAG(MBEDTLS_PK_RSASSA_PSS) |
                   MBEDTLS_X509_ID_FLAG(MBEDTLS_PK_ECKEY) | MBEDTLS_X509_ID_FLAG(MBEDTLS_PK_ECDSA),
    .allowed_curves = MBEDTLS_X509_ID_FLAG(MBEDTLS_ECP_DP_SECP256R1) |
                      MBEDTLS_X509_ID_FLAG(MBEDTLS_ECP_DP_SECP384R1) |
                      MBEDTLS_X509_ID_FLAG(MBEDTLS_ECP_DP_SECP521R1),
    .rsa_min_bitlen = 2048};
constexpr std::uint32_t key_flags = MBEDTLS_X509_BADCERT_BAD_KEY | MBEDTLS_X509_BADCERT_BAD_PK;

/// What mbedTLS objects to in one link of a path, apart from dates. It checks the signature, the
/// algorithms, and that the issuer may sign certificates.
std::uint32_t link_flags(const Certificate& child, const Certificate& issuer) {
  CHECK(child.parsed.next == nullptr && issuer.parsed.next == nullptr);
  std::uint32_t flags = 0;
  const int code = mbedtls_x509_crt_verify_with_profile(
      &child.parsed, &issuer.parsed, nullptr, &algorithms, nullptr, &flags, nullptr, nullptr);
  CHECK(code == 0 || flags != 0);
  if (child.has_unusual_pss) flags |= MBEDTLS_X509_BADCERT_BAD_MD;
  return flags & ~std::uint32_t{MBEDTLS_X509_BADCERT_EXPIRED | MBEDTLS_X509_BADCERT_FUTURE};
}

bool allows_usage(const Certificate& certificate, BytesView usage) {
  return mbedtls_x509_crt_check_extended_key_usage(&certificate.parsed, usage.data(),
                                                   usage.size()) == 0;
}

std::unexpected<Error> refusal(std::string reason) {
  return fail(ErrorCode::denied, std::move(reason));
}

/// The limits that a CA sets for the certificates below it. `common_name`: of the server, if it
/// stands in for an alternative name.
Result<> check_issuer(const Certificate& issuer, Path below,
                      const std::optional<GeneralName>& common_name) {
  const std::string name = displayed_name(subject_of(view_of(issuer.parsed.raw)));
  if (issuer.intermediates_max && below.size() - 1 > *issuer.intermediates_max)
    return refusal(std::format("has more intermediate CAs than {} allows", name));
  if (!issuer.constraints) return {};
  if (!issuer.constraints->is_enforceable()) {
    return refusal(
        std::format("is below {}, which has name constraints of an unsupported kind; "
                    "supported are DNS, IP, email and URI",
                    name));
  }
  const auto violation = [&](const GeneralName& each) {
    return refusal(std::format("has the name {}, which the name constraints of {} do not permit",
                               displayed(each), name));
  };
  if (common_name && !issuer.constraints->permits(*common_name)) return violation(*common_name);
  for (const Certificate* certificate : below) {
    if (certificate->names.size() * issuer.constraints->size() > name_comparisons_max)
      return refusal(std::format("has too many names for the name constraints of {}", name));
    for (const GeneralName& each : certificate->names) {
      if (!issuer.constraints->permits(each)) return violation(each);
    }
  }
  return {};
}

/// `flags`: link_flags() of all its links.
Result<> check_path(Path path, std::uint32_t flags, const Purpose& purpose,
                    const std::optional<GeneralName>& common_name) {
  if ((flags & key_flags) != 0) {
    return refusal(
        "has an unsupported key in its chain; expected RSA of 2048 to 4096 bits, "
        "P-256, P-384 or P-521");
  }
  if (flags != 0) {
    return refusal(
        "has an unsupported signature in its chain; expected SHA-256, SHA-384 or "
        "SHA-512, and for RSA-PSS a salt as long as the hash");
  }
  const BytesView usage = purpose.server_name ? MBEDTLS_OID_SERVER_AUTH : MBEDTLS_OID_CLIENT_AUTH;
  for (std::size_t i = 0; i < path.size(); ++i) {
    if (!purpose.checks_only_issuance && !allows_usage(*path[i], usage))
      return refusal("is not meant for this side of a connection (key usage)");
    if (path[i]->needs_policy_validation && i + 1 < path.size())
      return refusal("has policy constraints in its chain, which are not supported");
    if (i > 0) TRY(check_issuer(*path[i], path.first(i), common_name));
  }
  const auto& names = path.front()->names;
  if (!purpose.server_name || common_name || matches_host(names, *purpose.server_name)) return {};
  return refusal("does not name " + *purpose.server_name +
                 (names.empty() ? "; it needs a subject alternative name" : ""));
}

Validity validity_of(Path path, const Purpose& purpose) {
  const mbedtls_x509_crt& leaf = path.front()->parsed;
  Validity all{leaf.valid_from, leaf.valid_to};
  if (purpose.extends_backdating && !allows_usage(*path.front(), MBEDTLS_OID_CLIENT_AUTH) &&
      pki::has_limited_backdating(pki::to_wall_time(all.from), all.end()))
    all.from = path.back()->parsed.valid_from;
  for (const Certificate* issuer : path.subspan(1)) {
    const mbedtls_x509_crt& each = issuer->parsed;
    if (mbedtls_x509_time_cmp(&each.valid_from, &all.from) > 0) all.from = each.valid_from;
    if (mbedtls_x509_time_cmp(&each.valid_to, &all.to) < 0) all.to = each.valid_to;
  }
  return all;
}

Verdict verdict_on(const TrustStore& store, Path path, std::uint32_t flags,
                   const Purpose& purpose) {
  using enum Verdict::Kind;
  std::optional<GeneralName> common_name;
  if (purpose.server_name && store.allows_common_name(path))
    common_name = fallback_name_for(*path.front(), *purpose.server_name);
  if (const auto checked = check_path(path, flags, purpose, common_name); !checked)
    return {refused, checked.error().message};
  const Validity validity = validity_of(path, purpose);
  if (purpose.checks_only_issuance) return {trusted, {}, validity};
  if (!validity.has_begun()) {
    return {refused, std::format("is valid from {} only; is this board's clock right?",
                                 to_rfc3339(pki::to_wall_time(validity.from)))};
  }
  if (validity.has_ended()) return {expired, "expired on " + to_rfc3339(validity.end()), validity};
  return {trusted, {}, validity, common_name.has_value()};
}

/// A depth-first search from the peer's certificate to an anchor, by names. It ends at the first
/// good path.
class PathSearch {
 public:
  PathSearch(const TrustStore& store, const TrustStore::Certificates& sent, const Purpose& purpose)
      : store_(store), sent_(sent), purpose_(purpose), path_{sent.front().get()} {}

  /// The verdict on the best path.
  Verdict run() {
    const Certificate& leaf = *path_.front();
    for (const auto& anchor : store_.anchors()) {
      if (view_of(anchor->parsed.raw) == view_of(leaf.parsed.raw))
        return verdict_on(store_, std::array<const Certificate*, 1>{anchor.get()},
                          link_flags(leaf, leaf) & key_flags, purpose_);
    }
    extend();
    CHECK(path_.size() == 1);
    return best_;
  }

 private:
  void extend() {
    for (const auto& anchor : store_.anchors()) {
      if (!is_candidate(*anchor)) continue;
      push(*anchor);
      if (const auto flags = check_signatures()) {
        Verdict verdict = verdict_on(store_, path_, *flags, purpose_);
        if (verdict.kind > best_.kind) best_ = std::move(verdict);
      }
      path_.pop_back();
    }
    for (const auto& intermediate : sent_) {
      // mbedTLS takes the issuer of a link for an anchor, and lets one of version 1 pass as a CA.
      if (mbedtls_x509_crt_get_ca_istrue(&intermediate->parsed) != 1) continue;
      if (!is_candidate(*intermediate)) continue;
      push(*intermediate);
      extend();
      path_.pop_back();
    }
  }

  void push(const Certificate& issuer) {
    ++steps_;
    path_.push_back(&issuer);
  }

  /// Whether the search goes on, and this may be the issuer of the path's last certificate.
  bool is_candidate(const Certificate& issuer) const {
    const BytesView subject = view_of(issuer.parsed.subject_raw);
    const auto is_same = [&](const Certificate* other) {
      return view_of(other->parsed.subject_raw) == subject && other->names == issuer.names &&
             view_of(other->parsed.pk_raw) == view_of(issuer.parsed.pk_raw);
    };
    return !best_.is_trusted() && steps_ < search_steps_max &&
           subject == view_of(path_.back()->parsed.issuer_raw) &&
           std::ranges::none_of(path_, is_same);
  }

  /// link_flags() of the whole path, if all its signatures hold. It begins at the anchor, so that
  /// a stranger cannot choose the keys, and with them the cost.
  std::optional<std::uint32_t> check_signatures() {
    std::uint32_t flags = 0;
    for (std::size_t i = path_.size() - 1; i > 0; --i) {
      const std::pair link(path_[i - 1], path_[i]);
      if (!links_.contains(link)) {
        if (links_.size() == signatures_max) return std::nullopt;
        links_[link] = link_flags(*link.first, *link.second);
      }
      flags |= links_[link];
      if ((flags & MBEDTLS_X509_BADCERT_NOT_TRUSTED) != 0) return std::nullopt;
    }
    return flags;
  }

  const TrustStore& store_;
  const TrustStore::Certificates& sent_;
  const Purpose& purpose_;
  std::vector<const Certificate*> path_;
  Verdict best_{Verdict::Kind::unknown_authority};
  std::map<std::pair<const Certificate*, const Certificate*>, std::uint32_t> links_;
  int steps_ = 0;
};

}  // namespace

WallTime Validity::end() const {
  return pki::to_wall_time(to);
}

std::vector<std::string> fallback_names(const Certificate& certificate) {
  const auto is_host = [](const GeneralName& name) {
    return name.kind == GeneralName::Kind::dns || name.kind == GeneralName::Kind::ip;
  };
  if (std::ranges::any_of(certificate.names, is_host)) return {};
  return pki::subject_values(certificate.parsed.subject, MBEDTLS_OID_AT_CN).values;
}

std::optional<GeneralName> fallback_name_for(const Certificate& certificate,
                                             std::string_view host) {
  for (const std::string& text : fallback_names(certificate)) {
    const auto address = parse_ip(text);
    GeneralName name{address ? GeneralName::Kind::ip : GeneralName::Kind::dns,
                     address.value_or(text)};
    if (matches_host({&name, 1}, host)) return name;
  }
  return std::nullopt;
}

void TrustStore::add(const std::string& pem, std::string_view origin, bool allows_common_name) {
  const std::vector<Bytes> all = decode_certificates(pem);
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (auto certificate = Certificate::parse(all[i])) {
      if (allows_common_name) anchors_with_common_name_.insert(certificate->get());
      anchors_.push_back(std::move(*certificate));
    } else {
      skipped_.push_back(
          {Bytes(subject_of(all[i])),
           std::format("{} of {} {}", label_of(i, all[i]), origin, certificate.error().message)});
    }
  }
}

void TrustStore::forbid_common_name_below(const std::string& pem) {
  for (const Bytes& encoded : decode_certificates(pem)) {
    if (const auto authority = Certificate::parse(encoded))
      keys_without_common_name_.emplace(view_of((*authority)->parsed.pk_raw));
  }
}

bool TrustStore::allows_common_name(Path path) const {
  const auto is_forbidden = [&](const Certificate* each) {
    return keys_without_common_name_.contains(view_of(each->parsed.pk_raw));
  };
  return anchors_with_common_name_.contains(path.back()) &&
         std::ranges::none_of(path, is_forbidden);
}

Result<> TrustStore::check_usable() const {
  if (!anchors_.empty() || skipped_.empty()) return {};
  return fail(ErrorCode::invalid, "no usable CA: " + skipped_.front().message);
}

Verdict TrustStore::verify(std::span<const BytesView> chain, const Purpose& purpose) const {
  if (chain.empty()) return {};
  Certificates sent;
  for (const BytesView encoded : chain) {
    auto certificate = Certificate::parse(encoded);
    if (!certificate) {
      return {Verdict::Kind::refused,
              std::format("is refused: {} of its chain {}", label_of(sent.size(), encoded),
                          certificate.error().message)};
    }
    sent.push_back(std::move(*certificate));
  }
  Verdict verdict = PathSearch(*this, sent, purpose).run();
  if (verdict.kind == Verdict::Kind::unknown_authority)
    verdict.reason = unknown_authority_reason(chain);
  return verdict;
}

std::string TrustStore::unknown_authority_reason(std::span<const BytesView> chain) const {
  std::string reason =
      std::format("is not signed by the configured CA (certificate signed by unknown authority {})",
                  displayed_name(issuer_of(chain.back())));
  const auto suspect = std::ranges::find_if(skipped_, [&](const Skipped& each) {
    return each.subject.empty() || std::ranges::contains(chain, BytesView(each.subject), issuer_of);
  });
  if (suspect != skipped_.end()) reason += "; " + suspect->message;
  return reason;
}

}  // namespace tripod::x509
