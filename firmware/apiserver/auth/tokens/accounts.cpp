#include "firmware/apiserver/auth/tokens/accounts.h"

#include "firmware/kube/object.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/hash/sha256.h"

namespace tripod::apiserver::tokens {

namespace {

constexpr std::chrono::seconds deletion_grace{60};
constexpr std::string_view invalid_label = "kubernetes.io/legacy-token-invalid-since";

struct Part {
  std::string_view plural;
  Bound Claims::* bound;
};
constexpr Part parts[] = {{"serviceaccounts", &Claims::account},
                          {"pods", &Claims::pod},
                          {"secrets", &Claims::secret},
                          {"nodes", &Claims::node}};

bool has_token(const json::Value& secret, std::string_view token) {
  const auto kept = from_base64(json::get_string(secret, "data", "token"));
  return kept && equal_in_constant_time(*kept, token);
}

/// The object is the one that the token means. True in `lasting` while nothing about it changes.
bool is_meant(const json::Value& object, const Bound& bound, WallTime now, bool& lasting) {
  if (!bound.uid.empty() && kube::uid_of(object) != bound.uid) return false;
  const auto deleted = kube::time_at(object, {"metadata", "deletionTimestamp"});
  lasting = !deleted;
  return !deleted || *deleted + deletion_grace > now;
}

}  // namespace

std::optional<kube::GroupResource> missing_object(const Claims& claims, std::string_view token,
                                                  const Sources& sources, WallTime now,
                                                  Seen& seen) {
  for (std::size_t i = 0; i < std::size(parts); ++i) {
    const Bound& bound = claims.*parts[i].bound;
    if (bound.name.empty()) continue;
    const kube::GroupResource kind{"", parts[i].plural};
    const Cache& cache = *sources.of(kind);
    const std::string home = cache.resource().namespaced ? claims.name_space : std::string();
    const ObjectRef found = cache.find(home, bound.name);
    if (!found) return kind;
    if (found->revision == seen[i]) continue;
    const auto object = json::parse(*found->json.read());
    bool lasting = false;
    if (!object || !is_meant(*object, bound, now, lasting)) return kind;
    const bool secret = claims.legacy && parts[i].plural == "secrets";
    if (secret && (!has_token(*object, token) || !kube::label(*object, invalid_label).empty()))
      return kind;
    if (lasting) seen[i] = found->revision;
  }
  return std::nullopt;
}

}  // namespace tripod::apiserver::tokens
