#pragma once
// The parameters of an operation, by the names that the command's flags have. Pure.

#include <map>
#include <string>
#include <vector>

namespace tripod::operations {

class Flags {
 public:
  Flags() = default;
  Flags(std::initializer_list<std::pair<const std::string, std::string>> values)
      : values_(values) {}

  bool has(std::string_view name) const { return values_.contains(name); }
  std::string get(std::string_view name, std::string_view fallback = "") const {
    const auto found = values_.find(name);
    return found == values_.end() ? std::string(fallback) : found->second;
  }
  /// Whether that switch is on.
  bool on(std::string_view name) const { return get(name) == "true"; }
  /// The arguments that are no flags.
  const std::vector<std::string>& plain() const { return plain_; }

  void set(std::string_view name, std::string value) {
    values_[std::string(name)] = std::move(value);
  }
  void add_plain(std::string argument) { plain_.push_back(std::move(argument)); }

 private:
  std::map<std::string, std::string, std::less<>> values_;
  std::vector<std::string> plain_;
};

}  // namespace tripod::operations
