#include "platform/https/s3_signature.h"

#include <format>

#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::https {

std::string compact_time(WallTime time) {
  std::string text = to_rfc3339(time);
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

void sign_s3_request(http::RequestHead& head, BytesView body, const S3Credentials& credentials,
                     WallTime now) {
  constexpr std::string_view signed_headers = "host;x-amz-content-sha256;x-amz-date";
  const std::string time = compact_time(now);
  const std::string body_hash = to_hex(sha256(body));
  const std::string scope =
      std::format("{}/{}/s3/aws4_request", time.substr(0, 8), credentials.region);
  const std::string canonical = std::format(
      "{0}\n{1}\n{2}\nhost:{3}\nx-amz-content-sha256:{4}\nx-amz-date:{5}\n\n{6}\n{4}", head.method,
      head.path, head.query, head.authority, body_hash, time, signed_headers);
  Bytes key = "AWS4" + credentials.secret_access_key;
  for (const std::string_view part : split(scope, '/')) key = hmac_sha256(key, part);
  const Bytes signature = hmac_sha256(
      key, std::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, to_hex(sha256(canonical))));
  head.headers.set("x-amz-content-sha256", body_hash);
  head.headers.set("x-amz-date", time);
  head.headers.set(
      "authorization",
      std::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                  credentials.access_key_id, scope, signed_headers, to_hex(signature)));
}

}  // namespace tripod::https
