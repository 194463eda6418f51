#pragma once
// What goes through an object by its schema needs to know: where it is, and what was there before.

#include <map>
#include <string>

#include "firmware/kube/field_error.h"
#include "firmware/kube/structural/schema.h"
#include "platform/json/edit.h"

namespace tripod::kube::structural {

/// "spec.labels[a.b]"; "<nil>" for the whole object, as Kubernetes has it.
FieldPath path_of(const json::Trail& trail);

/// The elements of a list of type map, found by their keys. Borrows both.
class Elements {
 public:
  /// `list` may be null, or anything else than a list: then it has no elements.
  Elements(const Schema& schema, const json::Value* list);

  /// The one that has the keys of `element`; null when there is none.
  const json::Value* find(const json::Value& element) const;

 private:
  const Schema& schema_;
  std::map<std::string, const json::Value*> elements_;
};

/// Whether an update leaves a value as it is, whatever the order of lists of type map. What the
/// schema does not know counts as changed.
bool is_unchanged(const Schema& schema, const json::Value& now, const json::Value& before);

/// Whether it is an update of labels, finalizers and the like. Such an update passes limits that
/// the stored object exceeds, so that the object can be deleted.
bool changes_only_metadata(const json::Value& object, const json::Value* old);

}  // namespace tripod::kube::structural
