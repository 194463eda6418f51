add_library(etcd_sim_cluster STATIC
  changing.cpp chaos.cpp clients.cpp cluster.cpp disk_damage.cpp history.cpp nemesis.cpp power.cpp watcher.cpp)
target_link_libraries(etcd_sim_cluster PUBLIC tripod_flags tripod_etcd tripod_sim tripod_sim_process_network)
target_compile_options(etcd_sim_cluster PRIVATE -Xclang -fno-pch-timestamp)
target_precompile_headers(etcd_sim_cluster REUSE_FROM tripod_pch)

tripod_test(etcd_member_test LABEL sim
  SOURCES alarm_exemption_test.cpp auth_test.cpp member_test.cpp membership_test.cpp
          idle_writes_test.cpp range_stream_test.cpp upkeep_test.cpp
  DEPS etcd_sim_cluster tripod_etcd_rpc)
# A power cut drops coroutines where they stand; what they held is lost as a machine's memory would be.
set_property(TEST etcd_member_test APPEND PROPERTY ENVIRONMENT ASAN_OPTIONS=detect_leaks=0)
tripod_test(etcd_history_test LABEL sim
  SOURCES history_test.cpp
  DEPS etcd_sim_cluster)
tripod_test(etcd_sim_test LABEL sim
  SOURCES chaos_test.cpp
  DEPS etcd_sim_cluster)
tripod_test(etcd_changing_test LABEL sim
  SOURCES changing_test.cpp
  DEPS etcd_sim_cluster)
tripod_test(etcd_mistakes_test LABEL sim
  SOURCES cards.cpp mistakes.cpp mistakes_test.cpp
  DEPS etcd_sim_cluster tripod_etcd_backup)
tripod_test(etcd_regression_test LABEL sim
  SOURCES regression_test.cpp repair_test.cpp
  DEPS etcd_sim_cluster)
tripod_test(etcd_damage_test LABEL sim
  SOURCES damage_trial.cpp damage_trial_test.cpp
  DEPS etcd_sim_cluster)
tripod_test(etcd_power_test LABEL sim
  SOURCES power_test.cpp
  DEPS etcd_sim_cluster)
tripod_program(etcd_sim
  SOURCES etcd_sim.cpp
  DEPS etcd_sim_cluster)
tripod_program(power_sim
  SOURCES power_sim.cpp
  DEPS etcd_sim_cluster)
tripod_program(history_check
  SOURCES history_check.cpp
  DEPS etcd_sim_cluster tripod_json)
