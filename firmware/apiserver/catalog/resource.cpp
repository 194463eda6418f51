#include "firmware/apiserver/catalog/resource.h"

#include <algorithm>

#include "platform/base/concat.h"

namespace tripod::apiserver {

const json::Value* value_at(const json::Value& object, std::string_view dotted_path) {
  const json::Value* at = &object;
  while (at && !dotted_path.empty()) {
    const std::size_t end = std::min(dotted_path.find('.'), dotted_path.size());
    at = json::find(*at, dotted_path.substr(0, end));
    dotted_path.remove_prefix(std::min(end + 1, dotted_path.size()));
  }
  return at;
}

Bytes Resource::key(std::string_view name_space, std::string_view name) const {
  return namespaced ? concat({storage_prefix, name_space, "/", name})
                    : concat({storage_prefix, name});
}

}  // namespace tripod::apiserver
