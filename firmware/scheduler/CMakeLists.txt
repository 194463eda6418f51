tripod_library(scheduler
  SELDOM configuration devices/ plugins/volumes profile
  SOURCES company.cpp configuration.cpp devices/allocator.cpp devices/extended.cpp devices/inventory.cpp
          devices/reserve.cpp devices/search.cpp devices/shares.cpp
          hints.cpp model.cpp nomination.cpp place.cpp plugins/inputs.cpp plugins/neighbours.cpp plugins/node_rules.cpp
          plugins/scores.cpp plugins/volumes.cpp profile.cpp queue.cpp resources.cpp scheduler.cpp series.cpp
  DEPS tripod_election tripod_kube_client tripod_kube tripod_async tripod_yaml tripod_json tripod_base)
# Apart from its callers: tests/functional/faulty_board has the linker wrap a function of it.
set_source_files_properties(devices/extended.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
