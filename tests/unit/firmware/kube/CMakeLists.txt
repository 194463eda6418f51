tripod_test(firmware_kube_test LABEL unit
  SOURCES bootstrap_test.cpp cron_test.cpp decode_test.cpp defaults_test.cpp fields_test.cpp groups_test.cpp
          large_test.cpp outline_test.cpp
          openapi_test.cpp patch_test.cpp protobuf_test.cpp quantity_test.cpp quota_test.cpp schema_test.cpp
          selector_test.cpp status_test.cpp structural_bounds_test.cpp structural_test.cpp
          validation_test.cpp warnings_test.cpp zpages_test.cpp
  DEPS tripod_kube tripod_kube_client)

tripod_test(local_hosts_test LABEL unit SOURCES local_hosts_test.cpp DEPS tripod_kube tripod_management)

tripod_test(firmware_cel_test LABEL unit
  SOURCES cel/bounds_test.cpp cel/costs_test.cpp cel/language_test.cpp cel/rules_test.cpp
  DEPS tripod_cel)
