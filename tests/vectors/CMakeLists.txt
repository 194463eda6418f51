find_package(Python3 REQUIRED COMPONENTS Interpreter)

# The product's tables and those of alpha and beta versions, compiled together. The program has them first in line, so
# the linker leaves the product's own in their library.
get_property(tables GLOBAL PROPERTY tripod_schema_tables)
foreach(table
    admission.v1beta1 admissionregistration.v1alpha1 admissionregistration.v1beta1 apidiscovery.v2
    apidiscovery.v2beta1 apiextensions.v1beta1 apiregistration.v1beta1 apiserverinternal.v1alpha1 apps.v1beta1
    apps.v1beta2 authentication.v1alpha1 authentication.v1beta1 authorization.v1beta1 batch.v1beta1
    certificates.v1alpha1 certificates.v1beta1 coordination.v1alpha2 coordination.v1beta1 discovery.v1beta1
    events.v1beta1 extensions.v1beta1 flowcontrol.v1beta1 flowcontrol.v1beta2 flowcontrol.v1beta3
    imagepolicy.v1alpha1 networking.v1beta1 node.v1alpha1 node.v1beta1 policy.v1beta1 rbac.v1alpha1 rbac.v1beta1
    resource.v1alpha3 resource.v1beta1 resource.v1beta2 scheduling.v1alpha2 scheduling.v1beta1 storage.v1alpha1
    storage.v1beta1)
  list(APPEND tables ${CMAKE_CURRENT_SOURCE_DIR}/schema/${table}.txt)
endforeach()
tripod_schema(${CMAKE_CURRENT_BINARY_DIR}/schema_tables.cpp ${tables})

tripod_program(vectors SOURCES vectors.cpp ${CMAKE_CURRENT_BINARY_DIR}/schema_tables.cpp DEPS tripod_kube tripod_yaml)
tripod_ctest(vectors PROGRAM vectors LABEL vectors TIMEOUT 600
  COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/run.py ${CMAKE_CROSSCOMPILING_EMULATOR}
    $<TARGET_FILE:vectors>)
set_tests_properties(vectors PROPERTIES SKIP_RETURN_CODE 69)  # EX_UNAVAILABLE of tools/peers
