#pragma once
// list: from the watch cache where it can, from etcd at an old revision where it must.

#include <cstdint>

#include "firmware/apiserver/registry/list_options.h"
#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

/// The objects of one page and how to go on.
struct Page {
  std::vector<ObjectRef> objects;
  etcd::Revision revision = 0;
  std::string next;  // continue token; empty at the end
  std::optional<std::int64_t> remaining;
};

/// This board's controllers ask for the metadata of a custom kind that nobody else uses here. etcd
/// answers that itself: a cache would keep all objects in memory for the garbage collector alone.
bool needs_no_cache(const Backend& backend, const Call& call, const ListOptions& options);
Task<kube::Outcome<Page>> read_page(const Backend* backend, const Call* call, ListOptions options);
/// Brings what caches hold into the version that the client asked for, where only a webhook can do
/// that. Others of its user work meanwhile.
Task<kube::Outcome<>> convert(const Backend* backend, const Call* call,
                              std::vector<ObjectRef>* objects);
/// Whether it may be needed.
bool needs_webhook(const Call& call);
/// The page in the form that the client asked for; its objects have been converted.
Reply list_reply(const Call& call, Page page);
Task<kube::Outcome<Reply>> list(const Backend* backend, const Call* call);

/// Those of `objects` that `selection` (in terms of `row`) holds, `count_max` at most. To look at
/// many takes several turns of the loop.
Task<kube::Outcome<std::vector<ObjectRef>>> select(os::Clock* clock, const Resource* row,
                                                   const Selection* selection,
                                                   std::vector<ObjectRef> objects,
                                                   std::size_t count_max = SIZE_MAX);

/// The board's own controllers, scheduler and kubelet go on without an object that cannot be read.
/// For all other clients the list fails, or they would take the object for deleted.
inline bool skips_unreadable(const Call& call) {
  return call.in_process && call.identity.user.starts_with("system:");
}

}  // namespace tripod::apiserver
