#pragma once
// Whether the cluster would survive the failure of any one more board: its quorum, its API at the
// address that clients know, and the data of its claims. Applications are not judged. Pure.

#include "firmware/health/facts.h"
#include "firmware/protocol/volume_report.h"

namespace tripod::health {

struct Survival {
  /// `warning`: it would not, or that is not known. `error`: something is unavailable already.
  enum class Level : std::uint8_t { good, warning, error };

  Level level = Level::error;
  std::string sentence = {};  // names only the gravest reason

  static void fields(auto& self, auto visit) {
    visit("level", self.level);
    visit("sentence", self.sentence);
  }
};
constexpr std::array<std::string_view, 3> names_of(Survival::Level) {
  return {"good", "warning", "error"};
}

Survival assess_survival(const ClusterFacts& facts);

/// Whether the other boards have a quorum, serve the API and take changes.
bool has_control_plane_without(const ClusterFacts& facts, std::string_view board);
/// The working boards that can serve the volume's current data.
std::vector<std::string> usable_copies(const ClusterFacts& facts, const protocol::Volume& volume);

}  // namespace tripod::health
