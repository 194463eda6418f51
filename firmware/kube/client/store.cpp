#include "firmware/kube/client/store.h"

#include "platform/base/check.h"
#include "platform/base/test_build.h"
#include "platform/json/memory.h"

namespace tripod::kube {
namespace {

/// Of the documents that stay open in one store. The one asked for last always stays.
constexpr std::size_t open_bytes_max = std::size_t{16} << 20U;

/// Large documents count four times, because there are dozens of stores and a user can fill each.
std::size_t cost_of(const json::Value& document) {
  constexpr std::size_t large_bytes = std::size_t{64} << 10U;
  const std::size_t bytes = json::memory_bytes(document);
  return bytes < large_bytes ? bytes : 4 * bytes;
}

}  // namespace

void Store::keep_briefly() {
  CHECK(objects_.empty() && indexes_.empty());
  is_brief_ = true;
}

void Store::add_index(std::string name, Indexer indexer) {
  CHECK(!is_brief_, "a brief store has no indexes");
  CHECK(objects_.empty(), "indexes come before objects");
  indexes_.emplace(std::move(name), Index{std::move(indexer), {}});
}

void Store::add_handler(Handler handler, std::source_location where) {
  if (wrap_handler_) handler = wrap_handler_(where.file_name(), std::move(handler));
  for (const auto& [key, entry] : objects_) handler({nullptr, open(entry)});
  briefs_.each({}, [&](ObjectPtr object) { handler({nullptr, with_markers(std::move(object))}); });
  handlers_.push_back(std::move(handler));
}

void Store::hold(const Entry& entry, ObjectPtr object) const {
  if (documents_max_ == 0) return;
  entry.cost_bytes = cost_of(*object);
  open_bytes_ += entry.cost_bytes;
  while (!open_.empty() && (open_.size() >= documents_max_ || open_bytes_ > open_bytes_max))
    close(*open_.back());
  entry.object = std::move(object);
  entry.place = open_.insert(open_.begin(), &entry);
}

void Store::close(const Entry& entry) const {
  if (!entry.object) return;
  open_.erase(entry.place);
  open_bytes_ -= entry.cost_bytes;
  entry.object.reset();
}

void Store::close_unused() {
  for (auto each = open_.begin(); each != open_.end();) {
    const Entry& entry = **each++;
    if (!std::exchange(entry.is_used, false)) close(entry);
  }
}

ObjectPtr Store::open(const Entry& entry) const {
  entry.is_used = true;
  if (entry.object) {
    open_.splice(open_.begin(), open_, entry.place);
    return entry.object;
  }
  // The text of a pruned object lacks the markers of test builds.
  const bool prunes = prune_ && (entry.is_whole || is_test_build());
  json::Value document = prunes ? entry.text.open_without(unread_) : entry.text.open();
  if (prunes) prune_(document);
  auto object = std::make_shared<const json::Value>(std::move(document));
  hold(entry, object);
  return object;
}

ObjectPtr Store::with_markers(ObjectPtr brief) const {
  if (!brief || !prune_ || !is_test_build()) return brief;
  json::Value marked = *brief;
  prune_(marked);
  return std::make_shared<const json::Value>(std::move(marked));
}

ObjectPtr Store::get(std::string_view key) const {
  if (is_brief_) return with_markers(briefs_.get(key));
  auto found = objects_.find(key);
  return found == objects_.end() ? nullptr : open(found->second);
}

std::vector<ObjectPtr> Store::list() const {
  std::vector<ObjectPtr> all;
  all.reserve(objects_.size());
  for (const auto& [key, entry] : objects_) all.push_back(open(entry));
  briefs_.each({}, [&](ObjectPtr object) { all.push_back(with_markers(std::move(object))); });
  return all;
}

bool Store::selects(const LabelSelector& selector, const Entry& entry) {
  if (selector.everything()) return true;
  return selector.matches_by([&](std::string_view key) { return entry.labels.get(key); });
}

std::vector<ObjectPtr> Store::list_namespace(std::string_view ns,
                                             const LabelSelector& selector) const {
  std::vector<ObjectPtr> all;
  const std::string prefix = std::string(ns) + "/";
  for (auto each = objects_.lower_bound(prefix);
       each != objects_.end() && each->first.starts_with(prefix); ++each) {
    if (selects(selector, each->second)) all.push_back(open(each->second));
  }
  briefs_.each(prefix, [&](ObjectPtr object) {
    if (selector.matches(labels_of(*object))) all.push_back(with_markers(std::move(object)));
  });
  return all;
}

const Store::Index& Store::must_find(std::string_view index) const {
  auto found = indexes_.find(index);
  CHECK(found != indexes_.end(), index);
  return found->second;
}

std::vector<ObjectPtr> Store::by_index(std::string_view index, std::string_view value,
                                       const LabelSelector& selector) const {
  const Index& from = must_find(index);
  std::vector<ObjectPtr> all;
  auto keys = from.keys.find(value);
  if (keys == from.keys.end()) return all;
  for (std::string_view key : keys->second) {
    const Entry& entry = objects_.find(key)->second;
    if (selects(selector, entry)) all.push_back(open(entry));
  }
  return all;
}

std::vector<std::string> Store::keys_with_prefix(std::string_view prefix) const {
  std::vector<std::string> all;
  for (auto each = objects_.lower_bound(prefix);
       each != objects_.end() && each->first.starts_with(prefix); ++each)
    all.push_back(each->first);
  briefs_.each(prefix, [&](const ObjectPtr& object) { all.push_back(key_of(*object)); });
  return all;
}

std::vector<std::string> Store::keys() const {
  return keys_with_prefix({});
}

std::vector<std::string> Store::keys_in_namespace(std::string_view ns) const {
  return keys_with_prefix(std::string(ns) + "/");
}

std::vector<std::string> Store::keys_by_index(std::string_view index, std::string_view value,
                                              const LabelSelector& selector) const {
  const Index& from = must_find(index);
  std::vector<std::string> all;
  const auto found = from.keys.find(value);
  if (found == from.keys.end()) return all;
  for (const std::string_view key : found->second) {
    if (selects(selector, objects_.find(key)->second)) all.emplace_back(key);
  }
  return all;
}

std::map<std::string, std::size_t> Store::count_index(std::string_view index) const {
  std::map<std::string, std::size_t> counts;
  for (const auto& [value, keys] : must_find(index).keys) counts[value] = keys.size();
  return counts;
}

void Store::index(std::string_view key, const ObjectPtr& object, bool add) {
  std::vector<std::string> values;
  for (auto& [name, index] : indexes_) {
    values.clear();
    index.indexer(*object, values);
    for (const std::string& value : values) {
      if (add) {
        index.keys[value].insert(key);
      } else if (auto keys = index.keys.find(value); keys != index.keys.end()) {
        keys->second.erase(key);
        if (keys->second.empty()) index.keys.erase(keys);
      }
    }
  }
}

void Store::announce(const Change& change) {
  for (const Handler& handler : handlers_) handler(change);
}

void Store::put(json::Value object, SharedBytes text) {
  auto now = std::make_shared<const json::Value>(std::move(object));
  if (is_brief_) {
    const ObjectPtr before = get(key_of(*now));
    briefs_.put(*now);
    return announce({before, now});
  }
  const auto [slot, fresh] = objects_.try_emplace(key_of(*now));
  Entry& entry = slot->second;
  const ObjectPtr before = fresh ? nullptr : open(entry);
  close(entry);
  entry.is_whole = text != nullptr;
  entry.text = text ? json::Packed(std::move(text)) : json::Packed(*now);
  entry.labels = Labels(json::get_object(*now, "metadata", "labels"));
  hold(entry, now);
  if (before) index(slot->first, before, false);
  index(slot->first, now, true);
  announce({before, now});
}

void Store::share(std::string_view key, SharedBytes text) {
  const auto found = objects_.find(key);
  if (found == objects_.end() || !text) return;
  found->second.text = json::Packed(std::move(text));
  found->second.is_whole = true;
}

void Store::remove(std::string_view key) {
  if (const ObjectPtr before = is_brief_ ? get(key) : nullptr) {
    briefs_.remove(key);
    return announce({before, nullptr});
  }
  auto found = objects_.find(key);
  if (found == objects_.end()) return;
  const ObjectPtr before = open(found->second);
  close(found->second);
  index(found->first, before, false);
  objects_.erase(found);
  announce({before, nullptr});
}

void Store::put_listed(json::Value object, SharedBytes text) {
  const ObjectPtr known = get(key_of(object));
  const bool newer =
      known && revision_of(*known) >= revision_of(object) && uid_of(*known) == uid_of(object);
  if (!newer) put(std::move(object), std::move(text));
}

void Store::keep_listed(const std::set<std::string>& keys, std::uint64_t revision) {
  std::vector<std::string> gone;
  for (const auto& [key, entry] : objects_) {
    if (!keys.contains(key) && revision_of(*open(entry)) <= revision) gone.push_back(key);
  }
  briefs_.each({}, [&](const ObjectPtr& object) {
    std::string key = key_of(*object);
    if (!keys.contains(key) && revision_of(*object) <= revision) gone.push_back(std::move(key));
  });
  for (const std::string& key : gone) remove(key);
}

void index_by_controller(const json::Value& object, std::vector<std::string>& out) {
  std::string_view uid = controller_uid(object);
  if (!uid.empty()) out.emplace_back(uid);
}

void index_by_node(const json::Value& object, std::vector<std::string>& out) {
  std::string_view node = json::get_string(object, "spec", "nodeName");
  if (!node.empty()) out.emplace_back(node);
}

}  // namespace tripod::kube
