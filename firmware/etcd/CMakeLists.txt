add_subdirectory(api)
add_subdirectory(auth)
add_subdirectory(backup)
add_subdirectory(mvcc)
add_subdirectory(peer)
add_subdirectory(raft)
add_subdirectory(remote)
add_subdirectory(rpc)
tripod_library(etcd
  SELDOM join member_start server/authentication server/history/epoch server/history/report
         server/membership server/origin/ server/passwords server/repair/ server/snapshots/
         server/upkeep/
  SOURCES join.cpp local_client.cpp member.cpp member_parts.cpp member_start.cpp
          server/authentication.cpp server/leases.cpp server/membership.cpp server/passwords.cpp
          server/consensus/consensus.cpp server/consensus/deferred_batch.cpp
          server/consensus/gathering.cpp server/consensus/member_changes.cpp
          server/consensus/observers.cpp server/consensus/proposals.cpp server/consensus/reads.cpp
          server/consensus/replica.cpp server/history/epoch.cpp server/history/history_guard.cpp
          server/history/report.cpp server/origin/bootstrap.cpp server/origin/force_new_cluster.cpp
          server/origin/origin.cpp server/origin/repair_marks.cpp
          server/repair/data_files.cpp server/repair/donor.cpp server/repair/donor_client.cpp
          server/repair/healer.cpp server/repair/protocol.cpp server/repair/scrubber.cpp
          server/snapshots/scheduled_snapshots.cpp
          server/snapshots/snapshot_exchange.cpp server/snapshots/snapshot_schedule.cpp
          server/snapshots/snapshot_transfer.cpp server/snapshots/snapshots.cpp
          server/upkeep/alarms.cpp server/upkeep/auto_compaction.cpp server/upkeep/comparison.cpp
          server/upkeep/corruption.cpp server/upkeep/housekeeper.cpp server/upkeep/space_recovery.cpp
          server/upkeep/state_pages.cpp server/upkeep/upkeep.cpp
  DEPS tripod_etcd_auth tripod_etcd_mvcc tripod_etcd_peer tripod_raft tripod_grpc tripod_ini tripod_pki)
