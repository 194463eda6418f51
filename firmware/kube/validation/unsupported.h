#pragma once
// The fields of an object that tripod accepts but does not honour, by the marks in
// ../schema/support. Pure.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/kube/names.h"
#include "platform/json/json.h"

namespace tripod::kube {

/// A field that is unsupported, or that leads to one.
struct SupportRow {
  std::string_view type;     // "core.v1.PodSpec"
  std::string_view field;    // empty if it is inlined
  std::string_view value;    // of an enum, if only that value is unsupported
  std::string_view inner;    // the field's type, if it leads on
  std::string_view warning;  // empty if it leads on
  bool is_map = false;
};
/// Sorted by type. The build generates them with tools/lib/api_support.py.
std::span<const SupportRow> support_rows();

/// A warning for each such field that is set, which begins with its path.
std::vector<std::string> unsupported_fields(const GroupVersionKind& kind,
                                            const json::Value& object);

}  // namespace tripod::kube
