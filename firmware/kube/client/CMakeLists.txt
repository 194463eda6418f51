tripod_library(kube_client
  SELDOM api_error briefs config/ event_recorder
  SOURCES
    api_error.cpp briefs.cpp client.cpp config/cluster_info.cpp config/kubeconfig.cpp event_recorder.cpp informer.cpp
    objects.cpp pager.cpp quarantine.cpp rate_limiter.cpp resource.cpp store.cpp work_queue.cpp
  DEPS tripod_kube tripod_http tripod_async tripod_json tripod_yaml tripod_base)
