#pragma once
// Connects images/peers/ with the cluster. It publishes this node in an annotation of its Node,
// reads the annotations of the others, and lets only those nodes fetch images.
//
// Loop thread only. What is given outlives it.

#include "firmware/kubelet/images/peers/peer_server.h"
#include "firmware/kubelet/images/peers/prefetcher.h"
#include "firmware/kubelet/kubelet.h"

namespace tripod::kubelet {

class ImageSharing {
 public:
  struct Options {
    std::string certificate_pem;  // of the kubelet's port
    std::shared_ptr<const tls::Context> client_context;
    kube::SharedTexts texts;
  };
  /// `api` may list all Nodes, which the kubelet's own client may not.
  ImageSharing(Kubelet& kubelet, http::Transport& api, Options options, metrics::Registry& metrics);

  /// Until its scope is cancelled.
  Task<void> run();
  /// Publishes the certificate that the kubelet's port shows from now on.
  void set_certificate(std::string_view pem);
  /// For paths below `peer_path_prefix`.
  Task<void> serve(http::Exchange* exchange);
  /// For a node that does not share images: removes an annotation of earlier times.
  static Task<void> withdraw(Commons* commons);

 private:
  struct Use {
    MonotonicTime last_seen;
    bool may_pull = false;
  };

  void on_node(const kube::Change& change);
  PeerServer::NamesInUse names_in_use();
  Task<void> publish();

  Kubelet& kubelet_;
  Commons& commons_;
  std::string certificate_digest_;
  kube::Client api_;
  kube::Informer nodes_;
  PeerSet peers_;
  PeerServer server_;
  Prefetcher prefetcher_;
  std::map<std::string, Use> uses_;       // by the name of an image, as pods write it
  std::optional<std::string> published_;  // the annotation; nullopt without a Node
  async::Signal outdated_;
};

}  // namespace tripod::kubelet
