#pragma once
// A static pod from the text of its file, and its mirror pod. Pure.

#include "platform/json/json.h"

namespace tripod::kubelet {

/// From YAML or JSON, with defaults. The node's name is added to the pod's, and its uid is a hash:
/// a changed file is another pod. Fails with a word on what is wrong.
Result<json::Value> read_static_pod(BytesView text, std::string_view node_name);
json::Value make_mirror(const json::Value& pod, std::string_view node_uid);
/// The uid of the static pod that this one mirrors; empty: it is no mirror pod.
std::string_view mirrored_uid(const json::Value& pod);

}  // namespace tripod::kubelet
