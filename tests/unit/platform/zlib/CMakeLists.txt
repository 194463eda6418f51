tripod_test(platform_zlib_test LABEL unit SOURCES compressible_text_test.cpp DEPS tripod_zlib)
