#include "firmware/controllers/workloads/revisions.h"

#include <map>

#include "firmware/controllers/ownership/adoption.h"
#include "firmware/controllers/ownership/names.h"
#include "firmware/kube/defaults/defaults.h"

namespace tripod::controllers {
namespace {

constexpr std::string_view hash_label = "controller.kubernetes.io/hash";

std::int64_t number_of(const json::Value& revision) {
  return std::min<std::int64_t>(json::get_int(revision, "revision").value_or(0), INT64_MAX - 1);
}

/// A patch that gives its owner that template back.
json::Value data_of(const json::Value& owner) {
  const json::Value* present = json::find(owner, "spec", "template");
  json::Value pod_template = present ? *present : json::Value(json::Object());
  json::set(pod_template, {"$patch"}, "replace");
  json::Value data = json::Object();
  json::set(data, {"spec", "template"}, std::move(pod_template));
  return data;
}

/// `data` is data_of(owner). The revision that a StatefulSet has rolled to may lack defaults that a
/// later release fills in, and that must not restart its pods.
bool has_template(const json::Value& revision, const json::Value& owner, const json::Value& data) {
  if (json::equal_semantic(json::find(revision, "data"), &data)) return true;
  if (kube::name_of(revision) != json::get_string(owner, "status", "updateRevision")) return false;
  json::Value defaulted = json::Object();
  json::set(defaulted, {"spec", "template"}, template_of(revision));
  kube::apply_defaults(kube::schema::must_find_type("apps", "v1", "StatefulSet"), defaulted);
  return json::equal_semantic(json::find(defaulted, "spec", "template"),
                              json::find(owner, "spec", "template"));
}

/// `kubectl rollout undo` compares the bytes of a revision with those that Go makes of the owner's
/// template, whose keys are in order.
json::Value with_sorted_keys(const json::Value& value) {
  if (const json::Array* list = value.if_array()) {
    json::Array sorted;
    for (const json::Value& element : *list) sorted.push_back(with_sorted_keys(element));
    return sorted;
  }
  const json::Object* object = value.if_object();
  if (!object) return value;
  std::map<std::string_view, const json::Value*> members;
  for (const auto& [key, member] : *object) members.emplace(key, &member);
  json::Object sorted;
  for (const auto& [key, member] : members) sorted.emplace(key, with_sorted_keys(*member));
  return sorted;
}

json::Value new_revision(const kube::Resource& resource, const json::Value& owner,
                         const json::Value& data, std::int64_t number, const NameTaken& taken) {
  const json::Value* pod_template = json::find(data, "spec", "template");
  std::string hash;
  std::string name;
  constexpr std::int64_t collisions_max = 1'000'000'000;  // whoever wrote the status
  std::int64_t collisions = std::clamp<std::int64_t>(
      json::get_int(owner, "status", "collisionCount").value_or(0), 0, collisions_max);
  do {
    hash = template_hash(*pod_template, collisions++);
    name = std::format("{}-{}", kube::name_of(owner), hash);
  } while (taken(name));
  json::Value revision = json::Object();
  json::set(revision, {"metadata", "name"}, json::Value(name));
  json::set(revision, {"metadata", "namespace"}, json::Value(kube::namespace_of(owner)));
  if (const json::Value* labels = json::find(*pod_template, "metadata", "labels"))
    json::set(revision, {"metadata", "labels"}, *labels);
  kube::set_label(revision, hash_label, hash);
  if (resource == kube::resources::daemon_sets) kube::set_label(revision, revision_label, hash);
  if (const json::Value* notes = json::find(owner, "metadata", "annotations"))
    json::set(revision, {"metadata", "annotations"}, *notes);
  json::ensure_array(revision, {"metadata", "ownerReferences"})
      .push_back(controller_reference(resource, owner));
  json::set(revision, {"revision"}, json::Value(number));
  json::set(revision, {"data"}, with_sorted_keys(data));
  return revision;
}

}  // namespace

std::vector<kube::ObjectPtr> revision_candidates(const kube::Store& revisions,
                                                 const kube::Resource& resource,
                                                 const json::Value& owner) {
  const json::Value data = data_of(owner);
  const std::string_view current = json::get_string(owner, "status", "currentRevision");
  const std::string_view updated = json::get_string(owner, "status", "updateRevision");
  return claim_candidates(revisions, resource, owner, [&](kube::ObjectPtr revision) {
    const std::string_view name = kube::name_of(*revision);
    if (name == current || name == updated || has_template(*revision, owner, data)) return revision;
    return without_field(*revision, {"data", "spec"});
  });
}

Revisions sort_revisions(const kube::Resource& resource, const json::Value& owner,
                         std::vector<kube::ObjectPtr> owned, const NameTaken& taken) {
  Revisions revisions;
  std::ranges::stable_sort(owned, {}, [](const kube::ObjectPtr& each) { return number_of(*each); });
  revisions.all = std::move(owned);
  const json::Value data = data_of(owner);
  kube::ObjectPtr same;
  for (const kube::ObjectPtr& each : revisions.all) {
    if (has_template(*each, owner, data)) same = each;
  }
  const std::int64_t next = revisions.all.empty() ? 1 : number_of(*revisions.all.back()) + 1;
  if (same && same == revisions.all.back()) {
    revisions.latest = same;
  } else if (same) {
    json::Value newest = *same;
    json::set(newest, {"revision"}, json::Value(next));
    revisions.writes.push_back(update(kube::resources::controller_revisions, std::move(newest)));
  } else {
    json::Value made = new_revision(resource, owner, data, next, taken);
    revisions.is_unselected = !selector_of(resource, owner).matches(kube::labels_of(made));
    if (!revisions.is_unselected)
      revisions.writes.push_back(create(kube::resources::controller_revisions, std::move(made)));
  }
  return revisions;
}

std::string_view pod_label_of(const json::Value& revision) {
  const std::string_view hash = kube::label(revision, revision_label);
  return hash.empty() ? kube::name_of(revision) : hash;
}

json::Value template_of(const json::Value& revision) {
  const json::Value* kept = json::find(revision, "data", "spec", "template");
  json::Value pod_template = kept ? *kept : json::Value(json::Object());
  json::erase(pod_template, {"$patch"});
  json::erase(pod_template, {"metadata", "creationTimestamp"});  // null, up to release 0.4.0
  return pod_template;
}

void remove_old_revisions(const json::Value& owner, const Revisions& revisions,
                          const std::set<std::string_view>& live, Decision& decision) {
  const std::int64_t limit = json::get_int(owner, "spec", "revisionHistoryLimit").value_or(10);
  std::vector<const json::Value*> old;
  for (const kube::ObjectPtr& each : revisions.all) {
    if (each != revisions.latest && !live.contains(pod_label_of(*each))) old.push_back(each.get());
  }
  for (std::int64_t i = 0; limit >= 0 && i < std::ssize(old) - limit; ++i) {
    decision.writes.push_back(
        remove(kube::resources::controller_revisions, *old[static_cast<std::size_t>(i)]));
  }
}

}  // namespace tripod::controllers
