#pragma once
// The answer to GET /v1/status, for the board that writes it and the command that reads it. The
// names on the wire are released: `tripod status -o json` prints them.

#include <array>

#include "firmware/protocol/alerts_report.h"
#include "firmware/protocol/capabilities.h"
#include "firmware/protocol/damage_report.h"
#include "firmware/protocol/member_report.h"
#include "firmware/protocol/release_report.h"
#include "firmware/protocol/replaced_data.h"
#include "firmware/protocol/server_report.h"
#include "firmware/protocol/stall_record.h"

namespace tripod::protocol {

enum class ServerState : std::uint8_t { unknown, stopped, starting, not_ready, ready };
constexpr std::array<std::string_view, 5> names_of(ServerState) {
  return {"unreachable", "stopped", "starting", "not ready", "ready"};
}

enum class ChangePhase : std::uint8_t { none, applying, trial };
constexpr std::array<std::string_view, 3> names_of(ChangePhase) {
  return {"", "applying", "trial"};
}

/// Why the server ended last. `data_lost`: it needs a new copy of the etcd data.
enum class ExitReason : std::uint8_t { none, failed, data_lost };
constexpr std::array<std::string_view, 3> names_of(ExitReason) {
  return {"", "failed", "dataLost"};
}

struct NetworkStatus {
  std::vector<std::string> addresses = {};  // with their prefixes
  std::string gateway = {};
  std::string nameservers = {};
  std::string ntp_servers = {};  // those of the DHCP lease
  std::string fallback_ntp_servers = {};
  std::string search_domains = {};
  std::optional<std::uint64_t> mtu = {};  // 0: it is no card; none: release 0.3.0 or older

  static void fields(auto& self, auto visit) {
    visit("addresses", self.addresses);
    visit("gateway", self.gateway);
    visit("nameservers", self.nameservers);
    visit("ntp-servers", self.ntp_servers, json::Empty::omitted);
    visit("fallback-ntp-servers", self.fallback_ntp_servers, json::Empty::omitted);
    visit("search-domains", self.search_domains, json::Empty::omitted);
    visit("mtu", self.mtu, json::Empty::omitted);
  }
};

struct CpuStatus {
  std::uint64_t busy_ticks = 0;
  std::uint64_t total_ticks = 0;

  static void fields(auto& self, auto visit) {
    visit("busyTicks", self.busy_ticks);
    visit("totalTicks", self.total_ticks);
  }
};

struct MemoryStatus {
  std::uint64_t total_bytes = 0;
  std::uint64_t available_bytes = 0;
  std::uint64_t server_bytes = 0;
  std::uint64_t supervisor_bytes = 0;

  static void fields(auto& self, auto visit) {
    visit("totalBytes", self.total_bytes);
    visit("availableBytes", self.available_bytes);
    visit("serverBytes", self.server_bytes);
    visit("supervisorBytes", self.supervisor_bytes);
  }
};

struct DiskStatus {
  std::uint64_t total_bytes = 0;
  std::uint64_t free_bytes = 0;
  std::string unflushed_usb_device = {};
  std::optional<std::uint64_t> eviction_bytes = {};  // by [kubelet] eviction-hard, if it is set
  std::vector<std::string> orphaned_copies = {};  // of replicated volumes; below the data directory
  std::vector<ReplacedData> replaced = {};

  static void fields(auto& self, auto visit) {
    visit("totalBytes", self.total_bytes);
    visit("freeBytes", self.free_bytes);
    visit("unflushedUSBDevice", self.unflushed_usb_device, json::Empty::omitted);
    visit("evictionBytes", self.eviction_bytes, json::Empty::omitted);
    visit("orphanedCopies", self.orphaned_copies, json::Empty::omitted);
    visit("replacedData", self.replaced, json::Empty::omitted);
  }
};

struct DiskWriter {
  std::string name = {};  // "tripod", "pod NAMESPACE/NAME", "logs of NAMESPACE/NAME" or "other"
  std::uint64_t bytes_per_day = 0;

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("bytesPerDay", self.bytes_per_day);
  }
};

struct DiskWrites {
  std::string disk = {};
  std::uint64_t written_bytes = 0;  // in `measured_s`
  std::int64_t measured_s = 0;
  std::uint64_t bytes_per_day = 0;
  std::vector<DiskWriter> writers = {};  // the largest first
  bool includes_start = false;           // then a usual day has far fewer writes

  static void fields(auto& self, auto visit) {
    visit("disk", self.disk);
    visit("writtenBytes", self.written_bytes);
    visit("measuredSeconds", self.measured_s);
    visit("bytesPerDay", self.bytes_per_day);
    visit("writers", self.writers);
    visit("includesStart", self.includes_start);
  }
};

struct CertificateStatus {
  std::string name = {};
  bool authority = false;
  std::string not_after = {};
  std::string not_before = {};

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("authority", self.authority);
    visit("notAfter", self.not_after);
    visit("notBefore", self.not_before);
  }
};

struct ChangeOutcome {
  std::string id = {};
  std::string failure = {};  // empty: it was kept

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("failure", self.failure);
  }
};

struct BackupRecord {
  std::string time = {};
  std::string target = {};
  std::string missing = {};      // the volumes that it lacks
  std::string warning = {};      // what went wrong, though the backup counts
  std::string unsupported = {};  // the claims of a kind that it cannot save
  std::vector<ClaimBackup> claims = {};

  static void fields(auto& self, auto visit) {
    visit("time", self.time);
    visit("target", self.target);
    visit("missing", self.missing);
    visit("warning", self.warning, json::Empty::omitted);
    visit("unsupported", self.unsupported, json::Empty::omitted);
    visit("claims", self.claims);
  }
};

struct ConsoleStatus {
  std::string password_id = {};  // empty while the console is off
  std::string problem = {};      // why its port is not open
  std::string job_id = {};       // of the last operation that it began on this board
  bool job_is_running = false;
  bool has_unsaved_file = false;
  std::string local_name = {};  // that the cluster holds by multicast DNS; empty without one
  int name_number = 1;          // of the name that this board asks for: 2 is tripod-2.local
  std::string kit_id = {};      // changes when a recovery kit becomes outdated
  bool is_kit_saved = false;
  std::string certificate_id = {};  // of the shared certificate; release 0.3.0 reports none
  std::vector<std::string> ended_sessions = {};
  bool uses_local_ca = false;

  static void fields(auto& self, auto visit) {
    visit("passwordID", self.password_id);
    visit("problem", self.problem, json::Empty::omitted);
    visit("jobID", self.job_id, json::Empty::omitted);
    visit("jobRunning", self.job_is_running);
    visit("unsavedFile", self.has_unsaved_file);
    visit("localName", self.local_name);
    visit("nameNumber", self.name_number);
    visit("kitID", self.kit_id, json::Empty::omitted);
    visit("kitSaved", self.is_kit_saved);
    visit("certificateID", self.certificate_id, json::Empty::omitted);
    visit("endedSessions", self.ended_sessions, json::Empty::omitted);
    visit("usesLocalCA", self.uses_local_ca);
  }
};

/// The name of the local CA among a board's certificates.
inline constexpr std::string_view local_ca_name = "local-ca";
/// That of the client certificate for an external etcd with a CA of its own.
inline constexpr std::string_view foreign_etcd_client_name = "external-etcd-client";

struct LocalCaStatus {
  std::string id = {};     // of its certificate and key; empty if one of them is missing
  bool signs = false;      // the board has the keys of the cluster's other CAs
  bool is_needed = false;  // by [ingress] local-names

  /// Whether the board gets the CA, if the cluster has one.
  bool is_holder() const { return signs || is_needed || !id.empty(); }
  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("signs", self.signs);
    visit("needed", self.is_needed);
  }
};

/// A setting that all boards should have alike, and that is not at its default.
struct SettingDigest {
  std::string name = {};    // "section.key"
  std::string digest = {};  // of its value, or of the file that it names

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("digest", self.digest);
  }
};

struct Status {
  std::string name = {};               // empty without settings
  std::optional<BoardRole> role = {};  // none from release 0.2.0
  std::string hostname = {};
  std::string address = {};
  std::uint16_t api_port = 0;
  std::string version = {};
  std::string commit = {};
  std::string model = {};  // empty under another operating system
  bool shared_machine = false;
  bool claimed = false;
  std::string cluster_id = {};  // empty until its member has run, and in release 0.2.0
  std::string time = {};
  std::string run = {};              // changes when the supervisor starts
  std::string lock_generation = {};  // changes when a command releases the lock
  ServerState state = {};
  std::string detail = {};   // of the state
  std::string problem = {};  // why the server is not started
  std::int64_t restarts = 0;
  std::string last_end = {};  // for people
  ExitReason last_exit = {};
  std::optional<MemberReport> etcd = {};
  std::string settings_problem = {};
  std::string initial_cluster = {};
  bool forced = false;  // [etcd] force-new-cluster
  bool recovering = false;
  bool joins = false;
  std::vector<CertificateStatus> certificates = {};
  ChangePhase change = {};
  ChangeOutcome last_change = {};
  std::string update_rollback = {};  // why it went back from its last update
  std::optional<BackupRecord> last_backup = {};
  std::optional<std::int64_t> backup_interval_s = {};
  std::string backup_failure = {};
  std::int64_t backup_running_s = 0;
  std::int64_t uptime_s = 0;
  NetworkStatus network = {};
  CpuStatus cpu = {};
  MemoryStatus memory = {};
  DiskStatus disk = {};
  std::vector<DiskWrites> disk_writes = {};
  std::optional<double> celsius = {};
  std::string hardware_problem = {};
  std::string eeprom_date = {};
  std::string unapplied_settings = {};
  StallRecord stalls = {};
  DamageReport damage = {};
  std::optional<ConsoleStatus> console = {};  // none from release 0.2.0
  // Release 0.3.0 has none of the following.
  bool is_locked = false;  // by a command
  bool is_update_on_trial = false;
  std::optional<std::vector<SettingDigest>> shared_settings = {};
  std::vector<std::string> load_balancer_pool = {};
  std::vector<FaultReport> faults = {};                    // of the supervisor
  std::optional<BackupRecord> last_scheduled_backup = {};  // unless that is `last_backup`
  std::optional<BackupScope> backup_scope = {};
  std::optional<ServerReport> server = {};
  std::optional<AlertsReport> alerts = {};
  ReleaseReport release = {};
  std::optional<LocalCaStatus> local_ca = {};  // none from a worker
  bool is_rotating = false;                    // it trusts old and new CAs
  std::vector<std::string> capabilities = {};
  std::optional<MemberReport> external_etcd = {};  // in place of `etcd`; none from release 0.4.0

  /// The board's own member, or its view of an external etcd. Null while it has neither.
  const MemberReport* store() const {
    if (etcd) return &*etcd;
    return external_etcd ? &*external_etcd : nullptr;
  }
  bool has(Capability capability) const {
    return std::ranges::contains(capabilities,
                                 names_of(capability)[std::to_underlying(capability)]);
  }

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("role", self.role, json::Empty::omitted);
    visit("hostname", self.hostname);
    visit("address", self.address, json::Empty::omitted);
    visit("apiPort", self.api_port);
    visit("version", self.version);
    visit("commit", self.commit, json::Empty::omitted);
    visit("model", self.model);
    visit("sharedMachine", self.shared_machine);
    visit("claimed", self.claimed);
    visit("clusterID", self.cluster_id, json::Empty::omitted);
    visit("time", self.time);
    visit("run", self.run);
    visit("lockGeneration", self.lock_generation, json::Empty::omitted);
    visit("state", self.state);
    visit("detail", self.detail);
    visit("problem", self.problem);
    visit("restarts", self.restarts);
    visit("lastEnd", self.last_end);
    visit("lastExit", self.last_exit, json::Empty::omitted);
    visit("etcd", self.etcd);
    visit("settingsProblem", self.settings_problem, json::Empty::omitted);
    visit("initialCluster", self.initial_cluster, json::Empty::omitted);
    visit("forced", self.forced);
    visit("recovering", self.recovering);
    visit("joins", self.joins);
    visit("certificates", self.certificates);
    visit("change", self.change);
    visit("lastChange", self.last_change);
    visit("updateRollback", self.update_rollback, json::Empty::omitted);
    visit("lastBackup", self.last_backup);
    visit("backupSeconds", self.backup_interval_s, json::Empty::omitted);
    visit("backupFailure", self.backup_failure);
    visit("backupRunningSeconds", self.backup_running_s);
    visit("uptimeSeconds", self.uptime_s);
    visit("network", self.network);
    visit("cpu", self.cpu);
    visit("memory", self.memory);
    visit("disk", self.disk);
    visit("diskWrites", self.disk_writes);
    visit("celsius", self.celsius, json::Empty::omitted);
    visit("hardwareProblem", self.hardware_problem, json::Empty::omitted);
    visit("eepromDate", self.eeprom_date, json::Empty::omitted);
    visit("unappliedSettings", self.unapplied_settings, json::Empty::omitted);
    visit("transmitStalls", self.stalls);
    visit("damage", self.damage);
    visit("console", self.console, json::Empty::omitted);
    visit("locked", self.is_locked);
    visit("updateOnTrial", self.is_update_on_trial);
    visit("sharedSettings", self.shared_settings, json::Empty::omitted);
    visit("loadBalancerPool", self.load_balancer_pool);
    visit("faults", self.faults);
    visit("lastScheduledBackup", self.last_scheduled_backup, json::Empty::omitted);
    visit("backupScope", self.backup_scope, json::Empty::omitted);
    visit("server", self.server, json::Empty::omitted);
    visit("alerts", self.alerts, json::Empty::omitted);
    visit("release", self.release);
    visit("localCA", self.local_ca, json::Empty::omitted);
    visit("rotating", self.is_rotating);
    visit("capabilities", self.capabilities);
    visit("externalEtcd", self.external_etcd, json::Empty::omitted);
  }
};

/// All capabilities up to `last`; by default those of this release.
inline std::vector<std::string> capabilities_up_to(Capability last = Capability{
                                                       names_of(Capability{}).size() - 1}) {
  const auto names = names_of(last);
  return {names.begin(), names.begin() + std::to_underlying(last) + 1};
}

inline Status parse_status(const json::Value& document) {
  Status status;
  json::read_fields(document, status);
  // Release 0.2.0 has only the text.
  if (status.last_exit == ExitReason::none && !status.last_end.empty()) {
    status.last_exit =
        status.last_end.starts_with("exit code 65") ? ExitReason::data_lost : ExitReason::failed;
  }
  // Releases up to 0.4.0 list no capabilities. Each has a field that the one before it lacks.
  if (status.capabilities.empty() && status.network.mtu)
    status.capabilities = capabilities_up_to(Capability::trends);
  if (status.capabilities.empty() && !status.lock_generation.empty())
    status.capabilities = capabilities_up_to(Capability::workers);
  return status;
}

}  // namespace tripod::protocol
