#pragma once
// The management API of a board: listener, authentication and routes (README.md). Loop thread only.

#include "firmware/management/backups/backup_schedule.h"
#include "firmware/management/changes/changes.h"
#include "firmware/management/changes/probe_runner.h"
#include "firmware/management/command_lock.h"
#include "firmware/management/console/console_launcher.h"
#include "firmware/management/diagnostics/profile_cache.h"
#include "firmware/management/diagnostics/trends.h"
#include "firmware/management/healing/file_healer.h"
#include "firmware/management/identity.h"
#include "firmware/management/monitor/monitor_process.h"
#include "firmware/management/releases/channel_poller.h"
#include "firmware/management/writes/write_history.h"
#include "platform/http/server.h"
#include "platform/quota/door.h"

namespace tripod::management {

class Agent final : public http::Handler {
 public:
  struct Options {
    Layout layout;
    std::string program = "/proc/self/exe";
    bool has_monitor = false;  // without one, the board checks no health and sends no alerts
    std::function<void(std::string_view line)> print = {};  // of the monitor's log
    std::string listen_ip = {};              // empty: all addresses, and answer discovery
    std::optional<JournalEntry> trial = {};  // from Journal::recover()
  };

  Agent(Options options, os::World world, OperatingSystem& system, Host& host, LogStore& log);

  void start();
  /// Before it is destroyed.
  Task<void> stop();
  void on_network_change();
  /// The files may have changed.
  void reload() {
    poll_now_.notify();
    monitor_.reload();
    channel_.reload();
  }
  /// Heals damaged keys and settings, and brings their second copies up to date.
  Task<void> check_files(CheckReason reason);
  /// Empty unless the board is unclaimed.
  std::string fingerprint() const;
  ConsoleLauncher& console() { return console_; }
  /// The server takes the problems for its metric only with this.
  const std::string& supervisor_token() const { return supervisor_token_; }

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override;

 private:
  struct Request;
  using Answer = Task<Result<json::Value>>;

  MonitorProcess::Options monitor_options();
  Task<protocol::Status> status();
  Task<void> poll();
  Duration time_to_scrub() const;
  Task<void> refresh_identity();
  Task<void> sample_disk_writes();
  Task<void> sample_trends();
  void listen();
  Result<std::string> authenticate(const http::Exchange& exchange) const;
  Answer route(http::Exchange* exchange);

  Answer get_status(Request* request);
  Answer get_logs(Request* request);
  Answer get_trends(Request* request);
  Answer get_position(Request* request);
  Answer get_profile(Request* request);
  Answer get_claim_folders(Request* request);
  Answer get_claim_folder_size(Request* request);
  Answer post_claim_folder_aside(Request* request);
  Answer get_disk(Request* request);
  Answer delete_disk(Request* request);
  Answer put_snapshot(Request* request);
  Answer post_change(Request* request);
  Answer post_probe(Request* request);
  Answer post_confirm(Request* request);
  Answer post_rollback(Request* request);
  Answer post_lock(Request* request);
  Answer post_power(Request* request);
  Answer post_selftest(Request* request);
  Answer post_backup(Request* request);
  Answer post_job(Request* request);
  Answer get_job(Request* request);
  Answer delete_job(Request* request);
  Answer get_history(Request* request);
  Answer post_claim(Request* request);
  Answer post_console(Request* request);
  Answer post_console_update(Request* request);
  Answer post_local_ca(Request* request);
  Answer post_alerts_test(Request* request);

  Options options_;
  os::World world_;
  OperatingSystem& system_;
  Host& host_;
  LogStore& log_;
  Scope scope_;

  FileHealer healer_;           // used on the storage lane
  ProfileCache profile_cache_;  // likewise
  CheckOutcome last_check_;
  MonotonicTime scrubbed_at_;
  Changes changes_;
  ProbeRunner probes_{world_, system_.launcher(), options_.program};
  BackupSchedule backups_;
  JobProcess claim_job_;  // saves or restores the files of one claim
  MonotonicTime claim_job_asked_at_;
  async::Signal job_ended_;
  WriteHistory disk_writes_;
  Trends trends_{world_.clock.now() + std::chrono::seconds(5)};
  quota::Ledger ledger_;
  quota::Door handshakes_;
  std::unique_ptr<http::Server> server_;
  std::string run_id_;  // tells clients that the supervisor has restarted
  CommandLock lock_{run_id_};
  ConsoleLauncher console_;
  Identity identity_;
  std::shared_ptr<const tls::Context> context_;
  ChannelPoller channel_{world_, options_.layout};
  std::string supervisor_token_ = std::format("{:016x}", world_.entropy.next());
  MonitorProcess monitor_{monitor_options(), log_.world(), system_.launcher()};
  async::Signal poll_now_;
  bool listening_ = false;
  bool claiming_ = false;
};

}  // namespace tripod::management
