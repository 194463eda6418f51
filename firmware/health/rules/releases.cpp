// The age of the boards' builds, and what the update channel offers.

#include "firmware/health/rules/rules.h"
#include "platform/base/text.h"

namespace tripod::health {
namespace {

constexpr std::chrono::months build_age_max{6};

using BoardList = std::vector<const BoardFacts*>;

std::string joined_names(const BoardList& boards) {
  std::vector<std::string_view> names;
  std::ranges::transform(boards, std::back_inserter(names), &BoardFacts::name);
  return join(names, ", ");
}

/// `channel`: empty unless it has a newer release.
std::vector<Remedy> update_remedies(const BoardList& boards, const std::string& channel) {
  std::vector<Remedy> remedies;
  if (std::ranges::any_of(boards, &BoardFacts::is_card))
    remedies.push_back(channel.empty()
                           ? remedy::update().after("get or build a current release, then")
                           : remedy::update_from(channel));
  if (!std::ranges::all_of(boards, &BoardFacts::is_card)) {
    remedies.push_back(
        remedy::advice(std::format("install the package of {} on one Debian machine at a time",
                                   channel.empty() ? "a current release" : channel)));
  }
  return remedies;
}

/// One board that reaches the channel is enough. A worker's word does not count.
const protocol::ReleaseReport* best_channel_report(const ClusterFacts& facts) {
  const auto rank = [](const protocol::ReleaseReport& report) {
    return std::pair(report.offered.sequence, report.failure.empty());
  };
  const protocol::ReleaseReport* best = nullptr;
  for (const BoardFacts& board : facts.boards) {
    const protocol::ReleaseReport& report = board.status.release;
    if (board.is_worker() || board.is_removed || report.checked.empty()) continue;
    if (best == nullptr || rank(report) > rank(*best)) best = &report;
  }
  return best;
}

Remedy channel_remedy(const protocol::ChannelRecord& record) {
  if (record.key.empty())
    return remedy::choose_setting("update.key-file", "@FILE", "upload the publisher's key")
        .after("get the public key of the releases from the publisher, then");
  return remedy::choose_setting("update.channel", "URL", "choose another channel")
      .after("check that the boards can reach and trust its server, or");
}

}  // namespace

void check_releases(const ClusterFacts& facts, WallTime now, Problems& found) {
  BoardList old;
  BoardList behind;
  WallTime oldest = now;
  for (const BoardFacts& board : facts.boards) {
    if (board.is_removed) continue;
    const WallTime built = parse_rfc3339(board.status.release.built).value_or(now);
    oldest = std::min(oldest, built);
    if (built < now - build_age_max) old.push_back(&board);
    if (board.status.release.is_newer_offered) behind.push_back(&board);
  }
  std::string channel;
  const protocol::ReleaseReport* report = best_channel_report(facts);
  if (report != nullptr && !report->failure.empty()) {
    found.push_back(with_cause({CheckId::channel_unusable,
                                {},
                                "newer releases would go unnoticed",
                                {channel_remedy(report->offered)}},
                               report->failure));
  }
  if (report != nullptr && report->offered.sequence != 0 && !behind.empty()) {
    channel = report->offered.channel;
    found.push_back(
        {CheckId::update_available,
         {},
         std::format("tripod {} (build {}) is available for {}", report->offered.version,
                     report->offered.build, joined_names(behind)),
         update_remedies(behind, channel)});
  }
  if (old.empty()) return;
  found.push_back(
      {CheckId::build_old,
       {},
       std::format(
           "the build on {} is more than six months old, and lacks the security fixes since {:.10}",
           joined_names(old), to_rfc3339(oldest)),
       update_remedies(old, channel)});
}

}  // namespace tripod::health
