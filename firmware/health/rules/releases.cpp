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

/// That of the oldest board; an empty one if all can install the offered release directly.
protocol::ReleaseFolder required_release_of(const BoardList& behind) {
  const auto minor_of = [](const protocol::ReleaseFolder& release) {
    const std::vector<std::string_view> parts = split(release.version, '.');
    constexpr int none = std::numeric_limits<int>::max();
    return parts.size() < 2 ? none : to_number<int>(parts[1]).value_or(none);
  };
  protocol::ReleaseFolder first;
  for (const BoardFacts* board : behind) {
    const protocol::ReleaseFolder& required = board->status.release.required;
    if (!board->is_worker() && minor_of(required) < minor_of(first)) first = required;
  }
  return first;
}

/// `channel`: empty unless it has a newer release.
std::vector<Remedy> update_remedies(const BoardList& boards, const std::string& channel,
                                    const protocol::ReleaseFolder& required) {
  const bool is_direct = required.version.empty();
  const std::string& folder = is_direct ? channel : required.url;
  const std::string wanted = is_direct ? "a current release" : "a release " + required.version;
  std::vector<Remedy> remedies;
  if (std::ranges::any_of(boards, &BoardFacts::is_card))
    remedies.push_back(folder.empty()
                           ? remedy::update().after(std::format("get or build {}, then", wanted))
                           : remedy::update_from(channel));
  if (!std::ranges::all_of(boards, &BoardFacts::is_card)) {
    remedies.push_back(
        remedy::advice(std::format("install the package of {} on one Debian machine at a time",
                                   folder.empty() ? wanted : folder)));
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

std::vector<Remedy> channel_remedies(const protocol::ReleaseReport& report) {
  const Remedy set_key =
      remedy::choose_setting("update.key-file", "@FILE", "upload the publisher's key");
  const Remedy set_channel =
      remedy::choose_setting("update.channel", "URL", "choose another channel");
  if (report.offered.key.empty())
    return {Remedy(set_key).after("get the public key of the releases from the publisher, then")};
  if (report.failure_kind == protocol::ReleaseReport::wrong_signature) {
    return {Remedy(set_key).after(
                "if the publisher has a new key, get it from a source that you trust, then"),
            Remedy(set_channel).after("if the key has not changed")};
  }
  if (report.failure_kind == protocol::ReleaseReport::stale_index)
    return {Remedy(set_channel).after("ask the publisher to renew the index, or")};
  return {Remedy(set_channel).after("check that the boards can reach and trust its server, or")};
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
  protocol::ReleaseFolder required;
  const protocol::ReleaseReport* report = best_channel_report(facts);
  if (report != nullptr && !report->failure.empty()) {
    found.push_back(with_cause({CheckId::channel_unusable,
                                {},
                                "newer releases would go unnoticed",
                                channel_remedies(*report)},
                               report->failure));
  }
  if (report != nullptr && report->offered.sequence != 0 && !behind.empty()) {
    channel = report->offered.channel;
    required = required_release_of(behind);
    std::string message =
        std::format("tripod {} (build {}) is available for {}", report->offered.version,
                    report->offered.build, joined_names(behind));
    if (!required.version.empty()) {
      message += std::format("; updates go one minor version at a time, so {} comes first{}",
                             required.version,
                             required.url.empty() ? ", which the channel does not have" : "");
    }
    found.push_back(
        {CheckId::update_available, {}, message, update_remedies(behind, channel, required)});
  }
  if (old.empty()) return;
  found.push_back(
      {CheckId::build_old,
       {},
       std::format(
           "the build on {} is more than six months old, and lacks the security fixes since {:.10}",
           joined_names(old), to_rfc3339(oldest)),
       update_remedies(old, channel, required)});
}

}  // namespace tripod::health
