tripod_test(platform_snappy_test LABEL unit SOURCES snappy_test.cpp DEPS tripod_snappy)
