#pragma once
// Finds the address, path and query to which a request for a node, a pod or a service is forwarded.
// Pure.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "firmware/apiserver/request/request_info.h"
#include "firmware/kube/status.h"

namespace tripod::apiserver {

struct Target {
  enum class Security : std::uint8_t {
    none,
    tls,      // whoever answers
    kubelet,  // the API server shows its own certificate
  };
  std::string host;
  std::uint16_t port = 0;
  Security security = Security::none;
  std::string path;  // still encoded, as the query
  std::string query;

  std::string url() const;
};

/// The address of a node's kubelet, by the preference of kubeadm: InternalIP, ExternalIP, Hostname.
kube::Outcome<Target> kubelet_of(const json::Value& node);

/// `wanted` if the pod has it, else its only container.
kube::Outcome<std::string> container_of(const json::Value& pod, std::string_view wanted);

/// The kubelet's query for what PodLogOptions, PodExecOptions, PodAttachOptions and
/// PodPortForwardOptions ask.
kube::Outcome<std::string> log_query(const Query& asked, std::string_view pod);
std::string stream_query(const Query& asked);

/// What may stand in place of a name before /proxy: "name", "name:port", "scheme:name:port".
struct PlaceName {
  std::string scheme;  // "http", "https" or empty
  std::string name;
  std::string port;  // a number or, of services, a name
};
/// `what` is "pod", "node" or "service".
kube::Outcome<PlaceName> parse_place(std::string_view text, std::string_view what);

/// By the port asked for, else the first that a container declares, else the scheme's own.
kube::Outcome<Target> pod_target(const PlaceName& place, const json::Value& pod);
/// The kubelet, or another port of its node.
kube::Outcome<Target> node_target(const PlaceName& place, const json::Value& node);

bool is_number(std::string_view text);
/// What the service calls the port that was asked for by its number.
kube::Outcome<std::string> name_of_port(const PlaceName& place, const json::Value& service);
struct PodAddress {
  std::string pod;
  std::string ip;
  std::uint16_t port = 0;
};
std::vector<PodAddress> pods_behind(const json::Value& endpoints, std::string_view port_name);
std::string_view pod_ip_of(const json::Value& pod);

}  // namespace tripod::apiserver
