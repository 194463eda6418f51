tripod_library(boards COLD
  SOURCES containers/crun.cpp containers/groups.cpp containers/keeper.cpp containers/log_file.cpp
          containers/log_lines.cpp containers/namespaces.cpp containers/pod_ground.cpp containers/runtime.cpp
          backup/folder_records.cpp backup/sparse_writer.cpp
          containers/container_pipes.cpp
          containers/console_socket.cpp containers/descriptor_passing.cpp containers/terminal_exec.cpp
          containers/ending.cpp containers/measures.cpp containers/mounts.cpp containers/volume_processes.cpp
          containers/host_paths.cpp containers/unix_listener.cpp containers/volume_folders.cpp
          containers/socket_store.cpp containers/volume_clone.cpp backup/local_folder.cpp backup/sandbox.cpp
          disk/block_devices.cpp disk/formatting.cpp disk/loop_mount.cpp disk/partition_table.cpp
          disk/superblock.cpp disk/sync_probe.cpp disk/trim.cpp net/link/ethtool.cpp net/link/stall_detector.cpp
          system/sysctl.cpp update/boot_settings.cpp disk/write_cache.cpp drivers/drivers.cpp
          backup/smb_mount.cpp
          disk/write_counters.cpp drivers/hardware_report.cpp
          backup/snapshot/folder_scan.cpp backup/snapshot/folder_view.cpp backup/snapshot/freezer.cpp
          backup/snapshot/staged_files.cpp
          net/address/address_claim.cpp net/address/address_guard.cpp net/address/address_probe.cpp
          net/source_address.cpp
          net/address/held_addresses.cpp
          net/dhcp/dhcp_client.cpp net/dhcp/dhcp_message.cpp net/dhcp/dhcp_session.cpp net/ip.cpp
          net/mdns/mdns_answers.cpp net/mdns/mdns_message.cpp net/mdns/mdns_probe.cpp net/mdns/mdns_responder.cpp
          net/network_plan.cpp net/network_setup.cpp net/packet_socket.cpp net/packet_watch.cpp
          net/route/own_addresses.cpp net/route/route_message.cpp net/route/route_socket.cpp
          supervise/backoff.cpp supervise/child.cpp supervise/heartbeat.cpp supervise/launcher.cpp
          supervise/watchdog.cpp
          system/files.cpp system/machine_state.cpp system/mounts.cpp system/power_button.cpp
          system/command.cpp system/signals_of_life.cpp
          time/clock_setting.cpp time/sntp.cpp time/time_keeper.cpp
          update/boot_choice.cpp update/slot_device.cpp update/trial.cpp update/update_file.cpp
          update/release_index.cpp
          update/systemd_boot.cpp update/update_record.cpp net/mdns/service_discovery.cpp system/host.cpp
          net/mdns/held_names.cpp
  DEPS tripod_base tripod_os tripod_async tripod_dns tripod_linux)

tripod_library(boards_replication COLD
  SOURCES replication/copy_file.cpp replication/drbd.cpp replication/file_system.cpp replication/jobs.cpp
          replication/layout.cpp replication/mapper.cpp replication/notes.cpp replication/replicas.cpp
          replication/transfer_mount.cpp
  DEPS tripod_boards)

tripod_library(boards_pod_network COLD
  SOURCES pod_network/echo.cpp pod_network/nft_batch.cpp pod_network/nft_rules.cpp pod_network/nftables.cpp
          pod_network/pod_links.cpp pod_network/port_fallback.cpp
  DEPS tripod_boards dep_nftnl)
