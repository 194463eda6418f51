#pragma once
// The steps of make_plan(), in their order, and the state that they share. Pure.

#include "firmware/migration/import/plan/plan.h"
#include "firmware/migration/storage.h"

namespace tripod::operations::importing {

struct Planner {
  const Source& source;
  const protocol::Import& request;
  Target target;  // as the steps so far will have changed it
  migration::StoragePlan storage;
  NameMap chosen_classes = {};         // by --class
  std::set<std::string> changed = {};  // the identities of objects that differ from their manifests
  Plan plan = {};
};

// These change the saved objects.

Result<> map_nodes(Planner& planner);
/// Returns the old names that it has replaced.
std::set<std::string> rename_nodes(json::Value& object, const NameMap& boards);
void plan_node_labels(Planner& planner, std::span<const json::Value> selected);
void plan_ingress_address(Planner& planner);
/// Returns notes.
std::vector<std::string> adapt_service(Planner& planner, json::Value& service);
/// Gives each class whose provisioner is gone that of a built-in class, under its old name, and
/// adds those that only a claim names. Returns a note for each, by identity.
Result<NameMap> adapt_classes(Planner& planner, std::vector<json::Value>& selected);

// These change the planned objects.

void assign_new_addresses(Planner& planner);
/// A pool that is set after an import gives out its addresses in any order.
void check_existing_addresses(Planner& planner);
void plan_claims(Planner& planner);
void place_claims(Planner& planner);
/// Keeps Flux and Argo CD from undoing the import. `reinstalls` is the selection's.
void suspend_appliers(Planner& planner, const NameMap& reinstalls);

// These are their tools.

/// Parses the OLD=NEW of a flag.
Result<NameMap> parse_mapping(const std::string& flag,
                              const std::optional<protocol::TextList>& items);
/// Records that the object differs from its manifest. Returns `change`, and where to make it too.
std::string record_change(Planner& planner, const json::Value& object, std::string_view change);
/// The class of the target that replaces an old one. Empty if the old one should work.
std::string replacement_class(const Planner& planner, std::string_view name,
                              migration::StorageTarget target);
bool is_built_in_provisioner(std::string_view provisioner);

}  // namespace tripod::operations::importing
