#pragma once
// Field selectors on a kind whose versions a webhook converts. A cache knows an object's fields in
// its stored version only, so such a selector is applied after the conversion. Loop thread only.

#include <optional>

#include "firmware/apiserver/resources/call.h"
#include "firmware/apiserver/watch_cache/watcher.h"

namespace tripod::apiserver {

/// If the selection needs converted objects, returns it whole, and leaves in it what a cache can
/// apply.
std::optional<Selection> split_converted_selection(const Resource& row, Selection& selection);

/// The objects that match once they are converted. They stay as they are stored.
Task<kube::Outcome<std::vector<ObjectRef>>> select_converted(const Backend* backend,
                                                             const Call* call,
                                                             const Selection* selection,
                                                             std::vector<ObjectRef> objects);

/// What an event means to a watcher with that selection. Nothing if it does not concern it.
Task<kube::Outcome<std::optional<EventType>>> converted_event_type(const Backend* backend,
                                                                   const Call* call,
                                                                   const Selection* selection,
                                                                   WatcherEvent event);

}  // namespace tripod::apiserver
