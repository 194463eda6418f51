#pragma once
// How the object of a workload is changed to stop it, start it, or give it another image. Each edit
// may be repeated. Pure.

#include <optional>

#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::operations {

Result<> stop_workload(json::Value& object);
Result<> start_workload(json::Value& object);
/// As kubectl does it. `time` is in RFC 3339.
Result<> restart_deployment(json::Value& object, const std::string& time);

struct ImageChange {
  std::string container;
  std::string from;
  std::string to;
};
/// Without a `container`, all of them must have the same image.
Result<ImageChange> choose_image(const json::Value& object, const std::string& tag,
                                 const std::optional<std::string>& container);
/// Also changes the other containers with that image, such as one that migrates a database.
Result<> set_image(json::Value& object, const ImageChange& change);

}  // namespace tripod::operations
