tripod_test(etcd_server_test LABEL unit
  SOURCES consensus/deadlines_test.cpp consensus/gathering_test.cpp consensus/requests_test.cpp history_test.cpp
          snapshots/scheduled_snapshots_test.cpp upkeep/auto_compaction_test.cpp upkeep/corruption_test.cpp
  DEPS tripod_etcd tripod_sim)
