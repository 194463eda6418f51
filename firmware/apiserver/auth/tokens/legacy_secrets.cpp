#include "firmware/apiserver/auth/tokens/legacy_secrets.h"

#include <algorithm>

#include "firmware/kube/object.h"

namespace tripod::apiserver::tokens {

namespace {

constexpr std::string_view name_annotation = "kubernetes.io/service-account.name";
constexpr std::string_view uid_annotation = "kubernetes.io/service-account.uid";
constexpr std::string_view used_label = "kubernetes.io/legacy-token-last-used";
constexpr Duration retry_pause = std::chrono::seconds(1);

/// Without a look into the object: every Secret comes by.
bool is_token_secret(const StoredObject& secret) {
  return std::ranges::contains(secret.fields, token_secret_type);
}

bool is_filled(const json::Value& secret) {
  return !json::get_string(secret, "data", "token").empty();
}

std::string day_of(WallTime time) {
  return to_rfc3339(time).substr(0, 10);
}

/// Tomorrow will do: servers whose clocks differ must not take turns at midnight.
bool is_recent(std::string_view day, WallTime now) {
  return day == day_of(now) || day == day_of(now + std::chrono::days(1));
}

}  // namespace

LegacySecrets::LegacySecrets(Tokens& tokens, Store& store, os::World world, std::string root_ca_pem)
    : tokens_(tokens),
      store_(store),
      world_(world),
      root_ca_pem_(std::move(root_ca_pem)),
      secrets_(*tokens.sources().of({"", "secrets"})),
      accounts_(*tokens.sources().of({"", "serviceaccounts"})),
      secrets_observer_([this](const StoredObject& secret) { note(secret); }),
      accounts_observer_([this](const StoredObject& account) { note_account(account); }) {
  secrets_.set_observer(secrets_observer_);
  accounts_.set_observer(accounts_observer_);
  tokens.on_legacy_use([this](const Claims& claims) { note_use(claims); });
}

void LegacySecrets::note_use(const Claims& claims) {
  const ObjectRef secret = secrets_.find(claims.name_space, claims.secret.name);
  if (!secret) return;
  const auto day = secret->labels.get(used_label);
  if (day && is_recent(*day, world_.clock.wall_now())) return;
  // Once: a write that fails is tried again by run(), at its own pace.
  if (used_.emplace(secret->name_space, secret->name).second) note(*secret);
}

Task<kube::Outcome<>> LegacySecrets::write_use(std::string name_space, std::string name) {
  if (!used_.contains({name_space, name})) co_return kube::Outcome<>{};
  const WallTime now = world_.clock.wall_now();
  const auto decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
    if (is_recent(kube::label(current, used_label), now)) return Decision{};
    json::Value labelled = current;
    kube::set_label(labelled, used_label, day_of(now));
    return Decision{Decision::Action::write, std::move(labelled)};
  };
  auto changed = co_await store_.change(&secrets_.resource(), name_space, name, decide, false);
  if (!changed && changed.error().code != 404) co_return std::unexpected(changed.error());
  used_.erase({name_space, name});
  co_return kube::Outcome<>{};
}

void LegacySecrets::note(const StoredObject& secret) {
  if (!is_token_secret(secret)) return;
  waiting_.emplace(secret.name_space, secret.name);
  noted_.notify();
}

/// An account came or went: its Secrets want a token, or go as well.
void LegacySecrets::note_account(const StoredObject& account) {
  const auto& all = secrets_.objects();
  const std::string begin = account.name_space + "/";
  for (auto at = all.lower_bound(begin); at != all.end() && at->first.starts_with(begin); ++at)
    note(*at->second);
}

Task<kube::Outcome<>> LegacySecrets::look_at(std::string name_space, std::string name) {
  const ObjectRef known = secrets_.find(name_space, name);
  const auto secret = known ? json::parse(*known->json.read()) : fail(ErrorCode::not_found, "");
  if (!secret || kube::is_deleting(*secret)) co_return kube::Outcome<>{};
  const std::string account(kube::annotation(*secret, name_annotation));
  if (account.empty()) co_return kube::Outcome<>{};
  const auto owner = co_await store_.read(&accounts_.resource(), name_space, account);
  if (!owner && owner.error().code != 404) co_return std::unexpected(owner.error());
  const std::string uid(owner ? kube::uid_of(owner->object) : std::string_view());
  const std::string_view stated = kube::annotation(*secret, uid_annotation);
  const bool orphan = !owner || (!stated.empty() && stated != uid);
  if (!orphan && is_filled(*secret)) co_return kube::Outcome<>{};
  std::string token;
  if (!orphan) {
    token = CO_TRY(co_await tokens_.sign(
        {.name_space = name_space, .account = {account, uid}, .secret = {name}, .legacy = true}));
  }
  const auto decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
    if (orphan) return Decision{Decision::Action::remove, current};
    if (is_filled(current)) return Decision{};
    json::Value filled = current;
    kube::set_annotation(filled, uid_annotation, uid);
    json::set(filled, {"data", "ca.crt"}, json::Value(to_base64(root_ca_pem_)));
    json::set(filled, {"data", "namespace"}, json::Value(to_base64(name_space)));
    json::set(filled, {"data", "token"}, json::Value(to_base64(token)));
    return Decision{Decision::Action::write, std::move(filled)};
  };
  auto changed = co_await store_.change(&secrets_.resource(), name_space, name, decide, false);
  if (!changed && changed.error().code != 404) co_return std::unexpected(changed.error());
  co_return kube::Outcome<>{};
}

Task<void> LegacySecrets::run() {
  while (co_await noted_.wait()) {
    while (!waiting_.empty()) {
      auto [name_space, name] = waiting_.extract(waiting_.begin()).value();
      auto done = co_await look_at(name_space, name);
      if (done) done = co_await write_use(name_space, name);
      if (done) continue;
      waiting_.emplace(std::move(name_space), std::move(name));
      if (!co_await async::sleep_for(world_.clock, retry_pause)) co_return;
    }
  }
}

}  // namespace tripod::apiserver::tokens
