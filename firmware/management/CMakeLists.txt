configure_file(version.h.in ${CMAKE_BINARY_DIR}/generated/firmware/management/version.h @ONLY)
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/commit.cpp)
add_custom_target(source_commit BYPRODUCTS ${commit_source} VERBATIM
  COMMAND ${CMAKE_COMMAND} -D SOURCE_DIR=${CMAKE_SOURCE_DIR} -D SYSROOT=${CMAKE_SYSROOT} -D OUTPUT=${commit_source}
          -P ${CMAKE_SOURCE_DIR}/toolchains/commit.cmake)

tripod_library(management COLD
  SOURCES agent.cpp backups/backup_schedule.cpp backups/claim_folders.cpp
          changes/changes.cpp changes/journal.cpp changes/probe_runner.cpp changes/validation.cpp
          console/activated_service.cpp console/console_launcher.cpp console/console_state.cpp
          console/console_ports.cpp console/local_name.cpp console/shared_facts.cpp
          diagnostics/disk.cpp diagnostics/log_store.cpp diagnostics/profile_cache.cpp diagnostics/selftest.cpp
          diagnostics/position.cpp
          diagnostics/shared_settings.cpp diagnostics/status.cpp diagnostics/trends.cpp
          healing/damage_rules.cpp healing/file_healer.cpp healing/second_copies.cpp
          console/job_history.cpp console/local_ca.cpp releases/channel.cpp releases/channel_poller.cpp
          monitor/json_lines.cpp monitor/monitor_process.cpp
          command_lock.cpp identity.cpp job_process.cpp linux_system.cpp profile.cpp
          writes/write_history.cpp writes/write_sample.cpp ${commit_source}
  DEPS tripod_node tripod_etcd_backup tripod_boards tripod_boards_pod_network tripod_linux)
target_include_directories(tripod_management PRIVATE ${CMAKE_BINARY_DIR}/generated)
