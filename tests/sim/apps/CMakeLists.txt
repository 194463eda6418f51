# Not tripod_test(): the linker would prefer its unoptimized copies of inline functions to the product's.
tripod_program(apps_sim_test
  SOURCES apps_sim_test.cpp board.cpp cluster.cpp kubelet.cpp observer.cpp prediction.cpp scenario.cpp volume_disk.cpp
          ../../unit/firmware/apiserver/memory_etcd.cpp
  DEPS dep_gtest tripod_apiserver tripod_apps tripod_controllers tripod_failover_sim_cluster tripod_scheduler)
tripod_ctest(apps_sim_test PROGRAM apps_sim_test LABEL sim TIMEOUT 2700 COMMAND apps_sim_test)
