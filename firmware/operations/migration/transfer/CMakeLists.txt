tripod_library(migration_transfer COLD
  SOURCES archive_inspector.cpp claim_scripts.cpp claim_transfer.cpp exec.cpp partial_archive.cpp pod_manifest.cpp
    progress.cpp transfer_pod.cpp
  DEPS tripod_operations tripod_websocket)
