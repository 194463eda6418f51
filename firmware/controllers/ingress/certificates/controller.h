#pragma once
// Keeps the certificates of local hosts (plan.h) issued and current. It reads the local CA from the
// board's files, which the supervisor may replace at any time.

#include <functional>

#include "firmware/controllers/ingress/certificates/plan.h"
#include "firmware/controllers/shell/controller.h"
#include "platform/os/board.h"

namespace tripod::controllers {

class LocalCertificateController final : public Controller {
 public:
  /// Runs on the storage lane.
  using ReadAuthority = std::function<pki::KeyPair()>;
  /// Reads the first of these folders that has the CA.
  static ReadAuthority reader_of(os::Storage& storage, std::vector<std::string> folders);

  LocalCertificateController(Hub& hub, os::World world, ReadAuthority read_authority);
  ~LocalCertificateController() override;

  Task<void> tick() override;
  int workers() const override { return 1; }

 protected:
  Task<kube::ApiResult<>> sync(std::string key) override;

 private:
  Task<void> reload_authority();
  std::vector<IngressTls> read_ingresses(const kube::LocalHostTable& table) const;
  /// One that cannot be read counts as foreign, so that it does not hold up the others.
  Task<kube::ApiResult<>> find_foreign_secrets(const std::vector<IngressTls>* ingresses,
                                               ForeignSecrets* foreign);
  /// People renew a Secret by deleting and creating it, so it stays theirs for a while.
  void add_recently_foreign(ForeignSecrets& foreign);
  Task<bool> is_current(kube::ObjectPtr secret, HostSet hosts);
  /// `ingress` gets the event.
  Task<kube::ApiResult<>> ensure_secret(std::string key, HostSet hosts, json::Value ingress);
  Decision decide_on_ingresses(const CertificatePlan& plan) const;
  Decision remove_unused_secrets(const CertificatePlan& plan) const;
  void report(std::map<std::string, std::string> failures, const kube::LocalHostTable& table);

  os::World world_;
  ReadAuthority read_authority_;
  kube::Store& ingresses_;
  kube::Store& tables_;
  kube::Informer& secrets_;  // those of type kubernetes.io/tls
  pki::KeyPair authority_files_;
  Result<pki::Authority> authority_;
  /// By Secret: the resourceVersion at which its key and signature were found good.
  std::map<std::string, std::string> verified_;
  std::map<std::string, MonotonicTime> last_foreign_;  // by Secret
  std::map<std::string, std::string> reported_;        // why, by host
};

}  // namespace tripod::controllers
