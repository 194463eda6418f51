#pragma once
// Starts one container of a pod: image, files, variables, mounts, the runtime's configuration, and
// the runtime itself. Loop thread only.

#include <expected>

#include "firmware/kubelet/commons.h"
#include "firmware/kubelet/making/bundle.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/kubelet/volumes/volumes.h"

namespace tripod::kubelet {

class Starter {
 public:
  Starter(Commons& commons, PodVolumes& volumes) : commons_(commons), volumes_(volumes) {}

  struct Order {
    kube::ObjectPtr pod;
    std::string container;
    int attempt = 0;
    std::vector<std::string> ips;
    const PodView* view = nullptr;
    std::map<std::string, std::string, std::less<>> volume_images = {};  // ids; start() finds them
    json::Value device_edits = {};                                       // and these
  };
  /// The run, which may have ended at once: with code 128 when its program could not be started.
  /// Else why it waits, as its status says it.
  Task<std::expected<Run, Reason>> start(Order order);

  /// The file where a container leaves a word about its end.
  static std::string message_file(const Commons& commons, std::string_view pod_uid,
                                  std::string_view id);
  /// Where its files are.
  static std::string root_folder(const Commons& commons, std::string_view pod_uid,
                                 std::string_view id);
  /// Another name of its log, where collectors of logs look.
  static std::string log_link(const Commons& commons, const json::Value& pod,
                              std::string_view container, std::string_view id);
  static std::string log_file(const Commons& commons, const json::Value& pod,
                              std::string_view container, int attempt);

 private:
  struct Made {
    Run run;
  };
  Task<std::expected<EnsuredImage, Reason>> find_image(const Order* order, std::string image,
                                                       std::string_view policy);
  Task<std::expected<void, Reason>> find_volume_images(Order* order, const Member* member);
  /// Of device plugins, ResourceClaims and block volumes; resolved.
  Task<Result<json::Value>> device_edits(kube::ObjectPtr pod, const Member* member);
  /// Where a volume is for the container `id`; `number`: of its mount.
  Task<Result<Mount>> volume(const Order* order, std::string name, std::string id,
                             std::size_t number);
  /// What comes from the namespaces and files of the node.
  Task<Result<>> add_sandbox(const Order* order, std::string id, BundleFacts* facts);
  Task<PullSecrets> pull_secrets(kube::ObjectPtr pod);
  Task<Result<Made>> make(const Order* order, const Member* member, const Image* image);
  Task<Result<Made>> fill(const Order* order, const Member* member, const Image* image,
                          const std::string* chosen);
  Task<Result<Variables>> variables(const Order* order, const Member* member, const Image* image,
                                    const User* user, const std::string* id);
  Task<Result<std::vector<Mount>>> mounts(const Order* order, const Member* member,
                                          const Variables* variables, const std::string* id);
  std::string make_id();

  Commons& commons_;
  PodVolumes& volumes_;
};

}  // namespace tripod::kubelet
