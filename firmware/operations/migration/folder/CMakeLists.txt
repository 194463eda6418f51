tripod_library(migration_folder COLD
  SOURCES export_folder.cpp export_index.cpp object_edits.cpp object_files.cpp read_folder.cpp
  DEPS tripod_operations)
