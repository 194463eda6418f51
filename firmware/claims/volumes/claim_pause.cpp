#include "firmware/claims/volumes/claim_pause.h"

#include "firmware/admin/wait.h"
#include "firmware/claims/volumes/volume_api.h"
#include "firmware/kube/object.h"
#include "firmware/kube/volumes/claim_hold.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds claim_hold_write_timeout{15};
/// The scheduler may place one successor before it has seen the hold.
constexpr int pod_deletion_rounds_max = 3;

/// An empty `until` removes the hold.
Task<Result<json::Value>> write_claim_hold(Session session, std::string path, std::string until) {
  auto found = co_await ask(session, "GET", path, {});
  if (!found && found.error() == ErrorCode::not_found) co_return json::Value();
  json::Value claim = CO_TRY(std::move(found));
  json::erase(claim, {"metadata", "annotations", kube::held_until_annotation});
  if (!until.empty()) kube::set_annotation(claim, kube::held_until_annotation, until);
  co_return co_await ask(session, "PUT", path, std::move(claim));
}

}  // namespace

Result<> check_holds_are_known(const Cluster& cluster) {
  for (const Board& board : cluster.boards) {
    // Release 0.3.0 reports no alerts, and its scheduler knows no hold.
    if (board.answers() && board.role == BoardRole::member && !board.status.alerts)
      return refuse("{} runs a release that cannot hold pods back; update it first", board.name);
  }
  return {};
}

ClaimPause::ClaimPause(Context* context, const Cluster* cluster, std::string claim, bool is_wanted)
    : context_(context),
      cluster_(cluster),
      claim_(std::move(claim)),
      // A volume that has outlived its claim has no pods.
      is_wanted_(is_wanted && claim_.contains('/') && !claim_.starts_with('.')) {}

std::string ClaimPause::path_of(std::string_view resource) const {
  return std::format("/api/v1/namespaces/{}/{}", claim_.substr(0, claim_.find('/')), resource);
}

Task<Result<json::Array>> ClaimPause::list_pods() const {
  const Session session = CO_TRY(cluster_->api(*context_));
  const json::Value all = CO_TRY(co_await ask(session, "GET", path_of("pods"), {}));
  const std::string name = claim_.substr(claim_.find('/') + 1);
  json::Array pods;
  for (const json::Value& pod : json::items_of(all, "items")) {
    const std::string node = text_at(pod, "spec", "nodeName");
    if (node.empty() || !cluster_->find(node) || !kube::is_user_of_claim(pod, name)) continue;
    if (!kube::may_delete_for_hold(pod))
      co_return refuse(
          "the pod {} uses {}, and might not start again; wait until it has ended, or delete it",
          kube::name_of(pod), claim_);
    pods.push_back(pod);
  }
  co_return pods;
}

Task<Result<std::string>> ClaimPause::describe() const {
  if (!is_wanted_) co_return "";
  const json::Array pods = CO_TRY(co_await list_pods());
  std::vector<std::string_view> names;
  for (const json::Value& pod : pods) names.push_back(kube::name_of(pod));
  if (names.empty()) co_return "";
  CO_TRY(check_holds_are_known(*cluster_));
  co_return std::format("\nIts pods are stopped meanwhile: {}.", join(names, ", "));
}

Task<Result<bool>> ClaimPause::is_mounted() const {
  const VolumeListing listing = CO_TRY(co_await list_volumes(context_, cluster_));
  const Result<Volume> volume = find_volume(listing.volumes, claim_);
  co_return volume.has_value() && volume->mounted;
}

Task<Result<>> ClaimPause::set_hold(bool is_held) const {
  const Session session = CO_TRY(cluster_->api(*context_));
  const WallTime boards_time = context_->world.clock.wall_now() +
                               std::chrono::seconds(cluster_->ready_board()->clock_offset_s);
  const std::string until = is_held ? to_rfc3339(boards_time + kube::claim_hold_duration) : "";
  const std::string path = path_of("persistentvolumeclaims") + claim_.substr(claim_.find('/'));
  CO_TRY(co_await retry(context_, claim_hold_write_timeout,
                        [&] { return write_claim_hold(session, path, until); }));
  co_return Result<>{};
}

Task<Result<>> ClaimPause::stop_pods() const {
  context_->begin_step("Stopping the pods that use " + claim_);
  const Session session = CO_TRY(cluster_->api(*context_));
  CO_TRY(co_await set_hold(true));
  const MonotonicTime deadline = context_->world.clock.now() + context_->timeout;
  int rounds = 0;
  while (context_->world.clock.now() < deadline) {
    const json::Array pods = CO_TRY(co_await list_pods());
    const bool mounted = CO_TRY(co_await is_mounted());
    if (pods.empty() && !mounted) co_return Result<>{};
    if (!std::ranges::all_of(pods, kube::is_deleting)) ++rounds;
    if (rounds > pod_deletion_rounds_max)
      co_return refuse(
          "the pods of {} keep coming back, because they bypass the scheduler; its data are "
          "unchanged",
          claim_);
    for (const json::Value& pod : pods) {
      if (kube::is_deleting(pod)) continue;
      const std::string name(kube::name_of(pod));
      context_->progress("stopping the pod " + name);
      const auto deleted = co_await ask(session, "DELETE", path_of("pods/" + name), {});
      if (!deleted && deleted.error() != ErrorCode::not_found)
        co_return wrap(name, deleted.error());
    }
    CO_TRY(co_await context_->pause());
  }
  co_return refuse("the pods of {} have not stopped in time; its data are unchanged", claim_);
}

Task<void> ClaimPause::release() const {
  if (!co_await set_hold(false))
    context_->warn(std::format("the pods of {} start again only after {} minutes", claim_,
                               kube::claim_hold_duration.count()));
}

}  // namespace tripod::operations
