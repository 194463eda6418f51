#include "firmware/kube/fields/apply.h"

#include <algorithm>
#include <format>
#include <map>
#include <set>

#include "firmware/kube/fields/managers.h"
#include "firmware/kube/fields/places.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::kube::fields {

namespace {

constexpr std::string_view last_applied = "kubectl.kubernetes.io/last-applied-configuration";
constexpr std::size_t annotations_bytes_max = 256 * 1024;
// Of an object that others than appliers write: its own content comes first.
constexpr std::size_t managers_bytes_max = 256 * 1024;
// A place takes hundreds of bytes of memory while managers are computed, and 13 or more in the
// stored object. So etcd, with its 1.5 MiB, would refuse an apply that has more places anyway.
constexpr std::size_t applied_places_max = 128 * 1024;
// An update that adds more places makes the managers longer than managers_bytes_max.
constexpr std::size_t added_places_max = 32 * 1024;
// Of the conflicts that one response lists.
constexpr std::size_t conflicts_bytes_max = 128 * 1024;

std::string api_version_of(const schema::Type& type) {
  return type.gvk().group_version().to_string();
}

/// "/v1, Kind=Pod"
std::string go_kind(const GroupVersionKind& kind) {
  return std::format("{}/{}, Kind={}", kind.group, kind.version, kind.kind);
}

std::unexpected<StatusError> failed(std::string_view why) {
  return std::unexpected(errors::generic(500, {}, why));
}

/// What nobody owns: it names the object, or is the server's.
const Set& nobodys() {
  static const Set set = Set::must_parse(
      R"({"f:apiVersion":{},"f:kind":{},"f:metadata":{".":{},"f:name":{},"f:namespace":{},)"
      R"("f:creationTimestamp":{},"f:selfLink":{},"f:uid":{},"f:clusterName":{},)"
      R"("f:generation":{},"f:managedFields":{},"f:resourceVersion":{}}})");
  return set;
}

bool owns_nothing(const Manager& manager) {
  return manager.fields.empty();
}

/// One write: both objects in the versions of all managers, and what changed in each.
class Writing {
 public:
  explicit Writing(const Writer& writer)
      : writer_(writer), api_version_(api_version_of(writer.type)) {}

  const std::string& api_version() const { return api_version_; }

  std::optional<Versioned> in(const Versioned& object, std::string_view api_version) const {
    if (api_version_of(*object.type) == api_version) return object;
    if (!writer_.convert) return std::nullopt;
    return writer_.convert(object, api_version);
  }

  /// In the writer's version. `named` is what an apply names.
  Changes changes(const json::Value& old, const json::Value& now, Typed typed,
                  const Set& named) const {
    Changes own = ours(compare(Shape::of(writer_.type), old, now, typed));
    own.modified = std::move(own.modified) | ours(own.hidden & named);
    return own;
  }

  /// Takes from all managers but `writer` what is gone, and what has another value now; they may
  /// object to that, so `conflicts` tells of it. `own`: as of changes().
  void settle(Managers& managers, const json::Value& old, const json::Value& now,
              const Changes& own, const std::string& writer, Managers& conflicts) const {
    // Made once for each version: there may be thousands of managers, and of invented versions.
    std::map<std::string, std::optional<Effect>, std::less<>> effects;
    std::optional<std::pair<Versioned, Versioned>> objects;
    for (Manager& manager : managers) {
      if (!writer.empty() && manager.identity() == writer) continue;
      const auto [known, is_new] = effects.try_emplace(manager.api_version);
      std::optional<Effect>& effect = known->second;
      if (is_new && manager.api_version == api_version_) {
        effect = Effect{own.set(), own.removed};
      } else if (is_new) {
        if (!objects) objects.emplace(Versioned{&writer_.type, old}, Versioned{&writer_.type, now});
        effect = effect_in(manager.api_version, objects->first, objects->second);
      }
      if (!effect) {
        manager.fields = {};
        continue;
      }
      Set touched = manager.fields & effect->set;
      manager.fields = std::move(manager.fields) - touched - effect->removed;
      if (touched.empty()) continue;
      conflicts.push_back(manager);
      conflicts.back().fields = std::move(touched);
    }
    std::erase_if(managers, owns_nothing);
  }

  Set ours(Set set) const { return without_branches(std::move(set), writer_.ignored); }

 private:
  /// Of the write, in one version.
  struct Effect {
    Set set;
    Set removed;
  };

  Changes ours(Changes changes) const {
    if (writer_.ignored.empty()) return changes;
    return {ours(std::move(changes.added)), ours(std::move(changes.modified)),
            ours(std::move(changes.removed)), std::move(changes.hidden)};
  }

  std::optional<Effect> effect_in(const std::string& version, const Versioned& old,
                                  const Versioned& now) const {
    const auto before = in(old, version);
    const auto after = in(now, version);
    if (!before || !after) return std::nullopt;
    Changes changes =
        ours(compare(Shape::of(*before->type), before->object, after->object, Typed::both));
    return Effect{changes.set(), std::move(changes.removed)};
  }

  const Writer& writer_;
  std::string api_version_;
};

/// What the manager's last apply set and this one does not goes, unless somebody else set it, too.
class Pruning {
 public:
  Pruning(const Writing& writing, const Managers& managers, const Manager& last)
      : writing_(writing), managers_(managers), last_(last) {}

  json::Value prune(const Versioned& merged) const {
    const auto in_last = writing_.in(merged, last_.api_version);
    if (!in_last) return merged.object;
    const Shape shape = Shape::of(*in_last->type);
    const Set last = with_parents(shape, last_.fields);
    Versioned pruned{in_last->type, without(shape, in_last->object, last)};
    for (const std::string& version : versions()) pruned = restore_owned(*in_last, pruned, version);
    const auto back = writing_.in(pruned, last_.api_version);
    if (!back) return merged.object;
    // What nobody owns, or only updates made, stays.
    const Set left = with_parents(shape, places_of(shape, back->object));
    const Set all = with_parents(shape, places_of(shape, in_last->object));
    auto result = writing_.in({in_last->type, without(shape, in_last->object, (all - left) & last)},
                              api_version_of(*merged.type));
    return result ? std::move(result->object) : merged.object;
  }

 private:
  /// The one of the last apply comes first.
  std::vector<std::string> versions() const {
    std::set<std::string> others;
    for (const Manager& manager : managers_) others.insert(manager.api_version);
    std::vector<std::string> versions;
    if (others.erase(last_.api_version) > 0) versions.push_back(last_.api_version);
    versions.insert(versions.end(), others.begin(), others.end());
    return versions;
  }

  Versioned restore_owned(const Versioned& merged, const Versioned& pruned,
                          const std::string& version) const {
    const auto whole = writing_.in(merged, version);
    const auto rest = writing_.in(pruned, version);
    if (!whole || !rest) return pruned;
    const Shape shape = Shape::of(*whole->type);
    std::vector<Node> owned;
    for (const Manager& manager : managers_) {
      if (manager.api_version == version)
        std::ranges::copy(manager.fields.nodes(), std::back_inserter(owned));
    }
    const Set kept = with_parents(shape, places_of(shape, rest->object) | Set(std::move(owned)));
    const Set all = with_parents(shape, places_of(shape, whole->object));
    return {whole->type, without(shape, whole->object, all - kept)};
  }

  const Writing& writing_;
  const Managers& managers_;
  const Manager& last_;
};

StatusError conflict_error(Managers conflicts) {
  std::ranges::sort(conflicts, {}, &Manager::identity);
  json::Array causes;
  std::vector<std::string> lines;
  std::string only;
  std::size_t bytes = 0;
  for (const Manager& manager : conflicts) {
    if (bytes > conflicts_bytes_max) break;
    lines.push_back(std::format("conflicts with {}:", manager.shown()));
    for (const std::string& path : manager.fields.paths()) {
      if (bytes > conflicts_bytes_max) break;
      std::string message = std::format("conflict with {}", manager.shown());
      only = std::format("{}: {}", message, path);
      bytes += only.size();
      lines.push_back("- " + path);
      causes.push_back(json::Object{
          {"reason", "FieldManagerConflict"}, {"message", std::move(message)}, {"field", path}});
    }
  }
  if (bytes > conflicts_bytes_max) lines.emplace_back("(further conflicts are not listed)");
  const std::size_t count = causes.size();
  auto error = errors::generic(409, "Conflict",
                               count == 1 ? std::format("Apply failed with 1 conflict: {}", only)
                                          : std::format("Apply failed with {} conflicts: {}", count,
                                                        tripod::join(lines, "\n")));
  json::set(error.status, {"details"}, json::Object{{"causes", std::move(causes)}});
  return error;
}

/// What an apply comes to.
struct Applied {
  json::Value object;
  Managers managers;
  Managers conflicts;  // what it took from whom
};

Applied merge_in(const Writer& writer, const json::Value& live, const json::Value& wanted,
                 Managers managers) {
  const Writing writing(writer);
  const Shape shape = Shape::of(writer.type);
  const Set named = places_of(shape, wanted);
  Manager self{.name = std::string(writer.manager),
               .applies = true,
               .api_version = writing.api_version(),
               .subresource = std::string(writer.subresource),
               .fields = writing.ours(named)};
  const std::string identity = self.identity();
  Manager last;
  Manager* own = find_manager(managers, identity);
  if (own) {
    self.time = own->time;
    last = std::exchange(*own, std::move(self));
  } else {
    own = &managers.emplace_back(std::move(self));
  }
  const bool drops_some = !last.fields.empty() && (last.api_version != own->api_version ||
                                                   !(Set(last.fields) - own->fields).empty());
  const json::Value typed = drops_some ? with_nulls(shape, live) : json::Value();
  const json::Value& before = drops_some ? typed : live;
  Applied applied{.object = merge(shape, before, wanted)};
  if (drops_some) {
    applied.object =
        Pruning(writing, managers, last).prune({&writer.type, std::move(applied.object)});
  }
  const Changes changes = writing.changes(before, applied.object, Typed::old, named);
  writing.settle(managers, before, applied.object, changes, identity, applied.conflicts);
  const bool is_new = !json::equal(before, applied.object) || !(changes.hidden & named).empty();
  if (Manager* present = find_manager(managers, identity)) {
    present->fields = std::move(present->fields) - nobodys();
    if (is_new) present->time = to_rfc3339(writer.now);
  }
  std::erase_if(managers, owns_nothing);
  applied.managers = std::move(managers);
  return applied;
}

Changes changes_of(const Writer& writer, const json::Value& live, const json::Value& object) {
  return Writing(writer).changes(live, object, Typed::both, {});
}

void note(const Writer& writer, const json::Value& live, const json::Value& object, Changes changes,
          Managers& managers) {
  const Writing writing(writer);
  Managers taken_from;
  writing.settle(managers, live, object, changes, {}, taken_from);
  Manager self{.name = std::string(writer.manager),
               .api_version = writing.api_version(),
               .subresource = std::string(writer.subresource),
               .time = to_rfc3339(writer.now),
               .fields = (std::move(changes.added) | std::move(changes.modified)) - nobodys()};
  if (!self.fields.empty()) {
    if (Manager* present = find_manager(managers, self.identity())) {
      present->fields = std::move(present->fields) | std::move(self.fields);
      present->time = self.time;
    } else {
      managers.push_back(std::move(self));
    }
  }
  cap_updates(managers);
}

/// What client-side apply set last, as far as the object still has it: server-side apply may take
/// it from whoever did that.
Set last_applied_places(const Writer& writer, const json::Value& live) {
  const auto last = json::parse(annotation(live, last_applied));
  if (!last || json::get_string(*last, "apiVersion") != api_version_of(writer.type)) return {};
  const Shape shape = Shape::of(writer.type);
  if (!complaints(shape, *last).empty()) return {};
  const Changes changes = compare(shape, *last, live, Typed::neither);
  return places_of(shape, *last) - changes.modified - changes.added - changes.removed;
}

json::Value sorted(const json::Value& value) {
  if (const json::Array* array = value.if_array()) {
    json::Array elements;
    for (const json::Value& element : *array) elements.push_back(sorted(element));
    return elements;
  }
  if (!value.is_object()) return value;
  std::map<std::string_view, const json::Value*> members;
  for (const auto& [key, member] : value.get_object()) members.emplace(key, &member);
  json::Object object;
  for (const auto& [key, member] : members) object[key] = sorted(*member);
  return object;
}

/// Client-side apply finds what the server applied, so that people can go back to it.
void renew_last_applied(json::Value& object, json::Value wanted) {
  if (annotation(object, last_applied).empty()) return;
  json::erase(wanted, {"metadata", "annotations", last_applied});
  set_annotation(object, last_applied, go_text(sorted(wanted)) + "\n");
  std::size_t bytes = 0;
  for (const auto& [key, value] : *json::get_object(object, "metadata", "annotations"))
    bytes += key.size() + json::as_string(value).size();
  if (bytes > annotations_bytes_max) json::erase(object, {"metadata", "annotations", last_applied});
}

void put_managers(json::Value& object, const Managers& managers, json::Array others = {}) {
  if (managers.empty() && others.empty()) {
    json::erase(object, {"metadata", "managedFields"});
  } else {
    json::set(object, {"metadata", "managedFields"}, write_managers(managers, std::move(others)));
  }
}

/// What else stands in etcd is cleared away when it is read.
bool is_usual(const json::Value& entry) {
  const std::string_view operation = json::get_string(entry, "operation");
  const json::Object* fields = json::get_object(entry, "fieldsV1");
  return (operation == "Apply" || operation == "Update") &&
         json::get_string(entry, "fieldsType") == "FieldsV1" && fields && !fields->empty();
}

/// Takes out of `entries`, which a server wrote, those that the update leaves as they are: most of
/// them, which need not be read and written then.
json::Array take_bystanders(json::Value& entries, const Writer& writer, const Changes& changes) {
  json::Array bystanders;
  json::Array* all = entries.if_array();
  if (!all || all->size() >= updates_max) return bystanders;
  const std::string api_version = api_version_of(writer.type);
  for (auto entry = all->begin(); entry != all->end();) {
    const json::Value* fields = json::find(*entry, "fieldsV1");
    const bool stands_by = is_usual(*entry) &&
                           json::get_string(*entry, "apiVersion") == api_version &&
                           (json::get_string(*entry, "manager") != writer.manager ||
                            json::get_string(*entry, "subresource") != writer.subresource) &&
                           !changes.added.meets(*fields) && !changes.modified.meets(*fields) &&
                           !changes.removed.meets(*fields);
    if (stands_by) bystanders.push_back(std::move(*entry));
    entry = stands_by ? all->erase(entry) : entry + 1;
  }
  return bystanders;
}

/// Its text is no longer, even if every byte of it needs an escape.
std::size_t bytes_at_most(const json::Value& value) {
  constexpr std::size_t escape_bytes = 6;
  std::size_t bytes = 32;  // any number; or brackets, quotes and commas
  if (const json::Object* object = value.if_object()) {
    for (const auto& [key, member] : *object)
      bytes += escape_bytes * key.size() + bytes_at_most(member);
  } else if (const json::Array* array = value.if_array()) {
    for (const json::Value& element : *array) bytes += bytes_at_most(element);
  }
  return bytes + (value.is_string() ? escape_bytes * value.get_string().size() : 0);
}

bool is_too_long(const json::Value& entries) {
  return bytes_at_most(entries) > managers_bytes_max &&
         json::serialize(entries).size() > managers_bytes_max;
}

bool adds_too_many_places(const Writer& writer, const json::Value& live,
                          const json::Value& object) {
  const Shape shape = Shape::of(writer.type);
  constexpr std::size_t value_bytes_min = 32;  // of bytes_at_most(), which is the quicker walk
  return bytes_at_most(object) > added_places_max * value_bytes_min &&
         count_places(shape, object) > count_places(shape, live) + added_places_max;
}

/// managedFields: [{}] is how people ask that all is forgotten.
bool forgets_all(const json::Value* managed_fields) {
  const json::Array* entries = managed_fields ? managed_fields->if_array() : nullptr;
  return entries && entries->size() == 1 && (*entries)[0].is_object() &&
         (*entries)[0].get_object().empty();
}

}  // namespace

Outcome<json::Value> apply(const Writer& writer, const json::Value& live, const json::Value& wanted,
                           bool force) {
  const GroupVersionKind kind = kind_of(wanted);
  if (kind != writer.type.gvk()) {
    return std::unexpected(
        errors::bad_request(std::format("invalid object type: {}", go_kind(kind))));
  }
  const json::Value* stated = json::find(wanted, "metadata", "managedFields");
  if (stated && !stated->is_null())
    return std::unexpected(errors::bad_request("metadata.managedFields must be nil"));
  if (count_places(Shape::of(writer.type), wanted) > applied_places_max) {
    return std::unexpected(errors::too_large(
        std::format("the applied object has more than {} fields", applied_places_max)));
  }
  auto managers = read_managers(json::find(live, "metadata", "managedFields"));
  if (!managers)
    return failed(std::format("failed to decode managed fields: {}", managers.error().message));
  const std::string wrong = complaints(Shape::of(writer.type), wanted);
  if (!wrong.empty()) {
    return failed(std::format("failed to create typed patch object ({}/{}; {}): {}",
                              namespace_of(wanted), name_of(wanted), go_kind(kind), wrong));
  }
  const json::Value none = json::Object();
  const json::Value& present = live.is_object() ? live : none;
  if (managers->empty() && live.is_object()) {
    Writer before = writer;
    before.manager = "before-first-apply";
    note(before, none, present, changes_of(before, none, present), *managers);
  }
  Applied applied = merge_in(writer, present, wanted, std::move(*managers));
  const bool is_kubectl = writer.manager == "kubectl";
  if (!applied.conflicts.empty() && !force) {
    const Set allowed = is_kubectl ? last_applied_places(writer, present) : Set();
    for (Manager& manager : applied.conflicts) manager.fields = std::move(manager.fields) - allowed;
    std::erase_if(applied.conflicts, owns_nothing);
    if (!applied.conflicts.empty())
      return std::unexpected(conflict_error(std::move(applied.conflicts)));
  }
  if (is_kubectl) renew_last_applied(applied.object, wanted);
  put_managers(applied.object, applied.managers);
  return std::move(applied.object);
}

void note_update(const Writer& writer, const json::Value& live, json::Value& object) {
  const json::Value* stored = json::find(live, "metadata", "managedFields");
  json::Value entries;
  if (json::Value* stated = json::find(object, "metadata", "managedFields"))
    entries = std::move(*stated);
  json::erase(object, {"metadata", "managedFields"});
  if (adds_too_many_places(writer, live, object)) return;
  const bool is_stored = stored && json::equal(entries, *stored);
  const bool counts =
      !is_stored && !entries.is_null() && writer.subresource.empty() && !is_too_long(entries);
  const bool forgets = counts && forgets_all(&entries);
  Managers managers;
  if (counts && !forgets) managers = read_managers(&entries).value_or(Managers());
  const json::Value none = json::Object();
  const json::Value& old = live.is_object() ? live : none;
  Changes changes = changes_of(writer, old, object);
  json::Array bystanders;
  if (managers.empty() && stored && !forgets) {
    if (!is_stored) entries = *stored;
    bystanders = take_bystanders(entries, writer, changes);
    managers = read_managers(&entries).value_or(Managers());
  }
  // Who made an object that has no managers is not known, and stays so until somebody applies.
  if (!live.is_object() || !managers.empty() || !bystanders.empty())
    note(writer, old, object, std::move(changes), managers);
  put_managers(object, managers, std::move(bystanders));
  const json::Value* written = json::find(object, "metadata", "managedFields");
  if (written && is_too_long(*written)) put_managers(object, {});
}

namespace {

bool are_same_but_for(std::string_view key, const json::Value* left, const json::Value* right) {
  const json::Object* one = left ? left->if_object() : nullptr;
  const json::Object* other = right ? right->if_object() : nullptr;
  if (!one || !other || one->size() != other->size()) return one == other;
  return std::ranges::all_of(*one, [&](const auto& member) {
    const json::Value* same = other->if_contains(member.key());
    return same && (member.key() == key || json::equal(member.value(), *same));
  });
}

}  // namespace

bool is_same_but_for_times(const json::Value& left, const json::Value& right) {
  const json::Array* one = json::get_array(left, "metadata", "managedFields");
  const json::Array* other = json::get_array(right, "metadata", "managedFields");
  if (!one || !other) return json::equal(left, right);
  return std::ranges::equal(*one, *other,
                            [](const json::Value& mine, const json::Value& theirs) {
                              return are_same_but_for("time", &mine, &theirs);
                            }) &&
         are_same_but_for("managedFields", json::find(left, "metadata"),
                          json::find(right, "metadata")) &&
         are_same_but_for("metadata", &left, &right);
}

}  // namespace tripod::kube::fields
