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
  const std::string time = compact_time(now);
  const std::string body_hash = to_hex(sha256(body));
  const std::string scope =
      std::format("{}/{}/s3/aws4_request", time.substr(0, 8), credentials.region);
  head.headers.set("x-amz-content-sha256", body_hash);
  head.headers.set("x-amz-date", time);
  if (!credentials.session_token.empty())
    head.headers.set("x-amz-security-token", credentials.session_token);
  std::vector<std::string_view> names;
  std::string lines;
  for (const std::string_view name :
       {"content-md5", "host", "x-amz-content-sha256", "x-amz-date", "x-amz-security-token"}) {
    const std::string_view value = name == "host" ? head.authority : head.headers.get(name);
    if (value.empty()) continue;
    names.push_back(name);
    lines += std::format("{}:{}\n", name, value);
  }
  const std::string signed_headers = join(names, ";");
  const std::string canonical = std::format("{}\n{}\n{}\n{}\n{}\n{}", head.method, head.path,
                                            head.query, lines, signed_headers, body_hash);
  Bytes key = "AWS4" + credentials.secret_access_key;
  for (const std::string_view part : split(scope, '/')) key = hmac_sha256(key, part);
  const Bytes signature = hmac_sha256(
      key, std::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, to_hex(sha256(canonical))));
  head.headers.set(
      "authorization",
      std::format("AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                  credentials.access_key_id, scope, signed_headers, to_hex(signature)));
}

}  // namespace tripod::https
