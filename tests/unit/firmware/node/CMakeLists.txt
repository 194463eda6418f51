tripod_test(firmware_node_config_test LABEL unit
  SOURCES config/backup_test.cpp config/config_test.cpp
  DEPS tripod_node_config tripod_linux)

tripod_test(firmware_node_test LABEL unit
  SOURCES balancing/leader_placement_test.cpp provisioning/certificates_test.cpp provisioning/names_test.cpp
  DEPS tripod_node)

# Beside whole members on simulated boards: who may ask depends on the list of members.
tripod_test(firmware_node_service_test LABEL unit
  SOURCES balancing/etcd_record_test.cpp provisioning/service_test.cpp
  DEPS tripod_node etcd_sim_cluster)

tripod_test(firmware_node_containment_test LABEL unit
  SOURCES containment/containment_test.cpp
  DEPS tripod_node tripod_test_support)

tripod_test(firmware_node_components_test LABEL unit
  SOURCES components/flags_test.cpp
  DEPS tripod_node)
