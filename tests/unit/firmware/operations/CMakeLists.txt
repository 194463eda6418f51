tripod_test(firmware_operations_test LABEL unit
  SOURCES arguments_test.cpp backup_test.cpp files_test.cpp identity_test.cpp init_test.cpp manage_test.cpp
    claim_retention_test.cpp release_test.cpp restic_test.cpp volume_test.cpp workers_test.cpp
  DEPS tripod_cli tripod_node_config dep_lzma)

tripod_test(firmware_objects_test LABEL unit
  SOURCES deploy_test.cpp manifest_test.cpp objects_test.cpp workload_edits_test.cpp
  DEPS tripod_operations)
tripod_test(firmware_upgrade_notes_test LABEL unit SOURCES upgrade_notes_test.cpp DEPS tripod_operations)
target_include_directories(firmware_upgrade_notes_test PRIVATE ${CMAKE_BINARY_DIR}/generated)
tripod_test(firmware_settings_test LABEL unit
  SOURCES recovery_plan_test.cpp settings_test.cpp setup_plans_test.cpp
  DEPS tripod_operations)
tripod_test(firmware_cluster_plans_test LABEL unit SOURCES cluster_plans_test.cpp DEPS tripod_operations)
