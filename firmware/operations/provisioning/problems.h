#pragma once
// Puts what is wrong with settings into the words of the page, each at its field.

#include "firmware/admin/changes/changes.h"

namespace tripod::operations {

/// Why the board has refused this change; never empty. The fields are SECTION.KEY. A board answers
/// only with a text, so its checks are repeated here. `known`: what explains `error` so far.
std::vector<Explanation> reasons_for_refusal(const Context& context, const Change& change,
                                             const Error& error, Explanation known = {});
/// Passes `error` on with the first of those.
std::unexpected<Error> explain_refusal(const Context& context, const Change& change, Error error);

/// The plausible configuration of a profile that was made from flags such as --gateway. An error's
/// field is that flag, or else SECTION.KEY.
Result<node::Config> checked_config(const Profile& profile);
/// For --names. The command line gets only a warning, because release 0.3.0 has taken any text.
Result<> check_server_names(const Context& context, const TextList& names);

}  // namespace tripod::operations
