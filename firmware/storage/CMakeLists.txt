tripod_library(storage COLD
  SOURCES agent.cpp context.cpp decide.cpp health.cpp record.cpp record_store.cpp volume.cpp
          volume_mount.cpp volume_view.cpp
          api/class_changes.cpp api/objects.cpp api/provisioner.cpp api/routes.cpp placement.cpp
          steps/copy_checks.cpp steps/transitions.cpp steps/verification.cpp
  DEPS tripod_async tripod_etcd tripod_json tripod_kube tripod_kube_client tripod_os)
