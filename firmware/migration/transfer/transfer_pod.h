#pragma once
// A pod in which tar runs. It lives only while this process sends it keepalives, so the loop must
// not be blocked for long. Loop thread only.

#include "firmware/admin/context.h"
#include "firmware/migration/transfer/exec.h"
#include "firmware/migration/transfer/pod_manifest.h"

namespace tripod::operations {

/// What the pod's image and the API server can do.
struct TransferTools {
  bool has_gnu_tar = false;
  bool has_cksum = false;  // else it has sha256sum, which is slower
  bool can_close_input = false;
};

/// The remedy for an image that cannot do the transfer.
ErrorDetails choose_other_image();

/// Once create() was called, remove() must be awaited before it dies, also after a failure.
class TransferPod {
 public:
  /// `manifest` is from transfer_pod_manifest(). `context` outlives this.
  TransferPod(const Context& context, Session session, json::Value manifest);

  /// Asks the server by a dry run whether it would admit the pod.
  Task<Result<>> check_admission();
  /// First removes a transfer pod of the same name, and waits until that is gone.
  Task<Result<>> create();
  /// Waits for at most the context's timeout, checks the image's tools, and begins the keepalives.
  Task<Result<>> wait_until_running();
  /// create() and wait_until_running(). A second call replaces the pod.
  Task<Result<>> start();
  /// Succeeds if the pod has run without a break since it started. Fails with `closed` if not.
  Task<Result<>> check_running();
  /// Deletes the pod, and waits until it is gone. Also works in a cancelled scope.
  Task<Result<>> remove();
  /// Removes the other pods of this purpose that have the claim, and waits until they are gone.
  Task<Result<>> remove_other_writers(std::string claim);

  /// Fills in the request's namespace, pod and container.
  Task<Result<ExecResult>> exec(ExecRequest request) const;

  const Context& context() const { return context_; }
  /// The pod as it was last read. Null before create().
  const json::Value& object() const { return object_; }
  const TransferTools& tools() const { return tools_; }

 private:
  Task<Result<json::Value>> submit(kube::Client client);
  Task<Result<>> delete_by_name(std::string uid);
  Task<Result<TransferPodState>> read_state();
  Task<std::string> latest_warning();
  Task<Result<>> probe_tools();
  Task<void> send_keepalives();
  Task<void> shut_down(Result<>* outcome);

  const Context& context_;
  Session session_;
  json::Value manifest_;
  kube::Client client_;
  json::Value object_;
  TransferTools tools_;
  bool may_exist_ = false;
  Scope keepalives_;
};

/// Deletes this very pod. Succeeds also if it is gone, or if a precondition fails.
Task<Result<>> delete_pod(kube::Client client, json::Value pod, kube::DeleteOptions options = {});
/// The transfer pods of that purpose. An empty `ns` means all namespaces.
Task<Result<json::Array>> list_transfer_pods(kube::Client client, std::string ns,
                                             std::string purpose);
/// Removes the transfer pods of that purpose from all namespaces, and waits until they are gone.
Task<Result<>> remove_transfer_pods(const Context* context, kube::Client client,
                                    std::string purpose);

}  // namespace tripod::operations
