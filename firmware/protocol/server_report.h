#pragma once
// The answer to GET /facts on the local port: what only a running server knows of its health.

#include "firmware/protocol/app_report.h"
#include "firmware/protocol/claims.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/log.h"
#include "platform/json/fields.h"

namespace tripod::protocol {

struct FaultReport {
  std::string id = {};  // one of faults.h
  std::string item = {};
  std::string detail = {};

  static void fields(auto& self, auto visit) {
    visit("id", self.id);
    visit("item", self.item, json::Empty::omitted);
    visit("detail", self.detail);
  }
};

inline std::vector<FaultReport> report_faults(const OpenFaults& faults) {
  std::vector<FaultReport> reports;
  reports.reserve(faults.size());
  for (const auto& [key, why] : faults)
    reports.push_back({std::string(key.first), to_utf8(key.second), to_utf8(why)});
  return reports;
}

/// A Node has it from a command's drain until that command uncordons it.
inline constexpr std::string_view drained_annotation = "tripod.dev/drained";

struct NodeReport {
  std::string name = {};
  bool is_ready = false;
  bool is_cordoned = false;
  bool was_drained = false;

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("ready", self.is_ready);
    visit("cordoned", self.is_cordoned);
    visit("drained", self.was_drained);
  }
};

/// The stored objects that a server has no key for.
struct UnreadableObjects {
  std::int64_t count = 0;
  std::string first = {};

  static void fields(auto& self, auto visit) {
    visit("objects", self.count);
    visit("first", self.first);
  }
};

struct ServerReport {
  std::int64_t uptime_s = 0;
  bool holds_virtual_ip = false;
  std::vector<FaultReport> faults = {};
  /// The Nodes that are not ready or are cordoned. Only the leader lists them.
  std::optional<std::vector<NodeReport>> nodes = {};
  std::optional<ClaimListing> claims = {};           // also only of the leader
  std::optional<AppReport> apps = {};                // the same; none from release 0.4.0
  std::optional<UnreadableObjects> unreadable = {};  // none before the first scan
  std::vector<std::string> gaps = {};                // what it has failed to find out, and why

  static void fields(auto& self, auto visit) {
    visit("uptimeSeconds", self.uptime_s);
    visit("holdsVirtualIP", self.holds_virtual_ip);
    visit("faults", self.faults);
    visit("nodes", self.nodes, json::Empty::omitted);
    visit("claims", self.claims, json::Empty::omitted);
    visit("apps", self.apps, json::Empty::omitted);
    visit("unreadable", self.unreadable, json::Empty::omitted);
    visit("gaps", self.gaps);
  }
};

/// The header of PUT /problems on the local port, which only the server's supervisor may send.
inline constexpr std::string_view supervisor_token_header = "tripod-supervisor";

}  // namespace tripod::protocol
