#pragma once
// Which object a key in a controller's queue stands for, so that a crash can be attributed to it.

#include "firmware/controllers/shell/controller.h"

namespace tripod::controllers {

/// `controller` is the name of the queue. The result borrows from `key` and `hub`, and has no task.
/// It has no object if the key stands for none.
kube::Work object_of_key(Hub& hub, std::string_view controller, std::string_view key);

}  // namespace tripod::controllers
