#pragma once
// The board's etcd member as the management API shows it, and its address in the list of members.
// Loop thread only.

#include "firmware/etcd/member.h"
#include "firmware/node/config/config.h"
#include "firmware/protocol/member_report.h"
#include "platform/json/json.h"

namespace tripod::node {

protocol::PeerReport report_peer(const etcd::MemberInfo& member, bool is_connected);

/// Needs no quorum. Null without a member.
Task<json::Value> member_status(etcd::Member* member, const Config* config, json::Value volumes);
/// The same for a worker, which knows only the id of its cluster.
Task<json::Value> worker_status(std::string cluster_id);

/// If the member listens at its advertised peer URLs and at none of its recorded ones, the board
/// has another address now: this records it, as `etcdctl member update` would.
Task<void> record_new_address(etcd::Member* member);

}  // namespace tripod::node
