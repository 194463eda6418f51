#include "firmware/apiserver/admission/plugins/traefik_rule.h"

#include <algorithm>

#include "platform/base/text.h"

namespace tripod::apiserver::admission {
namespace {

/// Recursive descent. Each step returns whether its expression is limited to the hosts it names.
class TraefikRuleParser {
 public:
  explicit TraefikRuleParser(std::string_view text) : rest_(trim(text)) {}

  TraefikRule parse() && {
    const bool is_limited = alternatives(0);
    const bool is_read = is_valid_ && rest_.empty();
    return {.hosts = std::move(hosts_),
            .is_limited_to_hosts = is_read && is_limited,
            .is_plain_path = is_read && operands_ == 1 && has_path_};
  }

 private:
  static constexpr int nesting_max = 32;

  bool take(std::string_view token) {
    if (!is_valid_ || !rest_.starts_with(token)) return false;
    rest_ = trim(rest_.substr(token.size()));
    return true;
  }

  bool alternatives(int depth) {
    bool is_limited = conjunction(depth);
    while (take("||")) is_limited &= conjunction(depth);
    return is_limited;
  }

  bool conjunction(int depth) {
    bool is_limited = operand(depth);
    while (take("&&")) is_limited |= operand(depth);
    return is_limited;
  }

  bool operand(int depth) {
    ++operands_;
    is_valid_ &= depth < nesting_max;
    if (take("!")) {
      const std::size_t count = hosts_.size();
      operand(depth + 1);
      hosts_.resize(count);
      return false;
    }
    const bool is_limited = take("(") ? alternatives(depth + 1) : matcher();
    is_valid_ = take(")");
    return is_limited;
  }

  /// Up to its closing parenthesis.
  bool matcher() {
    const std::string_view word = trim(rest_.substr(0, rest_.find('(')));
    const std::string name = lower(word);
    is_valid_ = std::ranges::all_of(name, [](char c) { return c >= 'a' && c <= 'z'; }) &&
                take(word) && take("(");
    const bool is_of_hosts = name == "host" || name == "hostheader" || name == "hostsni";
    bool is_limited = is_of_hosts;
    do {
      std::string_view value = literal();
      // Braces are patterns in the syntax of Traefik 2.
      has_path_ = (name == "path" || name == "pathprefix") && !value.contains('{');
      if (value.ends_with('.')) value.remove_suffix(1);
      is_limited &= value != "*" && value.find_first_of("\\\r") == std::string_view::npos;
      if (is_of_hosts) hosts_.push_back(lower(value));
    } while (take(","));
    return is_limited;
  }

  /// A string of Go, with its escapes as they are written.
  std::string_view literal() {
    is_valid_ &= rest_.starts_with('`') || rest_.starts_with('"');
    if (!is_valid_) return {};
    std::size_t end = 1;
    while (end < rest_.size() && rest_[end] != rest_[0])
      end += rest_[0] == '"' && rest_[end] == '\\' ? 2U : 1U;
    const std::string_view value = rest_.substr(1, end - 1);
    is_valid_ = end < rest_.size() && take(rest_.substr(0, end + 1));
    return value;
  }

  std::string_view rest_;
  bool is_valid_ = true;
  bool has_path_ = false;
  std::size_t operands_ = 0;
  std::vector<std::string> hosts_;
};

}  // namespace

TraefikRule parse_traefik_rule(std::string_view text) {
  return TraefikRuleParser(text).parse();
}

}  // namespace tripod::apiserver::admission
