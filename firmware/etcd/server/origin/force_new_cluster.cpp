#include "firmware/etcd/server/origin/force_new_cluster.h"

#include <algorithm>
#include <format>

#include "firmware/etcd/peer/discover.h"
#include "firmware/etcd/server/origin/bootstrap.h"
#include "platform/base/text.h"

namespace tripod::etcd {
namespace {

constexpr std::string_view acted_at_label = "It acted after log entry ";
constexpr std::size_t marker_bytes_max = 4096;

std::string marker_path(const Options& options) {
  return options.data_dir + "/force-new-cluster.used";
}

/// The voters as state.db lists them; none if it cannot be read, which the start reports.
ClusterDescription stored_voters(const os::World& world, const Options& options, MemberId& self) {
  ClusterDescription stored;
  const std::string path = options.data_dir + "/state.db";
  if (!world.storage.exists(path)) return stored;
  auto db = StateDb::open(path, world.storage.vfs_name());
  if (!db) return stored;
  stored.cluster = static_cast<ClusterId>(db->number("cluster_id").value_or(0));
  self = static_cast<MemberId>(db->number("member_id").value_or(0));
  MemberBook members;
  members.restore(*db);
  stored.members = members.list();
  std::erase_if(stored.members, [](const MemberInfo& member) { return member.is_learner; });
  return stored;
}

/// Whether `peer` answers, and has a history in which both it and `self` have started.
Task<bool> is_alive(os::World world, PeerTls tls, MemberInfo peer, ClusterId cluster,
                    MemberId self) {
  const auto addresses = addresses_of(peer.peer_urls).value_or(std::vector<os::Address>());
  for (const os::Address& address : addresses) {
    const auto answer = co_await peer::ask_cluster(world, tls, address);
    if (!answer) continue;
    const auto description = decode_description(*answer);
    if (!description || description->cluster != cluster) continue;
    co_return std::ranges::count_if(description->members, [&](const MemberInfo& member) {
      return (member.id == self || member.id == peer.id) && !member.client_urls.empty();
    }) == 2;
  }
  co_return false;
}

}  // namespace

bool force_is_pending(const os::World& world, const Options& options) {
  return options.force_new_cluster && !world.storage.exists(marker_path(options));
}

Result<> mark_force_used(const os::World& world, const Options& options,
                         std::optional<std::uint64_t> acted_at) {
  std::string text = "force-new-cluster has no effect while this file exists.\n";
  if (acted_at) text += std::format("{}{}", acted_at_label, *acted_at);
  return world.storage.replace_file(marker_path(options), text, 0600);
}

Result<std::optional<std::uint64_t>> review_force(const os::World& world, const Options& options) {
  const std::string path = marker_path(options);
  if (!world.storage.exists(path)) return std::nullopt;
  const Bytes text = TRY(world.storage.read_file(path, marker_bytes_max));
  const std::size_t label = text.find(acted_at_label);
  const auto acted_at =
      label == Bytes::npos
          ? std::nullopt
          : to_number<std::uint64_t>(BytesView(text).substr(label + acted_at_label.size()));
  if (!options.force_new_cluster) {
    TRY(world.storage.remove_file(path));
    return acted_at;
  }
  Logger(world.log, "etcd")
      .warn(
          "force-new-cluster has no effect: it acts once. To use it again, "
          "start once without it, or delete this file",
          LogField("file", path));
  return acted_at;
}

Task<Result<>> skip_force_with_quorum(os::World world, Options options, PeerTls tls,
                                      bool may_vote) {
  if (!force_is_pending(world, options)) co_return Result<>{};
  MemberId self = 0;
  const ClusterDescription stored = stored_voters(world, options, self);
  std::size_t alive = 0;
  for (const MemberInfo& member : stored.members) {
    if (member.id != self && co_await is_alive(world, tls, member, stored.cluster, self)) ++alive;
  }
  const bool votes = may_vote && std::ranges::contains(stored.members, self, &MemberInfo::id);
  if (alive == 0 || 2 * (alive + (votes ? 1 : 0)) <= stored.members.size()) co_return Result<>{};
  Logger(world.log, "etcd")
      .warn("force-new-cluster is ignored: a majority of the members answers. Stop them first",
            LogField("answering", alive), LogField("voters", stored.members.size()));
  co_return mark_force_used(world, options);
}

}  // namespace tripod::etcd
