tripod_library(health COLD
  SOURCES checks.cpp diagnose.cpp facts.cpp problem.cpp volume_view.cpp
          inventory.cpp survival.cpp rules/claims.cpp rules/releases.cpp
          rules/backups.cpp rules/certificates.cpp rules/cluster.cpp rules/external_etcd.cpp
          rules/faults.cpp rules/machine.cpp rules/apps.cpp
          apps/pod_trouble.cpp apps/server_scan.cpp apps/workload_scan.cpp
          remedies.cpp rules/server.cpp rules/settings.cpp rules/volumes.cpp
  DEPS tripod_protocol tripod_kube tripod_json)
