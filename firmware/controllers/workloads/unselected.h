#pragma once
// Controllers add labels to what they make from a template. A selector can exclude those labels,
// for example with DoesNotExist. The owner would then release each new object and make another,
// without end. So it makes none, and says why. Pure.

#include "firmware/controllers/shell/decision.h"

namespace tripod::controllers {

/// The warning that `owner` makes no objects of the kind `made`.
inline Note unselected_note(const kube::Resource& resource, const json::Value& owner,
                            const kube::Resource& made) {
  return note(resource, owner, kube::EventType::warning, "FailedCreate",
              std::format("Error creating: the selector does not match the labels that the "
                          "controller adds to a {}",
                          made.kind));
}

}  // namespace tripod::controllers
