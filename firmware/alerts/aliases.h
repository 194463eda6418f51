#pragma once
// Release 0.3.0 sent some problems under another name or with other labels, and programs route by
// those. An alias is that alert, beside today's. It is tracked like any other, so it is sent once
// and resolved. People need no aliases. Pure.

#include "firmware/alerts/tracker.h"

namespace tripod::alerts {

/// The aliases that `problems` lack. `sent`: the tracker's records.
health::Problems aliases_of(const health::ClusterFacts& facts, const health::Problems& problems,
                            const Records& sent);

/// Whether no check has this name with this subject.
bool is_always_alias(const AlertRecord& alert);

/// Gives each alias a message of its own, because receivers also route by the labels that all
/// alerts of a message have in common. The other alerts share the first message.
std::vector<Records> split_off_aliases(const Records& alerts);

}  // namespace tripod::alerts
