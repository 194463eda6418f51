#include "firmware/alerts/findings.h"

#include <algorithm>
#include <format>

namespace tripod::alerts {
namespace {

constexpr std::uint64_t mebibyte = 1024 * 1024;
constexpr int shares_of_lifetime = 6;  // a renewal begins with a third left, or a little less
constexpr std::pair<std::string_view, Kind> volume_states[] = {
    {"Degraded", Kind::volume_degraded},
    {"Unavailable", Kind::volume_unavailable},
    {"Lost", Kind::volume_lost},
    {"Damaged", Kind::volume_damaged}};

/// Less is left than a renewal that works would ever leave.
bool ends_soon(const Certificate& certificate, WallTime now) {
  const Duration lifetime = certificate.not_after - certificate.not_before;
  return certificate.not_after - now <
         std::min(certificate_left_min, lifetime / shares_of_lifetime);
}

}  // namespace

std::vector<Finding> find(const Facts& facts, WallTime now) {
  std::vector<Finding> found;
  for (const Neighbour& other : facts.others) {
    if (!other.answers) found.push_back({{Kind::board_gone, other.name}});
  }
  if (!facts.has_leader) found.push_back({{Kind::no_quorum, {}}});
  for (const std::string& board : facts.damaged) found.push_back({{Kind::data_damaged, board}});
  const std::string& self = facts.self.name;
  if (facts.disk_free_bytes && *facts.disk_free_bytes < disk_free_bytes_min) {
    found.push_back({{Kind::disk_nearly_full, self},
                     std::format("{} MiB are free.", *facts.disk_free_bytes / mebibyte),
                     true});
  }
  if (facts.certificate && ends_soon(*facts.certificate, now)) {
    found.push_back({{Kind::certificate_ends, self},
                     std::format("The one for {} ends at {}.", facts.certificate->use,
                                 to_rfc3339(facts.certificate->not_after)),
                     true});
  }
  if (!facts.hardware_problem.empty())
    found.push_back({{Kind::hardware_problem, self}, facts.hardware_problem, true});
  for (const VolumeFacts& volume : facts.volumes) {
    if (const Subject subject{Kind::volume_warning, self, volume.claim};
        !volume.warnings.empty() && !std::ranges::contains(found, subject, &Finding::subject))
      found.push_back({subject, volume.warnings, true});
    for (const auto& [state, kind] : volume_states) {
      if (volume.state != state) continue;
      const Subject subject{kind, {}, volume.claim};
      // A retained volume and its successor have the same claim.
      if (!std::ranges::contains(found, subject, &Finding::subject))
        found.push_back({subject, volume.message});
    }
  }
  return found;
}

}  // namespace tripod::alerts
