#pragma once
// What a pod gives its node access to, as far as admission needs to know it.

#include <string_view>

#include "firmware/apiserver/admission/write.h"

namespace tripod::apiserver::admission {

/// It has the annotation of mirror pods, with any value.
bool is_mirror_pod(const json::Value& pod);

/// A projected volume of the pod, or the CSI driver of one of its volumes, asks for tokens of that
/// audience. The empty audience is the API server's own.
bool uses_audience(const json::Value& pod, std::string_view audience, Cluster& cluster);

}  // namespace tripod::apiserver::admission
