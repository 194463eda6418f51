#include "firmware/alerts/book.h"

#include <algorithm>

namespace tripod::alerts {
namespace {

/// A reboot and the resync after it must fit.
constexpr int degraded_delay_factor = 5;

bool is_there(const Facts& facts, const std::string& board) {
  return board == facts.self.name || std::ranges::contains(facts.others, board, &Neighbour::name);
}

}  // namespace

bool Book::lasts(const Subject& subject, MonotonicTime now) const {
  const auto found = since_.find(subject);
  if (found == since_.end()) return false;
  const int factor = subject.kind == Kind::volume_degraded ? degraded_delay_factor : 1;
  return subject.kind == Kind::data_damaged || now - found->second.now >= factor * patience_;
}

bool Book::speaks(const Facts& facts, MonotonicTime now) const {
  if (facts.has_leader) return facts.leads;
  return lasts({Kind::no_quorum, {}}, now) &&
         std::ranges::none_of(facts.others, [&](const Neighbour& other) {
           return other.answers && other.id < facts.self.id;
         });
}

std::vector<Alert> Book::look(const Facts& facts, std::span<const Alert> told, Moment at) {
  const std::vector<Finding> findings = find(facts, at.wall);
  std::erase_if(since_, [&](const auto& each) {
    return !std::ranges::contains(findings, each.first, &Finding::subject);
  });
  for (const Finding& finding : findings) since_.try_emplace(finding.subject, at);

  const bool speaker = speaks(facts, at.now);
  std::vector<Alert> news;
  for (const Finding& finding : findings) {
    const bool mine = finding.own || speaker;
    if (mine && lasts(finding.subject, at.now) &&
        !std::ranges::contains(told, finding.subject, &Alert::subject)) {
      news.push_back({finding, since_.at(finding.subject).wall});
    }
  }
  for (const Alert& alert : told) {
    const Subject& subject = alert.subject();
    if (!subject.claim.empty() && !facts.knows_volumes) continue;
    // What a board knew alone ends with it, too.
    const bool of_somebody = alert.finding.own && is_there(facts, subject.board);
    const bool mine = of_somebody ? subject.board == facts.self.name : speaker;
    if (mine && !since_.contains(subject)) news.push_back({alert.finding, alert.began, at.wall});
  }
  return news;
}

}  // namespace tripod::alerts
