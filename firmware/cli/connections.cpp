#include "firmware/cli/connections.h"

#include "firmware/cli/admin.h"
#include "platform/tls/stream.h"

namespace tripod::cli {

Result<Access> open_access(os::World world, const Flags& flags) {
  auto admin = TRY(read_admin(world, flags));
  tls::Options options{.alpn = {"h2", "http/1.1"},
                       .prefer_chacha20 = !linux_os::Machine::has_aes_instructions()};
  options.authority_pem = std::move(admin.authority_pem);
  options.certificate_pem = std::move(admin.certificate_pem);
  options.key_pem = std::move(admin.key_pem);
  auto context = tls::Context::open(tls::Context::Side::client, std::move(options), world.entropy);
  if (!context) return wrap(admin.file, context.error());
  return Access{std::move(admin.config), std::move(*context)};
}

http::Transport& Connections::to(const std::string& host, std::uint16_t port,
                                 const std::string& name) {
  http::NetworkOptions options{.host = host, .port = port};
  options.connect_timeout = ask_timeout;
  options.tls = [world = machine_.world(), context = access_.context,
                 name](std::unique_ptr<os::Stream> lower) {
    return tls::connect(world, context, std::move(lower), name);
  };
  return transports_.emplace_back(machine_.loop(), machine_.loop(), machine_.world().network,
                                  std::move(options));
}

http::Transport& Connections::to_server() {
  const kube::Kubeconfig& config = access_.config;
  return to(config.host, config.port,
            config.tls_server_name.empty() ? config.host : config.tls_server_name);
}

Task<void> Connections::drain() {
  for (http::NetworkTransport& each : transports_) co_await each.drain();
}

}  // namespace tripod::cli
