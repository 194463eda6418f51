tripod_library(migration_import COLD
  SOURCES claim_data.cpp import.cpp readiness.cpp report.cpp steps.cpp
    plan/claims.cpp plan/classes.cpp plan/nodes.cpp plan/phases.cpp plan/placement.cpp plan/plan.cpp
    plan/manifests.cpp plan/selection.cpp plan/services.cpp plan/settings.cpp plan/workloads.cpp
  DEPS tripod_operations tripod_migration)
