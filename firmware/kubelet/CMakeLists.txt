# What tools that play nodes share with real ones.
tripod_library(kubelet_node COLD
  SOURCES node/reporter.cpp
  DEPS tripod_kube_client tripod_kube tripod_async tripod_json tripod_base)
tripod_library(kubelet_streams COLD
  SOURCES doors/spdy_peer.cpp doors/streams.cpp doors/usage.cpp
  DEPS tripod_http tripod_spdy tripod_async tripod_json tripod_base)

# What the settings are checked with.
tripod_library(kubelet_thresholds COLD
  SOURCES guard/thresholds.cpp
  DEPS tripod_kube_values tripod_base)

tripod_library(kubelet COLD
  SOURCES
    commons.cpp doors/access.cpp doors/door.cpp doors/image_sharing.cpp doors/image_upload.cpp doors/logs.cpp
    doors/node_logs.cpp kubelet.cpp
    making/bundle.cpp making/environment.cpp making/names.cpp making/references.cpp making/resources.cpp
    making/env_file.cpp making/seccomp.cpp making/signals.cpp making/user.cpp
    guard/eviction.cpp guard/guard.cpp guard/memory_budget.cpp guard/write_limits.cpp node/node_object.cpp
    remains.cpp sandbox/pause.cpp sandbox/users.cpp static/manifest.cpp static/static_pods.cpp
    usage/meter.cpp usage/pages.cpp volumes/csi/csi.cpp volumes/csi/drivers.cpp volumes/csi/messages.cpp volumes/nfs.cpp
    pod_worker.cpp pods/admission.cpp pods/records.cpp pods/status.cpp pods/steps.cpp
    probing/checker.cpp starter.cpp status_writer.cpp volumes/files.cpp volumes/jobs.cpp volumes/volumes.cpp
    volumes/file_volumes.cpp volumes/object_reader.cpp volumes/local_jobs.cpp volumes/csi/expansion.cpp
    devices/cdi.cpp devices/device_plugins.cpp devices/dra.cpp plugins/rpc.cpp plugins/watcher.cpp
    devices/dra_health.cpp devices/device_status.cpp devices/pod_resources.cpp
    node/configuration.cpp resize/allocation.cpp resize/worker_resize.cpp
    probing/backup_pause.cpp usage/pod_files.cpp volumes/node_disks.cpp volumes/replaced_data.cpp
    volumes/mount_monitor.cpp volumes/pod_certificates.cpp volumes/trust_bundles.cpp
    probing/http_get.cpp probing/worker_probes.cpp sandbox/worker_sandbox.cpp usage/operations.cpp
  DEPS tripod_kubelet_images tripod_kubelet_node tripod_kubelet_streams tripod_kube_client tripod_kube tripod_async
       tripod_kubelet_thresholds tripod_dns tripod_grpc tripod_http tripod_https tripod_json tripod_sensors tripod_yaml
       tripod_pki tripod_base)
# Apart from its callers: tests/functional/faulty_board has the linker wrap a function of it.
set_source_files_properties(pods/steps.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
