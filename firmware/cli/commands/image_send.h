#pragma once
// `tripod image import FILE --kubeconfig admin.conf`: sends an archive of images to nodes, which
// have no shell to type at. It goes through the API server's proxy to each node's kubelet
// (firmware/kubelet/doors/image_upload.h).

#include <string>

#include "firmware/cli/arguments.h"
#include "platform/linux/machine.h"

namespace tripod::cli {

/// To the nodes of --nodes, else to all. Prints a line for each image and node as it goes. A node
/// that fails does not keep the others from getting it; the command fails at the end.
Result<std::string> send_images(linux_os::Machine& machine, const Flags& flags,
                                const std::string& file);

}  // namespace tripod::cli
