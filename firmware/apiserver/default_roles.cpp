#include "firmware/apiserver/default_roles.h"

#include <algorithm>

#include "firmware/apiserver/auth/rbac/default_policy.h"
#include "firmware/apiserver/auth/rbac/reconcile.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver {

namespace {

constexpr std::string_view rbac_group = "rbac.authorization.k8s.io";
constexpr std::ptrdiff_t objects_per_write = 100;  // etcd takes 128 operations at once
constexpr Duration gathering_pause = std::chrono::milliseconds(100);

}  // namespace

const CacheRef& DefaultRoles::cache_of(std::string_view kind) const {
  constexpr std::pair<std::string_view, std::string_view> plurals[] = {
      {"ClusterRole", "clusterroles"},
      {"ClusterRoleBinding", "clusterrolebindings"},
      {"Role", "roles"},
      {"RoleBinding", "rolebindings"}};
  const auto* found = std::ranges::find(plurals, kind, [](const auto& each) { return each.first; });
  return backend_.access.sources().of({rbac_group, found->second});
}

/// Gives existing ones back what they lack. Those that do not exist, or nothing when it failed.
Task<std::optional<std::vector<json::Value>>> DefaultRoles::repair() {
  std::vector<json::Value> missing;
  for (json::Value& expected : rbac::default_policy()) {
    const Cache& cache = *cache_of(kube::kind_of(expected).kind);
    const std::string name_space(kube::namespace_of(expected));
    const std::string name(kube::name_of(expected));
    const ObjectRef known = cache.find(name_space, name);
    if (!known) {
      missing.push_back(std::move(expected));
      continue;
    }
    const auto existing = json::parse(*known->json.read());
    if (!existing || !rbac::reconciled(*existing, expected)) continue;
    const auto decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
      auto better = rbac::reconciled(current, expected);
      if (!better) return Decision{};
      return Decision{Decision::Action::write, std::move(*better)};
    };
    auto changed =
        co_await backend_.store.change(&cache.resource(), name_space, name, decide, false);
    if (!changed && changed.error().code != 404) co_return std::nullopt;
  }
  co_return missing;
}

Task<bool> DefaultRoles::settle() {
  constexpr int rounds_max = 10;  // others may make them at the same time
  for (int round = 0; round < rounds_max; ++round) {
    for (std::string_view kind : {"ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding"}) {
      if (!co_await backend_.caches.catch_up(cache_of(kind))) co_return false;
    }
    const auto missing = co_await repair();
    if (!missing) co_return false;
    if (missing->empty()) co_return co_await gather();
    for (auto begin = missing->begin(); begin != missing->end();) {
      const auto end = begin + std::min(objects_per_write, missing->end() - begin);
      auto made = co_await create_together(&backend_, std::vector<json::Value>(begin, end));
      begin = end;
      if (!made && made.error() != ErrorCode::exists) co_return false;
    }
  }
  co_return false;
}

/// False when a write failed.
Task<bool> DefaultRoles::gather() {
  const Cache& cache = *cache_of("ClusterRole");
  std::vector<json::Value> roles;
  for (const auto& [key, object] : cache.objects()) {
    if (auto document = json::parse(*object->json.read())) roles.push_back(std::move(*document));
  }
  bool done = true;
  for (std::size_t index : rbac::aggregate(roles)) {
    const json::Value& wanted = *json::find(roles[index], "rules");
    const auto decide = [&](const json::Value& current) -> kube::Outcome<Decision> {
      const json::Value* now = json::find(current, "rules");
      if (now != nullptr && json::equal(*now, wanted)) return Decision{};
      json::Value desired = current;
      json::set(desired, {"rules"}, wanted);
      return Decision{Decision::Action::write, std::move(desired)};
    };
    const std::string name(kube::name_of(roles[index]));
    auto changed = co_await backend_.store.change(&cache.resource(), {}, name, decide, false);
    done = done && (changed || changed.error().code == 404);
  }
  co_return done;
}

Task<void> DefaultRoles::keep_gathering() {
  while (co_await backend_.access.roles_changed().wait()) {
    // A moment for what is written together.
    if (!co_await async::sleep_for(backend_.world.clock, gathering_pause)) co_return;
    co_await gather();
  }
}

}  // namespace tripod::apiserver
