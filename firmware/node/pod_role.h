#pragma once
// The role that runs pods, composed: images, the network, the kubelet, its door and its way to the
// API server.

#include <memory>

#include "firmware/kube/client/quarantine.h"
#include "firmware/kubelet/doors/door.h"
#include "firmware/network/node_network.h"
#include "firmware/node/config/config.h"
#include "firmware/node/credentials.h"
#include "platform/os/file_trees.h"
#include "platform/pki/authority.h"

namespace tripod::os {
class Replicas;
}

namespace tripod::node {

/// What the machine offers to pods. All of it outlives the node.
struct PodMachine {
  os::Containers& containers;
  os::PodGround& ground;
  os::VolumeHelper& volume_helper;
  os::Lane& lane;  // of the ground
  os::FileTrees& trees;
  os::Lane& image_lane;
  network::NetworkMachine network;
  os::OpenFile open_file;  // for archives of images
  os::Replicas* replicas = nullptr;
};

/// Where this board keeps what containers need while it runs.
std::string pod_run_folder(const Config& config);
/// Empty on a card, unless the settings name one. A card has no plugins, and a configuration that a
/// chart has left there would only cut its pods off.
std::string cni_folder(const Config& config, bool is_card);
/// Part of the names of its interfaces and tables: several nodes may be on one machine.
std::string pod_network_tag(const Config& config);
kubelet::Options kubelet_options(const Config& config);

class PodRole {
 public:
  /// The API server of this board, as the kubelet and as the network call it. Null: the one that
  /// [kubelet] kubeconfig names.
  struct Api {
    http::Transport* kubelet = nullptr;
    http::Transport* network = nullptr;
    kube::SharedTexts texts = {};
    const kube::Quarantine* quarantine = nullptr;
    Credentials::Context board = {};  // what the board shows as a server; null with a kubeconfig
  };
  static Result<std::unique_ptr<PodRole>> create(const Config& config, PodMachine machine,
                                                 os::World world, Api api,
                                                 metrics::Registry& metrics);
  ~PodRole();

  http::Handler& door() { return *door_; }
  kubelet::Kubelet& kubelet() { return *kubelet_; }
  network::NodeNetwork& network() { return *network_; }
  /// The API server that [kubelet] kubeconfig names; null if the board's own is used.
  http::Transport* remote_api();
  /// What the door shows, and whom it lets in.
  const Credentials::Context& context() const { return context_; }
  /// New connections get this certificate, or the board's stored one if it is null. Only for a role
  /// that has Api::board.
  Result<> show(const pki::KeyPair* pair, os::Entropy& entropy);
  /// Until its scope is cancelled; containers run on.
  Task<void> run();
  /// Ends the containers, because the machine goes down.
  Task<void> shut_down_pods() { return kubelet_->shut_down(); }
  Task<void> stop();

 private:
  class RemoteApi;

  PodRole();

  std::unique_ptr<RemoteApi> remote_api_;     // null without [kubelet] kubeconfig
  std::unique_ptr<kube::RecordedLane> lane_;  // null without a quarantine
  std::unique_ptr<kube::RecordedLane> image_lane_;
  std::unique_ptr<kubelet::Images> images_;
  std::unique_ptr<network::NodeNetwork> network_;
  std::unique_ptr<kubelet::Kubelet> kubelet_;
  std::unique_ptr<kubelet::ImageSharing> image_sharing_;  // null without [registries] peers
  std::unique_ptr<kubelet::Door> door_;
  Credentials::Context board_;
  Credentials::Context context_ = std::make_shared<Credentials::Current>();
};

}  // namespace tripod::node
