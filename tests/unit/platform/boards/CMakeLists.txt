tripod_test(platform_boards_test LABEL unit
  SOURCES address_claim_test.cpp boot_settings_test.cpp hardware_test.cpp containers/crun_test.cpp
          containers/log_lines_test.cpp
          containers/pod_ground_test.cpp dhcp_test.cpp disk_files_test.cpp disk_test.cpp drbd_test.cpp
          mdns_test.cpp network_test.cpp packet_watch_test.cpp sntp_test.cpp supervise_test.cpp update_test.cpp
          ethtool_test.cpp release_index_test.cpp
  DEPS tripod_boards tripod_boards_replication)
# Parameters in the headers of its neighbours would shadow its constant.
set_source_files_properties(containers/log_lines_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

tripod_test(platform_snapshot_test LABEL unit
  SOURCES backup/freezer_test.cpp backup/snapshot_test.cpp
  DEPS tripod_boards)
tripod_test(platform_volume_clone_test LABEL unit SOURCES containers/volume_clone_test.cpp DEPS tripod_boards)
