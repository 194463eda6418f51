tripod_library(ini COLD
  SOURCES document.cpp edit.cpp redact.cpp schema.cpp value.cpp
  DEPS tripod_base tripod_os dep_inih)
