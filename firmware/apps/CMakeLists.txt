tripod_library(apps COLD
  SOURCES assess.cpp finding.cpp snapshot.cpp
          model/backups.cpp model/dependencies.cpp model/host_words.cpp
          model/mounts.cpp model/new_pod.cpp model/routes.cpp model/warnings.cpp model/workloads.cpp
          outage/admission.cpp outage/capacity.cpp outage/rescheduling.cpp outage/scenario.cpp
          outage/startup.cpp outage/verdict.cpp
  DEPS tripod_apiserver tripod_controllers tripod_health tripod_kubelet tripod_kubelet_images tripod_scheduler)
