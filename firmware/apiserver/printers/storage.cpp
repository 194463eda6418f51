#include <algorithm>
#include <set>

#include "firmware/apiserver/printers/format.h"
#include "firmware/apiserver/printers/printers.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::apiserver::printers {

namespace {

constexpr std::pair<std::string_view, std::string_view> short_modes[] = {
    {"ReadWriteOnce", "RWO"},
    {"ReadOnlyMany", "ROX"},
    {"ReadWriteMany", "RWX"},
    {"ReadWriteOncePod", "RWOP"}};

/// "RWO,RWX", in the order that kubectl knows.
json::Value modes_cell(const json::Array* modes) {
  std::string text;
  for (const auto& [mode, name] : short_modes) {
    const bool has = modes && std::ranges::any_of(*modes, [&](const json::Value& value) {
                       return json::as_string(value) == mode;
                     });
    if (has) text += (text.empty() ? "" : ",") + std::string(name);
  }
  return text_cell(text);
}

}  // namespace

json::Value phase(const json::Value& object, WallTime) {
  return text_cell(kube::is_deleting(object) ? "Terminating"
                                             : json::get_string(object, "status", "phase"));
}

json::Value volume_modes(const json::Value& object, WallTime) {
  return modes_cell(json::get_array(object, "spec", "accessModes"));
}

json::Value claim_modes(const json::Value& object, WallTime) {
  if (json::get_string(object, "spec", "volumeName").empty()) return text_cell({});
  return modes_cell(json::get_array(object, "status", "accessModes"));
}

json::Value volume_claim(const json::Value& object, WallTime) {
  const json::Value* claim = json::find(object, "spec", "claimRef");
  if (!claim) return text_cell({});
  return text_cell(std::format("{}/{}", json::get_string(*claim, "namespace"),
                               json::get_string(*claim, "name")));
}

json::Value storage_class_name(const json::Value& object, WallTime) {
  const bool is_default =
      kube::annotation(object, "storageclass.kubernetes.io/is-default-class") == "true" ||
      kube::annotation(object, "storageclass.beta.kubernetes.io/is-default-class") == "true";
  return text_cell(std::format("{}{}", kube::name_of(object), is_default ? " (default)" : ""));
}

json::Value token_audiences(const json::Value& object, WallTime) {
  const json::Array* requests = json::get_array(object, "spec", "tokenRequests");
  if (!requests) return text_cell("<unset>");
  std::string text;
  for (const json::Value& request : *requests) {
    text += text.empty() ? "" : ",";
    text += json::get_string(request, "audience");
  }
  return text_cell(text);
}

json::Value served_versions(const json::Value& definition, WallTime) {
  std::set<std::string> names;
  for (const json::Value& version : json::items_of(definition, "spec", "versions")) {
    if (!json::get_bool(version, "served")) continue;
    names.insert(std::format("{}{}", json::get_string(version, "name"),
                             json::get_bool(version, "storage") ? "(storage)" : ""));
  }
  return text_cell(join(names, ","));
}

json::Value is_established(const json::Value& definition, WallTime) {
  return kube::condition_status(definition, "Established") == "True";
}

json::Value migration_status(const json::Value& migration, WallTime) {
  for (const std::string_view type : {"Failed", "Succeeded", "Running"})
    if (kube::condition_status(migration, type) == "True") return text_cell(type);
  return text_cell("Unknown");
}

json::Value migrated_resource(const json::Value& migration, WallTime) {
  const kube::GroupResource named{json::get_string(migration, "spec", "resource", "group"),
                                  json::get_string(migration, "spec", "resource", "resource")};
  return json::Value(named.to_string());
}

}  // namespace tripod::apiserver::printers
