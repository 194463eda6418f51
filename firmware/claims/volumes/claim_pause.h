#pragma once
// Keeps pods away from a claim during some work. It holds the claim (kube/volumes/claim_hold.h), so
// that new pods wait, and may delete those that run. No workload is changed, and the hold ends by
// itself if the operation dies. So the work must still refuse a claim that is mounted. Loop thread
// only.

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/boards/jobs.h"

namespace tripod::operations {

/// Fails if a board runs a release whose scheduler would ignore a hold.
Result<> check_holds_are_known(const Cluster& cluster);

class ClaimPause {
 public:
  /// `claim` is "namespace/name". Unless it `stops_pods`, it only keeps new pods away.
  ClaimPause(Context* context, const Cluster& cluster, const std::string& claim, bool stops_pods);

  /// The pods that use the claim on boards that answer.
  Task<Result<json::Array>> list_pods() const;

  template <typename T>
  Task<Result<T>> during(Task<Result<T>> work) const {
    if (!has_claim()) co_return co_await std::move(work);
    Result<T> result = co_await with_keepalive(
        context_, [this] { return set_hold(true); }, after_hold(std::move(work)));
    co_await uncancelled(release());
    co_return result;
  }

 private:
  template <typename T>
  Task<Result<T>> after_hold(Task<Result<T>> work) const {
    context_->begin_work(claim_, {describe_expiry()});
    CO_TRY(co_await set_hold(true));
    if (stops_pods_) CO_TRY(co_await stop_pods());
    co_return co_await std::move(work);
  }

  /// A volume that has outlived its claim has no pods.
  bool has_claim() const { return claim_.contains('/') && !claim_.starts_with('.'); }
  std::string describe_expiry() const;
  Task<Result<bool>> is_mounted() const;
  Task<Result<>> set_hold(bool is_held) const;
  Task<Result<>> stop_pods() const;
  Task<void> release() const;

  Context* context_;
  Cluster cluster_;
  std::string claim_;
  std::string name_space_;
  std::string name_;
  bool stops_pods_;
};

}  // namespace tripod::operations
