# tripod with planted faults. The linker sends calls of these functions to faults.cpp, so the product needs no hook.
# When a signature changes, the link fails: take the new name from `nm` of its library, here and in faults.cpp.
tripod_program(faulty_board
  SOURCES faults.cpp ${CMAKE_SOURCE_DIR}/firmware/main.cpp
  DEPS tripod_cli)
foreach(symbol
    _ZN6tripod11controllers11check_ownerERKNS_4kube8ResourceERKN5boost4json5valueE
    _ZN6tripod9scheduler17parse_waiting_podERKN5boost4json5valueERKNS_4kube5StoreE
    _ZN6tripod7kubelet10next_stepsERKN5boost4json5valueERKNS0_7PodViewE
    _ZN6tripod7network11node_recordERKN5boost4json5valueE)
  target_link_options(faulty_board PRIVATE -Wl,--wrap=${symbol})
endforeach()
