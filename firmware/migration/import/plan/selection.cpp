// Which objects of the folder are imported.

#include "firmware/migration/export/selection.h"

#include <algorithm>
#include <format>

#include "firmware/admin/errors.h"
#include "firmware/apiserver/kinds/rows.h"
#include "firmware/migration/classify.h"
#include "firmware/migration/import/plan/plan.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::operations::importing {
namespace {

/// A namespace is skipped with all that is in it.
bool matches_skip(std::string_view pattern, const json::Value& object) {
  const std::string_view name_space = kube::namespace_of(object);
  if (const auto parts = split(pattern, '/'); parts.size() == 3)
    return objects::matches_label(parts[0], objects::label_of(object)) && parts[1] == name_space &&
           parts[2] == kube::name_of(object);
  return objects::matches_label(pattern, objects::label_of(object)) ||
         (!name_space.empty() &&
          objects::matches_label(pattern, std::format("Namespace/{}", name_space)));
}

/// The kinds that have this plural or short name, which may be followed by their group.
std::vector<std::string> kinds_with_alias(const Source& source, std::string_view alias) {
  std::vector<std::string> kinds;
  const auto add = [&](std::string_view name, std::string_view kind, std::string_view group) {
    const std::string suffix = group.empty() ? "" : std::format(".{}", group);
    if (alias == name || alias == std::string(name) + suffix)
      kinds.push_back(std::string(kind) + suffix);
  };
  for (const apiserver::Resource& row : apiserver::kinds::all_rows()) {
    add(row.plural, row.kind.kind, row.kind.group);
    for (const std::string_view name : row.short_names) add(name, row.kind.kind, row.kind.group);
  }
  for (const json::Value& object : source.objects) {
    if (objects::kind_name(object) != definition_kind) continue;
    const std::string_view kind = json::get_string(object, "spec", "names", "kind");
    const std::string_view group = json::get_string(object, "spec", "group");
    add(json::get_string(object, "spec", "names", "plural"), kind, group);
    for (const json::Value& name : json::items_of(object, "spec", "names", "shortNames"))
      add(json::as_string(name), kind, group);
  }
  return kinds;
}

/// Returns the pattern as matches_skip() takes it. Fails if it matches nothing.
Result<std::string> resolve_skip(const Source& source, const std::string& pattern) {
  const auto matches_any = [&](std::string_view tried) {
    return std::ranges::any_of(source.objects,
                               [&](const json::Value& each) { return matches_skip(tried, each); });
  };
  if (matches_any(pattern)) return pattern;
  const std::string alias = lower(pattern.substr(0, pattern.find('/')));
  for (const std::string& kind : kinds_with_alias(source, alias)) {
    if (std::string full = kind + pattern.substr(alias.size()); matches_any(full)) return full;
  }
  std::vector<std::string> same_name;
  for (const json::Value& object : source.objects) {
    if (kube::name_of(object) == split(pattern, '/').back())
      same_name.push_back(objects::identity_of(object));
  }
  return refuse({.field = "skip"}, "{}: the folder has no such object; {}", pattern,
                same_name.empty() ? "expected KIND, KIND/NAME or KIND/NAMESPACE/NAME"
                                  : "it has " + join(same_name, ", "));
}

/// Looks at any depth, because custom objects have templates of claims in forms of their own.
void collect_class_names(const json::Value& value, std::set<std::string>& names) {
  if (const json::Array* items = value.if_array()) {
    for (const json::Value& item : *items) collect_class_names(item, names);
  }
  if (!value.is_object()) return;
  for (const auto& field : value.get_object()) {
    const std::string key = lower(std::string_view(field.key()));
    if (key.contains("storageclass") || key.ends_with("storage-class"))
      names.emplace(json::as_string(field.value()));
    collect_class_names(field.value(), names);
  }
}

/// A class cannot change, so it is left to the import that needs it, and to that one's --class.
void drop_unused_classes(std::vector<json::Value>& selected) {
  std::set<std::string> used;
  for (const json::Value& object : selected) {
    if (!kube::namespace_of(object).empty()) collect_class_names(object, used);
  }
  std::erase_if(selected, [&](const json::Value& object) {
    return objects::kind_name(object) == class_kind &&
           !used.contains(std::string(kube::name_of(object)));
  });
}

Result<> check_names(const Source& source, const protocol::Import& request) {
  for (const auto& [flag, list] : {std::pair("namespace", request.namespaces),
                                   {"skip", request.skip},
                                   {"node", request.nodes},
                                   {"class", request.classes},
                                   {"without-data", request.without_data}}) {
    if (list && list->empty()) return refuse({.field = flag}, "expected a value");
  }
  const auto has = [&](std::string_view kind, std::string_view key) {
    return std::ranges::contains(source.objects, std::format("{}/{}", kind, key),
                                 objects::identity_of);
  };
  for (const std::string& name : request.namespaces.value_or(protocol::TextList())) {
    if (!has("Namespace", name))
      return refuse({.field = "namespace"}, "{}: the folder has no such namespace", name);
  }
  for (const std::string& key : request.without_data.value_or(protocol::TextList())) {
    if (!has(claim_kind, key))
      return refuse({.field = "without-data"},
                    "{}: the folder has no such claim; expected NAMESPACE/CLAIM", key);
  }
  return {};
}

}  // namespace

Result<Selection> select_objects(const Source& source, const protocol::Import& request) {
  TRY(check_names(source, request));
  protocol::TextList skipped = request.skip.value_or(protocol::TextList());
  for (std::string& pattern : skipped) pattern = TRY(resolve_skip(source, pattern));
  std::set<std::string> chosen;
  if (request.namespaces) {
    std::vector<json::Value> kept = source.objects;
    exporting::select_namespaces(kept, *request.namespaces);
    for (const json::Value& object : kept) chosen.insert(objects::identity_of(object));
  }
  const std::vector<migration::Classification> origins = migration::classify(source.objects);
  Selection selection;
  for (std::size_t i = 0; i < origins.size(); ++i) {
    const json::Value& object = source.objects[i];
    // The labels of `default` are the user's, so it is compared with the one that exists.
    const bool is_compared = origins[i].origin == migration::Origin::cluster &&
                             objects::kind_name(object) == "Namespace";
    if (origins[i].is_left_out() && !is_compared) {
      selection.left_out.push_back(
          {.saved = object, .action = Action::derive, .notes = {origins[i].reason()}});
      selection.origins[origins[i].reason()] = origins[i].origin == migration::Origin::cluster
                                                   ? "the old cluster itself"
                                                   : origins[i].component;
      continue;
    }
    if (request.namespaces && !chosen.contains(objects::identity_of(object))) continue;
    if (std::ranges::any_of(skipped,
                            [&](const std::string& each) { return matches_skip(each, object); })) {
      selection.left_out.push_back(
          {.saved = object, .action = Action::omit, .notes = {"it is skipped"}});
      continue;
    }
    selection.objects.push_back(object);
    if (!origins[i].reinstalls.empty())
      selection.reinstalls[objects::identity_of(object)] = join(origins[i].reinstalls, ", ");
  }
  if (request.namespaces) drop_unused_classes(selection.objects);
  return selection;
}

}  // namespace tripod::operations::importing
