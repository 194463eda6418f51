tripod_program(crashes SOURCES main.cpp DEPS tripod_linux)
