#pragma once
// What a board stores about its web console (firmware/console/README.md). Calls block.

#include "firmware/management/profile.h"

namespace tripod::management {

inline constexpr std::uint16_t console_port = 6446;
inline constexpr std::string_view console_server_command = "console-server";
/// Lines that the console's process prints for the supervisor.
inline constexpr std::string_view console_audit_prefix = "audit: ";
inline constexpr std::string_view console_clock_prefix = "clock: ";

/// All boards that vote have the same.
struct ConsoleCredentials {
  std::string password_hash = {};
  std::string session_key = {};
  std::string update_key = {};  // the owner's update.key and update.pub; empty without them
  std::string update_public_key = {};
  /// For the virtual IP and the names, so that a browser sees the same one after a failover.
  std::string certificate = {};
  std::string certificate_key = {};
  std::string server = {};  // of the owner's kubeconfig
  /// The same as `certificate`, from the local CA and with the names that this permits.
  std::string local_certificate = {};
  std::string local_key = {};

  /// Without a value unless it has a password and a session key.
  static std::optional<ConsoleCredentials> parse(BytesView text);
  std::string serialize() const;
  /// Changes with each new password, and is no secret.
  std::string id() const;
  std::string certificate_id() const;
  bool uses_local_ca() const { return !local_certificate.empty(); }

  static void fields(auto& self, auto visit) {
    visit("passwordHash", self.password_hash);
    visit("sessionKey", self.session_key);
    visit("updateKey", self.update_key);
    visit("updatePublicKey", self.update_public_key);
    visit("certificate", self.certificate);
    visit("certificateKey", self.certificate_key);
    visit("server", self.server);
    visit("localCertificate", self.local_certificate, json::Empty::omitted);
    visit("localKey", self.local_key, json::Empty::omitted);
  }
};

/// The body of POST /v1/console/update. What is empty stays, as do the password and the sessions.
struct ConsoleUpdate {
  std::string certificate = {};
  std::string certificate_key = {};
  std::string server = {};
  std::string saved_kit_id = {};
  std::string local_certificate = {};  // these two are set with `certificate`, even if empty
  std::string local_key = {};

  static void fields(auto& self, auto visit) {
    visit("certificate", self.certificate);
    visit("certificateKey", self.certificate_key);
    visit("server", self.server);
    visit("savedKitID", self.saved_kit_id);
    visit("localCertificate", self.local_certificate, json::Empty::omitted);
    visit("localKey", self.local_key, json::Empty::omitted);
  }
};

struct ConsolePaths {
  std::string data_dir;

  /// It is part of the profile, so backups and new members get it.
  std::string credentials() const { return data_dir + "/pki/console.json"; }
  std::string folder() const { return data_dir + "/board/console"; }
  std::string setup() const { return folder() + "/setup"; }
  std::string setup_credentials() const { return setup() + "/console.json"; }
  std::string setup_home() const { return setup() + "/home"; }
  std::string ended_sessions() const { return folder() + "/ended-sessions"; }
  std::string shared_facts() const { return folder() + "/shared.json"; }
  std::string host_certificates() const { return folder() + "/certificates.json"; }
  std::string uploads() const { return folder() + "/uploads"; }
  std::string job_record() const { return folder() + "/job.json"; }
  /// Its content lasts only until the job has ended.
  std::string job() const { return folder() + "/job"; }
  std::string job(const std::string& name) const { return job() + "/" + name; }
  std::string download() const { return folder() + "/download"; }
};

/// `unclaimed`: the first caller may set a password. `setup`: somebody has, and the board has no
/// cluster yet.
enum class ConsoleMode : std::uint8_t { off, unclaimed, setup, cluster };
constexpr std::array<std::string_view, 4> names_of(ConsoleMode) {
  return {"off", "unclaimed", "setup", "cluster"};
}

struct ConsoleState {
  ConsoleMode mode = ConsoleMode::off;
  ConsoleCredentials credentials = {};
};

ConsoleState read_console_state(os::Storage& storage, const Layout& layout);
protocol::ConsoleStatus read_console_status(os::Storage& storage, const Layout& layout);
/// Null turns the console off, and removes its files.
Result<> write_console_credentials(os::Storage& storage, const Layout& layout,
                                   const json::Value& credentials);
Result<> update_console(os::Storage& storage, const Layout& layout, const ConsoleUpdate& update);
/// Takes over what other boards know (shared_facts.h). It writes only if that is news.
Result<> merge_console_facts(os::Storage& storage, const Layout& layout,
                             std::span<const protocol::ConsoleStatus> others);
/// Forgets the password of a set-up that has made no keys, and the uploads that no job has taken.
void discard_unused_setup(os::Storage& storage, const Layout& layout);

}  // namespace tripod::management
