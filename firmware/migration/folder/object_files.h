#pragma once
// The YAML files of an export, which kubectl can apply to any cluster. Pure.

#include <map>
#include <span>

#include "platform/json/json.h"

namespace tripod::operations {

struct ObjectFile {
  std::string path;    // "objects/6-workloads/shop/Deployment.apps/web.yaml"
  json::Value object;  // without what its cluster has assigned
};

/// By objects::identity_of(). What a cluster makes again, such as a Deployment's pods, has no file.
std::map<std::string, ObjectFile> plan_object_files(std::span<const json::Value> saved);

}  // namespace tripod::operations
