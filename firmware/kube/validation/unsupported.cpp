#include "firmware/kube/validation/unsupported.h"

#include <algorithm>
#include <format>

#include "firmware/kube/field_error.h"

namespace tripod::kube {
namespace {

constexpr std::size_t unsupported_warnings_max = 32;

bool is_zero_value(const json::Value& value) {
  return value.is_null() || value == json::Value(false) || value == json::Value("") ||
         json::equal_semantic(&value, nullptr);
}

void find_unsupported(std::string_view type, const json::Value& value, const FieldPath& path,
                      std::vector<std::string>& warnings) {
  if (const json::Array* list = value.if_array()) {
    for (std::size_t i = 0; i < list->size(); ++i)
      find_unsupported(type, (*list)[i], path.index(i), warnings);
    return;
  }
  for (const SupportRow& row :
       std::ranges::equal_range(support_rows(), type, {}, &SupportRow::type)) {
    const json::Value* child = row.field.empty() ? &value : json::find(value, row.field);
    if (child == nullptr || warnings.size() == unsupported_warnings_max) continue;
    const FieldPath here = row.field.empty() ? path : path.child(row.field);
    if (!row.warning.empty()) {
      const auto is_it = [&](const json::Value& each) {
        return json::as_string(each) == row.value;
      };
      const bool is_set = row.value.empty()   ? !is_zero_value(*child)
                          : child->is_array() ? std::ranges::any_of(child->get_array(), is_it)
                                              : is_it(*child);
      if (is_set) warnings.push_back(std::format("{}: {}", here.text(), row.warning));
    } else if (row.is_map && child->is_object()) {
      for (const auto& [key, each] : child->get_object())
        find_unsupported(row.inner, each, here.key(key), warnings);
    } else {
      find_unsupported(row.inner, *child, here, warnings);
    }
  }
}

}  // namespace

std::vector<std::string> unsupported_fields(const GroupVersionKind& kind,
                                            const json::Value& object) {
  std::string_view table = kind.group.empty() ? "core" : kind.group;
  if (table.ends_with(".k8s.io")) table = table.substr(0, table.find('.'));
  std::vector<std::string> warnings;
  find_unsupported(std::format("{}.{}.{}", table, kind.version, kind.kind), object, FieldPath(),
                   warnings);
  return warnings;
}

}  // namespace tripod::kube
