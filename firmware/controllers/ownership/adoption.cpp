#include "firmware/controllers/ownership/adoption.h"

#include "firmware/controllers/shell/selector_index.h"
#include "firmware/controllers/shell/write_budget.h"
#include "platform/json/prune.h"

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

json::Value copy_without(const json::Value& value, std::span<const std::string_view> path) {
  if (!value.is_object()) return value;
  json::Value copy = json::Object();
  for (const auto& [key, member] : value.get_object()) {
    if (key != path.front()) {
      copy.get_object().emplace(key, member);
    } else if (path.size() > 1) {
      copy.get_object().emplace(key, copy_without(member, path.subspan(1)));
    }
  }
  if (path.size() == 1) json::drop_field(&copy, path.front());  // so that test builds check it
  return copy;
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
  WriteBudget budget;
  for (const kube::ObjectPtr& object : candidates) {
    std::string_view holder = kube::controller_uid(*object);
    const bool matches = selector.matches(kube::labels_of(*object));
    if (holder == kube::uid_of(owner)) {
      if (matches) {
        result.owned.push_back(object);
      } else if (!kube::is_deleting(owner) && !budget.is_spent()) {
        budget.add(result.writes, release(resource, *object, kube::uid_of(owner)));
      }
      continue;
    }
    if (!holder.empty() || !matches || kube::is_deleting(owner) || kube::is_deleting(*object))
      continue;
    if (budget.is_spent()) continue;
    if (!std::exchange(checked, true)) result.writes.push_back(check_owner(owner_resource, owner));
    budget.add(result.writes, adopt(owner_resource, owner, resource, *object));
  }
  return result;
}

void index_orphans(const json::Value& object, std::vector<std::string>& out) {
  if (kube::controller_uid(object).empty()) out.emplace_back(kube::namespace_of(object));
}

void follow(kube::Store& owners, kube::Store& owned, const kube::Resource& owner_resource,
            kube::WorkQueue& queue) {
  // Each change of an orphan needs the selectors, and the owners may be large.
  const auto selectors = std::make_shared<SelectorIndex>();
  owners.add_handler([selectors, &queue, owner_resource](const kube::Change& change) {
    std::string key = kube::key_of(change.latest());
    if (!change.now) return selectors->erase(key);
    if (!change.before || !json::equal_semantic(json::find(*change.before, "spec", "selector"),
                                                json::find(*change.now, "spec", "selector")))
      selectors->set(key, selector_of(owner_resource, *change.now));
    queue.add(std::move(key));
  });
  owned.add_handler([selectors, &queue, owner_resource](const kube::Change& change) {
    if (change.before) add_owner(*change.before, owner_resource.kind, queue);
    if (!change.now) return;
    add_owner(*change.now, owner_resource.kind, queue);
    if (!kube::controller_uid(*change.now).empty()) return;
    selectors->enqueue_matching(*change.now, queue);
  });
}

void add_ownership_indexes(kube::Store& store) {
  store.add_index("owner", kube::index_by_controller);
  store.add_index("orphans", index_orphans);
}

kube::ObjectPtr without_field(const json::Value& object, json::Path path) {
  CHECK(path.size() > 0);
  return std::make_shared<const json::Value>(copy_without(object, {path.begin(), path.size()}));
}

std::vector<kube::ObjectPtr> controlled_by(const kube::Store& store, const json::Value& owner,
                                           const Reduce& reduce) {
  std::vector<kube::ObjectPtr> all;
  for (const std::string& key : store.keys_by_index("owner", kube::uid_of(owner))) {
    if (kube::split_key(key).first != kube::namespace_of(owner)) continue;
    all.push_back(reduce ? reduce(store.get(key)) : store.get(key));
  }
  return all;
}

std::vector<kube::ObjectPtr> claim_candidates(const kube::Store& store,
                                              const kube::Resource& owner_resource,
                                              const json::Value& owner, const Reduce& reduce) {
  std::vector<kube::ObjectPtr> all = controlled_by(store, owner, reduce);
  for (const std::string& key : store.keys_by_index("orphans", kube::namespace_of(owner),
                                                    selector_of(owner_resource, owner)))
    all.push_back(reduce ? reduce(store.get(key)) : store.get(key));
  return all;
}

}  // namespace tripod::controllers
