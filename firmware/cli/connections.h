#pragma once
// An administrator's connections to the API server and to single boards, for commands that send
// large files or ask many times.

#include <list>
#include <memory>
#include <string>

#include "firmware/cli/arguments.h"
#include "firmware/kube/client/config/kubeconfig.h"
#include "platform/http/network_transport.h"
#include "platform/linux/machine.h"
#include "platform/tls/context.h"

namespace tripod::cli {

inline constexpr std::chrono::seconds ask_timeout{30};

struct Access {
  kube::Kubeconfig config;
  std::shared_ptr<const tls::Context> context;
};

/// By the kubeconfig that read_admin() finds.
Result<Access> open_access(os::World world, const Flags& flags);

/// To be drained before it dies.
class Connections {
 public:
  Connections(linux_os::Machine& machine, Access access)
      : machine_(machine), access_(std::move(access)) {}

  /// `name`: what the certificate there must have.
  http::Transport& to(const std::string& host, std::uint16_t port, const std::string& name);
  http::Transport& to_server();
  const std::string& server() const { return access_.config.server; }
  Task<void> drain();

 private:
  /// Adds the user's token, if there is one, to each request.
  struct Connection final : http::Transport {
    Connection(linux_os::Machine& machine, http::NetworkOptions options, std::string bearer_token)
        : network(machine.loop(), machine.loop(), machine.world().network, std::move(options)),
          token(std::move(bearer_token)) {}
    Task<Result<std::unique_ptr<http::Call>>> open(http::RequestHead head,
                                                   std::optional<Bytes> body) override;

    http::NetworkTransport network;
    std::string token;
  };

  linux_os::Machine& machine_;
  Access access_;
  std::list<Connection> transports_;
};

}  // namespace tripod::cli
