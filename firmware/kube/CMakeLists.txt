find_package(Python3 REQUIRED COMPONENTS Interpreter)

set(tables)
foreach(table
    meta.v1 core.v1 admission.v1 admissionregistration.v1 apiextensions.v1 apiregistration.v1 apps.v1 authentication.v1
    authorization.v1 autoscaling.v1 autoscaling.v2 batch.v1 certificates.v1 coordination.v1 discovery.v1 events.v1
    flowcontrol.v1 kubescheduler.v1 metrics.v1 metrics.v1beta1 networking.v1 node.v1 policy.v1 rbac.v1 resource.v1
    scheduling.v1 storage.v1 storagemigration.v1 storagemigration.v1beta1)
  list(APPEND tables ${CMAKE_CURRENT_SOURCE_DIR}/schema/types/${table}.txt)
endforeach()
foreach(table
    admissionregistration.v1 apiextensions.v1 apiregistration.v1 autoscaling.v1 autoscaling.v2 batch.v1 certificates.v1
    core.v1 flowcontrol.v1 kubescheduler.v1 networking.v1 node.v1 policy.v1 rbac.v1 resource.v1 scheduling.v1
    storage.v1 storagemigration.v1 storagemigration.v1beta1)
  list(APPEND tables ${CMAKE_CURRENT_SOURCE_DIR}/schema/rules/${table}.rules)
endforeach()
foreach(table
    common admissionregistration.v1 apiextensions.v1 apiregistration.v1 apps.v1 authentication.v1 authorization.v1
    autoscaling.v1 autoscaling.v2 batch.v1 certificates.v1 coordination.v1 core.v1 discovery.v1 events.v1
    flowcontrol.v1 meta.v1 metrics.v1 metrics.v1beta1 networking.v1 node.v1 policy.v1 rbac.v1 resource.v1
    scheduling.v1 storage.v1 storagemigration.v1 storagemigration.v1beta1)
  list(APPEND tables ${CMAKE_CURRENT_SOURCE_DIR}/schema/descriptions/${table}.text)
endforeach()
set(tables_compiler ${CMAKE_SOURCE_DIR}/tools/schema/compile.py)
add_custom_command(
  OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/schema_tables.cpp
  COMMAND ${Python3_EXECUTABLE} ${tables_compiler} ${CMAKE_CURRENT_BINARY_DIR}/schema_tables.cpp ${tables}
  DEPENDS ${tables_compiler} ${tables}
  COMMENT "Compiling the schema tables")

set(marks)
foreach(name certificates cluster definitions pods scheduling services volumes workloads)
  list(APPEND marks ${CMAKE_CURRENT_SOURCE_DIR}/schema/support/${name}.support)
endforeach()
set(marks_compiler ${CMAKE_SOURCE_DIR}/tools/lib/api_support.py)
add_custom_command(
  OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/support_rows.cpp
  COMMAND ${Python3_EXECUTABLE} ${marks_compiler} ${CMAKE_CURRENT_BINARY_DIR}/support_rows.cpp
  DEPENDS ${marks_compiler} ${marks} ${tables}
  COMMENT "Compiling the marks of fields")

# The stamp changes with each new sysroot; the files of a package keep their own dates.
set(zoneinfo ${CMAKE_SYSROOT}/usr/share/zoneinfo)
set(zone_compiler ${CMAKE_SOURCE_DIR}/tools/lib/time_zone_table.py)
add_custom_command(
  OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/time_zone_table.cpp
  COMMAND ${Python3_EXECUTABLE} ${zone_compiler} ${zoneinfo} ${CMAKE_CURRENT_BINARY_DIR}/time_zone_table.cpp
  DEPENDS ${zone_compiler} ${zoneinfo}/tzdata.zi ${CMAKE_SYSROOT}/.tripod-packages
  COMMENT "Compiling the time zones")

# What expressions know of the object model.
tripod_library(kube_values
  SOURCES
    field_error.cpp names.cpp structural/budget.cpp
    structural/formats.cpp structural/schema.cpp structural/sources.cpp structural/walk.cpp
    values/cidr.cpp values/quantity.cpp values/semver.cpp values/syntax.cpp values/time_zone.cpp
    ${CMAKE_CURRENT_BINARY_DIR}/time_zone_table.cpp
  DEPS tripod_json tripod_regex tripod_base)

tripod_library(cel COLD
  SOURCES
    cel/evaluate.cpp cel/names.cpp cel/notation.cpp cel/program.cpp cel/value.cpp
    cel/compile/checker.cpp cel/compile/estimate.cpp cel/compile/lexer.cpp cel/compile/macros.cpp
    cel/compile/parser.cpp cel/compile/review.cpp cel/compile/type.cpp
    cel/functions/authorization.cpp cel/functions/conversions.cpp cel/functions/formatting.cpp
    cel/functions/library.cpp cel/functions/lists.cpp cel/functions/networks.cpp
    cel/functions/operators.cpp cel/functions/optionals.cpp cel/functions/quantities.cpp
    cel/functions/texts.cpp cel/functions/times.cpp cel/functions/url.cpp
    cel/rules/definition.cpp cel/rules/devices.cpp cel/rules/policies.cpp cel/rules/rules.cpp
  DEPS tripod_kube_values tripod_json tripod_regex tripod_base)

tripod_library(kube
  SELDOM
    bootstrap/ defaults/groups ingress/
    openapi/ patch/json_patch schema/descriptions structural/definition structural/formats
    validation/core validation/groups/ validation/network validation/pods/annotations validation/pods/projections
    validation/pods/subresources
    validation/workloads values/cron values/json_path values/time_zone
  SOURCES
    ${CMAKE_CURRENT_BINARY_DIR}/schema_tables.cpp ${CMAKE_CURRENT_BINARY_DIR}/support_rows.cpp
    bootstrap/token.cpp
    decode/conform.cpp decode/decode.cpp decode/outline.cpp
    defaults/core.cpp defaults/defaults.cpp defaults/groups.cpp defaults/pod.cpp defaults/workloads.cpp
    validation/core.cpp validation/fields.cpp validation/meta.cpp validation/network.cpp validation/resources.cpp
    validation/rules.cpp validation/scheduling.cpp validation/status.cpp validation/warnings.cpp
    validation/unsupported.cpp validation/workloads.cpp
    validation/pods/containers.cpp validation/pods/demands.cpp validation/pods/downward.cpp validation/pods/mounts.cpp
    validation/pods/pod.cpp validation/pods/probes.cpp validation/pods/security.cpp validation/pods/subresources.cpp
    validation/pods/annotations.cpp validation/pods/volumes.cpp
    validation/groups/autoscaling.cpp validation/groups/batch.cpp validation/groups/cluster.cpp
    validation/groups/definitions.cpp validation/groups/devices.cpp validation/groups/events.cpp
    validation/groups/extensions.cpp validation/groups/job_status.cpp validation/groups/networking.cpp
    validation/groups/quota.cpp validation/groups/rbac.cpp validation/groups/storage.cpp validation/groups/volumes.cpp
    openapi/custom.cpp openapi/openapi.cpp openapi/schemas.cpp openapi/swagger.cpp
    fields/apply.cpp fields/managers.cpp fields/places.cpp fields/set.cpp fields/shape.cpp
    patch/json_patch.cpp patch/merge_patch.cpp patch/strategic_lists.cpp patch/strategic_merge.cpp
    quota/amounts.cpp quota/usage.cpp
    structural/definition.cpp structural/shape.cpp structural/values.cpp
    protobuf/encode.cpp protobuf/envelope.cpp protobuf/protobuf.cpp protobuf/well_known.cpp protobuf/wire.cpp
    structural/api_approval.cpp diagnostics/zpages.cpp object.cpp schema/descriptions.cpp schema/schema.cpp
    volumes/shared_claims.cpp status.cpp
    ingress/local_hosts.cpp pods/pod_references.cpp validation/groups/device_status.cpp
    validation/groups/certificates.cpp validation/groups/pod_certificates.cpp validation/pods/projections.cpp
    match/field_selector.cpp match/labels.cpp match/node_fit.cpp match/selector.cpp match/selector_parser.cpp
    values/cron.cpp values/json_path.cpp
    validation/pods/tolerated.cpp
  DEPS tripod_cel tripod_kube_values tripod_json tripod_pki tripod_regex tripod_zlib tripod_os tripod_base)
# Parameters in its neighbours would shadow its constants.
set_source_files_properties(pods/pod_references.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
