#include "firmware/balancer/address/record.h"

#include <format>

#include "platform/base/check.h"
#include "platform/base/text.h"

namespace tripod::balancer {
namespace {

constexpr std::uint64_t extension_flag = 0x80;  // in the top byte

std::string line_of(std::string_view name, const Candidate& who) {
  if (who.nobody()) return {};
  return std::format("{} {} {} {:x}\n", name, who.board, who.server, who.tenure);
}

}  // namespace

std::string to_text(const Record& record) {
  Candidate holder = record.holder;
  if (const auto seconds = static_cast<std::uint64_t>(record.extension.count()); seconds > 0) {
    CHECK(seconds < extension_flag && holder.tenure < Candidate::tenure_limit);
    holder.tenure += (extension_flag | seconds) * Candidate::tenure_limit;
  }
  std::string text = line_of("holder", holder);
  if (record.leaving) text += "leaving\n";
  text += line_of("claimant", record.claimant);
  if (record.preferred) text += "preferred\n";
  return text;
}

Record to_record(std::string_view text) {
  const Record unreadable{.holder = {.board = "?", .server = {}}};
  Record record;
  for (const std::string_view line : split(trim(text), '\n')) {
    const auto words = split(line, ' ');
    const std::string_view name = words.front();
    if (name == "leaving") {
      record.leaving = true;
    } else if (name == "preferred") {
      record.preferred = true;
    } else if (words.size() == 4 && (name == "holder" || name == "claimant")) {
      const auto tenure = to_number<std::uint64_t>(words[3], 16);
      if (!tenure) return unreadable;
      (name == "holder" ? record.holder : record.claimant) = {std::string(words[1]),
                                                              std::string(words[2]), *tenure};
    } else if (!line.empty()) {
      return unreadable;
    }
  }
  if (const auto top = record.holder.tenure / Candidate::tenure_limit; top > extension_flag) {
    record.extension = std::min(std::chrono::seconds(top - extension_flag), Record::extension_max);
    record.holder.tenure %= Candidate::tenure_limit;
  }
  return record;
}

}  // namespace tripod::balancer
