tripod_library(snappy SOURCES compressible_text.cpp snappy.cpp DEPS tripod_base dep_snappy)
