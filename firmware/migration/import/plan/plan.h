#pragma once
// What an import will do to a cluster, or why it cannot begin. Pure.

#include <map>
#include <set>

#include "firmware/admin/plan.h"
#include "firmware/claims/objects/phases.h"
#include "firmware/claims/objects/workloads.h"
#include "firmware/migration/folder/export_index.h"
#include "firmware/migration/report.h"
#include "firmware/protocol/requests/import.h"

namespace tripod::operations::importing {

using objects::Action;
using objects::backend_services;
using objects::claim_kind;
using objects::definition_kind;
using objects::find_named;
using objects::mounts_claim;
using objects::Phase;
using objects::PlannedObject;
using NameMap = std::map<std::string, std::string, std::less<>>;

inline constexpr std::string_view class_kind = "StorageClass.storage.k8s.io";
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
  std::optional<std::int64_t> room_bytes = {};       // not known of a node that is no board
  std::optional<std::int64_t> copy_room_bytes = {};  // for replicated volumes; none: the same
};

/// The cluster that is imported into.
struct Target {
  objects::Destination destination;
  std::vector<TargetNode> nodes;  // without witnesses
  std::vector<json::Value> classes;
  std::vector<json::Value> volumes;
  std::vector<json::Value> workloads;  // and pods, but no transfer pods
  std::vector<json::Value> ingresses;
  bool can_keep_modes = true;  // all its boards know kube::keep_modes_annotation
  NameMap settings;            // that are set, by SECTION.KEY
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
  std::string host_path = {};   // of that volume
  json::Value old_volume = {};  // as it was saved; null if the folder lacks it
  std::string old_node = {};    // that had it, if that is known
  std::string old_board = {};   // that stands for that node
  std::string board = {};       // empty: the scheduler chooses
  std::int64_t data_bytes = 0;
  std::int64_t replicated_bytes = 0;  // of each copy; 0 unless it is replicated
  bool is_on_boards = false;
  bool has_volume = false;   // in this cluster, already
  bool is_nested = false;    // in a host folder that this import fills before it
  bool is_refilled = false;  // an interrupted import has given it a part of its files
  bool is_done = false;
};

/// It points into itself, so it must not be copied.
struct Plan : objects::ObjectPlan {
  std::vector<PlannedObject> left_out;
  NameMap origins;                              // as in Selection
  std::vector<std::string> placeholders;        // definitions of the boards that saved ones replace
  std::vector<ClaimImport> claims;              // in the order in which they are filled
  NameMap boards;                               // by the name or host name of an old node
  std::map<std::string, NameMap> board_labels;  // to set, by board
  std::string ingress_address;                  // to which the built-in ingress moves
  std::string settings_command;
  operations::Plan giving_way = {};  // replaced data that are deleted for room
};

/// Fails if a flag names something that the folder does not have.
Result<Selection> select_objects(const Source& source, const protocol::Import& request);
/// Fails for a wrong flag. All other reasons not to begin are in the plan.
Result<Plan> make_plan(const Source& source, Selection selection, Target target,
                       const protocol::Import& request);
/// Adds the definitions of the folder to those of the cluster.
void add_definitions(const Source& source, objects::Destination& destination);
/// With any, nothing may be changed.
std::vector<std::string> obstacles_of(const Plan& plan);

/// The status of a Service with that address.
json::Value load_balancer_status(std::string_view address);
/// The `tripod config set` for those of `wanted` that the cluster lacks. Empty if it has all.
std::string settings_command(std::span<const migration::SetupArgument> wanted,
                             const Target& target);

}  // namespace tripod::operations::importing
