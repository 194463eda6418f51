#include "firmware/apiserver/admission/known.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/kube/object.h"
#include "platform/async/sync.h"
#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::apiserver::admission {

namespace {

constexpr int patient_attempts = 10;
constexpr Duration between_attempts = std::chrono::milliseconds(100);

DocumentRef if_there(json::Value object) {
  return object.is_null() ? nullptr : std::make_shared<const json::Value>(std::move(object));
}

/// Calls visit(const ObjectRef&) for those of a namespace, or for all; false stops.
template <typename Visit>
void each(const Cache& cache, std::string_view name_space, const Visit& visit) {
  const std::string prefix = name_space.empty() ? "" : std::string(name_space) + "/";
  for (auto at = cache.objects().lower_bound(prefix);
       at != cache.objects().end() && at->first.starts_with(prefix); ++at) {
    if (!visit(at->second)) break;
  }
}

}  // namespace

const Resource& Known::row_of(const kube::GroupResource& resource) const {
  if (const auto* row = parts_.catalog->find(resource.group, "v1", resource.resource)) return *row;
  const auto rows = parts_.catalog->rows();
  const auto found = std::ranges::find_if(
      rows, [&resource](const RowRef& row) { return row->group_resource() == resource; });
  CHECK(found != rows.end(), resource.to_string());
  return **found;
}

Task<kube::Outcome<>> Known::learn() {
  if (claims_) claims_->changes.clear();
  for (auto& [what, asked] : std::exchange(open_rights_, {}))
    rights_[what] = (co_await parts_.access.may(caller_, asked)).allowed;
  co_await access_checks_.resolve(&parts_.access, &caller_);
  for (const Lacking& lacking : std::exchange(lacking_, {})) {
    if (lacking.name.empty()) {
      CO_TRY(co_await parts_.caches.wait_for(cache_of(*lacking.row), 0));
      continue;
    }
    Entry entry{nullptr, true};
    for (int attempt = 1;; ++attempt) {
      auto stored = co_await parts_.store.read(lacking.row, lacking.name_space, lacking.name);
      if (stored) entry.object = if_there(std::move(stored->object));
      if (stored || (stored.error().code == 404 && attempt >= lacking.attempts)) break;
      if (stored.error().code != 404) co_return std::unexpected(stored.error());
      if (!co_await async::sleep_for(parts_.world.clock, between_attempts)) break;
    }
    entries_.insert_or_assign(lacking.row->key(lacking.name_space, lacking.name), std::move(entry));
  }
  co_return kube::Outcome<>{};
}

const json::Value* Known::look(const kube::GroupResource& resource, std::string_view name_space,
                               std::string_view name, int attempts) {
  if (name.empty()) return nullptr;  // in `lacking_` it would mean the whole cache, again and again
  const Resource& row = row_of(resource);
  const auto known = entries_.find(row.key(name_space, name));
  if (known != entries_.end()) return known->second.object.get();
  if (ObjectRef object = cache_of(row)->find(name_space, name)) return entry_of(row, object);
  lacking_.push_back({&row, std::string(name_space), std::string(name), attempts});
  return nullptr;
}

const json::Value* Known::find(const kube::GroupResource& resource, std::string_view name_space,
                               std::string_view name) {
  return look(resource, name_space, name, 1);
}

const json::Value* Known::expect(const kube::GroupResource& resource, std::string_view name_space,
                                 std::string_view name) {
  return look(resource, name_space, name, patient_attempts);
}

const json::Value* Known::entry_of(const Resource& row, const ObjectRef& object) {
  const Bytes key = row.key(object->name_space, object->name);
  if (claims_) {
    const auto changed = claims_->known_changed.find(key);
    if (changed != claims_->known_changed.end()) {
      entries_.insert_or_assign(key, Entry{if_there(std::move(changed->second)), true});
      claims_->known_changed.erase(changed);
    }
  }
  auto known = entries_.find(key);
  if (known == entries_.end())
    known = entries_.emplace(key, Entry{parts_.caches.document_of(object)}).first;
  return known->second.object.get();
}

std::vector<const json::Value*> Known::list(const kube::GroupResource& resource,
                                            std::string_view name_space, std::size_t count_max) {
  std::vector<const json::Value*> found;
  const Resource& row = row_of(resource);
  const CacheRef cache = cache_of(row);
  if (!cache->ready()) lacking_.push_back({&row, {}, {}, 1});
  each(*cache, name_space, [&](const ObjectRef& object) {
    if (found.size() >= count_max) return false;
    if (const json::Value* known = entry_of(row, object)) found.push_back(known);
    return true;
  });
  return found;
}

std::size_t Known::count(const kube::GroupResource& resource, std::string_view name_space) {
  std::size_t found = 0;
  const CacheRef cache = cache_of(row_of(resource));
  each(*cache, name_space, [&](const ObjectRef&) { return ++found > 0; });
  return found;
}

bool Known::is_confirmed(const kube::GroupResource& resource, const json::Value& object) {
  const Resource& row = row_of(resource);
  const std::string name_space(kube::namespace_of(object));
  const std::string name(kube::name_of(object));
  const auto known = entries_.find(row.key(name_space, name));
  if (known != entries_.end() && known->second.confirmed) return true;
  lacking_.push_back({&row, name_space, name, 1});
  return false;
}

void Known::write_along(const kube::GroupResource& resource, json::Value object) {
  const auto revision = to_number<etcd::Revision>(kube::resource_version_of(object)).value_or(0);
  if (claims_) claims_->changes.push_back({&row_of(resource), std::move(object), revision});
}

bool Known::may_in(std::string_view name_space, std::string_view verb,
                   const kube::GroupResource& resource, std::string_view name) {
  const std::string what =
      json::serialize(json::Array{name_space, verb, resource.group, resource.resource, name});
  if (const auto known = rights_.find(what); known != rights_.end()) return known->second;
  RequestInfo asked;
  asked.is_resource = true;
  asked.verb = verb;
  asked.group = resource.group;
  asked.version = "*";
  const std::size_t slash = resource.resource.find('/');
  asked.resource = resource.resource.substr(0, slash);
  if (slash != std::string_view::npos) asked.subresource = resource.resource.substr(slash + 1);
  asked.name_space = name_space;
  asked.name = name;
  open_rights_.emplace(what, std::move(asked));
  return false;
}

std::string Known::generate_name(std::string_view prefix) {
  return apiserver::generate_name(prefix, parts_.world.entropy.next());
}

}  // namespace tripod::apiserver::admission
