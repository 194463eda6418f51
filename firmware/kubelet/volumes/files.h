#pragma once
// The files of volumes that come from the API: configMap, secret, downwardAPI and projected. Pure.

#include <set>

#include "firmware/kubelet/making/environment.h"
#include "platform/os/pod_ground.h"

namespace tripod::kubelet {

struct VolumeFile {
  std::string path;
  std::string content;
  unsigned mode = 0644;
  std::uint32_t user = 0;
  friend bool operator==(const VolumeFile&, const VolumeFile&) = default;
};

/// A token of the pod's service account that a projected volume has.
struct TokenWish {
  std::string audience;
  std::int64_t lifetime_s = 3600;
  friend auto operator<=>(const TokenWish&, const TokenWish&) = default;
};
using Tokens = std::map<TokenWish, std::string>;

/// What a source `podCertificate` projects, as PEM.
struct KeyAndChain {
  std::string key;
  std::string chain;
};
using Certificates = std::map<std::string, KeyAndChain, std::less<>>;  // by certificate_id()
/// Of the source with that index in a projected volume.
std::string certificate_id(const json::Value& volume, std::size_t index);

/// The volumes that some container mounts or has as a device. They borrow from the pod.
std::set<std::string_view> used_volumes(const json::Value& pod);
bool has_fs_group(const json::Value& pod);
bool comes_from_api(const json::Value& volume);
/// What the volume is made of, as keys without values.
void add_references(const json::Value& volume, Objects& objects, Tokens& tokens);
/// Fails as add_own() of environment.h.
Result<std::vector<VolumeFile>> files_of(const json::Value& volume, const PodFacts& facts,
                                         const Objects& objects, const Tokens& tokens,
                                         const Certificates& certificates = {});
/// About what they take of a file system: whole blocks, folders and inodes.
std::uint64_t stored_bytes(const std::vector<VolumeFile>& files);
/// The same from a measured folder. Rounded up, so that an update of equal size is no growth.
std::uint64_t stored_bytes(const os::FolderUse& use);

}  // namespace tripod::kubelet
