tripod_test(firmware_kubelet_test LABEL unit
  SOURCES access_test.cpp guard_test.cpp kubelet_test.cpp making_test.cpp
          node_test.cpp records_test.cpp volumes_test.cpp
          claims_test.cpp file_volumes_test.cpp probe_intervals_test.cpp resize_test.cpp
          env_files_test.cpp fields_test.cpp mount_monitor_test.cpp pod_certificates_test.cpp
  DEPS tripod_kubelet tripod_scheduler tripod_sim tripod_test_support)
