#pragma once
// Which objects belong to a controller: those whose controlling owner it is, plus orphans that its
// selector matches, less those that no longer match. As upstream's ControllerRefManager. Pure;
// adopting and releasing leave as patches.

#include <vector>

#include "firmware/controllers/shell/decision.h"
#include "firmware/kube/client/store.h"
#include "firmware/kube/client/work_queue.h"
#include "firmware/kube/match/selector.h"

namespace tripod::controllers {

struct Claim {
  std::vector<kube::ObjectPtr>
      owned;  // ours already; adopted ones follow when the patch is through
  std::vector<Write>
      writes;  // releases and adoptions, with the check of the owner before the first adoption
};

/// spec.selector of an owner: a LabelSelector, or a map of labels in a ReplicationController. One
/// that is absent, wrong or empty selects nothing.
kube::LabelSelector selector_of(const kube::Resource& owner_resource, const json::Value& owner);

/// Whether the pods that the owner's template describes would be its own. The API server sees to
/// it; a stored object that is otherwise would get pods for ever.
bool selects_template(const kube::LabelSelector& selector, const json::Value& owner);

/// `candidates`: what the owner controls, and the orphans of its namespace. The writes are within a
/// WriteBudget; the rest follows in the next decision.
Claim claim(const kube::Resource& owner_resource, const json::Value& owner,
            const kube::LabelSelector& selector, const kube::Resource& resource,
            const std::vector<kube::ObjectPtr>& candidates);

/// Index "orphans": objects without controlling owner, by namespace.
void index_orphans(const json::Value& object, std::vector<std::string>& out);

/// An informer's indexes "owner" and "orphans".
void add_ownership_indexes(kube::Store& store);

/// Replaces an object by what a decision needs of it, before the next one is parsed. An owner may
/// have many objects that each hold a large template.
using Reduce = std::function<kube::ObjectPtr(kube::ObjectPtr object)>;
/// A copy of `object` without the field at `path`, for a Reduce. It must not be written back.
kube::ObjectPtr without_field(const json::Value& object, json::Path path);

/// The objects that `owner` controls. An owner reference counts only in the owner's namespace:
/// users of any other namespace can write its uid, too.
std::vector<kube::ObjectPtr> controlled_by(const kube::Store& store, const json::Value& owner,
                                           const Reduce& reduce = {});
/// What `owner` controls, then the orphans of its namespace that its selector matches.
std::vector<kube::ObjectPtr> claim_candidates(const kube::Store& store,
                                              const kube::Resource& owner_resource,
                                              const json::Value& owner, const Reduce& reduce = {});

/// Adds an owner's key to the queue when it changes, when something in `owned` changes that it
/// controls, and when an orphan comes that its selector matches.
void follow(kube::Store& owners, kube::Store& owned, const kube::Resource& owner_resource,
            kube::WorkQueue& queue);

/// The reference a controller writes into what it makes.
json::Value controller_reference(const kube::Resource& resource, const json::Value& owner);

}  // namespace tripod::controllers
