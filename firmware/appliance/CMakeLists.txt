tripod_library(appliance COLD
  SOURCES appliance.cpp boot/boot.cpp boot/card_folder.cpp
    boot/clock_floor.cpp boot/drop_ins.cpp boot/pods.cpp log_tail.cpp
          disks/boot_disk.cpp disks/data.cpp disks/data_repair.cpp
          disks/handover.cpp start_report.cpp boot/managed_card.cpp service.cpp
          server.cpp slots/board_slots.cpp slots/slot_trial.cpp status_screen.cpp
          slots/reset_tests.cpp slots/slot_settings.cpp supervisor.cpp upkeep.cpp
  DEPS tripod_boards_replication
       tripod_management tripod_update tripod_boards tripod_linux tripod_pki tripod_ini tripod_sensors
       tripod_async)
