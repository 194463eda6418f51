#include "firmware/management/status.h"

#include "firmware/management/commit.h"
#include "firmware/management/profile.h"
#include "firmware/management/protocol.h"
#include "firmware/node/provisioning/certificates.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/disk/write_cache.h"
#include "platform/boards/net/route/own_addresses.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/host.h"
#include "platform/boards/system/machine_state.h"
#include "platform/http/network_transport.h"
#include "platform/sensors/sensors.h"

namespace tripod::management {
namespace {

constexpr std::size_t member_bytes_max = 512 << 10;  // lists up to 200 volumes

json::Object network_status() {
  json::Array addresses;
  for (const auto& own : boards::own_addresses().value_or(std::vector<boards::OwnAddress>())) {
    if (!own.link.loopback && !own.address.ip.is_link_local())
      addresses.emplace_back(own.address.to_string());
  }
  std::vector<std::string_view> nameservers;
  const Bytes resolver = boards::read_text("/etc/resolv.conf").value_or("");
  for (const std::string_view line : split(resolver, '\n')) {
    const std::string_view ip = trim(line.substr(line.find(' ') + 1));
    if (line.starts_with("nameserver ") && boards::parse_ip(ip)) nameservers.push_back(ip);
  }
  return {{"addresses", std::move(addresses)},
          {"gateway", boards::default_gateway()},
          {"nameservers", join(nameservers, ", ")}};
}

/// Counters of all processors. In /proc/stat the fourth and fifth are idle and waiting for a disk.
json::Object cpu_status() {
  const Bytes text = boards::read_text("/proc/stat", 256).value_or("");
  std::uint64_t total = 0;
  std::uint64_t busy = 0;
  int column = 0;
  for (const std::string_view field : split(text, ' ')) {
    const auto ticks = to_number<std::uint64_t>(field);
    if (!ticks || ++column > 8) continue;
    total += *ticks;
    if (column != 4 && column != 5) busy += *ticks;
  }
  return {{"busyTicks", busy}, {"totalTicks", total}};
}

void add_machine(json::Object& status, os::Storage& storage, const Layout& layout, int server_pid) {
  const boards::MemoryUse memory = boards::memory_use(server_pid);
  const os::DiskFacts disk = boards::PodGround().disk(layout.data_dir);
  const sensors::Readings readings = sensors::read_sensors(storage, "/sys");
  status["uptimeSeconds"] = boards::uptime().count() / 1000;
  status["network"] = network_status();
  status["cpu"] = cpu_status();
  status["memory"] = json::Object{{"totalBytes", memory.total_bytes},
                                  {"availableBytes", memory.available_bytes},
                                  {"serverBytes", memory.child_bytes},
                                  {"supervisorBytes", memory.own_bytes}};
  status["disk"] = json::Object{{"totalBytes", disk.total_bytes}, {"freeBytes", disk.free_bytes}};
  if (const std::string device = boards::unflushed_usb_disk_of(layout.data_dir); !device.empty())
    status["disk"].as_object()["unflushedUSBDevice"] = device;
  if (readings.celsius) status["celsius"] = *readings.celsius;
  if (const auto found = sensors::diagnose(readings); found && found->problem)
    status["hardwareProblem"] = found->message;
}

json::Array certificate_status(const Profile& profile, const node::Config& config) {
  std::map<std::string, std::string> paths = {{"ca", config.apiserver.files.authority},
                                              {"etcd-ca", config.etcd.peer_files.authority}};
  for (const node::CertificateFiles& files : node::certificate_files(config))
    paths.emplace(files.use->name, files.certificate);
  json::Array certificates;
  for (const auto& [name, path] : paths) {
    const auto facts = pki::describe(profile.text_of(path));
    if (!facts) continue;
    certificates.push_back(json::Object{{"name", name},
                                        {"authority", facts->is_authority},
                                        {"notAfter", to_rfc3339(facts->not_after)}});
  }
  return certificates;
}

/// Returns the server's local address, if the settings are known.
std::optional<os::Address> add_settings(json::Object& status, os::Storage& storage,
                                        const Layout& layout) {
  const Profile profile = read_profile(storage, layout);
  const json::Value change = read_record(storage, layout.state("last-change.json"));
  const bool recorded = change.is_null() || json::find(change, "failure") != nullptr;
  status["lastChange"] = json::Object{
      {"id", json::get_string(change, "id")},
      {"failure", recorded ? json::get_string(change, "failure") : "its outcome was not recorded"}};
  status["lastBackup"] = read_record(storage, layout.state("last-backup.json"));
  auto config = profile.config();
  if (!config) {
    const auto last_good = storage.read_file(layout.state("last-good.ini"), ini::file_bytes_max);
    if (last_good || !profile.settings.empty())
      status["settingsProblem"] = to_utf8(config.error().message);
    config = node::load_config(last_good.value_or(""), layout.settings_file, {});
  }
  if (!config) return std::nullopt;
  status["name"] = config->name;
  status["address"] = config->apiserver.options.advertise_address;
  status["apiPort"] = config->apiserver.options.secure_port;
  status["initialCluster"] = config->etcd.options.initial_cluster;
  status["forced"] = config->etcd.options.force_new_cluster;
  status["recovering"] =
      config->etcd.options.force_new_cluster && profile.settings.contains(recovery_mark);
  status["joins"] = config->joins();
  status["certificates"] = certificate_status(profile, *config);
  if (!config->backup.target.empty()) status["backupSeconds"] = config->backup.interval.count();
  return config->metrics.listen;
}

/// Null if the server does not answer.
Task<json::Value> ask_server(os::World world, os::Address address) {
  http::NetworkTransport transport(world.executor, world.clock, world.network,
                                   {.host = address.ip, .port = address.port});
  const auto answer = co_await async::with_timeout(
      world.clock, std::chrono::seconds(3),
      http::fetch(transport, {.method = "GET", .path = "/member"}, {}, member_bytes_max));
  co_await transport.drain();
  co_return json::parse(answer ? answer->body : "").value_or(json::Value());
}

std::string_view state_of(const HostFacts& facts) {
  if (facts.server_pid == 0) return "stopped";
  if (facts.heartbeat.health == boards::Health::starting) return "starting";
  return facts.heartbeat.health == boards::Health::ready ? "ready" : "not ready";
}

}  // namespace

Task<json::Value> read_status(os::World world, Layout layout, HostFacts facts) {
  json::Object status{{"name", ""},
                      {"hostname", world.board.hostname()},
                      {"version", facts.version},
                      {"commit", source_commit()},
                      {"model", facts.model},
                      {"sharedMachine", facts.shared_machine},
                      {"state", state_of(facts)},
                      {"detail", to_utf8(facts.heartbeat.text)},
                      {"problem", to_utf8(facts.problem)},
                      {"restarts", facts.restarts},
                      {"lastEnd", to_utf8(facts.last_end)}};
  const auto server = co_await async::run_on(world.storage_lane, [&] {
    add_machine(status, world.storage, layout, facts.server_pid);
    return add_settings(status, world.storage, layout);
  });
  if (server && facts.server_pid != 0) status["etcd"] = co_await ask_server(world, *server);
  status["time"] = to_rfc3339_micro(world.clock.wall_now());
  co_return status;
}

}  // namespace tripod::management
