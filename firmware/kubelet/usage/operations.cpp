#include "firmware/kubelet/usage/operations.h"

namespace tripod::kubelet {

OperationMetrics::OperationMetrics(os::World world) : clock_(world.clock) {
  registry_.on_collect([this, world] {
    const os::ProcessUsage usage = world.board.usage();
    auto& cpu =
        registry_.counter("process_cpu_seconds_total", "CPU time of all roles of the board.");
    cpu.add(usage.cpu_seconds - cpu.value());
    registry_.gauge("process_resident_memory_bytes", "Resident memory of all roles of the board.")
        .set(static_cast<double>(usage.resident_bytes));
  });
}

void OperationMetrics::observe(std::string_view name, std::string_view help,
                               const metrics::Labels& labels, MonotonicTime began) {
  registry_
      .histogram(name, help, {0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 600},
                 labels)
      .observe(std::chrono::duration<double>(clock_.now() - began).count());
}

void OperationMetrics::pod_started(MonotonicTime began) {
  observe("kubelet_pod_start_duration_seconds", "From seeing a pod until it runs.", {}, began);
}

void OperationMetrics::pod_synced(std::string type, MonotonicTime began) {
  observe("kubelet_pod_worker_duration_seconds", "Time of one sync of a pod.",
          {{"operation_type", type}}, began);
}

void OperationMetrics::runtime_operation(std::string type, MonotonicTime began, bool succeeded) {
  const metrics::Labels labels{{"operation_type", std::move(type)}};
  observe("kubelet_runtime_operations_duration_seconds", "Time of runtime operations.", labels,
          began);
  registry_.counter("kubelet_runtime_operations_total", "Runtime operations.", labels).add();
  registry_.counter("kubelet_runtime_operations_errors_total", "Failed runtime operations.", labels)
      .add(succeeded ? 0 : 1);
}

void OperationMetrics::container_terminated(std::string type, int exit_code, std::string reason) {
  registry_
      .counter("kubelet_terminated_containers_total", "Containers that have ended.",
               {{"container_type", std::move(type)},
                {"exit_code", std::to_string(exit_code)},
                {"reason", std::move(reason)}})
      .add();
}

void OperationMetrics::volume_mounted(std::string plugin, MonotonicTime began, bool succeeded) {
  observe("storage_operation_duration_seconds", "Time of setting up a volume.",
          {{"operation_name", "volume_mount"},
           {"status", succeeded ? "success" : "fail-unknown"},
           {"volume_plugin", std::move(plugin)}},
          began);
}

}  // namespace tripod::kubelet
