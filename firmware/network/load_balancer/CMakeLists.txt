tripod_library(network_load_balancer COLD
  SOURCES address_holder.cpp local_names.cpp provisional_hold.cpp roll_call.cpp
  DEPS tripod_async tripod_balancer_address tripod_base tripod_json tripod_kube tripod_kube_client tripod_os)
