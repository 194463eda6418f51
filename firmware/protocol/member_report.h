#pragma once
// The answer to GET /member on the local port: this board's etcd member, or the external etcd of
// its API server, as its supervisor passes it on to commands. The names on the wire are released.

#include "firmware/protocol/board_role.h"
#include "platform/json/fields.h"

namespace tripod::protocol {

struct PeerReport {
  std::string id = {};
  std::string name = {};  // empty until it has started
  std::string peer_url = {};
  std::string client_url = {};  // empty until it has started, and from release 0.4.0
  bool learner = false;
  bool started = false;
  bool connected = false;  // to the member that reports

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("name", self.name);
    visit("peerURL", self.peer_url);
    visit("clientURL", self.client_url, json::Empty::omitted);
    visit("learner", self.learner);
    visit("started", self.started);
    visit("connected", self.connected);
  }
};

/// One of [apiserver] etcd-servers, as that API server sees it.
struct EndpointReport {
  std::string url = {};
  std::string failure = {};  // why it gave no status; then it has none of the following
  std::string member_id = {};
  std::string version = {};
  bool has_leader = false;
  bool leads = false;
  std::int64_t size_bytes = 0;
  std::vector<std::string> errors = {};  // in etcd's words; they include its alarms

  bool is_healthy() const { return failure.empty() && has_leader && errors.empty(); }
  static void fields(auto& self, auto visit) {
    visit("url", self.url);
    visit("failure", self.failure, json::Empty::omitted);
    visit("memberID", self.member_id);
    visit("version", self.version);
    visit("hasLeader", self.has_leader);
    visit("leads", self.leads);
    visit("sizeBytes", self.size_bytes);
    visit("errors", self.errors);
  }
};

/// What the cluster's state has about a board that is no ordinary member.
struct BoardRecord {
  std::string name = {};
  BoardRole role = {};
  std::string address = {};  // of a board that does not vote

  friend bool operator==(const BoardRecord&, const BoardRecord&) = default;
  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("role", self.role);
    visit("address", self.address, json::Empty::omitted);
  }
};

struct AlarmReport {
  bool corrupt = false;
  bool over_quota = false;
  bool disk_full = false;
  std::int64_t size_bytes = 0;
  std::int64_t resume_bytes = 0;  // below this size the alarm NOSPACE ends
  std::int64_t quota_bytes = 0;
  std::vector<std::string> corrupt_members = {};  // none from release 0.3.0

  static void fields(auto& self, auto visit) {
    visit("corrupt", self.corrupt);
    visit("overQuota", self.over_quota);
    visit("diskFull", self.disk_full);
    visit("sizeBytes", self.size_bytes);
    visit("resumeBytes", self.resume_bytes);
    visit("quotaBytes", self.quota_bytes);
    visit("corruptMembers", self.corrupt_members);
  }
};

struct MemberReport {
  std::vector<PeerReport> members = {};
  bool has_leader = false;
  bool leads = false;
  std::uint64_t applied_index = 0;
  std::uint64_t alarms = 0;
  std::optional<AlarmReport> alarm_details = {};
  std::uint64_t syncs = 0;
  double sync_s = 0;
  std::int64_t size_bytes = 0;   // of state.db; 0 from release 0.2.0
  std::int64_t quota_bytes = 0;  // 0 from release 0.3.0
  std::string virtual_ip = {};
  std::string cluster_id = {};  // empty from release 0.2.0
  json::Value volumes = {};     // a list; "unknown" if they cannot be read; or null
  std::optional<std::vector<BoardRecord>> records = {};  // none if they are not known
  std::vector<EndpointReport> endpoints = {};            // only of an external etcd

  static void fields(auto& self, auto visit) {
    visit("members", self.members);
    visit("hasLeader", self.has_leader);
    visit("leads", self.leads);
    visit("appliedIndex", self.applied_index);
    visit("alarms", self.alarms);
    visit("alarmDetails", self.alarm_details);
    visit("syncs", self.syncs);
    visit("syncSeconds", self.sync_s);
    visit("sizeBytes", self.size_bytes);
    visit("quotaBytes", self.quota_bytes);
    visit("virtualIP", self.virtual_ip);
    visit("clusterID", self.cluster_id, json::Empty::omitted);
    visit("volumes", self.volumes, json::Empty::omitted);
    visit("records", self.records, json::Empty::omitted);
    visit("endpoints", self.endpoints, json::Empty::omitted);
  }
};

}  // namespace tripod::protocol
