#include "firmware/controllers/credentials/legacy_tokens.h"

#include "firmware/kube/client/pager.h"
#include "platform/json/items.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view last_used = "kubernetes.io/legacy-token-last-used";
constexpr std::string_view invalid_since = "kubernetes.io/legacy-token-invalid-since";
constexpr const char* tracking = "kube-apiserver-legacy-service-account-token-tracking";
constexpr std::chrono::days clean_up_period{365};

std::string day_of(WallTime time) {
  return to_rfc3339(time).substr(0, 10);
}

bool is_day(std::string_view text) {
  return parse_rfc3339(std::string(text) + "T00:00:00Z").has_value();
}

/// Anywhere in a spec: a doubt keeps the token.
Task<kube::ApiResult<bool>> is_named_by_pod(kube::Client* client, std::string ns,
                                            std::string name) {
  const std::string quoted = std::format("\"{}\"", name);
  kube::Pager pods(*client, kube::resources::pods, std::move(ns));
  while (true) {
    const bool has_page = CO_TRY(co_await pods.next());
    if (!has_page) co_return false;
    for (const json::Value& pod : pods.items()) {
      const json::Value* spec = json::find(pod, "spec");
      if (spec && json::serialize(*spec).contains(quoted)) co_return true;
    }
  }
}

}  // namespace

bool is_generated_token(const json::Value& secret, const json::Value& account) {
  const std::string_view uid = kube::annotation(secret, "kubernetes.io/service-account.uid");
  if (!uid.empty() && uid != kube::uid_of(account)) return false;
  return std::ranges::any_of(json::items_of(account, "secrets"), [&](const json::Value& each) {
    return json::get_string(each, "name") == kube::name_of(secret);
  });
}

std::optional<Write> retire_token(const json::Value& secret, std::string_view tracked_since,
                                  WallTime now) {
  const std::string limit = day_of(now - clean_up_period);
  const auto is_long_ago = [&](std::string_view day) { return is_day(day) && day < limit; };
  const std::string_view used = kube::label(secret, last_used);
  const bool is_idle = is_long_ago(tracked_since) &&
                       is_long_ago(day_of(kube::created_at(secret).value_or(now))) &&
                       (used.empty() || is_long_ago(used));
  if (!is_idle || kube::is_deleting(secret)) return std::nullopt;
  // Both writes fail if the token was used since it was looked at.
  const std::string_view invalid = kube::label(secret, invalid_since);
  if (!is_day(invalid)) {
    json::Value marked = secret;
    kube::set_label(marked, invalid_since, day_of(now));
    return update(kube::resources::secrets, std::move(marked));
  }
  if (!is_long_ago(invalid)) return std::nullopt;
  Write write = remove(kube::resources::secrets, secret);
  write.options.resource_version = kube::resource_version_of(secret);
  return write;
}

LegacyTokenCleaner::LegacyTokenCleaner(Hub& hub)
    : Controller(hub, "legacy_tokens", "legacy-service-account-token-cleaner"),
      accounts_(hub.informer(kube::resources::service_accounts).store()) {
  queue().add("all");
}

Task<kube::ApiResult<std::string>> LegacyTokenCleaner::tracked_since() {
  kube::Client& client = hub().client();
  auto map = co_await client.get(kube::resources::config_maps, "kube-system", tracking);
  if (!map && map.error().is_not_found()) {
    json::Value made = kube::make_object({"", "v1", "ConfigMap"}, "kube-system", tracking);
    json::set(made, {"data", "since"}, json::Value(day_of(hub().clock().wall_now())));
    map = co_await client.create(kube::resources::config_maps, "kube-system", std::move(made));
  }
  if (!map) co_return std::unexpected(map.error());
  co_return std::string(json::get_string(*map, "data", "since"));
}

Task<kube::ApiResult<>> LegacyTokenCleaner::sync(std::string key) {
  kube::Client& client = hub().client();
  kube::Pager secrets(client, kube::resources::secrets, "",
                      {.field_selector = "type=kubernetes.io/service-account-token"});
  std::string since;
  while (true) {
    const bool has_page = CO_TRY(co_await secrets.next());
    if (!has_page) break;
    for (const json::Value& secret : secrets.items()) {
      const std::string ns(kube::namespace_of(secret));
      const kube::ObjectPtr account = accounts_.get(
          kube::make_key(ns, kube::annotation(secret, "kubernetes.io/service-account.name")));
      if (!account || !is_generated_token(secret, *account)) continue;
      if (since.empty()) since = CO_TRY(co_await tracked_since());
      auto write = retire_token(secret, since, hub().clock().wall_now());
      if (!write) continue;
      const bool is_named =
          CO_TRY(co_await is_named_by_pod(&client, ns, std::string(kube::name_of(secret))));
      if (is_named) continue;
      Decision decision;
      decision.writes.push_back(std::move(*write));
      CO_TRY(co_await hub().execute(std::move(decision), component()));
    }
  }
  queue().add_after(key, std::chrono::hours(24));
  co_return kube::ApiResult<>{};
}

}  // namespace tripod::controllers
