// Strategies that several kinds share.

#include "firmware/apiserver/kinds/strategies.h"

namespace tripod::apiserver::kinds {

void keep_metadata_in_status_update(json::Value& object, const json::Value& old,
                                    const WriteContext&) {
  json::set(object, {"metadata"}, *json::find(old, "metadata"));
}

void set_served_version(const Resource& row, json::Value& object) {
  json::set(object, {"apiVersion"}, json::Value(row.kind.group_version().to_string()));
}

void set_stored_version(const Resource& row, json::Value& object) {
  set_served_version(row.stored(), object);
}

void fill_newer_default(json::Value& object, const json::Value* old, json::Path path,
                        json::Value value) {
  if (json::find(object, path) == nullptr && (old == nullptr || json::find(*old, path) != nullptr))
    json::set(object, path, std::move(value));
}

}  // namespace tripod::apiserver::kinds
