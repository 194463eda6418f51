#include "platform/pki/local_authority.h"

#include <algorithm>
#include <format>

#include "platform/base/check.h"
#include "platform/base/hash/sha256.h"
#include "platform/os/text_file.h"
#include "platform/pki/x509/certificate.h"
#include "platform/pki/x509/der.h"

namespace tripod::pki {
namespace {

using SubtreeKind = x509::GeneralName::Kind;

constexpr std::chrono::days local_authority_lifetime{7305};
constexpr std::size_t local_file_bytes_max = 64 << 10;

/// RFC 1918 and RFC 4193, link-local addresses, and loopback.
constexpr std::pair<std::string_view, int> private_ranges[] = {
    {"10.0.0.0", 8},     {"172.16.0.0", 12}, {"192.168.0.0", 16}, {"fc00::", 7},
    {"169.254.0.0", 16}, {"fe80::", 10},     {"127.0.0.0", 8},    {"::1", 128}};
/// A kind of name without a subtree would be unconstrained. This domain never exists (RFC 6761).
constexpr std::string_view no_domain = "invalid";

Bytes der_element(std::uint8_t tag, BytesView content) {
  const std::size_t size = content.size();
  CHECK(size <= 0xffff);
  Bytes out(1, static_cast<char>(tag));
  if (size > 0x7f) out += size > 0xff ? '\x82' : '\x81';
  if (size > 0xff) out += static_cast<char>(size >> 8U);
  out += static_cast<char>(size & 0xffU);
  out += content;
  return out;
}

Bytes subtree_of(SubtreeKind kind, BytesView base) {
  return der_element(x509::der::sequence, der_element(std::to_underlying(kind), base));
}

Bytes address_with_mask(std::string_view network, int prefix_length) {
  const auto address = x509::parse_ip(network);
  CHECK(address.has_value());
  Bytes mask;
  for (int bits = prefix_length; mask.size() < address->size(); bits -= 8)
    mask += static_cast<char>(0xff00U >> std::clamp(bits, 0, 8));
  return *address + mask;
}

/// This is a stored format: the CAs of existing clusters are compared with it.
Bytes encode_root_constraints() {
  Bytes permitted =
      subtree_of(SubtreeKind::dns, "local") + subtree_of(SubtreeKind::dns, "home.arpa");
  for (const auto& [network, length] : private_ranges)
    permitted += subtree_of(SubtreeKind::ip, address_with_mask(network, length));
  permitted += subtree_of(SubtreeKind::email, no_domain) + subtree_of(SubtreeKind::uri, no_domain);
  return der_element(x509::der::sequence, der_element(x509::der::constructed_field, permitted));
}

x509::NameConstraints root_constraints() {
  auto parsed = x509::NameConstraints::parse(encode_root_constraints());
  CHECK(parsed.has_value());
  return std::move(*parsed);
}

}  // namespace

bool is_local_name(std::string_view name) {
  if (const auto address = x509::parse_ip(name))
    return root_constraints().permits({SubtreeKind::ip, *address});
  return name.contains('.') && root_constraints().permits({SubtreeKind::dns, comparable(name)});
}

bool is_local_authority(const std::string& certificate_pem) {
  const std::vector<Bytes> all = x509::decode_certificates(certificate_pem);
  const auto first = x509::Certificate::parse(all.front());
  return all.size() == 1 && first && (*first)->constraints == root_constraints();
}

Result<Authority> create_local_authority(WallTime begin, WallTime now, os::Entropy& entropy,
                                         const std::string& replaced_pem) {
  WallTime end = std::max(begin, now) + local_authority_lifetime;
  if (const auto replaced = describe(replaced_pem))
    end = std::max<WallTime>(end, replaced->not_after + std::chrono::days(1));
  // Firefox blocks a site whose CA has the name of another CA that it knows.
  return Authority::create(std::format("tripod-local-{:08x}", entropy.next() >> 32U),
                           std::chrono::ceil<std::chrono::days>(end - begin), begin, entropy,
                           encode_root_constraints());
}

Result<Authority> open_local_authority(KeyPair pair, os::Entropy& entropy) {
  if (pair.certificate_pem.empty() || pair.key_pem.empty())
    return fail(ErrorCode::not_found, "the local CA is missing");
  if (!is_local_authority(pair.certificate_pem))
    return fail(ErrorCode::invalid,
                "the local CA's certificate is damaged, or of another kind of CA");
  return Authority::open(std::move(pair), entropy);
}

std::optional<Authority> newest_local_authority(std::vector<KeyPair> pairs, os::Entropy& entropy) {
  std::ranges::stable_sort(pairs, std::greater(), [](const KeyPair& pair) {
    return describe(pair.certificate_pem).value_or(CertificateFacts()).not_after;
  });
  for (KeyPair& pair : pairs) {
    if (auto opened = open_local_authority(std::move(pair), entropy)) return std::move(*opened);
  }
  return std::nullopt;
}

KeyPair read_local_authority(os::Storage& storage, const std::string& folder) {
  const auto read = [&](const char* name) {
    return os::read_text_file(storage, folder + "/" + name, local_file_bytes_max).value_or("");
  };
  return {read(local_certificate_file), read(local_key_file)};
}

std::string certificate_fingerprint(const std::string& pem) {
  std::string text;
  for (const auto byte : sha256(x509::decode_certificates(pem).front()))
    text += std::format("{}{:02X}", text.empty() ? "" : ":", static_cast<std::uint8_t>(byte));
  return text;
}

}  // namespace tripod::pki
