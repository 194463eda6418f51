#pragma once
// What a board is to its cluster. Pure.

#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

namespace tripod::protocol {

enum class BoardRole : std::uint8_t {
  member,     // votes, and serves the API
  witness,    // only votes; its API server is for commands
  worker,     // only runs pods, and has no key of the control plane
  etcd,       // of the external topology: votes, and has no API server
  apiserver,  // of the external topology: serves the API, and does not vote
};
constexpr std::array<std::string_view, 5> names_of(BoardRole) {
  return {"member", "witness", "worker", "etcd", "apiserver"};
}
constexpr std::string_view name_of_role(BoardRole role) {
  return names_of(role).at(std::to_underlying(role));
}

/// As a message names a board of that role.
constexpr std::string_view describe_role(BoardRole role) {
  constexpr std::array nouns = {"a member", "a witness", "a worker", "an etcd board",
                                "an API server's board"};
  return nouns.at(std::to_underlying(role));
}

constexpr bool votes(BoardRole role) {
  return role != BoardRole::worker && role != BoardRole::apiserver;
}
constexpr bool has_api_server(BoardRole role) {
  return role != BoardRole::worker && role != BoardRole::etcd;
}
/// Whether the balancers send clients to it.
constexpr bool serves_api(BoardRole role) {
  return role == BoardRole::member || role == BoardRole::apiserver;
}
constexpr bool may_run_pods(BoardRole role) {
  return role != BoardRole::witness && role != BoardRole::etcd;
}
constexpr bool is_of_external_topology(BoardRole role) {
  return role == BoardRole::etcd || role == BoardRole::apiserver;
}

/// Whether a worker shares this setting with the members. `name`: "section.key", in lower case.
constexpr bool is_shared_with_workers(std::string_view name) {
  const std::string_view section = name.substr(0, name.find('.'));
  return section == "board" || section == "kubelet" || section == "registries" ||
         section == "outgoing" || section == "update" || section == "network" ||
         section == "metrics" || name == "node.log-level" || name == "node.self-heal" ||
         name == "node.scrub-interval" || name == "node.certificate-lifetime" ||
         name == "backup.restic-memory-mib" || name == "backup.restic-disk-mib-per-second";
}

/// Whether a setting for the whole cluster is also for a board of that role. `name`: as above.
constexpr bool has_setting(BoardRole role, std::string_view name) {
  const std::string_view section = name.substr(0, name.find('.'));
  if (role == BoardRole::worker) return is_shared_with_workers(name);
  if (role == BoardRole::apiserver) return section != "etcd";
  return role != BoardRole::etcd || section == "board" || section == "node" || section == "etcd" ||
         section == "alerts" || section == "metrics" || section == "outgoing" ||
         section == "update";
}

}  // namespace tripod::protocol
