#pragma once
// What is wrong with a configuration and with what it names: a line per problem, each once.

#include <algorithm>
#include <string>
#include <vector>

#include "platform/base/result.h"

namespace tripod::ini {

/// A problem as a form shows it, beside the setting's field.
struct SettingProblem {
  std::string setting;  // "section.key"; empty if several may be at fault
  std::string reason;   // it names no file and no line

  friend bool operator==(const SettingProblem&, const SettingProblem&) = default;
};

class Problems {
 public:
  /// One line, or several.
  void add(std::string_view text) {
    while (!text.empty()) {
      std::string line(text.substr(0, text.find('\n')));
      text.remove_prefix(std::min(text.size(), line.size() + 1));
      if (!std::ranges::contains(lines_, line)) lines_.push_back(std::move(line));
    }
  }
  void add(std::string_view text, SettingProblem problem) {
    add(text);
    if (!std::ranges::contains(settings_, problem)) settings_.push_back(std::move(problem));
  }
  void merge(const Problems& other) {
    add(other.text());
    for (const SettingProblem& problem : other.settings_) add("", problem);
  }
  /// The problems that have words for a form.
  const std::vector<SettingProblem>& settings() const { return settings_; }
  bool any() const { return !lines_.empty(); }
  std::string text() const {
    std::string out;
    for (const std::string& line : lines_) out += (out.empty() ? "" : "\n") + line;
    return out;
  }
  std::unexpected<Error> error() const { return fail(ErrorCode::invalid, text()); }
  Result<> result() const { return any() ? error() : Result<>(); }

 private:
  std::vector<std::string> lines_;
  std::vector<SettingProblem> settings_;
};

}  // namespace tripod::ini
