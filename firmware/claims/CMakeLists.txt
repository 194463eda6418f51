tripod_library(claims COLD
  SOURCES
    objects/addresses.cpp
    objects/clean.cpp
    objects/create.cpp
    objects/discovery.cpp
    objects/manifest.cpp
    objects/plan.cpp
    objects/rename.cpp
    volumes/claim_pause.cpp
    volumes/class_change_plan.cpp
    volumes/inventory.cpp
    volumes/losses.cpp
    volumes/volume.cpp
    volumes/volume_api.cpp
    volumes/volume_plans.cpp
  DEPS
    tripod_admin tripod_apps tripod_yaml)
