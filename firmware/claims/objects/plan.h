#pragma once
// Which saved objects a cluster gets, in which order and in which form. Pure.

#include <map>
#include <span>

#include "firmware/claims/objects/addresses.h"
#include "firmware/kube/client/resource.h"
#include "firmware/kube/object.h"

namespace tripod::operations::objects {

/// The field manager of an object that is created, but not finished.
inline constexpr std::string_view unfinished_manager = "tripod-restore";

inline constexpr std::string_view definition_kind = "CustomResourceDefinition.apiextensions.k8s.io";
inline constexpr std::string_view claim_kind = "PersistentVolumeClaim";

/// The order of the objects within a phase (phases.h), and of the folders of an export.
enum class Stage : std::uint8_t {
  cluster,  // namespaces, definitions, and all else without a namespace
  accounts,
  configuration,
  claims,
  limits,  // LimitRanges give defaults to pods, but may be newer than a claim
  services,
  workloads,
  extensions,  // their webhooks may be among the workloads
  quotas,      // they may be lower than what was in use
};

enum class Action : std::uint8_t {
  create,
  finish,  // an interrupted run has created it
  keep,    // it exists
  derive,  // the cluster makes it again, or needs it no longer
  omit,
  refuse,
};

struct ServedKind {
  std::string api_version;
  std::string plural;
  bool is_namespaced = true;
  bool has_status = false;  // as a subresource
  bool is_planned = false;  // its definition is yet to be created
  std::string kind = {};

  /// It borrows from this.
  kube::Resource resource() const;
};

/// What the cluster serves and has.
struct Destination {
  std::map<std::string, ServedKind> kinds;      // by versioned_kind() of the saved objects
  std::map<std::string, json::Value> existing;  // by identity_of()
  ServiceAddresses addresses;
  std::map<std::string, json::Value> definitions = {};  // of its custom kinds, by kind_name()

  /// Null if the cluster has no object of that kind and name.
  const json::Value* find(const json::Value& saved) const;
};

struct PlannedObject {
  json::Value saved;
  json::Value object = {};  // as it is created
  json::Value status = {};  // that it gets right afterwards, unless this is null
  ServedKind kind = {};
  Stage stage = Stage::cluster;
  Action action = Action::create;
  std::vector<std::string> notes = {};  // what differs from the saved one, or why it is not created
  bool is_finished = false;             // the cluster has answered with it in its final form
  bool is_stopped = false;              // a workload that is created without pods
  bool has_dead_webhook = false;        // the dry run of its kind has got no answer
  bool is_edited = false;               // by hand, so an unknown field is a mistake

  bool is_wanted() const { return action == Action::create || action == Action::finish; }
  bool is_wanted_or_kept() const { return is_wanted() || action == Action::keep; }
  /// The reason replaces its notes.
  void decide(Action decided, std::string why) {
    action = decided;
    notes = {std::move(why)};
  }
};

/// Null if there is none.
const json::Value* find_named(std::span<const json::Value> items, std::string_view name);
/// "Deployment.apps", or "Secret".
std::string kind_name(const json::Value& object);
/// "Deployment.apps/web".
std::string label_of(const json::Value& object);
std::string identity_of(const json::Value& object);
std::string versioned_kind(const json::Value& object);
/// `pattern` is KIND or KIND/NAME. The kind may be in any case, and may lack its group.
bool matches_label(std::string_view pattern, std::string_view label);

bool is_unfinished(const json::Value& existing);
/// Whether it is the ServiceAccount "default" as every new namespace gets it.
bool is_blank_default_account(const json::Value& object);
/// Whether any of the objects is more than what an empty namespace has.
bool has_content(std::span<const json::Value> saved);

/// One entry for each saved object, in the order of creation. Those that match a pattern of
/// `skipped` are omitted.
std::vector<PlannedObject> plan_objects(std::span<const json::Value> saved,
                                        const Destination& destination,
                                        std::span<const std::string> skipped);
/// A sentence for each limit of that existing ResourceQuota which the new objects exceed together.
std::vector<std::string> exceeded_limits(const json::Value& quota,
                                         std::span<const PlannedObject> plan, WallTime now);

}  // namespace tripod::operations::objects
