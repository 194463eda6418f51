#pragma once
// The parts of diagnose(), by topic. Each appends what it finds. Pure.

#include <format>

#include "firmware/health/facts.h"
#include "firmware/health/problem.h"
#include "firmware/health/remedies.h"
#include "firmware/health/thresholds.h"

namespace tripod::health {

void check_cluster(const ClusterFacts& facts, Problems& found);
void check_external_etcd(const ClusterFacts& facts, Problems& found);
void check_server(const ClusterFacts& facts, const BoardFacts& board, WallTime now,
                  Problems& found);
void check_machine(const ClusterFacts& facts, const BoardFacts& board, WallTime now,
                   Problems& found);
void check_faults(const BoardFacts& board, Problems& found);
void check_volumes(const ClusterFacts& facts, Problems& found);
void check_certificates(const ClusterFacts& facts, WallTime now, Problems& found);
void check_backups(const ClusterFacts& facts, WallTime now, Problems& found);
void check_claims(const ClusterFacts& facts, WallTime now, Problems& found);
/// After the boards' checks: it adds the impact to the problems of dead boards.
void check_apps(const ClusterFacts& facts, Problems& found);
void check_releases(const ClusterFacts& facts, WallTime now, Problems& found);
void check_settings(const ClusterFacts& facts, Problems& found);

/// Whether a board trusts both old and new CAs.
bool is_rotation_open(const ClusterFacts& facts);

constexpr Severity error_if(bool is_error) {
  return is_error ? Severity::error : Severity::warning;
}

inline Problem with_cause(Problem problem, std::string cause) {
  problem.cause = std::move(cause);
  return problem;
}

/// Such a board has a problem of its own, which explains the state of its Node. It may be null.
inline bool is_server_down(const BoardFacts* board) {
  return board != nullptr && (board->answers() ? !board->is_ready() : board->is_down());
}

}  // namespace tripod::health
