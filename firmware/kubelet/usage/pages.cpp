#include "firmware/kubelet/usage/pages.h"

#include <format>
#include <map>

#include "firmware/kube/object.h"
#include "firmware/kubelet/doors/usage.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/kubelet/pods/steps.h"
#include "platform/base/metrics.h"

namespace tripod::kubelet {
namespace {

constexpr double nano = 1e9;
constexpr Duration rate_window_min = std::chrono::seconds(1);

struct GroupSeries {
  std::string_view name;
  std::string_view help;
  std::uint64_t os::GroupUse::* field;
  double unit = 1;
};
constexpr GroupSeries group_series[] = {
    {"cpu_usage_seconds_total", "Processor time", &os::GroupUse::cpu_ns, nano},
    {"memory_usage_bytes", "Memory with cached files", &os::GroupUse::memory_with_cache_bytes},
    {"memory_working_set_bytes", "Memory that is in use", &os::GroupUse::memory_bytes},
    {"memory_rss", "Anonymous memory in bytes", &os::GroupUse::anonymous_bytes},
    {"spec_memory_limit_bytes", "Limit of memory; 0: none", &os::GroupUse::memory_max_bytes},
    {"oom_events_total", "Processes killed for lack of memory", &os::GroupUse::out_of_memory_kills},
    {"threads", "Processes and threads", &os::GroupUse::processes},
    {"fs_reads_bytes_total", "Bytes read from disks", &os::GroupUse::read_bytes},
    {"fs_writes_bytes_total", "Bytes written to disks", &os::GroupUse::written_bytes},
    {"fs_reads_total", "Reads from disks", &os::GroupUse::reads},
    {"fs_writes_total", "Writes to disks", &os::GroupUse::writes},
    {"memory_cache", "Cached files in bytes", &os::GroupUse::cache_bytes},
    {"memory_swap", "Swapped memory in bytes", &os::GroupUse::swap_bytes},
    {"cpu_cfs_periods_total", "Periods of the CPU quota", &os::GroupUse::cpu_periods},
    {"cpu_cfs_throttled_periods_total", "Periods in which the quota ran out",
     &os::GroupUse::throttled_periods},
    {"cpu_cfs_throttled_seconds_total", "Time without quota", &os::GroupUse::throttled_ns, nano},
};

struct TrafficSeries {
  std::string_view name;
  std::string_view help;
  std::string_view summary_name;
  std::uint64_t os::PodTraffic::* field;
};
constexpr TrafficSeries traffic_series[] = {
    {"network_receive_bytes_total", "Bytes received", "rxBytes", &os::PodTraffic::received_bytes},
    {"network_receive_errors_total", "Receive errors", "rxErrors", &os::PodTraffic::receive_errors},
    {"network_transmit_bytes_total", "Bytes sent", "txBytes", &os::PodTraffic::sent_bytes},
    {"network_transmit_errors_total", "Send errors", "txErrors", &os::PodTraffic::send_errors},
    {"network_receive_packets_total", "Packets received", "", &os::PodTraffic::received_packets},
    {"network_receive_packets_dropped_total", "Incoming packets dropped", "",
     &os::PodTraffic::receive_drops},
    {"network_transmit_packets_total", "Packets sent", "", &os::PodTraffic::sent_packets},
    {"network_transmit_packets_dropped_total", "Outgoing packets dropped", "",
     &os::PodTraffic::send_drops},
};

std::string series_head(std::string_view prefix, std::string_view name, std::string_view help) {
  return std::format("# HELP {0}{1} {2}\n# TYPE {0}{1} {3}\n", prefix, name, help,
                     name.ends_with("_total") ? "counter" : "gauge");
}

std::string pod_labels(const PodSample& pod) {
  return std::format("namespace=\"{}\",pod=\"{}\"", kube::namespace_of(*pod.pod),
                     kube::name_of(*pod.pod));
}

/// Dashboards tell containers from pods by `image` and `container`, which pods have empty.
std::string group_labels(const std::string& group, const PodSample* pod,
                         const ContainerSample* container) {
  std::string image;
  json::serialize_string_to(image, container == nullptr ? "" : container->image);
  return std::format("container=\"{}\",id=\"{}\",image={},name=\"{}\",{}",
                     container == nullptr ? "" : container->name, group, image,
                     container == nullptr ? "" : container->id,
                     pod == nullptr ? std::string("namespace=\"\",pod=\"\"") : pod_labels(*pod));
}

Use use_of(std::string labels, const os::GroupUse& use, WallTime started = {}) {
  return {.labels = std::move(labels),
          .cpu_seconds = static_cast<double>(use.cpu_ns) / nano,
          .memory_bytes = static_cast<double>(use.memory_bytes),
          .started = started};
}

json::Object file_system(const os::DiskFacts& disk, const os::FolderUse& use, WallTime now) {
  json::Object out;
  out["time"] = to_rfc3339(now);
  for (const auto& [name, value] :
       {std::pair("availableBytes", disk.free_bytes), std::pair("capacityBytes", disk.total_bytes),
        std::pair("usedBytes", use.bytes), std::pair("inodesFree", disk.free_inodes),
        std::pair("inodes", disk.total_inodes), std::pair("inodesUsed", use.inodes)})
    out[name] = value;
  return out;
}

json::Object network(const os::PodTraffic& traffic, WallTime now) {
  json::Object interface;
  interface["name"] = "eth0";
  for (const TrafficSeries& series : traffic_series)
    if (!series.summary_name.empty()) interface[series.summary_name] = traffic.*series.field;
  json::Object out = interface;
  out["time"] = to_rfc3339(now);
  out["interfaces"].emplace_array().push_back(std::move(interface));
  return out;
}

json::Object pressure_json(const os::PressureStall& stall) {
  const auto line = [](const os::PressureStall::Line& one) {
    return json::Object{{"total", one.total_us},
                        {"avg10", one.avg10},
                        {"avg60", one.avg60},
                        {"avg300", one.avg300}};
  };
  return {{"full", line(stall.full)}, {"some", line(stall.some)}};
}

/// By their labels.
using LabelledGroups = std::vector<std::pair<std::string, const os::GroupUse*>>;

std::string pressure_metrics(const LabelledGroups& groups) {
  constexpr double micro = 1e6;
  std::string page;
  for (const auto& [resource, stall] : {std::pair("cpu", &os::GroupUse::cpu_stall),
                                        std::pair("memory", &os::GroupUse::memory_stall),
                                        std::pair("io", &os::GroupUse::io_stall)}) {
    for (const auto& [kind, line, help] :
         {std::tuple("stalled", &os::PressureStall::full, "Time in which all tasks waited"),
          std::tuple("waiting", &os::PressureStall::some, "Time in which some tasks waited")}) {
      const std::string name = std::format("pressure_{}_{}_seconds_total", resource, kind);
      std::string samples;
      for (const auto& [labels, use] : groups) {
        if (const std::optional<os::PressureStall>& known = use->*stall) {
          samples += std::format("container_{}{{{}}} {}\n", name, labels,
                                 static_cast<double>(((*known).*line).total_us) / micro);
        }
      }
      if (!samples.empty()) page += series_head("container_", name, help) + samples;
    }
  }
  return page;
}

/// What is set for pods and containers rather than measured.
std::string spec_metrics(const NodeSample& node) {
  std::map<std::string_view, std::string> samples;  // by series
  const auto add = [&](std::string_view name, const std::string& labels, auto value) {
    samples[name] += std::format("container_{}{{{}}} {}\n", name, labels, value);
  };
  const auto seconds = [](WallTime time) {
    return std::chrono::floor<std::chrono::seconds>(time).time_since_epoch().count();
  };
  const auto add_group = [&](const std::string& labels, auto shares, auto quota_us,
                             WallTime start) {
    add("last_seen", labels, seconds(node.at));
    add("start_time_seconds", labels, seconds(start));
    add("spec_cpu_shares", labels, shares);
    add("spec_cpu_period", labels, os::GroupLimits::cpu_period_us);
    if (quota_us > 0) add("spec_cpu_quota", labels, quota_us);
  };
  for (const PodSample& pod : node.pods) {
    const os::GroupLimits limits = pod_limits(*pod.pod, {}, node.machine);
    add_group(group_labels(pod.group, &pod, nullptr), limits.cpu_shares, limits.cpu_quota_us,
              kube::time_at(*pod.pod, {"status", "startTime"}).value_or(node.at));
    const std::vector<Member> members = members_of(*pod.pod);
    for (const ContainerSample& one : pod.containers) {
      const Member* member = find_member(members, one.name);
      if (one.id.empty() || member == nullptr) continue;
      const json::Value resources = make_resources(*pod.pod, member->spec);
      add_group(group_labels(one.group, &pod, &one),
                json::get_int(resources, "cpu", "shares").value_or(0),
                json::get_int(resources, "cpu", "quota").value_or(0), one.started);
    }
  }
  // As with containerd, only the machine has these: a container's would cost a visit of its files.
  const std::string machine = group_labels("/", nullptr, nullptr);
  add("fs_usage_bytes", machine, node.disk.used_bytes);
  add("fs_limit_bytes", machine, node.disk.total_bytes);
  std::string page;
  for (const auto& [name, help] :
       {std::pair("last_seen", "When the container was last seen"),
        std::pair("start_time_seconds", "When the container started"),
        std::pair("spec_cpu_shares", "CPU weight; 1024 for each requested processor"),
        std::pair("spec_cpu_period", "Period of the CPU quota in microseconds"),
        std::pair("spec_cpu_quota", "CPU time of each period in microseconds"),
        std::pair("fs_usage_bytes", "Bytes in use on the disk of pods"),
        std::pair("fs_limit_bytes", "Size of the disk of pods")})
    page += series_head("container_", name, help) + samples[name];
  return page;
}

/// A claim that several pods use has one series.
std::string claim_metrics(const NodeSample& node) {
  metrics::Registry registry;
  for (const PodSample& pod : node.pods) {
    for (const ClaimSample& claim : pod.claims) {
      const os::DiskFacts& disk = claim.disk;
      if (disk.total_bytes == 0) continue;
      const metrics::Labels labels{{"namespace", std::string(kube::namespace_of(*pod.pod))},
                                   {"persistentvolumeclaim", claim.claim}};
      for (const auto& [name, value] :
           {std::pair("capacity_bytes", disk.total_bytes),
            std::pair("available_bytes", disk.free_bytes), std::pair("used_bytes", disk.used_bytes),
            std::pair("inodes", disk.total_inodes), std::pair("inodes_free", disk.free_inodes),
            std::pair("inodes_used", disk.total_inodes - disk.free_inodes)}) {
        registry
            .gauge(std::format("kubelet_volume_stats_{}", name), "Of the file system of a claim",
                   labels)
            .set(static_cast<double>(value));
      }
    }
  }
  return registry.expose();
}

}  // namespace

std::string resource_metrics(const NodeSample& node) {
  std::vector<Use> pods;
  std::vector<Use> containers;
  for (const PodSample& pod : node.pods) {
    const std::string labels = pod_labels(pod);
    pods.push_back(use_of(labels, pod.use));
    for (const ContainerSample& one : pod.containers) {
      if (one.id.empty()) continue;
      containers.push_back(
          use_of(std::format("container=\"{}\",{}", one.name, labels), one.use, one.started));
    }
  }
  return resource_page(containers, pods, use_of("", node.use), node.at);
}

std::string container_metrics(const NodeSample& node) {
  LabelledGroups groups;
  groups.emplace_back(group_labels("/", nullptr, nullptr), &node.use);
  for (const PodSample& pod : node.pods) {
    groups.emplace_back(group_labels(pod.group, &pod, nullptr), &pod.use);
    for (const ContainerSample& one : pod.containers)
      if (!one.id.empty()) groups.emplace_back(group_labels(one.group, &pod, &one), &one.use);
  }
  std::string page = pressure_metrics(groups) + spec_metrics(node);
  for (const GroupSeries& series : group_series) {
    page += series_head("container_", series.name, series.help);
    for (const auto& [labels, use] : groups) {
      page += std::format("container_{}{{{}}} {}\n", series.name, labels,
                          static_cast<double>(use->*series.field) / series.unit);
    }
  }
  for (const TrafficSeries& series : traffic_series) {
    page += series_head("container_", series.name, series.help);
    for (const PodSample& pod : node.pods) {
      if (!pod.traffic) continue;
      page += std::format("container_{}{{{},interface=\"eth0\"}} {}\n", series.name,
                          group_labels(pod.group, &pod, nullptr), (*pod.traffic).*series.field);
    }
  }
  for (const auto& [name, help, value] :
       {std::tuple("cpu_cores", "Processors", std::uint64_t{node.machine.processors}),
        std::tuple("memory_bytes", "Memory", node.machine.memory_bytes)})
    page += series_head("machine_", name, help) + std::format("machine_{} {}\n", name, value);
  return page;
}

std::string kubelet_metrics(const NodeSample& node, const std::map<std::string, int>& evictions) {
  std::size_t running = 0;
  for (const PodSample& pod : node.pods)
    for (const ContainerSample& one : pod.containers) running += one.id.empty() ? 0U : 1U;
  std::string page = series_head("kubelet_", "node_name", "The node's name");
  page += std::format("kubelet_node_name{{node=\"{}\"}} 1\n", node.name);
  page += series_head("kubelet_", "running_pods", "Pods that have a sandbox");
  page += std::format("kubelet_running_pods {}\n", node.pods.size());
  page += series_head("kubelet_", "running_containers", "Containers that run");
  page += std::format("kubelet_running_containers{{container_state=\"running\"}} {}\n", running);
  page += "# HELP kubelet_evictions Pods that were evicted\n# TYPE kubelet_evictions counter\n";
  for (const auto& [signal, count] : evictions)
    page += std::format("kubelet_evictions{{eviction_signal=\"{}\"}} {}\n", signal, count);
  return page + claim_metrics(node);
}

std::string probe_metrics(const NodeSample& node) {
  std::string page = series_head("prober_", "probe_total", "Probes by their result");
  for (const PodSample& pod : node.pods) {
    for (const ContainerSample& container : pod.containers) {
      for (const auto& [key, count] : container.probes) {
        page += std::format(
            "prober_probe_total{{container=\"{}\",{},pod_uid=\"{}\",probe_type=\"{}\",result=\"{}"
            "\"}} {}\n",
            container.name, pod_labels(pod), kube::uid_of(*pod.pod), key.first,
            key.second ? "successful" : "failed", count);
      }
    }
  }
  return page;
}

json::Object Summary::head(const std::string& group, const os::GroupUse& use, WallTime started,
                           WallTime now) {
  const auto found = before_.find(group);
  Reading reading{.at = started};  // a group begins at zero
  if (found != before_.end()) reading = found->second;
  const bool comparable = reading.at != WallTime() && use.cpu_ns >= reading.cpu_ns;
  if (!comparable) {
    reading = {.at = now, .cpu_ns = use.cpu_ns};
  } else if (now - reading.at >= rate_window_min) {
    const double seconds = std::chrono::duration<double>(now - reading.at).count();
    const double rate = static_cast<double>(use.cpu_ns - reading.cpu_ns) / seconds;
    reading = {.at = now, .cpu_ns = use.cpu_ns, .nano_cores = static_cast<std::uint64_t>(rate)};
  }
  latest_[group] = reading;
  json::Object cpu;
  json::Object memory;
  cpu["time"] = to_rfc3339(now);
  cpu["usageNanoCores"] = reading.nano_cores.value_or(0);
  cpu["usageCoreNanoSeconds"] = use.cpu_ns;
  memory["time"] = to_rfc3339(now);
  if (use.memory_max_bytes != 0)
    memory["availableBytes"] =
        use.memory_max_bytes - std::min(use.memory_max_bytes, use.memory_bytes);
  for (const auto& [name, value] :
       {std::pair("usageBytes", use.memory_with_cache_bytes),
        std::pair("workingSetBytes", use.memory_bytes), std::pair("rssBytes", use.anonymous_bytes),
        std::pair("pageFaults", use.page_faults),
        std::pair("majorPageFaults", use.major_page_faults)})
    memory[name] = value;
  if (use.cpu_stall) cpu["psi"] = pressure_json(*use.cpu_stall);
  if (use.memory_stall) memory["psi"] = pressure_json(*use.memory_stall);
  json::Object out;
  if (use.io_stall)
    out["io"] = json::Object{{"time", to_rfc3339(now)}, {"psi", pressure_json(*use.io_stall)}};
  if (started != WallTime()) out["startTime"] = to_rfc3339(started);
  out["cpu"] = std::move(cpu);
  out["memory"] = std::move(memory);
  return out;
}

json::Object Summary::of_pod(const NodeSample& node, const PodSample& pod,
                             bool only_cpu_and_memory) {
  const json::Value& object = *pod.pod;
  const WallTime started = kube::time_at(object, {"status", "startTime"}).value_or(node.at);
  json::Object out = head(pod.group, pod.use, started, node.at);
  json::Object& reference = out["podRef"].emplace_object();
  reference["name"] = kube::name_of(object);
  reference["namespace"] = kube::namespace_of(object);
  reference["uid"] = kube::uid_of(object);
  json::Array& containers = out["containers"].emplace_array();
  for (const ContainerSample& one : pod.containers) {
    if (one.id.empty()) continue;
    json::Object container = head(one.group, one.use, one.started, node.at);
    container["name"] = one.name;
    if (!only_cpu_and_memory) {
      container["rootfs"] = file_system(node.disk, one.root, node.at);
      container["logs"] = file_system(node.disk, one.logs, node.at);
    }
    containers.push_back(std::move(container));
  }
  if (only_cpu_and_memory) return out;
  if (pod.traffic) out["network"] = network(*pod.traffic, node.at);
  json::Array volumes;
  for (const VolumeSample& one : pod.volumes) {
    json::Object volume = file_system(one.disk, one.use, node.at);
    volume["name"] = one.name;
    volumes.push_back(std::move(volume));
  }
  for (const ClaimSample& one : pod.claims) {
    const os::DiskFacts& disk = one.disk;
    if (disk.total_bytes == 0) continue;
    json::Object volume =
        file_system(disk, {disk.used_bytes, disk.total_inodes - disk.free_inodes}, node.at);
    volume["name"] = one.volume;
    volume["pvcRef"] = json::Object{{"name", one.claim}, {"namespace", kube::namespace_of(object)}};
    volumes.push_back(std::move(volume));
  }
  if (!volumes.empty()) out["volume"] = std::move(volumes);
  out["ephemeral-storage"] = file_system(node.disk, pod.storage(), node.at);
  out["process_stats"].emplace_object()["process_count"] = pod.use.processes;
  return out;
}

json::Value Summary::of(const NodeSample& node, bool only_cpu_and_memory) {
  before_ = std::exchange(latest_, {});
  // These two groups are older than this program.
  json::Object own = head("/", node.use, {}, node.at);
  json::Object all_pods = head("pods", node.all_pods, {}, node.at);
  own["nodeName"] = node.name;
  own["startTime"] = to_rfc3339(node.started);
  all_pods["name"] = "pods";
  all_pods["startTime"] = to_rfc3339(node.started);
  own["systemContainers"].emplace_array().push_back(std::move(all_pods));
  if (!only_cpu_and_memory) {
    const os::DiskFacts& disk = node.disk;
    const std::uint64_t inodes = disk.total_inodes - disk.free_inodes;
    own["fs"] = file_system(disk, {disk.total_bytes - disk.free_bytes, inodes}, node.at);
    json::Object& runtime = own["runtime"].emplace_object();
    for (const char* name : {"imageFs", "containerFs"})
      runtime[name] = file_system(disk, {node.image_bytes, inodes}, node.at);
    json::Object& processes = own["rlimit"].emplace_object();
    processes["time"] = to_rfc3339(node.at);
    processes["maxpid"] = node.machine.threads_max;
    processes["curproc"] = node.all_pods.processes;
  }
  json::Object summary;
  summary["node"] = std::move(own);
  json::Array& pods = summary["pods"].emplace_array();
  for (const PodSample& pod : node.pods) pods.push_back(of_pod(node, pod, only_cpu_and_memory));
  return summary;
}

}  // namespace tripod::kubelet
