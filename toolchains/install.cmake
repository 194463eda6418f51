# What `cmake --install` puts below its prefix; the Debian package is the same tree.

find_package(Python3 REQUIRED COMPONENTS Interpreter)
set(staging ${CMAKE_BINARY_DIR}/install)
get_property(archives GLOBAL PROPERTY tripod_linked_archives)
# At install time, when --prefix is known.
install(CODE "
  get_filename_component(CMAKE_INSTALL_PREFIX \"\${CMAKE_INSTALL_PREFIX}/\" ABSOLUTE)
  configure_file([[${CMAKE_SOURCE_DIR}/config/tripod.service.in]] [[${staging}/tripod.service]] @ONLY)
  execute_process(
    COMMAND [[${Python3_EXECUTABLE}]] -B [[${CMAKE_SOURCE_DIR}/tools/lib/third_party.py]]
      ${tripod_debian_arch} [[${staging}]] ${archives}
    COMMAND_ERROR_IS_FATAL ANY)")

install(TARGETS tripod DESTINATION bin)
install(FILES ${staging}/tripod.service DESTINATION lib/systemd/system)
install(FILES README.md ${staging}/THIRD-PARTY.txt ${staging}/sbom.cdx.json DESTINATION share/doc/tripod)
# The manual links to these.
install(DIRECTORY firmware platform tests tools DESTINATION share/doc/tripod FILES_MATCHING PATTERN "*.md"
  PATTERN unit EXCLUDE PATTERN corpus EXCLUDE PATTERN __pycache__ EXCLUDE)
install(DIRECTORY docs config DESTINATION share/doc/tripod PATTERN debian EXCLUDE PATTERN "*.in" EXCLUDE)
