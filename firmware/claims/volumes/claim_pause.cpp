#include "firmware/claims/volumes/claim_pause.h"

#include "firmware/claims/volumes/volume_api.h"
#include "firmware/kube/object.h"
#include "firmware/kube/volumes/class_change.h"

namespace tripod::operations {
namespace {

constexpr std::chrono::seconds claim_hold_write_timeout{15};
/// The scheduler may place one successor before it has seen the hold.
constexpr int pod_deletion_rounds_max = 3;

}  // namespace

Result<> check_holds_are_known(const Cluster& cluster) {
  for (const Board& board : cluster.boards) {
    if (board.answers() && protocol::serves_api(board.role) &&
        !board.status.has(protocol::Capability::claim_holds))
      return refuse({.remedies = {remedy::update()}},
                    "{} runs a release that cannot hold pods back; update it first", board.name);
  }
  return {};
}

ClaimPause::ClaimPause(Context* context, const Cluster& cluster, const std::string& claim,
                       bool stops_pods)
    : context_(context),
      cluster_(cluster),
      claim_(claim),
      name_space_(claim.substr(0, claim.find('/'))),
      name_(claim.substr(claim.find('/') + 1)),
      stops_pods_(stops_pods) {}

std::string ClaimPause::describe_expiry() const {
  return std::format("the pods of {} start again only after {} minutes", claim_,
                     kube::claim_hold_duration.count());
}

Task<Result<json::Array>> ClaimPause::list_pods() const {
  json::Array users;
  if (!has_claim()) co_return users;
  const Session session = CO_TRY(cluster_.api(*context_));
  const json::Array pods =
      CO_TRY(co_await list_objects(session.client(), resources::pods, name_space_));
  for (const json::Value& pod : pods) {
    const std::string node = text_at(pod, "spec", "nodeName");
    if (!node.empty() && cluster_.find(node) && kube::is_user_of_claim(pod, name_))
      users.push_back(pod);
  }
  co_return users;
}

Task<Result<bool>> ClaimPause::is_mounted() const {
  const VolumeListing listing = CO_TRY(co_await list_volumes(context_, &cluster_));
  const Result<Volume> volume = find_volume(listing.volumes, claim_);
  co_return volume.has_value() && volume->mounted;
}

Task<Result<>> ClaimPause::set_hold(bool is_held) const {
  const Session session = CO_TRY(cluster_.api(*context_));
  const WallTime boards_time = context_->world.clock.wall_now() +
                               std::chrono::seconds(cluster_.ready_board()->clock_offset_s);
  const ObjectEdit edit = [&](json::Value& claim) -> Result<> {
    // The hold then belongs to the board that changes the class.
    if (!kube::class_change::pending_volume(claim).empty())
      return is_held ? refuse_changing_class(claim_) : Result<>();
    is_held ? kube::hold_claim(claim, boards_time) : kube::release_claim_hold(claim);
    return {};
  };
  const auto written = co_await retry(context_, claim_hold_write_timeout, [&] {
    return modify_object(session.client(), resources::claims, name_space_, name_, edit);
  });
  if (!written && written.error() != ErrorCode::not_found) CO_TRY(written);
  co_return Result<>{};
}

Task<Result<>> ClaimPause::stop_pods() const {
  context_->begin_step("Stopping the pods that use " + claim_);
  const Session session = CO_TRY(cluster_.api(*context_));
  kube::Client client = session.client();
  int rounds = 0;
  for (Wait wait(*context_);;) {
    const json::Array pods = CO_TRY(co_await list_pods());
    const bool mounted = CO_TRY(co_await is_mounted());
    if (pods.empty() && !mounted) co_return Result<>{};
    for (const json::Value& pod : pods) CO_TRY(kube::check_may_delete_for_hold(pod, claim_));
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
      const auto deleted = co_await client.remove(resources::pods, name_space_, name);
      if (!deleted && !deleted.error().is_not_found()) co_return wrap(name, deleted.error());
    }
    CO_TRY(co_await wait.or_fail(
        refuse("the pods of {} have not stopped in time; its data are unchanged", claim_)));
  }
}

Task<void> ClaimPause::release() const {
  // A job that runs may still replace the files. Its board ends it before a renewed hold expires.
  const bool stays = has_pending_job(*context_);
  const Result<> written = co_await set_hold(stays);
  context_->end_work(claim_);
  if (stays || !written) context_->warn(describe_expiry());
}

}  // namespace tripod::operations
