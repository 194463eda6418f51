#pragma once
// The certificates of one pod's projected volumes (KEP-4317): makes their keys, asks their signers
// through PodCertificateRequests, and renews them. A key never leaves the node's memory. The state
// is a record beside the volumes, so a restarted server continues with it. Loop thread only.

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/volumes/files.h"

namespace tripod::kubelet {

class PodCertificates {
 public:
  static constexpr std::size_t count_max = 16;

  explicit PodCertificates(Commons& commons) : commons_(commons) {}

  /// Asks for the certificates that are missing or due, and takes the answers that have come.
  /// Fails while one has never been issued. A failed renewal gives an event, and the pod keeps the
  /// certificate that it has.
  Task<Result<Certificates>> update(kube::ObjectPtr pod);

 private:
  struct State {
    KeyAndChain issued;  // empty before the first answer
    WallTime refresh_at{};
    WallTime not_after{};
    std::string next_key;  // of the open request, or for the next one
    Bytes key_request;
    std::string request;  // the name of the open request
    std::string refusal;  // why the signer has refused the last one
    WallTime retry_at{};
  };

  Task<void> load(kube::ObjectPtr pod);
  Task<Result<>> save(kube::ObjectPtr pod);
  Task<Result<>> advance(kube::ObjectPtr pod, const json::Value* source, State* state);
  Task<Result<>> ask(kube::ObjectPtr pod, const json::Value* source, State* state);
  Task<Result<>> take_answer(kube::ObjectPtr pod, State* state);
  void warn_of_failed_renewal(const json::Value& pod, const std::string& id, const State& state,
                              const Error& why);

  Commons& commons_;
  std::map<std::string, State, std::less<>> states_;  // by certificate_id()
  json::Value saved_;                                 // null until the record was read
};

}  // namespace tripod::kubelet
