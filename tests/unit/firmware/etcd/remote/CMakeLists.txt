tripod_test(etcd_remote_test LABEL unit
  SOURCES ../../apiserver/memory_etcd.cpp calls_test.cpp prefixed_client_test.cpp watch_test.cpp
  DEPS tripod_etcd_remote tripod_grpc tripod_http)
# Its `test::` is tripod::test, which a namespace of its neighbours would hide.
set_source_files_properties(prefixed_client_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
