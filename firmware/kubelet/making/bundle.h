#pragma once
// config.json of the OCI runtime (github.com/opencontainers/runtime-spec) for one container. Pure.

#include "firmware/kubelet/images/image.h"
#include "firmware/kubelet/making/environment.h"
#include "firmware/kubelet/making/user.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

/// A file or folder of this machine, as the container sees it.
struct Mount {
  std::string source;
  std::string point;
  bool read_only = false;
  std::string_view propagation = "private";  // "rslave", "rshared"
  bool mapped = false;                       // its owners are those of the pod's users already
  bool recursive = false;                    // what is mounted below it is read-only, too
  bool data_only = false;                    // no programs and no devices
  bool of_image = false;  // an image's VOLUME, which never covers a volume of the pod
};

struct BundleFacts {
  const json::Value& pod;
  const json::Value& container;
  const ImageConfig& image;
  const User& user;
  const Variables& variables;
  std::vector<Mount> mounts;
  std::string root;   // the folder of its files
  std::string place;  // the pod's namespaces
  std::string group;  // its control group
  const os::MachineFacts& machine;
  std::vector<os::DeviceFile> devices = {};  // of the machine, for who is privileged
  std::string processes = {};                // the file of a process namespace that it joins
  std::uint32_t first_user = 0;              // as in os::PodPlace
  json::Value seccomp = {};                  // the profile that seccomp_file() names
  json::Value device_edits = {};             // resolved (devices/cdi.h)
};

struct PauseFacts {
  std::string root;     // an empty folder
  std::string program;  // tripod
  std::string place;
  std::string group;
  std::uint32_t first_user = 0;
  const os::MachineFacts& machine;
};
/// Of the container that holds the process namespace of a pod.
json::Value make_pause_bundle(const PauseFacts& facts);

/// `hostUsers: false`
bool has_own_users(const json::Value& pod);
/// The seccomp profile of type Localhost that a container asks for; empty: none.
std::string_view seccomp_file(const json::Value& pod, const json::Value& container);
/// Of an entry of volumeMounts.
bool is_recursively_read_only(const json::Value& mount);
bool is_privileged(const json::Value& container);

/// Fails with `unsupported` and a word why on what this node does not do.
Result<json::Value> make_bundle(const BundleFacts& facts);
/// What another program in a container is: as its own, but for the words of the command.
json::Value make_process(const json::Value& bundle, std::vector<std::string> command,
                         bool terminal);

}  // namespace tripod::kubelet
