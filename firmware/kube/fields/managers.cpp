#include "firmware/kube/fields/managers.h"

#include <algorithm>
#include <format>
#include <map>
#include <tuple>

#include "firmware/kube/names.h"

namespace tripod::kube::fields {

namespace {

constexpr std::string_view old_updates = "ancient-changes";
constexpr std::string_view fields_type = "FieldsV1";

Result<Manager> read_manager(const json::Value& entry, std::size_t index) {
  const std::string_view operation = json::get_string(entry, "operation");
  if (operation != "Apply" && operation != "Update")
    return fail(ErrorCode::invalid, "operation must be `Apply` or `Update`");
  Manager manager{.name = std::string(json::get_string(entry, "manager")),
                  .applies = operation == "Apply",
                  .api_version = std::string(json::get_string(entry, "apiVersion")),
                  .subresource = std::string(json::get_string(entry, "subresource")),
                  .time = std::string(json::get_string(entry, "time"))};
  if (manager.api_version.empty()) return fail(ErrorCode::invalid, "apiVersion must not be empty");
  const std::string_view type = json::get_string(entry, "fieldsType");
  if (type.empty()) {
    return fail(ErrorCode::invalid,
                std::format("missing fieldsType in managed fields entry {}", index));
  }
  if (type != fields_type) {
    return fail(ErrorCode::invalid, std::format("invalid fieldsType {} in managed fields entry {}",
                                                go_quote(type), index));
  }
  if (const json::Value* set = json::find(entry, "fieldsV1"))
    manager.fields = TRY(Set::parse(*set));
  return manager;
}

json::Value write_manager(const Manager& manager) {
  json::Object entry(7);
  if (!manager.name.empty()) entry["manager"] = manager.name;
  entry["operation"] = manager.applies ? "Apply" : "Update";
  entry["apiVersion"] = manager.api_version;
  if (!manager.time.empty()) entry["time"] = manager.time;
  entry["fieldsType"] = fields_type;
  entry["fieldsV1"] = manager.fields.to_json();
  if (!manager.subresource.empty()) entry["subresource"] = manager.subresource;
  return entry;
}

}  // namespace

std::string Manager::identity() const {
  std::string text;
  const auto add = [&text](std::string_view key, std::string_view value) {
    text.append(text.empty() ? "{\"" : ",\"").append(key).append("\":");
    json::serialize_string_to(text, value);
  };
  if (!name.empty()) add("manager", name);
  add("operation", applies ? "Apply" : "Update");
  if (!applies) add("apiVersion", api_version);
  if (!subresource.empty()) add("subresource", subresource);
  text += '}';
  return text;
}

std::string Manager::shown() const {
  std::string text = go_quote(name);
  if (!subresource.empty()) text += std::format(" with subresource {}", go_quote(subresource));
  if (!applies) text += std::format(" using {}", api_version);
  return text;
}

Result<Managers> read_managers(const json::Value* managed_fields) {
  Managers managers;
  const json::Array* entries = managed_fields ? managed_fields->if_array() : nullptr;
  if (!entries) return managers;
  std::map<std::string, std::size_t> known;
  for (std::size_t i = 0; i < entries->size(); ++i) {
    Manager manager = TRY(read_manager((*entries)[i], i));
    const auto [at, is_new] = known.emplace(manager.identity(), managers.size());
    if (is_new) {
      managers.push_back(std::move(manager));
    } else {
      managers[at->second] = std::move(manager);
    }
  }
  return managers;
}

json::Array write_managers(const Managers& managers, json::Array others) {
  json::Array entries = std::move(others);
  for (const Manager& manager : managers) entries.push_back(write_manager(manager));
  std::ranges::sort(entries, {}, [](const json::Value& entry) {
    const auto at = [&entry](std::string_view key) { return json::get_string(entry, key); };
    return std::tuple(at("operation") != "Apply", at("time"), at("manager"), at("apiVersion"),
                      at("subresource"));
  });
  return entries;
}

Manager* find_manager(Managers& managers, const std::string& identity) {
  const auto at = std::ranges::find(managers, identity, &Manager::identity);
  return at == managers.end() ? nullptr : &*at;
}

void cap_updates(Managers& managers) {
  if (managers.size() <= updates_max) return;
  std::vector<std::tuple<std::string, std::string, std::size_t>> oldest;  // time, identity, place
  std::map<std::string, std::size_t> buckets;  // by version: who takes in what others owned
  for (std::size_t i = 0; i < managers.size(); ++i) {
    const Manager& manager = managers[i];
    if (manager.applies) continue;
    oldest.emplace_back(manager.time, manager.identity(), i);
    if (manager.name == old_updates && manager.subresource.empty())
      buckets.emplace(manager.api_version, i);
  }
  if (oldest.size() <= updates_max) return;
  std::ranges::sort(oldest);
  std::size_t surplus = oldest.size() - updates_max;
  std::map<std::string, std::size_t> first_of;        // by version
  std::map<std::size_t, std::vector<Node>> taken_in;  // by bucket
  for (const auto& [time, identity, place] : oldest) {
    if (surplus == 0) break;
    Manager& from = managers[place];
    const auto [first, is_first] = first_of.emplace(from.api_version, place);
    if (is_first) continue;
    const std::size_t bucket = buckets.emplace(from.api_version, first->second).first->second;
    if (bucket == place) continue;
    Manager& into = managers[bucket];
    into.name = old_updates;
    into.subresource.clear();
    std::ranges::move(from.fields.nodes(), std::back_inserter(taken_in[bucket]));
    from.fields = {};
    into.time = time;
    --surplus;
  }
  for (auto& [bucket, nodes] : taken_in)
    managers[bucket].fields = std::move(managers[bucket].fields) | Set(std::move(nodes));
  std::erase_if(managers, [](const Manager& manager) { return manager.fields.empty(); });
}

}  // namespace tripod::kube::fields
