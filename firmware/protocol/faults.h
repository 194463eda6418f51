#pragma once
// The failures that components report by Logger::set_fault(). A board lists the open ones in its
// status. Each name is that of a row in firmware/health/checks.cpp.

#include "platform/base/log.h"

namespace tripod::protocol::faults {

inline constexpr FaultId audit_log{"AuditEventsLost"};
inline constexpr FaultId balancer{"BalancerWithoutBackends"};
inline constexpr FaultId ca_file{"CaUnusable"};
inline constexpr FaultId certificate_reload{"CertificatesNotLoaded"};
inline constexpr FaultId common_name{"CommonNameAccepted"};  // set by platform/tls
inline constexpr FaultId console_certificate{"ConsoleCertificateNotRenewed"};
inline constexpr FaultId local_certificates{"LocalCertificatesFail"};
inline constexpr FaultId etcd_upkeep{"EtcdUpkeepFails"};
inline constexpr FaultId file_system{"FileSystemErrors"};
inline constexpr FaultId garbage_collection{"GarbageNotCollected"};
inline constexpr FaultId history_conflict{"DifferentHistories"};
inline constexpr FaultId image_prefetch{"ImagesNotPrefetched"};
inline constexpr FaultId ingress{"IngressNotServing"};
inline constexpr FaultId kubelet{"PodsCannotRun"};
inline constexpr FaultId local_name_conflict{"LocalNameConflict"};
inline constexpr FaultId local_name_service{"LocalNameNotServed"};
inline constexpr FaultId monitor{"MonitorNotRunning"};
inline constexpr FaultId oidc_issuer{"IssuerUnusable"};
inline constexpr FaultId plugin{"PluginNotRegistered"};
inline constexpr FaultId pod_network{"PodNetworkFails"};
inline constexpr FaultId quarantine{"ObjectQuarantined"};
inline constexpr FaultId stalled_mount{"MountNotAnswering"};
inline constexpr FaultId static_pod{"StaticPodInvalid"};
inline constexpr FaultId time_server{"NoTimeServer"};
inline constexpr FaultId undecodable_object{"ObjectsUndecodable"};
inline constexpr FaultId watchdog{"NoWatchdog"};
inline constexpr FaultId webhook{"WebhookSkipped"};

}  // namespace tripod::protocol::faults
