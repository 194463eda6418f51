#pragma once
// Copies one group of claims while its pods are stopped. Every call removes the pods that it has
// made, also when it fails or is cancelled. Loop thread only.

#include <list>

#include "firmware/migration/export/copy_plan.h"
#include "firmware/migration/folder/export_folder.h"
#include "firmware/migration/transfer/claim_transfer.h"

namespace tripod::operations::exporting {

/// ExportOmission::what for the things that a claim's archive lacks.
inline std::string subject_of_losses(const std::string& claim) {
  return "a part of " + claim;
}

struct CopyEnvironment {
  Context& context;
  Session session;
  std::string image;
  std::string folder_id = {};
};

class GroupCopy {
 public:
  /// `environment` outlives this.
  GroupCopy(const CopyEnvironment& environment, ClaimGroup group)
      : environment_(environment),
        context_(environment.context),
        client_(environment.session.client(Retry::until_timeout)),
        group_(std::move(group)) {}

  const ClaimGroup& group() const { return group_; }

  /// Plans the copy, and tries it by dry runs. Returns what describe_copy() says.
  Task<Result<Plan>> rehearse(Objects cluster);
  /// Has the image pulled, and stops no pod. Returns the bytes that the folder still needs.
  Task<Result<std::uint64_t>> measure(const ExportFolder* folder);
  /// Adds all of the claims to the folder's index, or none.
  Task<Result<>> copy(ExportFolder* folder);
  /// Waits until as many pods are ready as before copy().
  Task<Result<>> wait_for_restart();

 private:
  json::Value manifest_on(const std::string& node, std::vector<std::string> claims) const;
  json::Value hold_manifest() const;
  Task<Result<>> check_admission(json::Value manifest) const;
  Task<Result<json::Value>> reader_manifest(std::size_t index) const;
  Task<Result<>> rehearse_stop(json::Value pod) const;
  Task<Result<>> update_plan();
  bool must_wait_for_stop(const GroupedClaim& claim) const;
  Task<Result<>> measure_one(std::size_t index);

  Task<Result<>> stop_and_download(ExportFolder* folder);
  Task<Result<>> start_transfer_pods();
  Task<Result<>> stop_pods();
  /// Whether one of the stopped pods still runs. Fails with `conflict` if another has started.
  Task<Result<bool>> is_any_pod_running();
  Task<void> watch_pods(Scope* download, Result<>* outcome);
  Task<void> download_all(ExportFolder* folder, Scope* watch, Result<>* outcome);
  Task<Result<>> download(ExportFolder* folder, TransferPod* reader, GroupedClaim claim);
  Task<void> remove_transfer_pods();

  const CopyEnvironment& environment_;
  Context& context_;
  kube::Client client_;
  ClaimGroup group_;
  CopyPlan plan_;
  std::map<std::string, std::uint64_t> measured_bytes_;  // by the claim's name
  std::map<std::string, ArchiveSummary> archives_;       // in the folder, by the claim's name
  std::map<std::string, TextList> losses_;               // of those archives
  std::list<TransferPod> readers_;
  std::optional<TransferPod> hold_;
  std::set<std::string, std::less<>> earlier_pods_;  // uids of those placed before the stop
  std::vector<json::Value> deleted_pods_;
};

}  // namespace tripod::operations::exporting
