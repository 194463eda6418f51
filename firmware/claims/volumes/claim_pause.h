#pragma once
// Keeps a claim's pods stopped for some work. It deletes them, and holds the claim
// (kube/volumes/claim_hold.h), so that their successors wait. No workload is changed, and the hold
// ends by itself if the operation dies. So the work must still refuse a claim that is mounted. Loop
// thread only.

#include "firmware/admin/boards/inventory.h"
#include "firmware/admin/boards/jobs.h"

namespace tripod::operations {

/// Fails if a board runs a release whose scheduler would ignore a hold.
Result<> check_holds_are_known(const Cluster& cluster);

class ClaimPause {
 public:
  /// `claim` is "namespace/name". Unless `is_wanted`, this stops nothing.
  ClaimPause(Context* context, const Cluster* cluster, std::string claim, bool is_wanted);

  bool is_wanted() const { return is_wanted_; }

  /// A line for the operation's question; empty if no pod would stop. Fails if nothing would start
  /// one of them again.
  Task<Result<std::string>> describe() const;

  template <typename T>
  Task<Result<T>> during(Task<Result<T>> work) const {
    if (!is_wanted_) co_return co_await std::move(work);
    Result<T> result = co_await with_keepalive(
        context_, [this] { return set_hold(true); }, after_stop(std::move(work)));
    co_await release();
    co_return result;
  }

 private:
  template <typename T>
  Task<Result<T>> after_stop(Task<Result<T>> work) const {
    CO_TRY(co_await stop_pods());
    co_return co_await std::move(work);
  }

  std::string path_of(std::string_view resource) const;
  /// The pods that use the claim on boards that answer.
  Task<Result<json::Array>> list_pods() const;
  Task<Result<bool>> is_mounted() const;
  Task<Result<>> set_hold(bool is_held) const;
  Task<Result<>> stop_pods() const;
  Task<void> release() const;

  Context* context_;
  const Cluster* cluster_;
  std::string claim_;
  bool is_wanted_;
};

}  // namespace tripod::operations
