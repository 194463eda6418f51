tripod_library(sim
  SOURCES addresses.cpp board.cpp containers.cpp datagrams.cpp disk.cpp file_system.cpp file_trees.cpp network.cpp
          packet_filter.cpp relay.cpp simulation.cpp vfs.cpp
  DEPS tripod_base tripod_os dep_sqlite)
