#include "firmware/console/access/session_token.h"

#include <format>

#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::console {
namespace {

constexpr std::chrono::hours clock_skew_max{1};

std::int64_t unix_seconds(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
}

std::string signed_id(std::string_view key, std::string_view id) {
  return std::format("{}.{}", id, to_hex(hmac_sha256(key, id)));
}

}  // namespace

std::string issue_token(std::string_view key, WallTime now, std::uint64_t nonce) {
  return signed_id(key, std::format("{}-{:016x}", unix_seconds(now), nonce));
}

std::optional<std::string> verify_token(std::string_view key, std::string_view token,
                                        WallTime now) {
  const std::string_view id = token.substr(0, token.find('.'));
  if (key.empty() || !equal_in_constant_time(token, signed_id(key, id)) || has_expired(id, now))
    return std::nullopt;
  return std::string(id);
}

bool has_expired(std::string_view id, WallTime now) {
  const auto issued = take_number<std::int64_t>(id);
  return !issued || *issued <= unix_seconds(now - session_lifetime) ||
         *issued > unix_seconds(now + clock_skew_max);
}

}  // namespace tripod::console
