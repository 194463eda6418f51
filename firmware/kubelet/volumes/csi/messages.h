#pragma once
// The messages of CSI's Node service (csi.proto) and of the kubelet's plugin registration
// (k8s.io/kubelet/pkg/apis/pluginregistration/v1), as far as they are used. Pure.

#include <map>
#include <string>
#include <vector>

#include "platform/base/bytes.h"
#include "platform/base/result.h"

namespace tripod::kubelet::csi {

using Texts = std::map<std::string, std::string>;

struct Driver {
  std::string name;
  std::string endpoint;  // the path of its socket
  std::string node_id = {};
  std::int64_t volumes_max = 0;  // 0: any number
  Texts topology = {};
  bool stages = false;
  bool knows_single_writers = false;
  bool takes_mount_group = false;
  bool expands = false;
  std::string mapped_root = {};  // the folder that it has at /var/lib/kubelet; empty: none

  /// A path of the node as the driver sees it.
  std::string own_path(const std::string& path) const;
};

/// PluginInfo. Fails on what is no CSI driver of version 1.
Result<Driver> read_plugin_info(BytesView message);
Result<> read_node_info(BytesView message, Driver& driver);
Result<> read_node_capabilities(BytesView message, Driver& driver);

/// A volume of one pod.
struct Volume {
  std::string driver;
  std::string handle;
  std::string target;        // where the driver mounts it for the pod
  std::string staging = {};  // where it mounts it for the node; empty: it does not
  bool attached = false;     // it has a VolumeAttachment
  bool refused = false;      // the driver has refused every call to stage it for this target
  // What is below is needed only for mounting.
  std::string access_mode = {};  // of Kubernetes: "ReadWriteOnce"
  std::string file_system = {};
  std::vector<std::string> mount_options = {};
  std::string mount_group = {};
  bool read_only = false;
  Texts attributes = {};
  Texts pod_attributes = {};  // told when it is published
  Texts publish_context = {};
  bool block = false;
};

Bytes stage_request(const Driver& driver, const Volume& volume, const Texts& secrets);
Bytes publish_request(const Driver& driver, const Volume& volume, const Texts& secrets);
Bytes expand_request(const Driver& driver, const Volume& volume, std::int64_t size_bytes,
                     const Texts& secrets);
/// To unstage and to unpublish.
Bytes removal_request(std::string_view handle, std::string_view path);

}  // namespace tripod::kubelet::csi
