#include "firmware/backup/restic/claim_groups.h"

#include <algorithm>

#include "firmware/admin/api/requests.h"
#include "firmware/admin/boards/jobs.h"
#include "firmware/kube/client/pager.h"
#include "firmware/kube/volumes/shared_claims.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

/// The result of their job must fit into its last line.
constexpr std::size_t group_claims_max = 24;
constexpr std::chrono::seconds pod_listing_timeout{30};

/// "namespace/name" of each.
std::set<std::string> claims_written_by(const json::Value& pod) {
  std::set<std::string> written;
  if (json::get_string(pod, "spec", "nodeName").empty() || kube::is_pod_finished(pod))
    return written;
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    const std::string_view name = json::get_string(volume, "name");
    const std::string claim =
        json::find(volume, "ephemeral") != nullptr
            ? std::format("{}-{}", kube::name_of(pod), name)
            : std::string(json::get_string(volume, "persistentVolumeClaim", "claimName"));
    if (!claim.empty() && kube::writes_to_volume(pod, name) &&
        !json::get_bool(volume, "persistentVolumeClaim", "readOnly"))
      written.insert(kube::make_key(kube::namespace_of(pod), claim));
  }
  return written;
}

/// `labels` has one for each claim.
std::vector<ClaimGroup> group_by_label(const std::vector<Claim>& claims,
                                       const std::vector<std::string>& labels) {
  std::vector<ClaimGroup> groups;
  std::map<std::string, std::size_t> places;
  for (std::size_t i = 0; i < claims.size(); ++i) {
    const auto [place, is_new] = places.try_emplace(labels[i], groups.size());
    if (is_new) groups.emplace_back();
    groups[place->second].push_back(claims[i]);
  }
  return groups;
}

Task<Result<json::Array>> list_all_pods(Context* context, const Cluster* cluster) {
  if (!cluster->has_quorum()) co_return fail(ErrorCode::unavailable, "no quorum");
  const Session session = CO_TRY(cluster->api(*context));
  json::Array pods;
  kube::ListOptions options;
  options.limit = 50;
  kube::Client client = session.client();
  kube::Pager pager(client, resources::pods, "", options);
  while (true) {
    const bool has_page = CO_TRY(co_await pager.next());
    if (!has_page) co_return pods;
    for (json::Value& pod : pager.items()) {
      if (claims_written_by(pod).size() > 1) pods.push_back(std::move(pod));
    }
  }
}

}  // namespace

std::vector<ClaimGroup> group_by_pods(const std::vector<Claim>& claims, const json::Array& pods) {
  std::vector<std::string> labels;
  labels.reserve(claims.size());
  for (const Claim& claim : claims) labels.push_back(claim.volume);
  for (const json::Value& pod : pods) {
    const std::set<std::string> written = claims_written_by(pod);
    std::set<std::string> joined;
    for (std::size_t i = 0; i < claims.size(); ++i) {
      if (written.contains(claims[i].claim)) joined.insert(labels[i]);
    }
    for (std::string& label : labels) {
      if (joined.contains(label)) label = *joined.begin();
    }
  }
  return group_by_label(claims, labels);
}

std::vector<ClaimGroup> group_by_namespace(const std::vector<Claim>& claims) {
  std::vector<std::string> namespaces;
  namespaces.reserve(claims.size());
  for (const Claim& claim : claims) namespaces.push_back(claim.name_space());
  return group_by_label(claims, namespaces);
}

Task<Result<std::vector<ClaimGroup>>> find_claim_groups(Context* context, const Cluster* cluster,
                                                        std::vector<Claim> claims) {
  std::vector<ClaimGroup> by_namespace = group_by_namespace(claims);
  if (by_namespace.size() == claims.size()) co_return by_namespace;
  const json::Array pods = CO_TRY(co_await async::with_timeout(
      context->world.clock, pod_listing_timeout, list_all_pods(context, cluster)));
  co_return group_by_pods(claims, pods);
}

std::string obstacle_to_one_job(const std::vector<Board>& boards) {
  if (boards.size() < 2) return "";
  if (!std::ranges::all_of(boards, [&](const Board& each) { return each.name == boards[0].name; }))
    return "they are on different boards";
  if (boards.size() > group_claims_max)
    return std::format("they are more than {}", group_claims_max);
  if (!boards[0].status.has(protocol::Capability::claim_groups))
    return boards[0].name + " runs an older release";
  return "";
}

Task<Result<bool>> OpenSnapshots::open(Context* context, const Cluster* cluster, Volume volume) {
  std::optional<Transfer> snapshot = CO_TRY(co_await start_snapshot(context, cluster, volume));
  if (snapshot) by_volume.emplace(volume.name, std::move(*snapshot));
  co_return snapshot.has_value();
}

Task<Result<>> OpenSnapshots::keep_open() const {
  for (const auto& [name, snapshot] : by_volume) std::ignore = co_await snapshot.touch(false);
  co_return Result<>{};
}

Task<void> OpenSnapshots::close() {
  for (const auto& [name, snapshot] : std::exchange(by_volume, {})) {
    co_await snapshot.discard();
    co_await snapshot.api->close();
  }
}

}  // namespace tripod::operations
