#pragma once
// What the leading server reports about applications: those in trouble, those that have left a dead
// board, and those that the boards themselves need.

#include <array>

#include "platform/json/fields.h"

namespace tripod::protocol {

/// On a workload. With "true", its trouble is no problem.
inline constexpr std::string_view mute_annotation = "tripod.dev/mute";
/// On a workload. With "true", the boards may depend on it.
inline constexpr std::string_view accept_dependency_annotation = "tripod.dev/accept-dependency";

inline constexpr std::string_view bundled_ingress_app = "ingress/DaemonSet/traefik";

/// An application's id is "namespace/Kind/name". This returns "namespace/name".
inline std::string short_app_name(std::string_view id) {
  return std::string(id.substr(0, id.find('/') + 1)) + std::string(id.substr(id.rfind('/') + 1));
}

/// Of several pods, the last of these counts.
enum class AppTrouble : std::uint8_t {
  starting,
  not_ready,
  node_lost,
  no_pod,
  pending,
  cannot_start,
  cannot_pull,
  crashing,
  runs_fail,  // of a CronJob
};
constexpr std::array<std::string_view, 9> names_of(AppTrouble) {
  return {"starting",     "not-ready",   "node-lost", "no-pod",   "pending",
          "cannot-start", "cannot-pull", "crashing",  "runs-fail"};
}

struct TroubledApp {
  std::string id = {};
  AppTrouble trouble = {};
  std::string cause = {};  // as the kubelet, the scheduler or a controller words it
  std::string pod = {};    // that has this trouble; empty if there is none
  std::int64_t ready = 0;
  std::int64_t wanted = 0;
  bool is_lasting = false;  // for longer than a rollout or a reboot explains
  bool is_muted = false;
  std::string lost_node = {};  // whose loss explains it

  bool is_down() const { return ready == 0 && wanted > 0; }
  static void fields(auto& self, auto visit) {
    visit("app", self.id);
    visit("trouble", self.trouble);
    visit("cause", self.cause, json::Empty::omitted);
    visit("pod", self.pod, json::Empty::omitted);
    visit("ready", self.ready);
    visit("wanted", self.wanted);
    visit("lasting", self.is_lasting);
    visit("muted", self.is_muted);
    visit("lostNode", self.lost_node, json::Empty::omitted);
  }
};

/// It has a ready pod that was made soon after the node `from` was lost.
struct MovedApp {
  std::string id = {};
  std::string from = {};
  std::string to = {};

  static void fields(auto& self, auto visit) {
    visit("app", self.id);
    visit("from", self.from);
    visit("to", self.to);
  }
};

/// A server in the cluster that the boards need, or as a name server may need.
struct HostedServer {
  enum class Use : std::uint8_t { name_server, registry, alerts, backups };

  Use use = {};
  std::string host = {};
  std::string app = {};                     // empty if none is known
  std::vector<std::string> addresses = {};  // of a local name, which no name server may know
  bool is_accepted = false;

  static void fields(auto& self, auto visit) {
    visit("use", self.use);
    visit("host", self.host);
    visit("app", self.app, json::Empty::omitted);
    visit("addresses", self.addresses);
    visit("accepted", self.is_accepted);
  }
};
constexpr std::array<std::string_view, 4> names_of(HostedServer::Use) {
  return {"name-server", "registry", "alerts", "backups"};
}

struct AppReport {
  static constexpr std::size_t items_max = 100;  // of each list

  std::int64_t count = 0;
  std::vector<TroubledApp> troubled = {};
  std::vector<MovedApp> moved = {};
  std::vector<HostedServer> servers = {};

  /// Null if that application is in no trouble.
  const TroubledApp* find(std::string_view id) const {
    const auto found = std::ranges::find(troubled, id, &TroubledApp::id);
    return found == troubled.end() ? nullptr : &*found;
  }
  static void fields(auto& self, auto visit) {
    visit("count", self.count);
    visit("troubled", self.troubled);
    visit("moved", self.moved);
    visit("servers", self.servers);
  }
};

}  // namespace tripod::protocol
