#pragma once
// `tripod etcd`, `kube-apiserver`, `kube-controller-manager` and `kube-scheduler`: one component in
// the foreground, with upstream's flags.

#include "firmware/node/components/flags.h"

namespace tripod::cli {

/// Returns the exit code.
int run_component(node::Component component, std::span<const std::string> arguments);

}  // namespace tripod::cli
