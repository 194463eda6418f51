#pragma once
// What an import will do to a cluster, or why it cannot begin. Pure.

#include <map>
#include <set>

#include "firmware/claims/objects/plan.h"
#include "firmware/migration/folder/export_index.h"
#include "firmware/migration/report.h"
#include "firmware/protocol/requests/import.h"

namespace tripod::operations::importing {

using objects::Action;
using objects::find_named;
using objects::PlannedObject;
using NameMap = std::map<std::string, std::string, std::less<>>;

inline constexpr std::string_view definition_kind = "CustomResourceDefinition.apiextensions.k8s.io";
inline constexpr std::string_view class_kind = "StorageClass.storage.k8s.io";
inline constexpr std::string_view claim_kind = "PersistentVolumeClaim";
inline constexpr std::string_view hostname_label = "kubernetes.io/hostname";
inline constexpr std::string_view enforce_label = "pod-security.kubernetes.io/enforce";
/// On a claim that has got its files: the time at which they were saved.
inline constexpr std::string_view imported_annotation = "tripod.dev/imported";
// The values of kube::import_hold_key. With the second, the volume was seen empty, so all files in
// it are the import's own.
inline constexpr std::string_view hold_new = "new";
inline constexpr std::string_view hold_filling = "filling";

struct Source {
  std::vector<json::Value> objects;
  ExportIndex index = {};
  std::set<std::string> edited = {};  // by identity
};

struct Selection {
  std::vector<json::Value> objects;
  /// Each has its reason as its note. Its action is `omit` if it was skipped, else `derive`.
  std::vector<PlannedObject> left_out;
  NameMap reinstalls;  // by identity: the names of left-out components
  NameMap origins;     // by the note of left-out objects: what they are a part of
};

struct TargetNode {
  json::Value object;
  bool is_ready = true;
  std::optional<std::int64_t> room_bytes = {};  // not known of a node that is no board
};

/// The cluster that is imported into.
struct Target {
  objects::Destination destination;
  std::vector<TargetNode> nodes;  // without witnesses
  std::vector<json::Value> classes;
  std::vector<json::Value> volumes;
  std::vector<json::Value> workloads;  // and pods, but no transfer pods
  std::vector<json::Value> ingresses;
  NameMap settings;  // that are set, by SECTION.KEY
};

/// The order of creation. ../../README.md has the reasons.
enum class Phase : std::uint8_t {
  definitions,
  configuration,
  claims,
  extensions,
  injector_servers,
  injectors,
  owned_workloads,
  workloads,
  webhooks,
  converted,
  restrictions,
};

enum class ClaimOutcome : std::uint8_t { kept, filled, rebound, empty };
constexpr auto names_of(ClaimOutcome) {
  return std::array{"kept", "filled", "rebound", "empty"};
}

struct ClaimImport {
  std::string key;  // "namespace/name"
  PlannedObject* object = nullptr;
  PlannedObject* volume = nullptr;  // the saved one, if it comes along
  ClaimOutcome outcome = ClaimOutcome::empty;
  std::string detail = {};
  std::string host_path = {};  // of that volume
  std::string old_node = {};   // that had it, if that is known
  std::string old_board = {};  // that stands for that node
  std::string board = {};      // empty: the scheduler chooses
  std::int64_t data_bytes = 0;
  std::int64_t replicated_bytes = 0;  // of each copy; 0 unless it is replicated
  bool is_on_boards = false;
  bool has_volume = false;   // in this cluster, already
  bool is_nested = false;    // in a host folder that this import fills before it
  bool is_refilled = false;  // an interrupted import has given it a part of its files
  bool is_done = false;
};

/// It points into itself, so it must not be copied.
struct Plan {
  std::vector<PlannedObject> objects;
  std::map<Phase, std::vector<PlannedObject*>> phases;  // the objects to create
  std::set<std::string> converted_kinds;                // they have a conversion webhook
  std::vector<PlannedObject> left_out;
  NameMap origins;                              // as in Selection
  std::vector<std::string> placeholders;        // definitions of the boards that saved ones replace
  std::vector<ClaimImport> claims;              // in the order in which they are filled
  NameMap boards;                               // by the name or host name of an old node
  std::map<std::string, NameMap> board_labels;  // to set, by board
  std::string ingress_address;                  // to which the built-in ingress moves
  std::string settings_command;
  std::vector<std::string> warnings;
  std::vector<std::string> obstacles;  // besides the refused objects

  /// Null if it has no such object. `key` is "namespace/name", or a name.
  PlannedObject* find(std::string_view kind, std::string_view key);
};

/// Fails if a flag names something that the folder does not have.
Result<Selection> select_objects(const Source& source, const protocol::Import& request);
/// Fails for a wrong flag. All other reasons not to begin are in the plan.
Result<Plan> make_plan(const Source& source, Selection selection, Target target,
                       const protocol::Import& request);
/// With any, nothing may be changed.
std::vector<std::string> obstacles_of(const Plan& plan);

/// The status of a Service with that address.
json::Value load_balancer_status(std::string_view address);
/// The `tripod config set` for those of `wanted` that the cluster lacks. Empty if it has all.
std::string settings_command(std::span<const migration::SetupArgument> wanted,
                             const Target& target);

}  // namespace tripod::operations::importing
