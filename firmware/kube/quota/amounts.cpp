#include "firmware/kube/quota/amounts.h"

namespace tripod::kube {

Amounts amounts_of(const json::Value* list) {
  Amounts amounts;
  const json::Object* entries = list ? list->if_object() : nullptr;
  if (!entries) return amounts;
  for (const auto& [name, value] : *entries) {
    auto amount = Quantity::parse(value.is_string() ? std::string(json::as_string(value))
                                                    : json::serialize(value));
    if (amount) amounts.emplace(name, *amount);
  }
  return amounts;
}

json::Value to_json(const Amounts& amounts) {
  json::Object list;
  for (const auto& [name, amount] : amounts) list[name] = amount.to_string();
  return list;
}

void add(Amounts& into, const Amounts& more) {
  for (const auto& [name, amount] : more) into[name] += amount;
}

void raise(Amounts& amounts, const Amounts& least) {
  for (const auto& [name, amount] : least) {
    Quantity& now = amounts.emplace(name, amount).first->second;
    if (now < amount) now = amount;
  }
}

Amounts pod_amounts(const json::Value& spec, std::string_view which) {
  Amounts all;
  if (const json::Array* containers = json::get_array(spec, "containers")) {
    for (const json::Value& one : *containers)
      add(all, amounts_of(json::find(one, "resources", which)));
  }
  Amounts staying;   // containers that start first and stay
  Amounts starting;  // the most that is taken before the others run
  if (const json::Array* containers = json::get_array(spec, "initContainers")) {
    for (const json::Value& one : *containers) {
      Amounts own = amounts_of(json::find(one, "resources", which));
      if (json::get_string(one, "restartPolicy") == "Always") {
        add(all, own);
        add(staying, own);
        continue;
      }
      // For a resource that this container does not name, `all` covers the sidecars already.
      for (auto& [name, amount] : own) {
        if (const auto beside = staying.find(name); beside != staying.end())
          amount += beside->second;
      }
      raise(starting, own);
    }
  }
  raise(all, starting);
  for (const auto& [name, amount] : amounts_of(json::find(spec, "resources", which)))
    all.insert_or_assign(name, amount);
  return all;
}

Amounts pod_amounts_with_overhead(const json::Value& spec, std::string_view which) {
  Amounts all = pod_amounts(spec, which);
  for (const auto& [name, amount] : amounts_of(json::find(spec, "overhead"))) {
    // What has no limit gets none by it.
    if (which == "requests" || all.contains(name)) all[name] += amount;
  }
  return all;
}

}  // namespace tripod::kube
