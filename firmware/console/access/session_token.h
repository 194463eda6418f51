#pragma once
// A session is a signed token, so that every board accepts it, also without a quorum. Pure.
//
//   token = id "." hex(HMAC-SHA-256(session key, id))
//   id    = seconds-since-1970 "-" hex(nonce)

#include <optional>

#include "platform/base/time.h"

namespace tripod::console {

inline constexpr std::chrono::hours session_lifetime{12};

std::string issue_token(std::string_view key, WallTime now, std::uint64_t nonce);
/// The session's id, unless the token is forged or has expired.
std::optional<std::string> verify_token(std::string_view key, std::string_view token, WallTime now);
bool has_expired(std::string_view id, WallTime now);

}  // namespace tripod::console
