tripod_test(firmware_cli_test LABEL unit
  SOURCES backup_test.cpp commands/init_test.cpp files_test.cpp manage_test.cpp volume_test.cpp
  DEPS tripod_cli tripod_node_config)
