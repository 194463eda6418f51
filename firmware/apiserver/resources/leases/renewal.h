#pragma once
// The write of an object that its holder renews: Store::change, with the delay that RenewalPolicy
// allows. Loop thread only.

#include "firmware/apiserver/resources/decide.h"

namespace tripod::apiserver {

/// The longest that any renewal would wait now.
Milliseconds renewal_delay_max(const Backend& backend);

/// `writing` is that of a call, and no dry run.
Task<kube::Outcome<Changed>> change_renewed(Writing* writing, Store::Form form);

}  // namespace tripod::apiserver
