#include "firmware/apiserver/custom/definitions.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/custom/approval.h"
#include "firmware/apiserver/custom/kind.h"
#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::custom {

namespace {

constexpr Duration retry_interval = std::chrono::seconds(1);
// A server that began to remove a kind's objects has so long before others help.
constexpr Duration removal_head_start = std::chrono::seconds(30);
constexpr std::string_view in_progress = "InstanceDeletionInProgress";

/// Newer versions first, so that they are the preferred ones of their group.
bool comes_first(const RowRef& left, const RowRef& right) {
  if (left->kind.group != right->kind.group) return left->kind.group < right->kind.group;
  const int order = compare_versions(left->kind.version, right->kind.version);
  return order != 0 ? order > 0 : left->plural < right->plural;
}

}  // namespace

Definitions::Definitions(const Backend& backend, CacheRef cache, Publish publish)
    : backend_(backend),
      cache_(std::move(cache)),
      publish_(std::move(publish)),
      log_(backend.world.log, "apiserver.custom") {
  cache_->set_observer(*this);
}

void Definitions::on_load(const Cache::Objects& /*objects*/) {
  stale_ = true;
  changed_.notify();
}

void Definitions::on_change(const StoredObject* /*now*/, const StoredObject* /*before*/) {
  stale_ = true;  // the cache has it in a moment
  changed_.notify();
}

bool Definitions::read(const ObjectRef& object, Known& known) const {
  json::Arena arena;
  const auto definition = json::parse(*object->json.read(), {}, &arena);
  CHECK(definition.has_value());
  known.revision = object->revision;
  const json::Value* accepted = json::find(*definition, "status", "acceptedNames");
  const json::Value* names = json::find(*definition, "spec", "names");
  const json::Value* spec = json::find(*definition, "spec");
  known.accepted_names = accepted ? *accepted : json::Value(json::Object());
  known.group = json::get_string(*definition, "spec", "group");
  known.closing = kube::is_deleting(*definition);
  const bool established = kube::condition_status(*definition, "Established") == "True";
  known.settled = established && !known.closing && json::equal_semantic(accepted, names) &&
                  is_approval_current(*definition);
  std::uint64_t print = 0;
  if (established && spec)
    print = fnv1a(json::serialize(known.accepted_names), fnv1a(json::serialize(*spec)));
  if (print == known.print) return false;
  known.print = print;
  const std::vector<RowRef> before = std::move(known.rows);
  known.rows =
      print == 0 ? std::vector<RowRef>() : rows_of(*definition, SharedText(object, &object->json));
  return !before.empty() || !known.rows.empty();
}

Task<void> Definitions::refresh() {
  const Cache::Objects objects = cache_->objects();  // others change it meanwhile
  bool changed = false;
  std::erase_if(known_, [&](const auto& entry) {
    if (objects.contains(entry.first)) return false;
    changed = changed || !entry.second.rows.empty();
    return true;
  });
  std::size_t work = 0;
  for (const auto& [name, object] : objects) {
    Known& known = known_[name];
    if (known.revision == object->revision) continue;
    if (read(object, known)) changed = true;
    work += object->json.size();
    if (work < turn_bytes) continue;
    work = 0;
    co_await async::sleep_for(backend_.world.clock, Duration::zero());
  }
  published_ = true;
  due_.notify();
  if (!changed) co_return;
  std::vector<RowRef> rows;
  for (const auto& [name, known] : known_)
    rows.insert(rows.end(), known.rows.begin(), known.rows.end());
  std::ranges::stable_sort(rows, comes_first);
  publish_(std::move(rows));
}

Task<void> Definitions::follow() {
  auto& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    while (std::exchange(stale_, false)) {
      refreshing_ = true;
      co_await refresh();
      refreshing_ = false;
    }
    current_.notify();
    if (!co_await changed_.wait()) co_return;
  }
}

Task<bool> Definitions::catch_up() {
  if (!co_await backend_.caches.catch_up(cache_)) co_return false;
  while (stale_ || refreshing_) {
    if (!co_await current_.wait()) co_return false;
  }
  co_return true;
}

bool Definitions::is_closing(const Resource& row) const {
  const auto found = known_.find(std::format("{}.{}", row.plural, row.kind.group));
  return found != known_.end() && found->second.closing && !found->second.rows.empty();
}

TakenNames Definitions::taken_beside(const std::string& name, std::string_view group) const {
  TakenNames taken;
  for (const auto& [other, known] : known_) {
    if (other != name && known.group == group) taken.add(known.accepted_names);
  }
  return taken;
}

Task<void> Definitions::settle() {
  auto& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    std::vector<std::string> due;  // those that go last, for that takes long
    for (const bool closing : {false, true}) {
      for (const auto& [name, known] : known_) {
        if (!known.settled && known.closing == closing) due.push_back(name);
      }
    }
    bool again = false;
    for (const std::string& name : due) {
      if (!co_await settle_one(name)) again = true;
    }
    if (again ||
        std::ranges::any_of(known_, [](const auto& each) { return each.second.closing; })) {
      // Objects with finalizers take their time, and another server may have died over its work.
      (void)co_await async::with_timeout(backend_.world.clock, retry_interval, due_.wait());
    } else if (!co_await due_.wait()) {
      co_return;
    }
  }
}

Task<kube::Outcome<Changed>> Definitions::write(std::string name,
                                                std::function<void(json::Value&)> change) {
  const Resource* row = &cache_->resource();
  const Identity self = server_identity();
  const WriteContext context{
      .user = self, .now = backend_.world.clock.wall_now(), .subresource = "status"};
  const Store::Choose choose = [&](const json::Value& current) -> kube::Outcome<Decision> {
    json::Value wanted = current;
    change(wanted);
    if (json::equal(wanted, current)) return Decision{};
    return decide_update(*row, current, std::move(wanted), context);
  };
  co_return co_await backend_.store.change(row, {}, std::move(name), choose, false);
}

Task<bool> Definitions::settle_one(std::string name) {
  const auto found = known_.find(name);
  if (found == known_.end()) co_return true;
  if (found->second.closing) {
    co_await close(std::move(name));
    co_return true;
  }
  const TakenNames taken = taken_beside(name, found->second.group);
  const WallTime now = backend_.world.clock.wall_now();
  auto written = co_await write(name, [&taken, now](json::Value& definition) {
    settle_names(definition, taken, now);
    set_approval_condition(definition, now);
  });
  if (written || written.error().code == 404) co_return true;
  log_.debug("conditions not written yet", LogField("name", name),
             LogField("why", written.error().message()));
  co_return written.error().code == 422;  // what is invalid stays so until somebody changes it
}

/// Once all objects are gone, the definition may go, too.
Task<void> Definitions::close(std::string name) {
  const WallTime now = backend_.world.clock.wall_now();
  const auto say = [now](json::Value& definition, std::string_view status, std::string_view reason,
                         std::string_view message) {
    kube::set_condition(
        definition, {.type = "Terminating", .status = status, .reason = reason, .message = message},
        now);
  };
  auto begun = co_await write(name, [&](json::Value& definition) {
    if (!kube::has_finalizer(definition, kinds::cleanup_finalizer)) return;
    const json::Value* condition = kube::condition(definition, "Terminating");
    const auto since = kube::time_at(definition, {"metadata", "deletionTimestamp"}).value_or(now);
    const bool is_mine = !condition || json::get_string(*condition, "reason") != in_progress;
    if (is_mine || now - since > removal_head_start)
      say(definition, "True", in_progress, "CustomResource deletion is in progress");
  });
  if (!begun || !kube::has_finalizer(begun->object, kinds::cleanup_finalizer)) co_return;
  const auto since = kube::time_at(begun->object, {"metadata", "deletionTimestamp"}).value_or(now);
  const bool is_mine = begun->action == Decision::Action::write || removing_.contains(name) ||
                       now - since > removal_head_start;
  if (!is_mine) co_return;
  removing_.insert(name);
  const auto known = known_.find(name);
  if (known == known_.end()) co_return;
  const std::vector<RowRef> rows = known->second.rows;
  for (const RowRef& row : rows) {
    if (!row->is_view() && !co_await remove_objects(row)) co_return;
  }
  removing_.erase(name);
  const bool never = rows.empty();
  (void)co_await write(name, [&](json::Value& definition) {
    say(definition, "False", never ? "NeverEstablished" : "InstanceDeletionCompleted",
        never ? "resource was never established" : "removed all instances");
    kube::remove_finalizer(definition, kinds::cleanup_finalizer);
  });
}

/// True when none is left.
Task<bool> Definitions::remove_objects(RowRef row) {
  const CatalogRef catalog = backend_.catalog;
  if (catalog->stored_at(row->storage_prefix) != row) co_return false;  // in a moment
  const CacheRef cache = backend_.caches.use(*catalog, *row);
  if (!co_await backend_.caches.catch_up(cache)) co_return false;
  const RowRef unconverted = as_stored(row);
  Call call;
  call.identity = server_identity();
  call.catalog = catalog;
  call.row = unconverted.get();
  call.admitted = true;  // as upstream
  call.render.now = backend_.world.clock.wall_now();
  std::vector<ObjectRef> objects;
  for (const auto& [key, object] : cache->objects()) objects.push_back(object);
  bool all = true;
  for (const ObjectRef& object : objects) {
    const DeleteOptions options;
    auto gone = co_await remove_one(&backend_, &call, object->name_space, object->name, &options);
    const bool left = gone ? gone->action != Decision::Action::remove : gone.error().code != 404;
    all = all && !left;
  }
  co_return all;
}

}  // namespace tripod::apiserver::custom
