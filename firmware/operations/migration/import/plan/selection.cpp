// Which objects of the folder are imported.

#include "firmware/operations/migration/export/selection.h"

#include <algorithm>

#include "firmware/migration/classify.h"
#include "firmware/operations/explanation.h"
#include "firmware/operations/migration/import/plan/plan.h"
#include "platform/base/text.h"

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

Result<> check_names(const Source& source, const protocol::Import& request) {
  for (const auto& [flag, list] : {std::pair("namespace", request.namespaces),
                                   {"skip", request.skip},
                                   {"node", request.nodes},
                                   {"class", request.classes},
                                   {"without-data", request.without_data}}) {
    if (list && list->empty()) return refuse("--{}: expected a value", flag);
  }
  const auto has = [&](std::string_view kind, std::string_view key) {
    return std::ranges::contains(source.objects, std::format("{}/{}", kind, key),
                                 objects::identity_of);
  };
  for (const std::string& name : request.namespaces.value_or(protocol::TextList())) {
    if (!has("Namespace", name))
      return refuse("--namespace {}: the folder has no such namespace", name);
  }
  for (const std::string& key : request.without_data.value_or(protocol::TextList())) {
    if (!has(claim_kind, key))
      return refuse("--without-data {}: the folder has no such claim; expected NAMESPACE/CLAIM",
                    key);
  }
  for (const std::string& pattern : request.skip.value_or(protocol::TextList())) {
    if (std::ranges::none_of(source.objects,
                             [&](const json::Value& each) { return matches_skip(pattern, each); }))
      return refuse(
          "--skip {}: the folder has no such object; expected KIND, KIND/NAME or "
          "KIND/NAMESPACE/NAME",
          pattern);
  }
  return {};
}

}  // namespace

Result<Selection> select_objects(const Source& source, const protocol::Import& request) {
  TRY(check_names(source, request));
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
      continue;
    }
    if (request.namespaces && !chosen.contains(objects::identity_of(object))) continue;
    if (request.skip && std::ranges::any_of(*request.skip, [&](const std::string& each) {
          return matches_skip(each, object);
        })) {
      selection.left_out.push_back(
          {.saved = object, .action = Action::omit, .notes = {"it is skipped"}});
      continue;
    }
    selection.objects.push_back(object);
    if (!origins[i].reinstalls.empty())
      selection.reinstalls[objects::identity_of(object)] = join(origins[i].reinstalls, ", ");
  }
  return selection;
}

}  // namespace tripod::operations::importing
