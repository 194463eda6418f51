target_sources(tripod_operations PRIVATE
  export/check_command.cpp export/copy_plan.cpp export/export.cpp export/group_copy.cpp export/hold.cpp
  export/interruption.cpp export/selection.cpp export/source_cluster.cpp folder/export_folder.cpp
  folder/export_index.cpp folder/object_edits.cpp folder/object_files.cpp folder/read_folder.cpp import/claim_data.cpp
  import/import.cpp import/plan/claims.cpp import/plan/classes.cpp import/plan/manifests.cpp import/plan/nodes.cpp
  import/plan/phases.cpp import/plan/placement.cpp import/plan/plan.cpp import/plan/selection.cpp
  import/plan/services.cpp import/plan/settings.cpp import/plan/workloads.cpp import/readiness.cpp import/report.cpp
  import/steps.cpp transfer/archive_inspector.cpp transfer/claim_scripts.cpp transfer/claim_transfer.cpp
  transfer/exec.cpp transfer/partial_archive.cpp transfer/pod_manifest.cpp transfer/progress.cpp
  transfer/transfer_pod.cpp)
