#pragma once
// Decides which namespace has each local host of an Ingress, and publishes the table
// (firmware/kube/ingress/local_hosts.h). A host that is refused or cannot be served becomes an
// event on its Ingress, and a fault.

#include <set>

#include "firmware/controllers/config.h"
#include "firmware/controllers/shell/controller.h"
#include "firmware/kube/ingress/local_hosts.h"

namespace tripod::controllers {

class LocalNameController final : public Controller {
 public:
  /// `config` outlives it.
  LocalNameController(Hub& hub, const Config& config);
  ~LocalNameController() override;
  int workers() const override { return 1; }
  /// Polls the names of etcd's members, which no object of the API shows.
  Task<void> tick() override;

 private:
  struct Finding {
    kube::LocalHost claim;
    std::string message;
  };
  using Findings = std::map<std::string, Finding>;  // the first of each Ingress, by its key

  Decision reconcile(const std::string& key, WallTime now) override;
  std::vector<std::string> member_hosts() const;
  std::vector<std::string> reserved_hosts() const;
  bool is_pool_address(const std::string& ip) const;
  std::vector<kube::LocalHost> claims_of(const std::string& ingress) const;
  /// Why no node answers for the host. Empty if one does.
  std::string why_not_served(const kube::LocalHost& host) const;
  void report(FaultId fault, const Findings& findings);

  const Config& config_;
  kube::Store& ingresses_;
  kube::Store& nodes_;
  kube::Store& services_;
  kube::Store& published_;
  std::map<std::string, MonotonicTime> address_deadlines_;      // of the hosts without an address
  std::map<std::string_view, std::set<std::string>> reported_;  // by fault: uid and message
};

/// Runs while [ingress] local-names is off. It removes the table, and nodes withdraw the names.
class LocalNameRemover final : public Controller {
 public:
  explicit LocalNameRemover(Hub& hub);
  int workers() const override { return 1; }

 private:
  Task<kube::ApiResult<>> sync(std::string key) override;
};

}  // namespace tripod::controllers
