#include "firmware/apiserver/auth/sources.h"

#include <algorithm>

#include "platform/base/check.h"

namespace tripod::apiserver {

namespace {

constexpr std::string_view rbac = "rbac.authorization.k8s.io";
constexpr std::array<kube::GroupResource, 12> kinds{
    {{"", "pods"},
     {"", "persistentvolumes"},
     {"storage.k8s.io", "volumeattachments"},
     {"resource.k8s.io", "resourceslices"},
     {"certificates.k8s.io", "podcertificaterequests"},
     {"", "nodes"},
     {"", "secrets"},
     {"", "serviceaccounts"},
     {rbac, "clusterroles"},
     {rbac, "clusterrolebindings"},
     {rbac, "roles"},
     {rbac, "rolebindings"}}};

}  // namespace

Sources::Sources(Caches& caches, const Catalog& catalog) : caches_(caches) {
  std::ranges::transform(kinds, used_.begin(), [&](const kube::GroupResource& kind) {
    return caches.use(catalog, catalog.must_find(kind.group, "v1", kind.resource));
  });
}

const CacheRef& Sources::of(const kube::GroupResource& resource) const {
  const auto found = std::ranges::find(kinds, resource);
  CHECK(found != kinds.end(), "a kind that access rests on");
  return used_[static_cast<std::size_t>(found - kinds.begin())];
}

bool Sources::ready() const {
  return std::ranges::all_of(used_, &Cache::ready);
}

}  // namespace tripod::apiserver
