tripod_library(claims COLD
  SOURCES
    objects/addresses.cpp
    objects/clean.cpp
    objects/create.cpp
    objects/discovery.cpp
    objects/executor.cpp
    objects/manifest.cpp
    objects/phases.cpp
    objects/plan.cpp
    objects/readiness.cpp
    objects/rename.cpp
    objects/shared_data.cpp
    objects/workloads.cpp
    volumes/claim_pause.cpp
    volumes/class_change_plan.cpp
    volumes/inventory.cpp
    volumes/losses.cpp
    volumes/pod_files.cpp
    volumes/room.cpp
    volumes/volume.cpp
    volumes/volume_api.cpp
    volumes/volume_plans.cpp
  DEPS
    tripod_admin tripod_apps tripod_yaml)
