#include "firmware/apiserver/auth/outside/id_token.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/auth/tokens/claims.h"
#include "platform/base/encoding/base64.h"
#include "platform/pki/web_signature.h"

namespace tripod::apiserver {

namespace {

constexpr std::size_t keys_max = 64;
constexpr std::chrono::minutes begin_leeway{5};  // a clock may be behind, as upstream has it
constexpr std::string_view google = "accounts.google.com";

std::unexpected<Error> refused(std::string why) {
  return fail(ErrorCode::denied, std::format("oidc: {}", why));
}

/// A text, or the texts of an array; nothing for anything else.
std::optional<std::vector<std::string>> texts_of(const json::Value& value) {
  if (value.is_string()) return std::vector<std::string>{std::string(json::as_string(value))};
  if (!value.is_array()) return std::nullopt;
  std::vector<std::string> texts;
  for (const json::Value& each : value.get_array()) {
    if (!each.is_string()) return std::nullopt;
    texts.emplace_back(json::as_string(each));
  }
  return texts;
}

std::string issuer_in(const json::Value& claims) {
  const std::string_view issuer = json::get_string(claims, "iss");
  return issuer == google ? std::format("https://{}", google) : std::string(issuer);
}

/// Compared in seconds: more of them than a WallTime holds are a time, too.
Result<> check_time(const json::Value& claims, WallTime now) {
  const auto seconds_of = [](WallTime time) {
    return std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
  };
  const auto expires = json::get_int(claims, "exp");
  if (!expires || *expires <= seconds_of(now)) return refused("the token has expired");
  const auto begins = json::get_int(claims, "nbf");
  if (begins && *begins > seconds_of(now + begin_leeway))
    return refused("the token is not valid yet");
  return {};
}

Result<> check_required(const json::Value& claims, const OidcOptions& options) {
  for (const std::string& required : options.required_claim) {
    const std::size_t equals = std::min(required.find('='), required.size());
    const std::string key = required.substr(0, equals);
    const json::Value* found = json::find(claims, key);
    if (found == nullptr) return refused(std::format("required claim {} is not there", key));
    if (!found->is_string() ||
        json::as_string(*found) != std::string_view(required).substr(equals + 1)) {
      return refused(std::format("required claim {} has another value", key));
    }
  }
  return {};
}

Result<std::string> user_in(const json::Value& claims, const OidcOptions& options) {
  const std::string_view user = json::get_string(claims, options.username_claim);
  if (user.empty())
    return refused(std::format("claim {} is missing or empty", options.username_claim));
  const bool by_email = options.username_claim == "email";
  const json::Value* verified = by_email ? json::find(claims, "email_verified") : nullptr;
  if (verified != nullptr && !(verified->is_bool() && verified->get_bool()))
    return refused("the e-mail address is not verified");
  std::string prefix = options.username_prefix;
  if (prefix.empty() && !by_email) prefix = options.issuer_url + "#";
  if (prefix == "-") prefix.clear();
  return prefix.append(user);
}

}  // namespace

std::string claimed_issuer(std::string_view token) {
  const auto parsed = tokens::parse_token(token);
  return parsed ? issuer_in(parsed->payload) : std::string();
}

Result<Caller> caller_of(const json::Value& claims, const OidcOptions& options, WallTime now) {
  if (issuer_in(claims) != options.issuer_url) return refused("another issuer");
  const json::Value* audience = json::find(claims, "aud");
  const auto audiences = audience != nullptr ? texts_of(*audience) : std::nullopt;
  if (!audiences || !std::ranges::contains(*audiences, options.client_id))
    return refused(std::format("expected audience {}", options.client_id));
  TRY(check_time(claims, now));
  TRY(check_required(claims, options));
  Caller caller{.user = TRY(user_in(claims, options)), .authenticated = true};
  const json::Value* groups =
      options.groups_claim.empty() ? nullptr : json::find(claims, options.groups_claim);
  if (groups != nullptr) {
    auto names = texts_of(*groups);
    if (!names) return refused(std::format("claim {} holds no groups", options.groups_claim));
    for (const std::string& name : *names) caller.groups.push_back(options.groups_prefix + name);
  }
  caller.join_everybody();
  if (const std::string_view id = json::get_string(claims, "jti"); !id.empty()) {
    caller.extra.emplace_back("authentication.kubernetes.io/credential-id",
                              std::vector{std::format("JTI={}", id)});
  }
  return caller;
}

std::vector<IssuerKey> read_keys(const json::Value& key_set) {
  std::vector<IssuerKey> keys;
  const json::Array* listed = json::get_array(key_set, "keys");
  if (listed == nullptr) return keys;
  for (const json::Value& each : *listed) {
    if (keys.size() == keys_max) break;
    const std::string_view use = json::get_string(each, "use");
    if (!use.empty() && use != "sig") continue;
    const bool curve = json::get_string(each, "kty") == "EC";
    const auto first = from_base64_url(json::get_string(each, curve ? "x" : "n"));
    const auto second = from_base64_url(json::get_string(each, curve ? "y" : "e"));
    if (!first || !second) continue;
    pki::WebKey key{.id = std::string(json::get_string(each, "kid")),
                    .algorithm = curve ? "ES256" : "RS256",
                    .first = *first,
                    .second = *second};
    auto pem = pki::public_key_of(key);
    if (pem) keys.push_back({std::move(key.id), std::move(key.algorithm), std::move(*pem)});
  }
  return keys;
}

}  // namespace tripod::apiserver
