#pragma once
// `tripod image import|pull|list|remove`: the images of this machine, whether its server runs or
// not. What is done with them is firmware/kubelet/images'.

#include <span>
#include <string>

#include "platform/linux/machine.h"

namespace tripod::cli {

inline constexpr std::string_view image_usage =
    "  image import FILE [--dir DIR]                   import an archive of `docker save` or\n"
    "                                                  `podman save` on this machine\n"
    "  image import FILE --kubeconfig admin.conf [--nodes NAME,...]\n"
    "                                                  the same on the nodes of a cluster (all);\n"
    "                                                  other nodes copy the images from them\n"
    "  image pull NAME [--registry NAME=URL[,...]] [--pull-secret FILE] [--cacert FILE] [--dir "
    "DIR]\n"
    "                                                  fetch an image; --registry: the URL of a\n"
    "                                                  mirror, or of a registry without TLS;\n"
    "                                                  --pull-secret: Docker's config.json\n"
    "  image list [--dir DIR]                          names, ids and sizes\n"
    "  image remove NAME|ID [--dir DIR]                one that no container runs from\n";

/// What to print on success; runs the loop while it lasts. `invalid` for wrong usage.
Result<std::string> image_command(linux_os::Machine& machine,
                                  std::span<const std::string> arguments);

}  // namespace tripod::cli
