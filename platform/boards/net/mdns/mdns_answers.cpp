#include "platform/boards/net/mdns/mdns_answers.h"

#include <algorithm>

namespace tripod::boards {

std::optional<Bytes> MdnsAnswers::announcement(MonotonicTime now) {
  if (addresses_.empty()) return std::nullopt;
  told_at_ = now;
  return records();
}

Bytes MdnsAnswers::records() const {
  return encode_mdns({.name = name_,
                      .addresses = addresses_,
                      .legacy_id = {},
                      .owner = owner_,
                      .denies_other_types = denies_other_types_});
}

std::optional<MdnsAnswers::Answer> MdnsAnswers::answer(const MdnsMessage& question, bool plain,
                                                       MonotonicTime now) {
  const auto asked = std::ranges::find(question.questions, name_, &MdnsMessage::Question::name);
  if (asked == question.questions.end() || addresses_.empty()) return std::nullopt;
  if (plain) {
    return Answer{.message = encode_mdns({.name = name_,
                                          .addresses = addresses_,
                                          .legacy_id = question.id,
                                          .legacy_type = asked->type,
                                          .denies_other_types = denies_other_types_}),
                  .to_everyone = false};
  }
  const auto is_known = [&](const Ip& ip) {
    return std::ranges::any_of(question.records, [&](const MdnsMessage::Record& known) {
      return known.name == name_ && known.ip == ip;
    });
  };
  // Section 7.1. The peers of a name with an owner would take silence for a failure.
  if (!owner_ && question.proposed.empty() && std::ranges::all_of(addresses_, is_known))
    return std::nullopt;
  // Section 5.4. The peers of a name with an owner need to hear an answer to each query.
  const Duration cached_for = owner_ ? pause : std::chrono::seconds(30);
  if (asked->wants_unicast && question.proposed.empty() && told_at_ && now - *told_at_ < cached_for)
    return Answer{.message = records(), .to_everyone = false};
  const Duration least = question.proposed.empty() ? pause : pause / 4;  // a probe cannot wait
  if (told_at_ && now - *told_at_ < least) return std::nullopt;  // who asks has just heard it
  return Answer{.message = *announcement(now), .to_everyone = true};
}

std::vector<Ip> MdnsAnswers::conflicts(const MdnsMessage& answer) const {
  std::vector<Ip> others;
  for (const MdnsMessage::Record& record :
       answer.response || answer.proposed.empty() ? answer.records : answer.proposed) {
    if (record.name == name_ && !std::ranges::contains(addresses_, record.ip))
      others.push_back(record.ip);
  }
  return others;
}

}  // namespace tripod::boards
