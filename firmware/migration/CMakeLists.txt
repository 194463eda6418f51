tripod_library(migration COLD
  SOURCES check.cpp classify.cpp dependencies.cpp recognize.cpp report.cpp storage.cpp
          checks/claims.cpp checks/fields.cpp checks/findings.cpp checks/manifests.cpp checks/objects.cpp
          checks/ranges.cpp checks/setup.cpp
          objects/charts.cpp objects/inventory.cpp objects/volumes.cpp objects/workloads.cpp
  DEPS tripod_apiserver tripod_controllers tripod_http tripod_kube_dns tripod_kubelet tripod_yaml)
