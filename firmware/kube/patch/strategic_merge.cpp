// Strategic merge patch, with the directives described in
// https://github.com/kubernetes/community/blob/master/contributors/devel/sig-api-machinery/strategic-merge-patch.md

#include <format>
#include <set>

#include "firmware/kube/patch/patch.h"
#include "firmware/kube/patch/strategic_lists.h"
#include "platform/json/edit.h"

namespace tripod::kube {

namespace {

using strategic::identity_of;
using strategic::Positions;

constexpr std::string_view directive = "$patch";
constexpr std::string_view retain_keys = "$retainKeys";
constexpr std::string_view delete_prefix = "$deleteFromPrimitiveList/";
constexpr std::string_view order_prefix = "$setElementOrder/";
// A patch may name an element of a list again, and each time costs as much as the element is large.
constexpr std::size_t repetitions_max = 16;
// Of a list that is merged. Each element is indexed several times, and no stored list has more.
constexpr std::size_t merged_elements_max = 200'000;

std::unexpected<StatusError> malformed(std::string_view why) {
  return std::unexpected(errors::bad_request(why));
}

/// What the schema says about the place that is being merged; `type` is null where it says nothing.
struct Place {
  const schema::Type* type = nullptr;
  bool is_map = false;

  const schema::Field* field(std::string_view key) const {
    return type && !is_map ? type->field(key) : nullptr;
  }
  Place below(std::string_view key) const {
    if (is_map) return {type, false};
    const schema::Field* found = field(key);
    return found ? Place{found->type, found->is_map()} : Place{};
  }
};

/// What a patch leaves behind where nothing was: no directives, no nulls. False if the value itself
/// is a directive.
bool strip_directives(json::Value& value) {
  if (json::Object* object = value.if_object()) {
    if (object->contains(directive)) return false;
    json::Object kept;
    for (auto& [key, member] : *object) {
      const std::string_view name = key;
      if (member.is_null() || name.starts_with(delete_prefix) || name.starts_with(order_prefix) ||
          name == retain_keys) {
        continue;
      }
      if (strip_directives(member)) kept[key] = std::move(member);
    }
    *object = std::move(kept);
  } else if (json::Array* array = value.if_array()) {
    json::Array kept;
    for (json::Value& element : *array) {
      if (strip_directives(element)) kept.push_back(std::move(element));
    }
    *array = std::move(kept);
  }
  return true;
}

Outcome<json::Value> merge_object(json::Value original, const json::Object& patch,
                                  const Place& place);

std::unexpected<StatusError> without_key(const json::Value& element, std::string_view merge_key) {
  return malformed(std::format("map: {} does not contain declared merge key: {}",
                               json::serialize(element), merge_key));
}

/// A patch of a list, its directives apart from the elements to merge.
struct ListPatch {
  bool replace = false;
  Positions deleted;
  std::vector<const json::Value*> elements;
  Positions order;  // of the elements
};

Outcome<ListPatch> read_list_patch(const json::Array& patch, std::string_view merge_key) {
  ListPatch read;
  for (const json::Value& element : patch) {
    auto identity = identity_of(element, merge_key);
    const json::Value* wanted = json::find(element, directive);
    const std::string_view what = wanted ? json::as_string(*wanted) : std::string_view();
    if (wanted && what == "replace") {
      read.replace = true;
      continue;
    }
    if (wanted && what == "merge") {
      return malformed("merging lists cannot yet be specified in the patch");
    }
    if (wanted && what != "delete") {
      return malformed(
          std::format("unknown patch type: {} in map: {}", what, json::serialize(element)));
    }
    if (wanted && !identity) return without_key(element, merge_key);
    if (!wanted) read.elements.push_back(&element);
    (wanted ? read.deleted : read.order).add(std::move(identity));
  }
  return read;
}

json::Array without(json::Array list, const Positions& deleted, std::string_view merge_key) {
  if (deleted.empty()) return list;
  json::Array kept;
  for (json::Value& element : list) {
    if (deleted.of(identity_of(element, merge_key)) < 0) kept.push_back(std::move(element));
  }
  return kept;
}

Outcome<json::Array> merge_keyed_list(json::Array original, const json::Array& patch,
                                      const Place& element, std::string_view merge_key) {
  const ListPatch changes = TRY(read_list_patch(patch, merge_key));
  if (changes.replace) {
    json::Array replaced;
    for (const json::Value* each : changes.elements) replaced.push_back(*each);
    return replaced;
  }
  json::Array merged = without(std::move(original), changes.deleted, merge_key);
  const Positions server(merged, merge_key);
  const std::size_t server_size = merged.size();
  Positions added;
  std::ptrdiff_t place = 0;
  std::size_t repetitions = 0;
  for (const json::Value* change : changes.elements) {
    auto identity = identity_of(*change, merge_key);
    if (!identity) return without_key(*change, merge_key);
    if (changes.order.of(identity) != place++ && ++repetitions > repetitions_max) {
      return malformed("the patch names elements of a list again and again");
    }
    std::ptrdiff_t at = server.of(identity);
    if (at < 0 && (at = added.of(identity)) >= 0) at += static_cast<std::ptrdiff_t>(server_size);
    if (at >= 0) {
      json::Value& present = merged[static_cast<std::size_t>(at)];
      present = TRY(merge_object(std::move(present), change->get_object(), element));
      continue;
    }
    merged.push_back(*change);
    added.add(std::move(identity));
  }
  return strategic::reorder(std::move(merged), changes.order, server, merge_key);
}

Outcome<json::Value> merge_list(json::Array original, const json::Array& patch,
                                const schema::Field* field) {
  if (!field || !field->patch_merge) return json::Value(patch);
  if (patch.size() > merged_elements_max) {
    return std::unexpected(errors::too_large(
        std::format("{} has more than {} elements", field->name, merged_elements_max)));
  }
  const auto first = [](const json::Array& list) { return list.empty() ? nullptr : &list[0]; };
  const json::Value* sample = first(patch) ? first(patch) : first(original);
  if (!sample) return json::Value(std::move(original));
  const auto is_like = [sample](const json::Value& value) {
    return value.is_object() == sample->is_object();
  };
  if (!std::ranges::all_of(patch, is_like) || !std::ranges::all_of(original, is_like)) {
    return malformed("list element types are not identical");
  }
  if (!sample->is_object()) {
    const Positions server(original, {});
    original.insert(original.end(), patch.begin(), patch.end());
    return json::Value(strategic::reorder(strategic::without_repetitions(std::move(original)),
                                          Positions(patch, {}), server, {}));
  }
  if (field->merge_key().empty()) {
    return malformed(std::format("cannot merge lists without merge key for {}", field->name));
  }
  return json::Value(TRY(
      merge_keyed_list(std::move(original), patch, Place{field->type, false}, field->merge_key())));
}

Outcome<> apply_retain_keys(json::Object& original, const json::Object& patch) {
  const json::Value* wanted = patch.if_contains(retain_keys);
  if (!wanted) return {};
  const auto refuse = [] { return malformed("invalid patch format of retainKeys"); };
  const json::Array* list = wanted->if_array();
  if (!list) return refuse();
  const Positions retained(*list, {});
  for (const auto& [key, value] : patch) {
    const std::string_view name = key;
    if (value.is_null() || name == retain_keys || name.starts_with(delete_prefix) ||
        name.starts_with(order_prefix)) {
      continue;
    }
    if (!retained.contains(json::Value(key))) return refuse();
  }
  json::erase_if(original, [&](std::string_view key, const json::Value&) {
    return !retained.contains(json::Value(json::String(key)));
  });
  return {};
}

/// A list that $setElementOrder speaks of, as it was before the patch.
struct Ordered {
  std::string_view key;
  std::string_view merge_key;
  const json::Value& order;
  Positions server;
};

/// Where elements stand in the server's list. Kubernetes looks after it has changed the list in
/// place: new elements have the places at its end that deleted ones left free.
Positions server_order(const json::Array& list, const json::Value* patch,
                       std::string_view merge_key) {
  const json::Array* changes = patch && !merge_key.empty() ? patch->if_array() : nullptr;
  if (!changes) return Positions(list, merge_key);
  Positions deleted;
  for (const json::Value& change : *changes) {
    const std::string_view what = json::get_string(change, directive);
    if (what == "replace") return Positions(list, merge_key);
    if (what == "delete") deleted.add(identity_of(change, merge_key));
  }
  Positions order;
  std::size_t room = list.size();
  const auto take = [&](std::optional<std::string> identity) {
    if (room == 0 || order.of(identity) >= 0) return;
    order.add(std::move(identity));
    --room;
  };
  for (const json::Value& element : list) {
    auto identity = identity_of(element, merge_key);
    if (deleted.of(identity) < 0) take(std::move(identity));
  }
  for (const json::Value& change : *changes) {
    if (!json::find(change, directive)) take(identity_of(change, merge_key));
  }
  return order;
}

/// The elements that a patch changes must stand in the order that it asks for.
bool is_in_order(const json::Value* patch, const json::Value& order, std::string_view merge_key) {
  const json::Array* elements = patch ? patch->if_array() : nullptr;
  const json::Array* wanted = order.if_array();
  if (!elements || !wanted || wanted->empty()) return true;
  auto next = wanted->begin();
  for (const json::Value& element : *elements) {
    if (const json::Value* wish = json::find(element, directive); wish && !merge_key.empty()) {
      // Kubernetes looks for the others, too, once it has seen all that the order names.
      if (json::as_string(*wish) != "delete" && next == wanted->end()) return false;
      continue;
    }
    const auto identity = identity_of(element, merge_key);
    next = std::find_if(next, wanted->end(), [&](const json::Value& each) {
      return identity_of(each, merge_key) == identity;
    });
    if (next == wanted->end()) return false;
    ++next;
  }
  return true;
}

Outcome<std::vector<Ordered>> lists_to_order(const json::Object& original,
                                             const json::Object& patch, const Place& place) {
  std::vector<Ordered> lists;
  for (const auto& [name, order] : patch) {
    std::string_view key = name;
    if (!key.starts_with(order_prefix)) continue;
    key.remove_prefix(order_prefix.size());
    const schema::Field* field = place.field(key);
    const std::string_view merge_key = field ? field->merge_key() : std::string_view();
    const json::Value* changes = patch.if_contains(key);
    if (!is_in_order(changes, order, merge_key)) {
      return malformed(
          std::format("The order in patch list:\n{}\n doesn't match $setElementOrder list:\n{}\n",
                      json::serialize(*changes), json::serialize(order)));
    }
    const json::Value* list = original.if_contains(key);
    const bool there = list && list->is_array();
    lists.push_back({key, merge_key, order,
                     there ? server_order(list->get_array(), changes, merge_key) : Positions()});
  }
  return lists;
}

Outcome<> apply_order(json::Object& original, const Ordered& wanted) {
  const json::Array* order = wanted.order.if_array();
  if (!order) return malformed("invalid patch format of setElementOrder list");
  json::Value* list = original.if_contains(wanted.key);
  if (!list || !list->is_array()) return {};
  *list = strategic::reorder(std::move(list->get_array()), Positions(*order, wanted.merge_key),
                             wanted.server, wanted.merge_key);
  return {};
}

void delete_primitives(json::Object& original, std::string_view key, const json::Value& unwanted) {
  json::Value* list = original.if_contains(key);
  if (!list || !list->is_array() || !unwanted.is_array()) return;
  const Positions deleted(unwanted.get_array(), {});
  json::Array kept;
  for (json::Value& value : list->get_array()) {
    if (!deleted.contains(value)) kept.push_back(std::move(value));
  }
  *list = std::move(kept);
}

/// False: the patch wants the member gone.
Outcome<bool> merge_member(json::Object& original, std::string_view key, const json::Value& change,
                           const Place& place) {
  if (change.is_null()) return false;
  json::Value* present = original.if_contains(key);
  const schema::Field* field = place.field(key);
  const bool replace = field && field->patch_replace;
  if (present && present->is_object() && change.is_object() && !replace) {
    *present = TRY(merge_object(std::move(*present), change.get_object(), place.below(key)));
    return true;
  }
  if (present && present->is_array() && change.is_array() && !replace) {
    *present = TRY(merge_list(std::move(present->get_array()), change.get_array(), field));
    return true;
  }
  json::Value value = change;
  if (!strip_directives(value)) return false;
  original[key] = std::move(value);
  return true;
}

Outcome<json::Value> merge_object(json::Value original, const json::Object& patch,
                                  const Place& place) {
  if (const json::Value* wanted = patch.if_contains(directive)) {
    const std::string_view what = json::as_string(*wanted);
    if (what == "delete") return json::Object();
    if (what != "replace") {
      return malformed(std::format("unknown patch type: {} in map: {}", what,
                                   json::serialize(json::Value(patch))));
    }
    json::Object replaced = patch;
    json::erase(replaced, directive);
    return replaced;
  }
  if (!original.is_object()) original.emplace_object();
  json::Object& object = original.get_object();
  TRY(apply_retain_keys(object, patch));
  const std::vector<Ordered> ordered = TRY(lists_to_order(object, patch, place));
  std::set<std::string_view> gone;
  for (const auto& [key, change] : patch) {
    const std::string_view name = key;
    if (name == retain_keys || name.starts_with(order_prefix)) continue;
    if (name.starts_with(delete_prefix)) {
      delete_primitives(object, name.substr(delete_prefix.size()), change);
    } else if (!TRY(merge_member(object, name, change, place))) {
      gone.insert(name);
    }
  }
  if (!gone.empty()) {
    json::erase_if(object,
                   [&](std::string_view key, const json::Value&) { return gone.contains(key); });
  }
  for (const Ordered& wanted : ordered) TRY(apply_order(object, wanted));
  return original;
}

}  // namespace

Outcome<json::Value> apply_strategic_merge_patch(const schema::Type& type, json::Value document,
                                                 const json::Value& patch) {
  if (!patch.is_object()) return malformed("invalid JSON document");
  return merge_object(std::move(document), patch.get_object(), Place{&type, false});
}

}  // namespace tripod::kube
