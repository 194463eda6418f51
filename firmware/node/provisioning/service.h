#pragma once
// What the API server of a board does for other boards (kube/bootstrap/board_services.h):
//
//   sign        {"names": [...], "requests": {"etcd-peer": PEM, ...}}
//     -> {"certificates": {"etcd-peer": PEM, ...}, "authorities": {"ca": PEM, "etcd-ca": PEM}}
//   add_member  {"peerURLs": [...]} -> {"id": "8e9e05c52164694d", "initialCluster": ...,
//                "encryption": what encryption-provider-config names, if it names one}
//   remove      -> {"id": ..., "members": [NAME, ...]}; for a worker, {"worker": true};
//                  for the board of an API server with an external etcd, {"apiserver": true}
//
// It also serves worker_services.h, in service_workers.cpp.
//
// Each may be repeated. Errors are metav1.Status; one of reason NoAuthority names in
// details.servers who else may be asked. README.md says who may.
//
// Lives on the loop thread; requests are read and certificates signed on the crypto lane.

#include "firmware/apiserver/server.h"
#include "firmware/etcd/member.h"
#include "firmware/kube/client/client.h"
#include "firmware/kube/status.h"
#include "firmware/node/provisioning/authorities.h"
#include "firmware/node/provisioning/names.h"
#include "firmware/protocol/member_report.h"
#include "platform/async/one_by_one.h"

namespace tripod::node {

class ProvisioningService final : public apiserver::Extension {
 public:
  struct Etcd {
    etcd::Client& store;
    etcd::ClusterClient& cluster;
    const etcd::Member* member = nullptr;  // null with an external etcd
  };

  /// What is given outlives the service; `api` speaks for this board, to the API server that it
  /// extends.
  ProvisioningService(const Config& config, const Authorities& authorities, Etcd etcd,
                      kube::Client& api, os::World world);

  Task<Answer> answer(Request request) override;

 private:
  struct Asked {
    std::string user;
    std::string board;
    json::Value body;
    bool by_itself = false;
    bool by_token = false;
    bool by_administrator = false;
  };
  /// A certificate to sign, with all that the lane needs.
  struct Order {
    std::string use;
    const pki::Authority* authority = nullptr;
    std::string request_pem;
    pki::CertificateRequest request;
  };
  using Document = kube::Outcome<json::Value>;
  static constexpr std::size_t request_characters_max = 8192;

  kube::Outcome<Asked> read(const Request& request) const;
  Task<Document> dispatch(Asked asked, std::string method, std::string path);
  Task<Document> sign(Asked asked);
  kube::Outcome<std::vector<std::string>> names_for(const Asked& asked,
                                                    const NamesOfOthers* others) const;
  kube::Outcome<std::vector<Order>> orders_of(const Asked& asked,
                                              const std::vector<std::string>& names) const;
  Task<Document> sign_all(std::vector<Order> orders);
  Task<Document> add(Asked asked);
  Task<Document> remove(Asked asked);
  /// As a majority knows them now.
  Task<kube::Outcome<std::vector<etcd::MemberInfo>>> members() const;
  /// The same, but 501 unless they are boards of this cluster.
  Task<kube::Outcome<std::vector<etcd::MemberInfo>>> member_boards() const;
  /// As a majority knows them now.
  Task<kube::Outcome<std::vector<protocol::BoardRecord>>> boards_of(BoardRole role) const;
  Task<Document> elsewhere();
  std::vector<std::string> own_api_names() const;

  Task<Document> list_workers(Asked asked);
  Task<Document> add_worker(Asked asked);
  Task<Document> check_worker(Asked asked);
  Task<Document> sign_worker(Asked asked);
  /// Whether clients may expect the API, a console or a member under this name.
  Task<kube::Outcome<bool>> is_reserved(std::string name) const;
  Task<Document> remove_worker(Asked asked);
  /// 404 unless that worker is registered.
  Task<kube::Outcome<protocol::BoardRecord>> find_worker(std::string name) const;

  const Config& config_;
  const Authorities& authorities_;
  Etcd etcd_;
  kube::Client& api_;
  os::World world_;
  Logger log_;
  async::OneByOne signing_{world_.crypto_lane};
};

}  // namespace tripod::node
