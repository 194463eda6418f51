tripod_library(snappy SOURCES snappy.cpp DEPS tripod_base dep_snappy)
