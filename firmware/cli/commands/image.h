#pragma once
// `tripod image import|pull|list|remove`: the images of this machine, whether its server runs or
// not. What is done with them is firmware/kubelet/images'.

#include <span>
#include <string>

#include "firmware/admin/context.h"
#include "firmware/protocol/requests/images.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

/// Each returns what to print, and runs the loop while it lasts.
Result<operations::Output> image_import(linux_os::Machine& machine,
                                        const protocol::ImportImage& request);
Result<std::string> image_pull(linux_os::Machine& machine, const protocol::PullImage& request);
Result<std::string> image_list(linux_os::Machine& machine, const protocol::ListImages& request);
Result<std::string> image_remove(linux_os::Machine& machine, const protocol::RemoveImage& request);

}  // namespace tripod::cli
