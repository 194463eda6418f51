tripod_test(released_formats_test LABEL unit
  SOURCES released_alerts_test.cpp released_formats_test.cpp ../health/examples.cpp
  DEPS tripod_alerts tripod_balancer_address tripod_boards tripod_boards_replication tripod_etcd tripod_kubelet
       tripod_kubelet_images tripod_linux tripod_management tripod_raft tripod_storage)
