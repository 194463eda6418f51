#pragma once
// The pages /statusz and /flagz of a component (KEP-4827, KEP-4828). Pure.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "platform/base/time.h"

namespace tripod::kube {

inline constexpr std::string_view apiserver_paths[] = {"/flagz",   "/healthz", "/livez",
                                                       "/metrics", "/readyz",  "/version"};

struct ComponentInfo {
  std::string_view name;     // "kube-apiserver"
  std::string_view version;  // "v1.37.0+tripod"
  WallTime started;
  const std::vector<std::pair<std::string, std::string>>& flags;
  std::span<const std::string_view> paths;  // that help to debug it
};

struct ZPage {
  int status = 200;
  std::string content_type;
  std::string body;
};

/// Text, unless the header `accept` asks for the page as an object. Nothing for other paths.
std::optional<ZPage> answer_zpage(std::string_view path, std::string_view accept,
                                  const ComponentInfo& component, WallTime now);

}  // namespace tripod::kube
