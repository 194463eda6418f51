#pragma once
// Turns what is wrong with settings into errors, each with its field.

#include "firmware/admin/changes/changes.h"

namespace tripod::operations {

/// Why the board has refused this change: an error for each setting at fault, and at least one. The
/// fields are SECTION.KEY. A board answers only with a text, so its checks are repeated here.
std::vector<Error> reasons_for_refusal(const Context& context, const Change& change,
                                       const Error& error);
/// All of those in one error, with the details of the first. The board's text goes to the log.
std::unexpected<Error> explain_refusal(const Context& context, const Change& change, Error error);

/// The plausible configuration of a profile that was made from flags such as --gateway. An error's
/// field is that flag, or else SECTION.KEY.
Result<node::Config> checked_config(const Profile& profile);
/// For --names. A wrong one is only doubtful, because release 0.3.0 has taken any text.
Result<> check_server_names(const Context& context, const TextList& names);

}  // namespace tripod::operations
