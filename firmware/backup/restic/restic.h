#pragma once
// Runs the program restic on one repository. Loop thread only.

#include "firmware/admin/context.h"
#include "firmware/node/config/config.h"
#include "platform/boards/system/files.h"
#include "platform/https/outgoing.h"

namespace tripod::operations {

/// Only the job that mounts something there sees it. Snapshots have a claim's files below it.
inline constexpr const char* claims_mount_folder = "/run/tripod-claims";

struct RepositoryAccess {
  std::string target = {};  // as [backup] target
  std::string passphrase = {};
  std::string credentials = {};  // the text of the file for S3, SMB or the REST server
  std::string region = {};
  std::string authority_pem = {};
  std::string passphrase_warning = {};  // about the file in the settings; it is not sent
  // From section [outgoing]:
  std::string further_ca_pem = {};
  std::string proxy = {};
  std::string no_proxy = {};  // with commas

  bool is_folder() const { return target.starts_with("restic:/"); }
  static void fields(auto& self, auto visit) {
    visit("target", self.target);
    visit("passphrase", self.passphrase);
    visit("credentials", self.credentials);
    visit("region", self.region);
    visit("authority", self.authority_pem);
    visit("furtherAuthorities", self.further_ca_pem, json::Empty::omitted);
    visit("proxy", self.proxy, json::Empty::omitted);
    visit("noProxy", self.no_proxy, json::Empty::omitted);
  }
};

using TextOfFile = std::function<Result<std::string>(const std::string& path)>;
/// `settings` have a repository as their target.
Result<RepositoryAccess> repository_access_of(const node::BackupSection& settings,
                                              const TextOfFile& text_of);

class Restic {
 public:
  /// Checks the program's version and mounts a share, but does not ask the repository yet.
  static Task<Result<Restic>> open(Context* context, RepositoryAccess access);
  /// The same for a job on a board. It puts this process under the limits of [backup] first.
  static Task<Result<Restic>> open_on_board(Context* context, RepositoryAccess access,
                                            const node::Config* config);

  /// The proxy and the CAs that restic uses, for tripod's own requests to the repository. It lacks
  /// the CAs that restic finds only in a folder.
  const https::Outgoing& outgoing() const { return outgoing_; }

  /// Makes the repository, unless only a part of the passphrase would protect it.
  Task<Result<>> create() const;

  // These fail with `not_found` without a repository, and with `denied` for a wrong passphrase.

  /// For a command that prints data. It takes no lock, and all data come from the repository.
  /// Returns what restic has complained of without failing.
  Task<Result<std::string>> stream(std::vector<std::string> arguments,
                                   std::function<void(BytesView)> on_data) const;
  Task<Result<Bytes>> read(std::vector<std::string> arguments,
                           std::string* complaints = nullptr) const;
  /// For a command that prints progress, which is shown after `label`. It removes stale locks that
  /// are in its way. A backup fails if it could not read a file that still exists.
  Task<Result<>> run(std::string label, std::vector<std::string> arguments, Bytes input = {}) const;

 private:
  class Process;
  struct Outcome;

  explicit Restic(Context& context) : context_(&context) {}
  Result<> use_access(const RepositoryAccess& access);
  Task<Result<Outcome>> spawn(std::string label, std::vector<std::string> arguments, Bytes input,
                              std::function<void(BytesView)> on_data) const;

  Context* context_;
  std::vector<std::string> flags_;
  std::vector<std::string> environment_;  // with the secrets, which `ps` would show in flags
  std::string cache_flag_ = "--no-cache";
  https::Outgoing outgoing_;
  Result<> may_create_;
  boards::Descriptor authority_file_;
};

}  // namespace tripod::operations
