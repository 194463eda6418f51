#include "firmware/migration/folder/export_index.h"

#include <format>

#include "firmware/kube/values/syntax.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/http/message.h"

namespace tripod::operations {

const ExportedClaim* ExportIndex::find_claim(std::string_view claim) const {
  const auto found = std::ranges::find(claims, claim, &ExportedClaim::claim);
  return found == claims.end() ? nullptr : &*found;
}

Result<ExportIndex> parse_export_index(std::string_view text) {
  ExportIndex index;
  json::read_fields(TRY(json::parse(text)), index);
  if (index.format > export_format)
    return fail(
        ErrorCode::unsupported,
        std::format("it has format {}, which needs a later release of tripod", index.format));
  if (index.format < 1) return fail(ErrorCode::invalid, "it has no format number");
  for (const ExportedClaim& each : index.claims) {
    const auto parts = split(each.claim, '/');
    if (parts.size() != 2 || !kube::is_dns1123_label(parts[0]) ||
        !kube::check_dns1123_subdomain(parts[1]).empty())
      return fail(ErrorCode::invalid,
                  std::format("the claim \"{}\" has no valid name", each.claim));
    if (index.find_claim(each.claim) != &each)
      return fail(ErrorCode::invalid, std::format("it has the claim {} twice", each.claim));
  }
  return index;
}

std::string serialize_export_index(const ExportIndex& index) {
  return json::serialize(json::write_fields(index)) + "\n";
}

std::string export_file_name(std::string_view name) {
  constexpr std::size_t name_bytes_max = 200;  // leaves room for suffixes below NAME_MAX
  constexpr std::size_t digest_digits = 12;
  std::string encoded = http::percent_encode(name);
  if (encoded.starts_with('.')) encoded.replace(0, 1, "%2E");
  if (encoded.size() <= name_bytes_max && lower(name) == name) return encoded;
  return encoded.substr(0, name_bytes_max) + "+" + to_hex(sha256(name)).substr(0, digest_digits);
}

std::string export_archive_file(std::string_view claim) {
  const std::size_t slash = claim.find('/');
  return std::format("volumes/{}/{}.tar", export_file_name(claim.substr(0, slash)),
                     export_file_name(claim.substr(slash + 1)));
}

}  // namespace tripod::operations
