if(CMAKE_SIZEOF_VOID_P EQUAL 4)  # tests use small 64-bit numbers as sizes; the 64-bit builds catch other narrowing
  add_compile_options(-Wno-error=shorten-64-to-32)
endif()

add_subdirectory(unit)
add_subdirectory(lint)
add_subdirectory(fuzz)
add_subdirectory(sim)
add_subdirectory(scenario)
add_subdirectory(vectors)
add_subdirectory(oracle)
add_subdirectory(bench/etcd)
if(NOT TRIPOD_SANITIZE)  # a sanitizer would catch the planted faults first
  add_subdirectory(functional/faulty_board)
  add_subdirectory(functional/crashes)
endif()
add_subdirectory(property)
