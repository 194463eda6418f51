tripod_library(appliance COLD
  SOURCES appliance.cpp boot/boot.cpp boot/card_folder.cpp
    boot/clock_floor.cpp boot/drop_ins.cpp boot/pods.cpp log_tail.cpp
          disks/boot_disk.cpp disks/data.cpp start_report.cpp
          server.cpp slots/board_slots.cpp slots/slot_trial.cpp status_screen.cpp
  DEPS tripod_node_config tripod_update tripod_boards tripod_linux tripod_pki tripod_ini tripod_sensors tripod_async)
