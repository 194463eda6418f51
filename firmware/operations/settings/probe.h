#pragma once
// `config set --test`: a board tries the new settings before any board has them.
//
// POST /v1/probe takes {probe, profile}, and runs `tripod probe-job`. The profile has only the
// files that change. The job's last line is its outcome as JSON.

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/changes/changes.h"
#include "firmware/protocol/requests/programs.h"

namespace tripod::operations {

enum class Probe : std::uint8_t { unknown, backup, alert, heartbeat };
constexpr std::array<std::string_view, 4> names_of(Probe) {
  return {"unknown", "backup", "alert", "heartbeat"};
}

/// The probes of what these assignments concern, and what is switched on in `next`. Pure.
std::vector<Probe> probes_for(const TextList& assignments, const node::Config& next);
/// Runs those, and returns them: the target on each member, the others on one. Fails at the first
/// that fails, and if there is none. The boards have accepted the changes.
Task<Result<std::vector<Probe>>> run_probes(Context* context, const Cluster* cluster,
                                            const std::vector<Change>* changes,
                                            TextList assignments);
/// A line for each.
std::string describe_passed(const std::vector<Probe>& probes);

Command probe_job(Context* context, protocol::RunProbeJob request);

}  // namespace tripod::operations
