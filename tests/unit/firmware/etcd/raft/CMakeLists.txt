tripod_test(etcd_raft_test LABEL unit
  SOURCES codec_test.cpp log_store/log_store_test.cpp log_test.cpp packing_test.cpp raft_test.cpp
  DEPS tripod_raft tripod_linux)
