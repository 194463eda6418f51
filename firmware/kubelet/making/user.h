#pragma once
// Who runs in a container: what the pod says, else the image, with the names and groups of the
// image's own /etc/passwd and /etc/group. Pure.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "platform/base/result.h"
#include "platform/json/json.h"

namespace tripod::kubelet {

struct User {
  std::uint32_t id = 0;
  std::uint32_t group = 0;
  std::vector<std::uint32_t> groups;  // beside it
  std::string home = "/";
};

struct UserFiles {
  std::string_view passwd;
  std::string_view group;
};

/// `image_user`: "", "101", "nginx", "101:101", "nginx:nginx". Fails with `invalid` on a name that
/// the image does not have, on an id outside 0 to 2^31 - 1, and where the pod refuses to run as
/// root.
Result<User> find_user(const json::Value& pod, const json::Value& container,
                       std::string_view image_user, const UserFiles& files);

/// As in a container's status. The primary group is among the supplemental ones, so that a
/// set-group-ID program cannot drop it.
json::Object user_status(const User& user);

/// A field of the container's securityContext, else of the pod's; null: neither has it.
const json::Value* security(const json::Value& pod, const json::Value& container,
                            std::string_view field);

}  // namespace tripod::kubelet
