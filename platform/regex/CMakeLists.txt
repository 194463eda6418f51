tripod_library(regex COLD
  SOURCES cache.cpp class_names.cpp regex.cpp survey.cpp
  DEPS tripod_base dep_re2)
