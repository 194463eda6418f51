#pragma once
// What a kubelet may ask for, as Kubernetes' node authorizer has it: its own Node and Lease, the
// pods bound to it, and what those use. What it may write into them is admission's matter
// (admission/plugins/node_restriction.cpp). Pure.

#include <string>
#include <string_view>

#include "firmware/apiserver/auth/node_graph.h"
#include "firmware/apiserver/request/identity.h"
#include "firmware/apiserver/request/request_info.h"

namespace tripod::apiserver {

/// The node whose kubelet asks: the N of "system:node:N" in the group system:nodes. Else empty.
std::string_view node_of(const Identity& identity);

/// A refusal of that request may be due to an object that the graph does not have yet.
bool depends_on_pods(const RequestInfo& info);

/// `reason`, when it is wanted, receives why not, as far as there is more to say than that.
bool may_node(std::string_view node, const RequestInfo& info, const NodeGraph& graph,
              std::string* reason = nullptr);

}  // namespace tripod::apiserver
