#pragma once
// Requests to one other node. Loop thread only. Await drain() before it dies.

#include "firmware/kubelet/images/peers/catalog.h"
#include "firmware/kubelet/images/store/image_store.h"
#include "firmware/kubelet/images/store/throttle.h"
#include "platform/http/network_transport.h"
#include "platform/os/board.h"
#include "platform/tls/context.h"

namespace tripod::kubelet {

inline constexpr std::string_view peer_path_prefix = "/peer-images/v1/";
inline constexpr std::string_view peer_token_header = "tripod-peer-token";

/// What a node publishes about itself.
struct PeerEndpoint {
  std::string host;
  std::uint16_t port = 0;
  std::string certificate_digest;  // of its TLS certificate, in DER
  std::string token_digest;        // of the token that it sends to others
  std::string catalog_digest;
  bool is_up = true;

  friend bool operator==(const PeerEndpoint&, const PeerEndpoint&) = default;
};

class PeerClient {
 public:
  /// All outlive the client.
  struct Dependencies {
    os::World world;
    os::Lane& lane;
    ImageStore& store;
    std::shared_ptr<const tls::Context> context;  // verifies no certificate; the client does
    std::string token;
  };

  PeerClient(const Dependencies& dependencies, const PeerEndpoint& endpoint);

  Task<Result<Bytes>> catalog();
  /// Verifies and stores one image. The first name is required; the others are stored if valid.
  Task<Result<>> copy(std::vector<NameRecord> names, Throttle throttle);
  Task<void> drain() { return transport_.drain(); }

 private:
  Task<Result<std::unique_ptr<http::Call>>> get(std::string path);
  Task<Result<Bytes>> get_whole(std::string path, std::size_t bytes_max);
  Task<Result<>> download(std::string digest, Layer* layer, Throttle throttle);

  const Dependencies& own_;
  http::NetworkTransport transport_;
};

}  // namespace tripod::kubelet
