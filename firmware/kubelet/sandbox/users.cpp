#include "firmware/kubelet/sandbox/users.h"

#include <format>
#include <set>

#include "firmware/kubelet/volumes/jobs.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

std::uint32_t first_user_of(const Commons& commons, std::string_view pod_uid) {
  const auto file = commons.ground.read_piece(commons.run_folder(pod_uid) + "/first-user", 0, 16);
  return file ? to_number<std::uint32_t>(file->bytes).value_or(0) : 0;
}

}  // namespace

std::string reachable_folder(const Commons& commons, std::string_view pod_uid) {
  return std::format("{}/users/{}", commons.options.run_folder, pod_uid);
}

std::string reachable_folder(const Commons& commons, std::string_view pod_uid,
                             std::string_view id) {
  return std::format("{}/{}", reachable_folder(commons, pod_uid), id.substr(0, 12));
}

std::string users_file(const Commons& commons, const json::Value& pod) {
  return has_own_users(pod) ? commons.run_folder(kube::uid_of(pod)) + "/user" : "";
}

Result<std::uint32_t> take_users(const Commons& commons, const json::Value& pod) {
  if (!has_own_users(pod)) return 0;
  const std::string_view uid = kube::uid_of(pod);
  if (const std::uint32_t known = first_user_of(commons, uid); known != 0) return known;
  os::PodGround& ground = commons.ground;
  std::set<std::uint32_t> taken;
  for (const std::string& other :
       TRY(os::empty_if_missing(ground.names_in(commons.options.run_folder + "/pods"))))
    taken.insert(first_user_of(commons, other));
  // Far above the ranges that /etc/subuid gives to people.
  std::uint32_t first = 4096 * os::PodPlace::users;
  while (taken.contains(first)) first += os::PodPlace::users;
  TRY(ground.make_folder(commons.options.run_folder, 0711, {}));
  TRY(ground.make_folder(commons.options.run_folder + "/users", 0711, {}));
  TRY(ground.make_folder(reachable_folder(commons, uid), 0700, {first, first}));
  TRY(ground.write_file(commons.run_folder(uid) + "/first-user", std::to_string(first), 0600, {}));
  return first;
}

Task<Result<>> make_reachable(Commons* commons, std::string id, BundleFacts* facts) {
  if (!has_own_users(facts->pod)) co_return Result<>{};
  const std::string folder = reachable_folder(*commons, kube::uid_of(facts->pod), id);
  CO_TRY(co_await commons->on_lane([&]() -> Result<> {
    facts->first_user = TRY(take_users(*commons, facts->pod));
    return commons->ground.bind(facts->root, folder + "/rootfs", "");
  }));
  facts->root = folder + "/rootfs";
  int number = 0;
  for (Mount& mount : facts->mounts) {
    const std::string point = std::format("{}/{}", folder, number++);
    CO_TRY(co_await run_job(commons,
                            {.verb = JobVerb::bind,
                             .path = point,
                             .source = mount.source,
                             .detail = mount.mapped ? "" : users_file(*commons, facts->pod)}));
    mount.source = point;
  }
  co_return Result<>{};
}

}  // namespace tripod::kubelet
