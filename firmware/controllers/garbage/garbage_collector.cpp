#include "firmware/controllers/garbage/garbage_collector.h"

#include "firmware/protocol/faults.h"
#include "platform/async/sync.h"
#include "platform/json/prune.h"

namespace tripod::controllers {
namespace {

using kube::ApiError;
using kube::ApiResult;

constexpr std::string_view foreground = "foregroundDeletion";
constexpr std::string_view orphan = "orphan";
constexpr std::chrono::seconds rediscovery{30};
constexpr std::chrono::milliseconds list_wait_max{100};  // before the next kind is listed
constexpr std::chrono::milliseconds list_poll_interval{100};
constexpr std::chrono::minutes unlistable_warning_interval{30};  // an Event lasts an hour
constexpr std::chrono::seconds orphan_retry_interval{2};
using kube::resources::api_services;
constexpr std::size_t gone_max = 5000;
using kube::resources::definitions;

/// The object is not there. A version that is not served says nothing about that.
bool is_absent(const ApiError& error) {
  return error.is_not_found() && !error.is_unserved();
}

bool is_collected(const Discovery::Kind& kind) {
  return kind.can("list") && kind.can("watch") && kind.can("delete") &&
         kind.resource.plural != "events";
}

std::string queue_key(std::string_view group_resource, const json::Value& object) {
  return std::format("{}|{}", group_resource, kube::key_of(object));
}

/// The object with that queue key is in another namespace than `owner`. Its owner reference is
/// invalid, and must not delay the owner's deletion.
bool is_foreign(std::string_view key, const json::Value& owner) {
  const std::string_view name_space = kube::split_key(key.substr(key.find('|') + 1)).first;
  return !name_space.empty() && !kube::namespace_of(owner).empty() &&
         name_space != kube::namespace_of(owner);
}

bool waits_for_children(const json::Value& object) {
  return kube::is_deleting(object) && kube::has_finalizer(object, foreground);
}

bool blocks(const json::Value& child, std::string_view owner_uid) {
  const json::Array* owners = json::get_array(child, "metadata", "ownerReferences");
  if (!owners) return false;
  return std::ranges::any_of(*owners, [&](const json::Value& owner) {
    return json::get_string(owner, "uid") == owner_uid &&
           json::get_bool(owner, "blockOwnerDeletion");
  });
}

/// The owner references, none of them blocking; nothing when none blocks.
std::optional<json::Array> unblocking_owners(const json::Value& object) {
  json::Array owners = *json::get_array(object, "metadata", "ownerReferences");
  bool blocking = false;
  for (json::Value& owner : owners) {
    if (!json::get_bool(owner, "blockOwnerDeletion")) continue;
    blocking = true;
    owner.as_object()["blockOwnerDeletion"] = false;
  }
  if (!blocking) return std::nullopt;
  return owners;
}

json::Array owners_without(const json::Value& object, const std::set<std::string>& uids) {
  json::Array kept;
  if (const json::Array* owners = json::get_array(object, "metadata", "ownerReferences")) {
    for (const json::Value& owner : *owners) {
      if (!uids.contains(std::string(json::get_string(owner, "uid")))) kept.push_back(owner);
    }
  }
  return kept;
}

}  // namespace

void prune_to_ownership(json::Value& object) {
  json::keep_fields(&object, {"metadata"});
  json::keep_fields(json::find(object, "metadata"),
                    {"name", "namespace", "uid", "resourceVersion", "ownerReferences", "finalizers",
                     "deletionTimestamp"});
}

GarbageCollector::GarbageCollector(Hub& hub)
    : Controller(hub, "garbage_collector", "garbage-collector-controller") {
  // Before their first objects come: later all of them would be looked at in one turn of the loop.
  hub.each_informer([this](const kube::Informer& informer) { watch(informer.resource()); });
}
GarbageCollector::~GarbageCollector() = default;

Task<void> GarbageCollector::tick() {
  async::ScopeCore& outer = co_await async::current_scope();
  while (!outer.cancelled()) {
    auto found = co_await Discovery::ask(&hub().client(), &hub().names());
    if (found) {
      discovery_ = std::move(*found);
      is_adding_kinds_ = true;
      co_await watch_new_kinds();
      is_adding_kinds_ = false;
      co_await forget_deleted_kinds();
      co_await await_lists();
      if (!ready_) {
        ready_ = true;
        for (const auto& [uid, keys] : children_) {
          if (!is_present(uid)) enqueue_children(uid);
        }
      }
    }
    const Duration wait = found ? Duration(rediscovery) : Duration(std::chrono::seconds(1));
    if (!co_await async::sleep_for(hub().clock(), wait)) break;
  }
  for (auto& [name, scope] : own_informers_) co_await scope.join();
  own_informers_.clear();
  set_unlistable_metric(0);  // The next leader reports them.
}

Task<void> GarbageCollector::watch_new_kinds() {
  async::ScopeCore& outer = co_await async::current_scope();
  for (const Discovery::Kind& kind : discovery_->kinds()) {
    if (outer.cancelled()) co_return;
    kube::Informer* made = is_collected(kind) ? watch(kind.resource) : nullptr;
    if (!made) continue;
    // One list at a time: what stays of hundreds at once is scattered over all that they took.
    hub().start(own_informers_.try_emplace(kind.resource.group_resource(), outer).first->second);
    (void)co_await async::with_timeout(hub().clock(), list_wait_max, made->wait_for_sync());
  }
}

Task<void> GarbageCollector::forget_deleted_kinds() {
  std::set<std::string> undiscovered;
  for (const auto& [name, scope] : own_informers_) undiscovered.insert(name);
  for (const Discovery::Kind& kind : discovery_->kinds()) {
    if (is_collected(kind)) undiscovered.erase(kind.resource.group_resource());
  }
  for (const std::string& name : undiscovered) {
    if (!co_await is_deleted_kind(name)) continue;
    own_informers_.at(name).cancel();
    co_await own_informers_.at(name).join();
    // Nobody saw these objects go, so their dependents stay: an aggregated server may return.
    const kube::Store& store = hub().find_informer(name)->store();
    for (const std::string& key : store.keys()) {
      const kube::ObjectPtr object = store.get(key);
      remove_from_graph(queue_key(name, *object), *object);
      set_present(kube::uid_of(*object), false);
      enqueue_owners(*object);
    }
    hub().remove_informer(name);
    own_informers_.erase(name);
    watched_.erase(name);
  }
}

Task<bool> GarbageCollector::is_deleted_kind(std::string group_resource) {
  // Its objects stay while their server is away or their definition is there.
  const std::string group = group_resource.substr(group_resource.find('.') + 1);
  for (const std::string& missing : discovery_->missing()) {
    if (kube::parse_group_version(missing).group == group) co_return false;
  }
  const auto definition = co_await hub().client().get(definitions, {}, group_resource);
  co_return !definition && is_absent(definition.error());
}

std::vector<GarbageCollector::Unlistable> GarbageCollector::unlistable() {
  std::vector<Unlistable> all;
  hub().each_informer([&](const kube::Informer& informer) {
    if (informer.is_current()) return;
    const kube::Resource& resource = informer.resource();
    all.push_back({resource.group_resource(),
                   std::format("{}.{}", resource.version, resource.group), resource.namespaced});
  });
  for (const std::string& missing : discovery_->missing()) {
    const kube::GroupVersion parsed = kube::parse_group_version(missing);
    if (parsed.group.ends_with("metrics.k8s.io")) continue;  // These APIs store no objects.
    all.push_back({missing, std::format("{}.{}", parsed.version, parsed.group)});
  }
  return all;
}

Task<void> GarbageCollector::await_lists() {
  os::Clock& clock = hub().clock();
  const MonotonicTime deadline = clock.now() + Hub::sync_timeout;
  const auto is_new = [this](const Unlistable& kind) { return !warned_at_.contains(kind.name); };
  while (clock.now() < deadline && std::ranges::any_of(unlistable(), is_new)) {
    if (!co_await async::sleep_for(clock, list_poll_interval)) co_return;
  }
  std::vector<Unlistable> kinds = unlistable();
  if (!discovery_->missing().empty()) {  // One failed discovery is no reason to warn.
    const auto again = co_await Discovery::ask(&hub().client(), &hub().names());
    std::erase_if(kinds, [&](const Unlistable& kind) {
      return again && std::ranges::contains(discovery_->missing(), kind.name) &&
             !std::ranges::contains((*again)->missing(), kind.name);
    });
  }
  set_unlistable_metric(kinds.size());
  std::erase_if(warned_at_, [&](const auto& each) {
    return clock.now() - each.second >= unlistable_warning_interval;
  });
  for (const Unlistable& kind : kinds) {
    if (is_new(kind)) co_await warn_of(kind);
  }
}

Task<void> GarbageCollector::warn_of(Unlistable kind) {
  warned_at_[kind.name] = hub().clock().now();
  const std::string message = std::format(
      "{} cannot be listed, so its objects are not garbage collected, and deletions with "
      "--cascade=orphan wait. If an add-on serves it, repair the add-on or delete the APIService "
      "{}",
      kind.name, kind.api_service);
  logger().warn(message);
  // `kubectl describe` finds an Event by the uid of its object.
  const auto live = co_await hub().client().get(api_services, {}, kind.api_service);
  const json::Value named = json::Object{{"metadata", json::Object{{"name", kind.api_service}}}};
  hub().record(
      note(api_services, live ? *live : named, kube::EventType::warning, "FailedList", message),
      component());
}

void GarbageCollector::set_unlistable_metric(std::size_t count) {
  logger().set_fault(protocol::faults::garbage_collection,
                     count == 0 ? "" : std::format("{} cannot be listed", count));
  metrics::Registry* registry = hub().metrics();
  if (registry == nullptr) return;
  registry
      ->gauge("tripod_garbage_collector_unlistable_resources",
              "Resources and API groups that the garbage collector cannot list")
      .set(static_cast<double>(count));
}

kube::Informer* GarbageCollector::watch(const kube::Resource& resource) {
  const auto [name, is_new] = watched_.insert(resource.group_resource());
  kube::Informer* informer = hub().find_informer(*name);
  const bool makes = !informer;
  if (makes) {
    informer = &hub().informer(resource, {.ns = {},
                                          .label_selector = {},
                                          .field_selector = {},
                                          .metadata_only = true,
                                          .prune = prune_to_ownership});
  }
  if (informer->is_metadata_only()) informer->move_to_version(resource.version);
  if (is_new) {
    informer->store().add_handler(
        [this, kept = &*name](const kube::Change& change) { on_change(*kept, change); });
  }
  return makes ? informer : nullptr;
}

void GarbageCollector::on_change(const std::string& group_resource, const kube::Change& change) {
  const json::Value& object = change.latest();
  const std::string key = queue_key(group_resource, object);
  if (change.before) {
    remove_from_graph(key, *change.before);
    if (!change.now || kube::uid_of(*change.before) != kube::uid_of(*change.now)) {
      set_present(kube::uid_of(*change.before), false);
      if (gone_.size() >= gone_max) gone_before_ = std::exchange(gone_, {});
      gone_.emplace(kube::uid_of(*change.before));
      enqueue_children(kube::uid_of(*change.before));
    }
    enqueue_owners(*change.before);
  }
  if (!change.now) return;
  set_present(kube::uid_of(object), true);
  bool look = kube::is_deleting(object) &&
              (kube::has_finalizer(object, foreground) || kube::has_finalizer(object, orphan));
  for (const kube::OwnerReference& owner : kube::owners_of(object)) {
    children_[owner.uid].insert(key);
    look = look || (ready_ && !is_present(owner.uid));
  }
  if (look) queue().add(key);
  if (!waits_for_children(object)) return;
  waiting_[std::string(kube::uid_of(object))] = key;
  enqueue_children(kube::uid_of(object));
}

void GarbageCollector::remove_from_graph(const std::string& key, const json::Value& object) {
  for (const kube::OwnerReference& owner : kube::owners_of(object)) {
    auto children = children_.find(owner.uid);
    if (children == children_.end()) continue;
    children->second.erase(key);
    if (children->second.empty()) children_.erase(children);
  }
  if (waits_for_children(object)) waiting_.erase(std::string(kube::uid_of(object)));
}

bool GarbageCollector::is_present(std::string_view uid) const {
  return std::ranges::binary_search(present_, fnv1a(uid));
}

void GarbageCollector::set_present(std::string_view uid, bool present) {
  const std::uint64_t hash = fnv1a(uid);
  const auto place = std::ranges::lower_bound(present_, hash);
  const bool was = place != present_.end() && *place == hash;
  if (present && !was) present_.insert(place, hash);
  if (!present && was) present_.erase(place);
}

void GarbageCollector::enqueue_children(std::string_view uid) {
  auto children = children_.find(uid);
  if (children == children_.end()) return;
  for (const std::string& key : children->second) queue().add(key);
}

/// Owners that wait for their children may be done now.
void GarbageCollector::enqueue_owners(const json::Value& object) {
  for (const kube::OwnerReference& reference : kube::owners_of(object)) {
    const auto owner = waiting_.find(reference.uid);
    if (owner != waiting_.end()) queue().add(owner->second);
  }
}

const kube::Resource* GarbageCollector::resource_of(std::string_view group_resource) const {
  for (const Discovery::Kind& kind : discovery_->kinds()) {
    if (kind.resource.group_resource() == group_resource) return &kind.resource;
  }
  return nullptr;
}

const Discovery::Kind* GarbageCollector::kind_of(std::string_view api_version,
                                                 std::string_view name) const {
  const kube::GroupVersion wanted = kube::parse_group_version(api_version);
  for (const Discovery::Kind& kind : discovery_->kinds()) {
    if (kind.resource.kind == name && kind.resource.group == wanted.group) return &kind;
  }
  return nullptr;
}

Task<ApiResult<>> GarbageCollector::sync(std::string key) {
  if (!ready_) {  // an unknown child might be overlooked
    queue().add_after(key, std::chrono::milliseconds(100));
    co_return ApiResult<>{};
  }
  auto live = CO_TRY(co_await look_up(std::move(key)));
  if (!live) co_return ApiResult<>{};
  auto& [resource, object] = *live;
  if (kube::is_deleting(object) && kube::has_finalizer(object, orphan)) {
    co_return co_await orphan_children(resource, std::move(object));
  }
  if (waits_for_children(object)) co_return co_await finish_foreground(resource, std::move(object));
  if (kube::is_deleting(object)) co_return ApiResult<>{};
  co_return co_await look_at_owners(resource, std::move(object));
}

Task<ApiResult<std::optional<GarbageCollector::Live>>> GarbageCollector::look_up(std::string key) {
  const std::string group_resource = key.substr(0, key.find('|'));
  if (const kube::Resource* known = resource_of(group_resource)) {
    const kube::Resource resource = *known;
    auto [ns, name] = kube::split_key(std::string_view(key).substr(group_resource.size() + 1));
    auto object = co_await hub().client().get(resource, std::string(ns), std::string(name));
    if (object) co_return Live{resource, std::move(*object)};
    if (is_absent(object.error()) || (object.error().is_unserved() && !cached(key)))
      co_return std::nullopt;
    co_return std::unexpected(object.error());  // the next discovery knows where it is served
  }
  if (!cached(key)) co_return std::nullopt;
  if (co_await is_deleted_kind(group_resource)) co_return std::nullopt;
  co_return std::unexpected(ApiError{.code = 503,
                                     .reason = "ServiceUnavailable",
                                     .message = "no version is served of " + group_resource,
                                     .retry_after = {}});
}

kube::ObjectPtr GarbageCollector::cached(const std::string& key) {
  kube::Informer* informer = hub().find_informer(key.substr(0, key.find('|')));
  return informer ? informer->store().get(key.substr(key.find('|') + 1)) : nullptr;
}

bool GarbageCollector::has_waiting_child(std::string_view uid) {
  auto children = children_.find(uid);
  return children != children_.end() && std::ranges::any_of(children->second, [&](auto& key) {
           const kube::ObjectPtr child = cached(key);
           return child && waits_for_children(*child);
         });
}

/// Foreground: the children that block go first; then the owner's finalizer.
Task<ApiResult<>> GarbageCollector::finish_foreground(kube::Resource resource, json::Value object) {
  bool blocked = false;
  if (auto children = children_.find(kube::uid_of(object)); children != children_.end()) {
    for (const std::string& key : children->second) {
      const kube::ObjectPtr child = cached(key);
      if (!child || is_foreign(key, object) || !blocks(*child, kube::uid_of(object))) continue;
      blocked = true;
      if (!kube::is_deleting(*child)) queue().add(key);
    }
  }
  if (blocked) co_return ApiResult<>{};
  co_return co_await drop_finalizer(resource, std::move(object), std::string(foreground));
}

Task<ApiResult<>> GarbageCollector::orphan_children(kube::Resource resource, json::Value object) {
  const auto may_depend = [&](const Unlistable& kind) {
    return kind.namespaced || !resource.namespaced;
  };
  if (is_adding_kinds_ || std::ranges::any_of(unlistable(), may_depend)) {
    queue().add_after(queue_key(resource.group_resource(), object), orphan_retry_interval);
    co_return ApiResult<>{};
  }
  const std::string uid(kube::uid_of(object));
  std::vector<std::string> keys;
  if (auto children = children_.find(uid); children != children_.end()) {
    keys.assign(children->second.begin(), children->second.end());
  }
  for (const std::string& key : keys) {
    if (is_foreign(key, object)) continue;
    auto child = CO_TRY(co_await look_up(key));
    if (!child) continue;
    json::Array kept = owners_without(child->object, {uid});
    auto done = co_await patch_owners(child->resource, std::move(child->object), std::move(kept));
    if (!done && !is_absent(done.error())) co_return done;
  }
  co_return co_await drop_finalizer(resource, std::move(object), std::string(orphan));
}

struct GarbageCollector::Owners {
  std::vector<std::string> solid;
  std::set<std::string> absent;
  std::set<std::string> waiting;  // being deleted in the foreground
};

Task<ApiResult<>> GarbageCollector::look_at_owners(kube::Resource resource, json::Value object) {
  Owners owners;
  const json::Array* references = json::get_array(object, "metadata", "ownerReferences");
  if (!references || references->empty()) co_return ApiResult<>{};
  // By apiVersion, kind and name. Thousands of references may name one large object.
  std::map<std::string, json::Value> found;
  for (std::size_t i = 0; i < references->size(); ++i) {
    const json::Value reference = (*references)[i];
    const std::string uid(json::get_string(reference, "uid"));
    const std::string name =
        std::format("{} {} {}", json::get_string(reference, "apiVersion"),
                    json::get_string(reference, "kind"), json::get_string(reference, "name"));
    if (!found.contains(name)) {
      auto live = CO_TRY(co_await live_owner(std::string(kube::namespace_of(object)), reference));
      if (live) {
        json::keep_fields(&*live, {"metadata"});
        json::keep_fields(json::find(*live, "metadata"),
                          {"uid", "deletionTimestamp", "finalizers"});
        found.emplace(name, std::move(*live));
      }
    }
    const auto owner = found.find(name);
    if (owner == found.end() || kube::uid_of(owner->second) != uid) {
      owners.absent.insert(uid);
    } else if (waits_for_children(owner->second)) {
      owners.waiting.insert(uid);
    } else {
      owners.solid.push_back(uid);
    }
  }
  if (!owners.solid.empty()) {
    std::set<std::string> gone = owners.absent;
    gone.insert(owners.waiting.begin(), owners.waiting.end());
    if (gone.empty()) co_return ApiResult<>{};
    json::Array kept = owners_without(object, gone);
    co_return co_await patch_owners(resource, std::move(object), std::move(kept));
  }
  // Objects that own each other in a circle would wait for each other for ever.
  if (!owners.waiting.empty() && has_waiting_child(kube::uid_of(object))) {
    if (auto unblocking = unblocking_owners(object)) {
      queue().add(queue_key(resource.group_resource(), object));
      co_return co_await patch_owners(resource, std::move(object), std::move(*unblocking));
    }
  }
  kube::DeleteOptions options{.grace_period_seconds = {},
                              .propagation_policy = "Background",
                              .uid = std::string(kube::uid_of(object)),
                              .resource_version = std::string(kube::resource_version_of(object))};
  if (kube::has_finalizer(object, orphan)) {
    options.propagation_policy = "Orphan";
  } else if (kube::has_finalizer(object, foreground) ||
             (!owners.waiting.empty() && children_.contains(options.uid))) {
    options.propagation_policy = "Foreground";
  }
  auto removed =
      co_await hub().client().remove(resource, std::string(kube::namespace_of(object)),
                                     std::string(kube::name_of(object)), std::move(options));
  if (!removed && !is_absent(removed.error())) co_return std::unexpected(removed.error());
  co_return ApiResult<>{};
}

/// The object of that name, whatever its uid; nothing when there is none. A kind that the server
/// does not know proves nothing.
Task<ApiResult<std::optional<json::Value>>> GarbageCollector::live_owner(std::string ns,
                                                                         json::Value reference) {
  const std::string uid(json::get_string(reference, "uid"));
  const bool was_seen_going = gone_.contains(uid) || gone_before_.contains(uid);
  const Discovery::Kind* kind =
      kind_of(json::get_string(reference, "apiVersion"), json::get_string(reference, "kind"));
  if (!kind && was_seen_going) co_return std::optional<json::Value>();
  if (!kind) {
    co_return std::unexpected(
        ApiError{.code = 404,
                 .reason = "UnknownKind",
                 .message = std::format("no kind {} in {}", json::get_string(reference, "kind"),
                                        json::get_string(reference, "apiVersion")),
                 .retry_after = {}});
  }
  const kube::Resource resource = kind->resource;
  auto live = co_await hub().client().get(resource, resource.namespaced ? ns : "",
                                          std::string(json::get_string(reference, "name")));
  if (!live && live.error().is_not_found() && (was_seen_going || !live.error().is_unserved()))
    co_return std::optional<json::Value>();
  if (!live) co_return std::unexpected(live.error());
  co_return std::optional(std::move(*live));
}

Task<ApiResult<>> GarbageCollector::patch_owners(kube::Resource resource, json::Value object,
                                                 json::Array references) {
  json::Value body = json::Object();
  json::set(body, {"metadata", "uid"}, json::Value(kube::uid_of(object)));
  json::set(body, {"metadata", "resourceVersion"}, json::Value(kube::resource_version_of(object)));
  json::set(body, {"metadata", "ownerReferences"}, json::Value(std::move(references)));
  CO_TRY(co_await hub().client().patch(resource, std::string(kube::namespace_of(object)),
                                       std::string(kube::name_of(object)), kube::PatchType::merge,
                                       std::move(body)));
  co_return ApiResult<>{};
}

Task<ApiResult<>> GarbageCollector::drop_finalizer(kube::Resource resource, json::Value object,
                                                   std::string finalizer) {
  kube::remove_finalizer(object, finalizer);
  json::Value body = json::Object();
  json::set(body, {"metadata", "uid"}, json::Value(kube::uid_of(object)));
  json::set(body, {"metadata", "resourceVersion"}, json::Value(kube::resource_version_of(object)));
  const json::Value* left = json::find(object, "metadata", "finalizers");
  json::set(body, {"metadata", "finalizers"}, left ? *left : json::Value(json::Array()));
  auto patched = co_await hub().client().patch(resource, std::string(kube::namespace_of(object)),
                                               std::string(kube::name_of(object)),
                                               kube::PatchType::merge, std::move(body));
  if (!patched && !is_absent(patched.error())) co_return std::unexpected(patched.error());
  co_return ApiResult<>{};
}

}  // namespace tripod::controllers
