#pragma once
// The labels of one object in one string, for those who keep many objects.

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kube {

class Labels {
 public:
  Labels() = default;
  /// metadata.labels, or null.
  explicit Labels(const json::Object* labels);
  /// In any order.
  explicit Labels(std::vector<std::pair<std::string, std::string>> labels);

  std::optional<std::string_view> get(std::string_view key) const;
  /// Calls `visit(key, value)` in the order of the keys.
  template <typename Visit>
  void each(const Visit& visit) const {
    for (std::string_view rest = text_; !rest.empty();) {
      const std::string_view entry = rest.substr(0, rest.find('\0'));
      const std::size_t separator = entry.find('\x01');
      visit(entry.substr(0, separator), entry.substr(separator + 1));
      rest.remove_prefix(entry.size() + 1);
    }
  }
  /// Linear in bytes().
  std::size_t count() const;
  std::size_t bytes() const { return text_.size(); }

  friend bool operator==(const Labels&, const Labels&) = default;

 private:
  std::string text_;  // key, 1, value, 0, and so on
};

}  // namespace tripod::kube
