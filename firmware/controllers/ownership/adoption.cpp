#include "firmware/controllers/ownership/adoption.h"

namespace tripod::controllers {
namespace {

Write adopt(const kube::Resource& owner_resource, const json::Value& owner,
            const kube::Resource& resource, const json::Value& object) {
  json::Value body = json::Object();
  json::ensure_array(body, {"metadata", "ownerReferences"})
      .push_back(controller_reference(owner_resource, owner));
  return patch(resource, object, std::move(body));
}

Write release(const kube::Resource& resource, const json::Value& object,
              std::string_view owner_uid) {
  json::Object gone;
  gone["$patch"] = "delete";
  gone["uid"] = owner_uid;
  json::Value body = json::Object();
  json::ensure_array(body, {"metadata", "ownerReferences"}).push_back(std::move(gone));
  return patch(resource, object, std::move(body));
}

void add_owner(const json::Value& owned, std::string_view kind, kube::WorkQueue& queue) {
  const auto owner = kube::controller_of(owned);
  if (owner && owner->kind == kind)
    queue.add(kube::make_key(kube::namespace_of(owned), owner->name));
}

}  // namespace

json::Value controller_reference(const kube::Resource& resource, const json::Value& owner) {
  kube::OwnerReference reference{.api_version = resource.api_version(),
                                 .kind = std::string(resource.kind),
                                 .name = std::string(kube::name_of(owner)),
                                 .uid = std::string(kube::uid_of(owner)),
                                 .controller = true,
                                 .block_owner_deletion = true};
  return reference.to_json();
}

kube::LabelSelector selector_of(const kube::Resource& owner_resource, const json::Value& owner) {
  const json::Value* selector = json::find(owner, "spec", "selector");
  if (owner_resource == kube::resources::replication_controllers) {
    const json::Object* map = selector ? selector->if_object() : nullptr;
    return map && !map->empty() ? kube::LabelSelector::from_map(selector)
                                : kube::LabelSelector::nothing();
  }
  auto parsed = kube::LabelSelector::from_object(selector);
  return parsed && !parsed->everything() ? *parsed : kube::LabelSelector::nothing();
}

bool selects_template(const kube::LabelSelector& selector, const json::Value& owner) {
  return selector.matches(json::find(owner, "spec", "template", "metadata", "labels"));
}

Claim claim(const kube::Resource& owner_resource, const json::Value& owner,
            const kube::LabelSelector& selector, const kube::Resource& resource,
            const std::vector<kube::ObjectPtr>& candidates) {
  Claim result;
  bool checked = false;
  for (const kube::ObjectPtr& object : candidates) {
    std::string_view holder = kube::controller_uid(*object);
    const bool matches = selector.matches(kube::labels_of(*object));
    if (holder == kube::uid_of(owner)) {
      if (matches) {
        result.owned.push_back(object);
      } else if (!kube::is_deleting(owner)) {
        result.writes.push_back(release(resource, *object, kube::uid_of(owner)));
      }
      continue;
    }
    if (!holder.empty() || !matches || kube::is_deleting(owner) || kube::is_deleting(*object))
      continue;
    if (!std::exchange(checked, true)) result.writes.push_back(check_owner(owner_resource, owner));
    result.writes.push_back(adopt(owner_resource, owner, resource, *object));
  }
  return result;
}

void index_orphans(const json::Value& object, std::vector<std::string>& out) {
  if (kube::controller_uid(object).empty()) out.emplace_back(kube::namespace_of(object));
}

void follow(kube::Store& owners, kube::Store& owned, const kube::Resource& owner_resource,
            kube::WorkQueue& queue) {
  owners.add_handler([&queue](const kube::Change& change) {
    if (change.now) queue.add(kube::key_of(*change.now));
  });
  owned.add_handler([&owners, &queue, owner_resource](const kube::Change& change) {
    if (change.before) add_owner(*change.before, owner_resource.kind, queue);
    if (!change.now) return;
    add_owner(*change.now, owner_resource.kind, queue);
    if (!kube::controller_uid(*change.now).empty()) return;
    for (const kube::ObjectPtr& owner : owners.list_namespace(kube::namespace_of(*change.now))) {
      if (selector_of(owner_resource, *owner).matches(kube::labels_of(*change.now)))
        queue.add(kube::key_of(*owner));
    }
  });
}

void add_ownership_indexes(kube::Store& store) {
  store.add_index("owner", kube::index_by_controller);
  store.add_index("orphans", index_orphans);
}

std::vector<kube::ObjectPtr> controlled_by(const kube::Store& store, const json::Value& owner) {
  std::vector<kube::ObjectPtr> all = store.by_index("owner", kube::uid_of(owner));
  const std::string_view name_space = kube::namespace_of(owner);
  std::erase_if(all, [name_space](const kube::ObjectPtr& object) {
    return kube::namespace_of(*object) != name_space;
  });
  return all;
}

std::vector<kube::ObjectPtr> claim_candidates(const kube::Store& store,
                                              const kube::Resource& owner_resource,
                                              const json::Value& owner) {
  std::vector<kube::ObjectPtr> all = controlled_by(store, owner);
  std::ranges::copy(
      store.by_index("orphans", kube::namespace_of(owner), selector_of(owner_resource, owner)),
      std::back_inserter(all));
  return all;
}

}  // namespace tripod::controllers
