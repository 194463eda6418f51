#include "firmware/apps/outage/capacity.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace tripod::apps {
namespace {

constexpr double rounding_margin = 1 - 1e-9;

/// For each resource, the least that rivals must put on a node to keep the pod off it. Infinite
/// where all of them together have less.
using Thresholds = std::vector<double>;

/// A node that is filled has rivals whose shares of one threshold add up to 1 or more. So, with any
/// weights for the nodes, all are filled only if the rivals' best weighted shares reach their sum.
bool shares_suffice(const std::vector<Thresholds>& thresholds, const std::vector<double>& weights,
                    const std::vector<RivalDemand>& rivals) {
  double sum = 0;
  for (const RivalDemand& rival : rivals) {
    double best = 0;
    for (const std::size_t node : rival.nodes) {
      for (std::size_t i = 0; i < rival.amounts.size(); ++i) {
        const double share = static_cast<double>(rival.amounts[i]) / thresholds[node][i];
        best = std::max(best, weights[node] * std::min(share, 1.0));
      }
    }
    sum += best;
  }
  return sum >= rounding_margin * std::accumulate(weights.begin(), weights.end(), 0.0);
}

}  // namespace

bool may_fill_all(const std::vector<Demand>& slack, const std::vector<RivalDemand>& rivals) {
  std::vector<Thresholds> thresholds(slack.size());
  std::vector<double> sizes(slack.size(), HUGE_VAL);  // as a part of all that may come
  for (std::size_t node = 0; node < slack.size(); ++node) {
    for (std::size_t i = 0; i < slack[node].size(); ++i) {
      double total = 0;
      std::int64_t step = 0;  // every sum of their amounts is a multiple of it
      for (const RivalDemand& rival : rivals) {
        if (!std::ranges::contains(rival.nodes, node)) continue;
        total += static_cast<double>(rival.amounts[i]);
        step = std::gcd(step, rival.amounts[i]);
      }
      const std::int64_t left = slack[node][i];
      const double threshold =
          step == 0 ? HUGE_VAL
                    : static_cast<double>(left - left % step) + static_cast<double>(step);
      const bool is_reached = total >= rounding_margin * threshold;
      thresholds[node].push_back(is_reached ? threshold : HUGE_VAL);
      if (is_reached) sizes[node] = std::min(sizes[node], threshold / total);
    }
    if (std::isinf(sizes[node])) return false;
  }
  return shares_suffice(thresholds, sizes, rivals) &&
         shares_suffice(thresholds, std::vector(slack.size(), 1.0), rivals);
}

}  // namespace tripod::apps
