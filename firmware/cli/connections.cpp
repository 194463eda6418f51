#include "firmware/cli/connections.h"

#include "firmware/cli/admin.h"
#include "platform/tls/stream.h"

namespace tripod::cli {

Result<Access> open_access(os::World world, const Flags& flags) {
  kube::Kubeconfig config = TRY(read_admin(world, flags));
  tls::Options options{.alpn = {"h2", "http/1.1"},
                       .prefer_chacha20 = !linux_os::Machine::has_aes_instructions()};
  options.authority_pem = config.certificate_authority_data;
  options.certificate_pem = config.client_certificate_data;
  options.key_pem = config.client_key_data;
  if (options.authority_pem.empty()) options.peers = tls::PeerCertificates::none;
  auto context = tls::Context::open(tls::Context::Side::client, std::move(options), world.entropy);
  if (!context) return wrap(config.server_file, context.error());
  return Access{std::move(config), std::move(*context)};
}

Task<Result<std::unique_ptr<http::Call>>> Connections::Connection::open(http::RequestHead head,
                                                                        std::optional<Bytes> body) {
  if (!token.empty()) head.headers.set("authorization", "Bearer " + token);
  return network.open(std::move(head), std::move(body));
}

http::Transport& Connections::to(const std::string& host, std::uint16_t port,
                                 const std::string& name) {
  http::NetworkOptions options{.host = host, .port = port};
  options.connect_timeout = ask_timeout;
  options.tls = [world = machine_.world(), context = access_.context,
                 name](std::unique_ptr<os::Stream> lower) {
    return tls::connect(world, context, std::move(lower), name);
  };
  return transports_.emplace_back(machine_, std::move(options), access_.config.token);
}

http::Transport& Connections::to_server() {
  const kube::Kubeconfig& config = access_.config;
  return to(config.host, config.port,
            config.tls_server_name.empty() ? config.host : config.tls_server_name);
}

Task<void> Connections::drain() {
  for (Connection& each : transports_) co_await each.network.drain();
}

}  // namespace tripod::cli
