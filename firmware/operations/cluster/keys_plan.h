#pragma once
// The plans of `certs renew`, `certs rotate`, `certs local-ca` and `console disable`. Pure.

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/changes/changes.h"
#include "firmware/protocol/requests/keys.h"

namespace tripod::operations {

/// The boards of `expired` restart together, and then those of `rolling` one after another.
Result<Plan> plan_renewal(const Cluster& cluster, std::vector<Change> expired,
                          const std::vector<Change>& rolling, Overrides overrides);
/// `changes` has one for each board.
Result<Plan> plan_rotation(const Cluster& cluster, const std::vector<Change>& changes,
                           const protocol::RotateCertificates& request);

struct LocalCaFacts {
  bool is_on_boards = false;
  bool is_newer_at_home = false;  // or only there
};
/// Browsers notice nothing unless it has a loss.
Result<Plan> plan_local_ca(const Cluster& cluster, LocalCaFacts facts,
                           const protocol::ManageLocalCa& request);

/// `has_only_update_key`: a console has a key for updates that the owner's folder lacks.
Result<Plan> plan_console_disable(const std::vector<Board>& boards, bool has_only_update_key,
                                  Overrides overrides);

}  // namespace tripod::operations
