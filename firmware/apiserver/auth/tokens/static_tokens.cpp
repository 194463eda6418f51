#include "firmware/apiserver/auth/tokens/static_tokens.h"

#include <algorithm>
#include <format>

#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::apiserver::tokens {

namespace {

/// The fields of one line; quotes keep commas together.
std::vector<std::string> fields_of(std::string_view line) {
  std::vector<std::string> fields(1);
  bool quoted = false;
  for (char c : line) {
    if (c == '"') {
      quoted = !quoted;
    } else if (c == ',' && !quoted) {
      fields.emplace_back();
    } else {
      fields.back() += c;
    }
  }
  for (std::string& field : fields) field = trim(field);
  return fields;
}

}  // namespace

Result<StaticTokens> StaticTokens::parse(std::string_view text) {
  StaticTokens tokens;
  for (int number = 1; !text.empty(); ++number) {
    const std::size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    // A spreadsheet saves an empty row as commas.
    if (line.find_first_not_of(',') == std::string_view::npos) continue;
    std::vector<std::string> fields = fields_of(line);
    if (fields.size() < 3 || fields[0].empty() || fields[1].empty()) {
      return fail(ErrorCode::invalid,
                  std::format("line {}: expected TOKEN,USER,UID or TOKEN,USER,UID,\"GROUP,GROUP\"",
                              number));
    }
    Caller caller{.user = fields[1], .uid = fields[2], .authenticated = true};
    if (fields.size() > 3) {
      for (std::string& group : fields_of(fields[3])) {
        if (!group.empty()) caller.groups.push_back(std::move(group));
      }
    }
    caller.join_everybody();
    tokens.callers_.insert_or_assign(sha256(fields[0]), std::move(caller));
  }
  return tokens;
}

const Caller* StaticTokens::find(std::string_view token) const {
  if (callers_.empty()) return nullptr;
  const auto found = callers_.find(sha256(token));
  return found == callers_.end() ? nullptr : &found->second;
}

}  // namespace tripod::apiserver::tokens
