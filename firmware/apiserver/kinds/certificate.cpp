#include <algorithm>
#include <map>

#include "firmware/apiserver/kinds/strategies.h"

namespace tripod::apiserver::kinds {

namespace {

const json::Array& conditions_of(const json::Value& request) {
  static const json::Array none;
  const json::Array* conditions = json::get_array(request, "status", "conditions");
  return conditions ? *conditions : none;
}

/// When each condition came to its status, by type and status.
using Transitions = std::map<std::pair<std::string_view, std::string_view>, const json::Value*>;

Transitions::key_type state_of(const json::Value& condition) {
  return {json::get_string(condition, "type"), json::get_string(condition, "status")};
}

Transitions transitions_of(const json::Value& request) {
  Transitions found;
  for (const json::Value& condition : conditions_of(request)) {
    if (const json::Value* time = json::find(condition, "lastTransitionTime"))
      found.emplace(state_of(condition), time);
  }
  return found;
}

/// Gives the conditions of that type their stored content. Validation refuses a request that adds
/// or removes one.
void keep_conditions(json::Array& conditions, const json::Value& old, std::string_view type) {
  const auto is_of_type = [type](const json::Value& condition) {
    return json::get_string(condition, "type") == type;
  };
  const json::Array& stored = conditions_of(old);
  const auto* next = stored.begin();
  for (json::Value& condition : conditions) {
    if (!is_of_type(condition)) continue;
    next = std::find_if(next, stored.end(), is_of_type);
    if (next == stored.end()) return;
    condition = *next++;
  }
}

}  // namespace

void create_signing_request(json::Value& request, const WriteContext& context) {
  json::Object& spec = json::ensure_object(request, {"spec"});
  json::erase(spec, "uid");
  json::erase(spec, "extra");
  spec["username"] = context.user.user;
  json::Array groups;
  for (const std::string& group : context.user.groups) groups.emplace_back(json::String(group));
  spec["groups"] = std::move(groups);
}

void update_signing_request(json::Value& request, const json::Value& old, const WriteContext&) {
  // What was asked for stays as it is.
  if (const json::Value* spec = json::find(old, "spec")) json::set(request, {"spec"}, *spec);
}

void update_signing_status(json::Value& request, const json::Value& old,
                           const WriteContext& context) {
  const bool approval = context.subresource == "approval";
  json::Array conditions = conditions_of(request);
  if (!approval) {
    for (const std::string_view type : {"Approved", "Denied"})
      keep_conditions(conditions, old, type);
  }
  const Transitions transitions = transitions_of(old);
  const json::Value now = json::String(to_rfc3339(context.now));
  for (json::Value& condition : conditions) {
    if (json::get_string(condition, "lastUpdateTime").empty())
      json::set(condition, {"lastUpdateTime"}, now);
    if (!json::get_string(condition, "lastTransitionTime").empty()) continue;
    const auto known = transitions.find(state_of(condition));
    json::set(condition, {"lastTransitionTime"}, known == transitions.end() ? now : *known->second);
  }
  if (approval) {
    const json::Value* status = json::find(old, "status");
    json::set(request, {"status"}, status ? *status : json::Value(json::Object()));
  }
  if (conditions.empty()) {
    json::erase(request, {"status", "conditions"});
  } else {
    json::set(request, {"status", "conditions"}, std::move(conditions));
  }
}

}  // namespace tripod::apiserver::kinds
