#include "firmware/kube/match/labels.h"

#include <algorithm>
#include <vector>

namespace tripod::kube {
namespace {

template <typename Pairs>
std::string pack_sorted(Pairs labels) {
  std::ranges::sort(labels);
  std::size_t bytes = 0;
  for (const auto& [key, value] : labels) bytes += key.size() + value.size() + 2;
  std::string text;
  text.reserve(bytes);
  for (const auto& [key, value] : labels) {
    text += key;
    text += '\x01';
    text += value;
    text += '\0';
  }
  return text;
}

}  // namespace

Labels::Labels(const json::Object* labels) {
  if (!labels) return;
  std::vector<std::pair<std::string_view, std::string_view>> pairs;
  pairs.reserve(labels->size());
  for (const auto& [key, value] : *labels) pairs.emplace_back(key, json::as_string(value));
  text_ = pack_sorted(std::move(pairs));
}

Labels::Labels(std::vector<std::pair<std::string, std::string>> labels)
    : text_(pack_sorted(std::move(labels))) {}

std::size_t Labels::count() const {
  return static_cast<std::size_t>(std::ranges::count(text_, '\0'));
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
