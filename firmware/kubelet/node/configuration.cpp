#include "firmware/kubelet/node/configuration.h"

#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/status.h"
#include "platform/base/text.h"

namespace tripod::kubelet {

json::Value kubelet_configuration(const Options& options, const os::MachineFacts& machine) {
  const json::Value any_pod = json::parse(R"({"spec":{}})").value();
  json::Object out;
  out["apiVersion"] = "kubelet.config.k8s.io/v1beta1";
  out["kind"] = "KubeletConfiguration";
  out["port"] = options.port;
  out["staticPodPath"] = options.pod_manifest_path;
  out["podLogsDir"] = options.log_folder;
  out["clusterDomain"] = options.cluster_domain;
  out["resolvConf"] = options.resolv_conf;
  out["maxPods"] = options.max_pods;
  out["podPidsLimit"] = pod_limits(any_pod, options, machine).processes;
  out["cgroupDriver"] = "cgroupfs";
  out["cgroupRoot"] = options.cgroup_root;
  out["singleProcessOOMKill"] = !machine.one_group_tree;
  out["shutdownGracePeriod"] =
      duration_text(options.shutdown_grace_period + Options::critical_grace_period);
  out["shutdownGracePeriodCriticalPods"] = duration_text(Options::critical_grace_period);
  out["kubeReserved"].emplace_object()["memory"] = std::to_string(reserved_bytes(options, machine));
  for (const auto& [field, list] :
       {std::pair("clusterDNS", &options.cluster_dns),
        std::pair("allowedUnsafeSysctls", &options.allowed_unsafe_sysctls)}) {
    json::Array& values = out[field].emplace_array();
    for (const std::string& value : *list) values.emplace_back(value);
  }
  json::Object& thresholds = out["evictionHard"].emplace_object();
  for (const std::string& entry : options.eviction_hard) {
    const std::vector<std::string_view> parts = split(entry, '<');
    thresholds[trim(parts.front())] = trim(parts.back());
  }
  return out;
}

}  // namespace tripod::kubelet
