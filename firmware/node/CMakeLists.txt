# The configuration alone, for `tripod check-config` and tests.
tripod_library(node_config COLD
  SOURCES
    config/board_settings.cpp config/config.cpp config/contradictions.cpp config/keys.cpp config/plausible.cpp
    config/backup.cpp config/registries.cpp config/smb.cpp config/stored_data.cpp
          config/update_channel.cpp
  DEPS tripod_alerts tripod_base tripod_boards tripod_controllers tripod_https tripod_ini tripod_kube tripod_kube_dns
       tripod_kubelet_thresholds tripod_linux)

tripod_library(node COLD
  SOURCES
    balancing/address_service.cpp balancing/balancing.cpp balancing/etcd_record.cpp
    balancing/leader_placement.cpp balancing/lifetime_support.cpp
    components/component_config.cpp components/elected_component.cpp components/flag_table.cpp components/flags.cpp
    containment/containment.cpp containment/crash_history.cpp damage/damage_record.cpp damage/damage_recorder.cpp
    health/app_monitor.cpp health/claim_listing.cpp health/server_health.cpp health/standalone_monitor.cpp
    check_files.cpp common_names.cpp etcd_prefix.cpp external_etcd.cpp failover.cpp member_status.cpp role_label.cpp
    credentials.cpp local_http.cpp node.cpp pod_role.cpp probes.cpp settings.cpp shares.cpp vitals.cpp
    server_process.cpp worker_link.cpp provisioning/board_records.cpp provisioning/service_workers.cpp
    provisioning/authorities.cpp provisioning/certificates.cpp provisioning/join.cpp
    provisioning/names.cpp provisioning/renewal.cpp provisioning/requests.cpp provisioning/reserved_hosts.cpp
    provisioning/renewing_transport.cpp provisioning/request_signer.cpp provisioning/service.cpp
  DEPS tripod_node_config tripod_alerts tripod_apiserver tripod_balancer tripod_balancer_address tripod_controllers
       tripod_etcd tripod_etcd_remote tripod_etcd_rpc tripod_http tripod_kube_client tripod_kubelet tripod_network
       tripod_pki tripod_quota tripod_scheduler tripod_sensors tripod_tls tripod_update tripod_fencing tripod_storage)
