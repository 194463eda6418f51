#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/migration/dependencies.h"
#include "firmware/migration/objects/workloads.h"
#include "platform/base/check.h"

namespace tripod::migration {
namespace {

bool matches_pattern(std::string_view pattern, std::string_view text) {
  std::size_t star = pattern.find('*');
  if (star == std::string_view::npos) return pattern == text;
  if (!text.starts_with(pattern.substr(0, star))) return false;
  while (star != std::string_view::npos) {
    const std::size_t found = text.find(pattern.substr(0, star));
    if (found == std::string_view::npos) return false;
    text.remove_prefix(found + star);
    pattern.remove_prefix(star + 1);
    star = pattern.find('*');
  }
  return text.ends_with(pattern);
}

bool any_pattern(Patterns patterns, const auto& is_match) {
  while (!patterns.empty()) {
    const auto [pattern, rest] = cut(patterns, ' ');
    if (is_match(pattern)) return true;
    patterns = rest;
  }
  return false;
}

bool matches_sign(const Dependency& row, Sign sign, std::string_view text) {
  if (sign == &Dependency::images || sign == &Dependency::charts)
    return matches_path_end(row.*sign, text);
  if (sign != &Dependency::host_paths) return matches_any(row.*sign, text);
  return any_pattern(row.*sign, [&](std::string_view path) {
    return matches_pattern(path, text) || matches_pattern(std::format("{}/*", path), text);
  });
}

bool has_marker(const json::Value& object, std::string_view marker) {
  const auto [key, pattern] = cut(marker, '=');
  const json::Value* value = json::find(object, "metadata", "labels", key);
  if (value == nullptr) value = json::find(object, "metadata", "annotations", key);
  return value != nullptr && matches_pattern(pattern, json::as_string(*value));
}

/// k3s's own manifests have nothing in other namespaces than kube-system.
std::string_view addon_of(const json::Value& object) {
  const std::string_view name_space = kube::namespace_of(object);
  if (!name_space.empty() && name_space != "kube-system") return {};
  if (!has_marker(object, "objectset.rio.cattle.io/owner-gvk=k3s.cattle.io/*")) return {};
  return kube::annotation(object, "objectset.rio.cattle.io/owner-name");
}

const Dependency* first_row(const auto& is_match) {
  const auto rows = dependencies();
  const auto found = std::ranges::find_if(rows, is_match);
  return found == rows.end() ? nullptr : &*found;
}

}  // namespace

const Dependency& dependency(std::string_view id) {
  const Dependency* row = first_row([&](const Dependency& each) { return each.id == id; });
  CHECK(row != nullptr, id);
  return *row;
}

bool matches_any(Patterns patterns, std::string_view text) {
  return any_pattern(patterns, [&](std::string_view each) { return matches_pattern(each, text); });
}

bool matches_path_end(Patterns patterns, std::string_view path) {
  for (; !patterns.empty() && !path.empty(); path = cut(path, '/').second) {
    if (matches_any(patterns, path)) return true;
  }
  return false;
}

const Dependency* recognize(Sign sign, std::string_view text) {
  return first_row([&](const Dependency& row) { return matches_sign(row, sign, text); });
}

bool is_replaced_balancer_class(std::string_view name) {
  return matches_any(dependency("load-balancer-class").fields,
                     std::format("loadBalancerClass={}", name));
}

const Dependency* recognize_object(const json::Value& object) {
  const std::string name = std::format("{}/{}/{}", json::get_string(object, "kind"),
                                       kube::namespace_of(object), kube::name_of(object));
  const std::string defined = defined_kind(object);
  const std::string kind = defined.empty() ? group_kind_of(object) : defined;
  const std::string addon = std::format("{}/{}", addon_of(object), kube::name_of(object));
  const auto names_it = [&](std::string_view pattern) {
    const auto [names, marker] = cut(pattern, '@');
    return matches_pattern(names, name) && (marker.empty() || has_marker(object, marker));
  };
  return first_row([&](const Dependency& row) {
    return any_pattern(row.objects, names_it) || matches_any(row.kinds, kind) ||
           matches_any(row.addons, addon);
  });
}

}  // namespace tripod::migration
