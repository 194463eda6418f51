#pragma once
// How this board and its cluster are, in figures for /metrics and in facts for firmware/alerts.
// Loop thread only.

#include "firmware/alerts/notifier.h"
#include "firmware/etcd/member.h"
#include "firmware/node/provisioning/renewal.h"
#include "firmware/update/slots.h"
#include "platform/sensors/sensors.h"

namespace tripod::node {

/// Keeps process_cpu_seconds_total, process_resident_memory_bytes and the like fresh (Prometheus
/// client conventions). `memory_bytes`: what the process may take; 0: nobody knows.
void register_process_metrics(metrics::Registry& registry, os::World world,
                              std::uint64_t memory_bytes);

/// Shows whether the last update was undone. An update begins with a start: once is enough.
Task<void> show_update(update::Slots* slots, os::World world, metrics::Registry* registry);

/// A series exists once the machine has given a reading for it.
void set_sensor_metrics(metrics::Registry& registry, const sensors::Readings& readings);

/// In etcd, beside what the API server keeps there.
class SharedNotes final : public alerts::Notes {
 public:
  /// The member need not be there yet; it is once notes are asked for.
  explicit SharedNotes(const std::unique_ptr<etcd::Member>& member) : member_(member) {}

  Task<Result<std::vector<Bytes>>> read() override;
  Task<Result<>> put(std::string name, std::string text) override;
  Task<Result<>> remove(std::string name) override;

 private:
  const std::unique_ptr<etcd::Member>& member_;
};

alerts::Facts facts_of(const etcd::Member& member, const Renewal& renewal,
                       const sensors::Readings& readings = {}, const json::Value& volumes = {});

}  // namespace tripod::node
