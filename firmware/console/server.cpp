// `tripod console-server`, which the supervisor starts when a browser connects.

#include "platform/http/server.h"

#include "firmware/console/access/client_hello.h"
#include "firmware/console/access/local_certificates.h"
#include "firmware/console/handler.h"
#include "firmware/console/jobs/uploads.h"
#include "firmware/console/programs.h"
#include "firmware/management/identity.h"
#include "platform/async/sync.h"
#include "platform/linux/net/socket_activation.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::console {
namespace {

using management::Identity;
using StreamPointer = std::unique_ptr<os::Stream>;

bool has_name(const Result<pki::CertificateFacts>& facts, const std::string& name) {
  return facts && std::ranges::contains(facts->names, pki::comparable(name), pki::comparable);
}

/// Chooses the certificate for each connection, and hands those without TLS to `plain`.
class TlsAcceptor {
 public:
  TlsAcceptor(const LocalBoard& board, quota::Ledger& ledger, http::Server& plain)
      : board_(board),
        plain_(plain),
        handshakes_(board.world.clock, ledger),
        first_(board_identity()) {}

  Task<Result<StreamPointer>> accept(StreamPointer lower) {
    auto [hello, stream] =
        CO_TRY(co_await peek_client_hello(&board_.world.clock, &handshakes_, std::move(lower)));
    if (!hello.is_tls) {
      plain_.accept(std::move(stream));
      co_return fail(ErrorCode::unsupported, "the client speaks plain HTTP");
    }
    Identity identity = identity_for(hello.server_name, stream->local().ip);
    identity.authority_pem.clear();  // or the browser would be asked for a certificate
    auto context = contexts_[identity.certificate_pem];
    if (!context) context = CO_TRY(identity.open(board_.world.entropy));
    contexts_[identity.certificate_pem] = context;
    co_return co_await tls::accept(board_.world, std::move(context), std::move(stream),
                                   &handshakes_);
  }

 private:
  Identity board_identity() const {
    return Identity::from_json(
        management::read_record(board_.world.storage, board_.layout.state("identity.json")));
  }

  Identity identity_for(const std::string& server_name, const std::string& local_ip) {
    const management::ConsoleState state = board_.state();
    // The browser of a set-up has accepted the blank board's certificate, and no other.
    if (state.mode != ConsoleMode::cluster) return first_;
    Identity own = board_identity();
    const management::ConsoleCredentials& shared = state.credentials;
    if (auto pair = local_.find(shared, own, server_name, local_ip))
      return {.certificate_pem = std::move(pair->certificate_pem),
              .key_pem = std::move(pair->key_pem)};
    const auto facts = pki::describe(shared.certificate);
    if (!facts || facts->not_after < board_.world.clock.wall_now()) return own;
    if (!has_name(facts, server_name) &&
        (!has_name(facts, local_ip) || has_name(pki::describe(own.certificate_pem), server_name)))
      return own;
    // The CAs may have been rotated since.
    if (const std::string pair = shared.certificate + own.authority_pem; pair != verified_pair_) {
      verified_pair_ = pair;
      is_shared_valid_ = pki::is_signed_by(shared.certificate, own.authority_pem);
    }
    if (!is_shared_valid_) return own;
    return {.certificate_pem = shared.certificate, .key_pem = shared.certificate_key};
  }

  const LocalBoard& board_;
  http::Server& plain_;
  quota::Door handshakes_;
  Identity first_;
  LocalCertificates local_{board_};
  std::map<std::string, std::shared_ptr<const tls::Context>> contexts_;  // by certificate
  std::string verified_pair_;
  bool is_shared_valid_ = false;
};

}  // namespace

static_assert(protocol::RunConsoleServer::command == management::console_server_command);

operations::Command run_server(Context* context, linux_os::Loop* loop,
                               protocol::RunConsoleServer request) {
  const LocalBoard board(*context, {request.settings_file, request.data_dir}, request.run);
  const os::World& world = board.world;
  const bool is_plain = request.plain;
  JobRunner jobs(board);
  Handler plain_handler(board, jobs, /*is_plain=*/true);
  http::Server plain_server(world.executor, world.clock, plain_handler, {.connections_max = 64},
                            Logger(world.log, "console"));
  Handler handler(board, jobs, /*is_plain=*/false);
  quota::Ledger ledger{quota::Limits(128 << 20)};
  TlsAcceptor acceptor(board, ledger, plain_server);
  const auto secure = [&](StreamPointer lower) { return acceptor.accept(std::move(lower)); };
  http::Server server(world.executor, world.clock, handler,
                      {.connections_max = 256, .stream_window_bytes = 512 << 10},
                      Logger(world.log, "console"), secure,
                      {.ledger = &ledger, .without_certificate = quota::Caller::user});
  auto accepting = linux_os::accept_from_input(*loop, [&](StreamPointer stream) {
    (is_plain ? plain_server : server).accept(std::move(stream));
  });
  if (accepting && !is_plain) remove_uploads(board);
  while (accepting) {
    if (!is_plain) jobs.poll();
    if ((!jobs.is_running() && handler.is_idle() && plain_handler.is_idle()) ||
        !co_await async::sleep_for(world.clock, std::chrono::seconds(1)))
      break;
  }
  if (accepting) accepting->reset();
  co_await server.drain(world.clock.now());
  co_await plain_server.drain(world.clock.now());
  co_await plain_handler.close();
  co_await handler.close();
  if (!accepting) co_return std::unexpected(accepting.error());
  if (!is_plain) remove_uploads(board);
  co_return operations::Output{};
}

}  // namespace tripod::console
