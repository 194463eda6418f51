#pragma once
// The only source of problems. Pure.

#include "firmware/health/facts.h"
#include "firmware/health/problem.h"

namespace tripod::health {

/// Each problem has at least one remedy.
Problems diagnose(const ClusterFacts& facts, WallTime now);

/// Whether diagnose() would find that problem in these facts if it existed. A full disk is not
/// resolved because its board is off.
bool is_observable(const ClusterFacts& facts, const Check& check, const Subject& subject);

// Two parts of diagnose(), for the commands that choose a target or make a backup.
Problems diagnose_backup_scope(const protocol::ClaimListing& listing, protocol::BackupScope scope);
std::optional<Problem> diagnose_claim_backup(const protocol::ClaimBackup& saved);

/// Whether it keeps the new CAs of a rotation that began in the console.
bool has_next_authority(const BoardFacts& board);

/// The value that [apiserver] etcd-servers of this board should have, if it lacks a member or has
/// an endpoint that is none. Empty otherwise, and if the members are no boards.
std::string updated_etcd_servers(const ClusterFacts& facts, const BoardFacts& board);

/// A phrase without the cause: "its pod keeps crashing".
std::string describe_trouble(const protocol::TroubledApp& app);

}  // namespace tripod::health
