#pragma once
// Certificates that end are signed anew, as is the API server's when the configuration has a new
// address that all boards share; files that changed are taken up. The key of a certificate stays,
// so that a renewal is one file that is replaced in one step.
//
// Signed by the authorities if this board holds their keys, else by another board, asked with this
// board's own certificate. A clock before the start of the authority renews nothing. One that runs
// ahead does no lasting harm (README.md: what is signed).
//
// The kubelet's certificate is only in memory, and has a new key each time.
//
// Lives on the loop thread; keys are used on the crypto lane.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "firmware/kube/client/client.h"
#include "firmware/node/provisioning/authorities.h"
#include "firmware/node/provisioning/requests.h"
#include "firmware/protocol/status_report.h"
#include "platform/async/sync.h"
#include "platform/base/metrics.h"

namespace tripod::node {

enum class Due : std::uint8_t {
  no,
  yes,
  clock_is_wrong,
  authority_ends,  // no certificate of it can last longer
};

/// Pure. `lifetime` is that of new certificates; `jitter` from 0 to 1 spreads boards that began
/// together: a third of the lifetime is left, or a little less.
Due is_due(const pki::CertificateFacts& certificate, const pki::CertificateFacts& authority,
           std::chrono::seconds lifetime, double jitter, WallTime now);

/// Pure. Whether browsers refuse a server's certificate before its end: it spans too long,
/// or it has not begun because a clock that ran ahead has signed it.
bool is_refused_by_browsers(const pki::CertificateFacts& certificate,
                            const pki::CertificateFacts& authority, WallTime now);

class Renewal {
 public:
  /// `api` is null on a board without an API server. `changed` is called when files are others than
  /// before.
  Renewal(const Config& config, const Authorities& authorities, kube::Client* api, os::World world,
          metrics::Registry& metrics, std::function<void()> changed);

  /// Also keeps a certificate with these names for the kubelet. `show` gets each new one, and null
  /// while there is no valid one. Call it before run().
  void serve_kubelet(std::vector<std::string> names, std::function<void(const pki::KeyPair*)> show);
  /// Until its scope is cancelled.
  Task<void> run();
  /// The configuration has another address that all boards share.
  void look_soon() { soon_.notify(); }
  /// Those that are renewed.
  std::vector<protocol::CertificateStatus> certificates() const;

 private:
  struct Wanted {
    CertificateFiles files;
    pki::CertificateFacts facts;
  };

  /// A certificate that this cluster's authority has signed.
  struct Own {
    CertificateFiles files;
    pki::CertificateFacts facts;
    pki::CertificateFacts authority;
  };

  struct Kubelet {
    std::vector<std::string> names;
    std::function<void(const pki::KeyPair*)> show;
    std::optional<pki::KeyPair> pair = {};
    std::chrono::seconds retry_delay = {};  // zero unless the last attempt has failed
    MonotonicTime next_attempt = {};
    std::optional<ErrorCode> failure = {};  // the last one that was logged
  };

  Task<void> look();
  Task<void> renew_kubelet();
  Task<Result<pki::KeyPair>> issue_for_kubelet();
  /// Whether a CA that this board trusts has signed it.
  bool is_trusted(const pki::KeyPair& pair) const;
  Task<Result<SignedCertificates>> ask_others(std::vector<std::string> names,
                                              std::map<std::string, std::string> requests);
  /// Ends early when the wall clock is set. False if it was cancelled.
  Task<bool> wait(std::chrono::seconds pause);
  void read_own();
  std::vector<Wanted> wanted();
  Task<Result<>> renew_elsewhere(std::vector<Wanted> wanted);
  Task<std::vector<EtcdServer>> others();
  Result<Caller> own_caller();
  std::string fingerprint();
  void notice_changes();
  void say_once(std::string text);

  const Config& config_;
  const Authorities& authorities_;
  kube::Client* api_;
  os::World world_;
  metrics::Registry& metrics_;
  std::function<void()> changed_;
  Logger log_;
  double jitter_;
  std::string fingerprint_;
  std::vector<Own> own_;  // as the files were at `fingerprint_`
  std::string said_;
  MonotonicTime next_replacement_;  // of a certificate that browsers refuse
  std::optional<Kubelet> kubelet_;
  async::Signal soon_;
};

/// Before the start, when certificates have ended while the board was off: those that this board
/// can sign by itself.
Result<> renew_ended(const Config& config, os::World world);

}  // namespace tripod::node
