tripod_library(admin COLD
  SOURCES
    checkpoint.cpp
    context.cpp
    error_report.cpp
    errors.cpp
    execute.cpp
    plan.cpp
    text.cpp
    wait.cpp
    api/connection.cpp
    api/credentials.cpp
    api/requests.cpp
    api/session.cpp
    api/transport.cpp
    boards/board.cpp
    boards/cluster_facts.cpp
    boards/connection_pool.cpp
    boards/identity.cpp
    boards/inventory.cpp
    boards/jobs.cpp
    boards/lock.cpp
    changes/authorities.cpp
    changes/changes.cpp
    changes/profiles.cpp
    changes/trial_checks.cpp
    consoles/console_access.cpp
    consoles/console_certificate.cpp
    consoles/local_ca.cpp
  DEPS
    tripod_management tripod_node tripod_health tripod_kube_client tripod_protocol tripod_pki tripod_ini tripod_async)
target_include_directories(tripod_admin PRIVATE ${CMAKE_BINARY_DIR}/generated)
