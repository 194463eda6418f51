#include "firmware/kube/match/labels.h"

#include <algorithm>
#include <vector>

#include "platform/base/shrink.h"

namespace tripod::kube {

Labels::Labels(const json::Object* labels) {
  if (!labels) return;
  std::vector<std::pair<std::string_view, std::string_view>> sorted;
  sorted.reserve(labels->size());
  for (const auto& [key, value] : *labels) sorted.emplace_back(key, json::as_string(value));
  std::ranges::sort(sorted);
  for (const auto& [key, value] : sorted) {
    text_ += key;
    text_ += '\x01';
    text_ += value;
    text_ += '\0';
  }
  shrink(text_);
}

std::optional<std::string_view> Labels::get(std::string_view key) const {
  // A binary search: the entries are sorted by key.
  for (std::string_view rest = text_; !rest.empty();) {
    const std::size_t end = rest.find('\0', rest.size() / 2);
    const std::size_t start = rest.substr(0, end).rfind('\0') + 1;  // 0 for the first entry
    const std::string_view entry = rest.substr(start, end - start);
    const std::size_t separator = entry.find('\x01');
    const int order = key.compare(entry.substr(0, separator));
    if (order == 0) return entry.substr(separator + 1);
    rest = order < 0 ? rest.substr(0, start) : rest.substr(end + 1);
  }
  return std::nullopt;
}

}  // namespace tripod::kube
