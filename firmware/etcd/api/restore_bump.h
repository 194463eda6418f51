#pragma once
// What `tripod restore` adds to the revision, so that clients which saw later revisions of the lost
// cluster list again.

#include <cstdint>

namespace tripod::etcd {

inline constexpr std::int64_t restore_revision_bump = 1'000'000'000;

}  // namespace tripod::etcd
