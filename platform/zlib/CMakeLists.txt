tripod_library(zlib SOURCES compressible_text.cpp DEPS tripod_base dep_zlib)
