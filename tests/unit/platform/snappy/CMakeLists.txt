tripod_test(platform_snappy_test LABEL unit SOURCES compressible_text_test.cpp snappy_test.cpp DEPS tripod_snappy)
