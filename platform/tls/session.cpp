#include "platform/tls/session.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <format>

#include "platform/base/check.h"
#include "platform/tls/common_name.h"
#include "platform/tls/context_state.h"
#include "platform/tls/stream.h"

namespace tripod::tls {
namespace {

constexpr std::size_t record_bytes_max = 16 * 1024;
constexpr std::size_t arrived_bytes_max = 64 * 1024;     // then the peer waits for the handshake
constexpr std::size_t greeting_bytes_max = 8 * 1024;     // from a client, before it was answered
constexpr std::size_t kept_hello_bytes_max = 20 * 1024;  // beyond it, the client picks the cipher
// A peer may say much that is no data: empty records, warnings, wishes for another handshake, each
// of which the library answers, whether the peer reads that or not.
constexpr std::size_t empty_bytes_max = 64 * 1024;
constexpr std::size_t replied_bytes_max = 4 * 1024;
constexpr std::size_t record_cost_bytes = 128;        // around data: header, sum, some padding
constexpr std::size_t servers_without_pss_max = 256;  // all are forgotten together

}  // namespace

Session::Session(os::World world, std::shared_ptr<const Context> context,
                 std::unique_ptr<os::Stream> lower, std::string server_name, quota::Door* door)
    : world_(world),
      context_(std::move(context)),
      lower_(std::move(lower)),
      server_name_(std::move(server_name)),
      door_(door),
      self_(std::make_shared<Session*>(this)) {
  mbedtls_ssl_init(&ssl_);
  if (door == nullptr) return;
  visitor_.emplace(*door, lower_->remote().ip, [this] {
    lower_ended_ = Error{ErrorCode::exhausted, "ended for another connection"};
    arrival_.notify();
  });
}

Session::~Session() {
  *self_ = nullptr;
  mbedtls_ssl_free(&ssl_);
}

Ciphers Session::preferred_ciphers() const {
  if (world_.board.has_aes_instructions()) return Ciphers::aes_first;
  return is_client() ? Ciphers::chacha20_first : Ciphers::chacha20_only_in_tls13;
}

Result<> Session::set_up(Ciphers ciphers) {
  const Context::State& state = context_->state();
  offers_pss_ = !state.has_pss_fallback || !state.servers_without_pss.contains(pss_fallback_key());
  int code = mbedtls_ssl_setup(&ssl_, &state.configs.at({ciphers, offers_pss_}));
  if (code == 0 && is_client()) {
    // SNI has neither addresses nor a final dot (RFC 6066, section 3).
    const std::string name = server_name_.substr(0, server_name_.find_last_not_of('.') + 1);
    code = mbedtls_ssl_set_hostname(&ssl_,
                                    name.empty() || x509::parse_ip(name) ? nullptr : name.c_str());
    mbedtls_ssl_set_verify(
        &ssl_,
        [](void* session, mbedtls_x509_crt* certificate, int depth, std::uint32_t*) {
          if (depth == 0) static_cast<Session*>(session)->verify_server(*certificate);
          return 0;
        },
        this);
  }
  if (code != 0) return std::unexpected(mbedtls_error(code, "starting TLS"));
  mbedtls_ssl_set_bio(
      &ssl_, this,
      [](void* session, const unsigned char* data, std::size_t size) {
        static_cast<Session*>(session)->output_.append(reinterpret_cast<const char*>(data), size);
        return static_cast<int>(size);
      },
      [](void* session, unsigned char* out, std::size_t size) {
        return static_cast<Session*>(session)->pull(out, size);
      },
      nullptr);
  return {};
}

int Session::pull(unsigned char* out, std::size_t size) {
  std::size_t have = std::min(size, unread_.size());
  if (have == 0) return MBEDTLS_ERR_SSL_WANT_READ;
  std::memcpy(out, unread_.data(), have);
  unread_.remove_prefix(have);
  return static_cast<int>(have);
}

void Session::keep_unread() {
  Bytes(unread_).swap(input_);  // idle sessions keep no buffer
  unread_ = input_;
}

void Session::send_output() {
  if (!output_.empty()) lower_->write(std::exchange(output_, {}));
}

// The handshake.

Task<Result<>> Session::handshake() {
  lower_->start(*this);
  if (visitor_ && !visitor_->arrive()) {
    lower_ended_ = Error{ErrorCode::exhausted, "too many unauthenticated connections"};
    co_return std::unexpected(*lower_ended_);
  }
  if (context_->side() == Context::Side::server) CO_TRY(co_await come_in());
  auto done = co_await shake_hands();
  if (done) {
    visitor_.reset();
  } else if (visitor_) {
    visitor_->end_turn();
  }
  co_return done;
}

/// A peer that says nothing costs no buffers and no turn of the lane.
Task<Result<>> Session::come_in() {
  CO_TRY(co_await wait_for_input());
  if (!visitor_) co_return Result<>{};
  if (arrived_.size() > greeting_bytes_max) {
    arrived_ = {};
    co_return fail(ErrorCode::invalid,
                   std::format("{} sent too much data before the handshake", remote().to_string()));
  }
  lower_->set_reading(false);
  CO_TRY(co_await visitor_->turn());
  lower_->set_reading(true);
  co_return Result<>{};
}

/// In TLS 1.3, mbedTLS's server takes the first of the client's ciphers that it has. So a server
/// that prefers ChaCha20 begins with no other, and keeps the ClientHello until it has answered. If
/// the library refuses it, it gets the same bytes again with AES. The client sees one handshake.
Task<Result<>> Session::shake_hands() {
  const Ciphers ciphers = preferred_ciphers();
  CO_TRY(set_up(ciphers));
  std::optional<Bytes> hello;
  if (ciphers == Ciphers::chacha20_only_in_tls13) hello.emplace();
  std::size_t taken = 0;
  while (true) {
    if (hello) *hello += arrived_;
    input_ += std::exchange(arrived_, {});
    unread_ = input_;
    int code = co_await async::run_on(world_.crypto_lane, [this] { return advance_handshake(); });
    if (hello && should_restart_with_aes(code, hello->size())) {
      CO_TRY(restart_with_aes(std::move(*hello)));
      hello.reset();
      taken = 0;
      continue;
    }
    if (!output_.empty()) hello.reset();
    taken += input_.size() - unread_.size();
    keep_unread();
    send_output();
    if (code == 0) break;
    if (code == MBEDTLS_ERR_X509_CERT_VERIFY_FAILED) co_return std::unexpected(refuse_peer());
    if (code != MBEDTLS_ERR_SSL_WANT_READ) {
      Error error = handshake_error(code);
      if (update_pss_fallback(code)) error.code = ErrorCode::conflict;
      co_return std::unexpected(std::move(error));
    }
    if (taken > handshake_bytes_max) {
      co_return fail(ErrorCode::too_large, std::format("TLS handshake with {}: more than {} bytes",
                                                       remote().to_string(), handshake_bytes_max));
    }
    if (visitor_) visitor_->awaits_peer(true);
    CO_TRY(co_await wait_for_input());
    if (visitor_) visitor_->awaits_peer(false);
  }
  // An alert during the handshake would use keys that a TLS 1.3 client no longer reads with.
  if (!is_client())
    verdict_ = co_await async::run_on(world_.crypto_lane, [this] { return verify_client(); });
  co_return take_peer();
}

/// Never after a ServerHello, so no client causes two key exchanges.
bool Session::should_restart_with_aes(int code, std::size_t hello_bytes) const {
  if (output_.empty()) return hello_bytes > kept_hello_bytes_max;
  return code == MBEDTLS_ERR_SSL_HANDSHAKE_FAILURE && output_.front() == MBEDTLS_SSL_MSG_ALERT;
}

Result<> Session::restart_with_aes(Bytes hello) {
  CHECK(!is_client());
  mbedtls_ssl_free(&ssl_);
  mbedtls_ssl_init(&ssl_);
  output_.clear();
  input_ = std::move(hello);
  unread_ = input_;
  return set_up(Ciphers::chacha20_first);
}

/// Returns a code of mbedTLS. A client stops at a bad certificate, before it shows its own. On the
/// crypto lane.
int Session::advance_handshake() {
  if (!is_client()) return mbedtls_ssl_handshake(&ssl_);
  while (mbedtls_ssl_is_handshake_over(&ssl_) == 0) {
    if (const int code = mbedtls_ssl_handshake_step(&ssl_); code != 0) return code;
    if (has_server_chain_ && !verdict_.is_trusted()) return MBEDTLS_ERR_X509_CERT_VERIFY_FAILED;
  }
  return 0;
}

std::string Session::pss_fallback_key() const {
  return server_name_ + " " + remote().to_string();
}

/// After a failed handshake. True if the next one with this server will differ.
bool Session::update_pss_fallback(int code) {
  Context::State& state = context_->state();
  if (!offers_pss_) {
    if (has_server_chain_) return false;                  // the offer has suited it
    state.servers_without_pss.erase(pss_fallback_key());  // it may speak TLS 1.3 by now
    return true;
  }
  if (!state.has_pss_fallback || code != MBEDTLS_ERR_SSL_ILLEGAL_PARAMETER ||
      mbedtls_ssl_get_version_number(&ssl_) != MBEDTLS_SSL_VERSION_TLS1_2)
    return false;
  if (state.servers_without_pss.size() >= servers_without_pss_max)
    state.servers_without_pss.clear();
  state.servers_without_pss.insert(pss_fallback_key());
  return true;
}

Task<Result<>> Session::wait_for_input() {
  while (arrived_.empty()) {
    lower_->set_reading(true);
    if (lower_ended_) {
      co_return wrap(std::format("TLS handshake with {}", remote().to_string()), *lower_ended_);
    }
    CO_TRY(co_await arrival_.wait());
  }
  co_return Result<>{};
}

Task<void> Session::close_politely() {
  lower_->finish();
  lower_->set_reading(true);
  while (!lower_ended_) {
    arrived_.clear();
    if (!co_await arrival_.wait()) co_return;
  }
}

Error Session::handshake_error(int code) const {
  std::string peer = remote().to_string();
  if (code == MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE) {
    const int alert = received_alert(ssl_);
    std::string message =
        std::format("{} refused the TLS session: {}", peer, describe_alert(alert));
    if (is_client() && !has_server_chain_ && alert == MBEDTLS_SSL_ALERT_MSG_HANDSHAKE_FAILURE) {
      message +=
          "; it may have an Ed25519 certificate, or only ciphers without ECDHE and AEAD, which are "
          "not supported";
    }
    return {ErrorCode::denied, std::move(message)};
  }
  if (const auto limit = describe_limit(code))
    return {ErrorCode::invalid, std::format("TLS handshake with {}: {}", peer, *limit)};
  Error error = mbedtls_error(code, std::format("TLS handshake with {}", peer));
  if (is_client() && code == MBEDTLS_ERR_SSL_INVALID_RECORD) error.code = ErrorCode::unsupported;
  return error;
}

/// What is wrong with the peer's certificate, or with its having none.
Error Session::peer_error() const {
  CHECK(!verdict_.is_trusted());
  std::string peer = remote().to_string();
  if (verdict_.kind != x509::Verdict::Kind::missing)
    return {ErrorCode::denied, std::format("certificate of {} {}", peer, verdict_.reason)};
  // The library drops a certificate whose kind of signature it does not know.
  const bool was_dropped = is_client() || mbedtls_ssl_get_peer_cert(&ssl_) != nullptr;
  return {ErrorCode::denied,
          std::format("{} showed no certificate{}", peer,
                      was_dropped ? " with a supported signature; Ed25519 is not supported" : "")};
}

Error Session::refuse_peer() {
  mbedtls_ssl_send_alert_message(&ssl_, MBEDTLS_SSL_ALERT_LEVEL_FATAL, alert_for(verdict_));
  send_output();
  return peer_error();
}

/// During the handshake, on the crypto lane.
void Session::verify_server(const mbedtls_x509_crt& chain) {
  has_server_chain_ = true;
  verdict_ = context_->state().authority.verify(
      encoded_chain(&chain),
      {.server_name = server_name_, .extends_backdating = context_->options().extends_backdating});
}

/// After the handshake, on the crypto lane.
x509::Verdict Session::verify_client() {
  const std::vector<BytesView> chain = encoded_chain(mbedtls_ssl_get_peer_cert(&ssl_));
  if (chain.empty()) return {};
  Context::State& state = context_->state();
  x509::Verdict own = state.clients.verify(chain, state.authority);
  if (own.kind != x509::Verdict::Kind::unknown_authority || state.further.anchors().empty())
    return own;
  x509::Verdict further = state.further_clients.verify(chain, state.further);
  by_further_ = further.is_trusted();
  return by_further_ ? further : own;
}

/// What the certificate says, with names that nobody else's authority can give.
std::shared_ptr<const os::PeerCertificate> Session::describe_peer(
    const mbedtls_x509_crt& certificate) const {
  const std::string& prefix = context_->options().further_prefix;
  auto facts = describe_certificate(certificate, verdict_.validity.end());
  if (by_further_) {
    return std::make_shared<os::PeerCertificate>(
        os::PeerCertificate{prefix + facts->common_name, {}, facts->not_after});
  }
  const bool poses = !prefix.empty() && facts->common_name.starts_with(prefix);
  return poses ? nullptr : facts;
}

/// The handshake is done; decides whether the peer is good enough.
Result<> Session::take_peer() {
  const mbedtls_x509_crt* certificate = mbedtls_ssl_get_peer_cert(&ssl_);
  PeerCertificates wanted = context_->options().peers;
  bool required = wanted == PeerCertificates::required ||
                  (context_->side() == Context::Side::client && wanted != PeerCertificates::none);
  if (required && !verdict_.is_trusted()) return std::unexpected(refuse_peer());
  established_ = true;
  if (required && is_client())
    report_common_name(world_.log, server_name_, verdict_.is_by_common_name);
  if (const char* alpn = mbedtls_ssl_get_alpn_protocol(&ssl_)) info_.alpn = alpn;
  if (certificate == nullptr || wanted == PeerCertificates::none) return {};
  // Of one that is over, whoever looks at it sees its end, and can say so.
  if (verdict_.is_trusted() || verdict_.kind == x509::Verdict::Kind::expired) {
    info_.certificate = describe_peer(*certificate);
  } else if (!door_ || door_->lines().next(remote().ip, world_.clock.now())) {  // it proves nothing
    Logger(world_.log, "tls")
        .info("client certificate rejected", LogField("reason", peer_error().message));
  }
  info_.has_untrusted_certificate = !info_.certificate && !verdict_.is_trusted();
  return {};
}

Bytes Session::peer_certificate() const {
  const mbedtls_x509_crt* certificate = mbedtls_ssl_get_peer_cert(&ssl_);
  const bool unverified = context_->side() == Context::Side::client &&
                          context_->options().peers == PeerCertificates::none;
  if (certificate == nullptr || (!info_.certificate && !unverified)) return {};
  return {reinterpret_cast<const char*>(certificate->raw.p), certificate->raw.len};
}

// The session.

void Session::start(os::StreamObserver& observer) {
  CHECK(established_ && observer_ == nullptr);
  observer_ = &observer;
  decrypt_soon();
}

void Session::write(Bytes data) {
  BytesView rest = data;
  output_.reserve(output_.size() + data.size() +
                  (data.size() / record_bytes_max + 1) * record_cost_bytes);
  while (!rest.empty() && established_ && !broken_) {
    std::size_t size = std::min(rest.size(), record_bytes_max);
    int written =
        mbedtls_ssl_write(&ssl_, reinterpret_cast<const unsigned char*>(rest.data()), size);
    if (written <= 0) {
      fail_with(written);
      decrypt_soon();
      break;
    }
    rest.remove_prefix(static_cast<std::size_t>(written));
  }
  send_output();
}

void Session::finish() {
  mbedtls_ssl_close_notify(&ssl_);
  send_output();
  lower_->finish();
}

void Session::set_reading(bool enabled) {
  reading_ = enabled;
  lower_->set_reading(enabled);
  if (enabled) decrypt_soon();
}

void Session::on_data(BytesView data) {
  if (ended_) return;  // a peer that talks on after its goodbye
  if (observer_ == nullptr) {
    arrived_ += data;
    if (arrived_.size() > arrived_bytes_max) lower_->set_reading(false);
    arrival_.notify();
    return;
  }
  if (arrived_.empty() && input_.empty()) {
    unread_ = data;  // borrowed for this call; what is left of it is kept
  } else {
    arrived_ += data;
  }
  decrypt();
}

void Session::on_drained() {
  if (observer_ != nullptr) observer_->on_drained();
}

void Session::on_closed(Error reason) {
  lower_ended_ = std::move(reason);
  if (observer_ == nullptr) {
    arrival_.notify();
    return;
  }
  // An orderly end comes after the data before it. A broken stream is told at once, for whoever
  // waits for it to drain waits in vain.
  if (!(*lower_ended_ == ErrorCode::closed)) {
    if (ended_) return observer_->on_drained();  // nobody will take it any more
    broken_ = *lower_ended_;
  }
  decrypt_soon();
}

void Session::decrypt_soon() {
  if (decrypt_posted_) return;
  decrypt_posted_ = true;
  world_.executor.post([self = self_] {
    if (*self == nullptr) return;
    (*self)->decrypt_posted_ = false;
    (*self)->decrypt();
  });
}

void Session::decrypt() {
  if (observer_ == nullptr || ended_) return;
  auto self = self_;
  if (!arrived_.empty()) {
    input_ += std::exchange(arrived_, {});
    unread_ = input_;
  }
  std::array<unsigned char, record_bytes_max> plain;
  while (reading_ && !ended_ && !broken_) {
    const std::size_t before = unread_.size();
    int size = mbedtls_ssl_read(&ssl_, plain.data(), plain.size());
    weigh(before - unread_.size(), size);
    if (size > 0) {
      observer_->on_data(
          BytesView(reinterpret_cast<const char*>(plain.data()), static_cast<std::size_t>(size)));
      if (*self == nullptr) return;
    } else if (!take_plain(size)) {
      break;
    }
  }
  keep_unread();
  replied_bytes_ += output_.size();
  if (replied_bytes_ > replied_bytes_max && !broken_) {
    broken_ =
        Error{ErrorCode::io, std::format("{} triggers too many TLS replies", remote().to_string())};
  }
  send_output();  // alerts
  if (broken_) {
    end(*broken_);
  } else if (reading_ && lower_ended_) {
    end(*lower_ended_);
  } else if (!ended_) {
    lower_->set_reading(reading_);
  }
}

void Session::weigh(std::size_t bytes, int plain) {
  empty_bytes_ += bytes;
  if (plain > 0) {
    empty_bytes_ -= std::min(empty_bytes_, static_cast<std::size_t>(plain) + record_cost_bytes);
  }
  if (empty_bytes_ > empty_bytes_max && !broken_) {
    broken_ = Error{ErrorCode::io,
                    std::format("{} sends TLS records without data", remote().to_string())};
  }
}

/// What mbedTLS says when it gives no data; true to go on reading.
bool Session::take_plain(int code) {
  switch (code) {
    case MBEDTLS_ERR_SSL_WANT_READ:
    case MBEDTLS_ERR_SSL_WANT_WRITE: return false;
    case MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET: return true;
    case 0:
    case MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY:
      end({ErrorCode::closed, "the peer closed the session"});
      return false;
    default: fail_with(code); return false;
  }
}

void Session::fail_with(int code) {
  std::string peer = remote().to_string();
  if (code == MBEDTLS_ERR_SSL_FATAL_ALERT_MESSAGE) {
    broken_ = Error{ErrorCode::denied, std::format("{} refused the TLS session: {}", peer,
                                                   describe_alert(received_alert(ssl_)))};
  } else if (code == MBEDTLS_ERR_SSL_UNEXPECTED_MESSAGE &&
             mbedtls_ssl_get_version_number(&ssl_) == MBEDTLS_SSL_VERSION_TLS1_3) {
    broken_ = Error{ErrorCode::io, std::format("{} sent a TLS KeyUpdate or another handshake "
                                               "message, which is not supported in an open session",
                                               peer)};
  } else {
    broken_ = mbedtls_error(code, std::format("TLS session with {}", peer));
    broken_->code = ErrorCode::io;
  }
}

void Session::end(Error reason) {
  if (ended_) return;
  ended_ = true;
  observer_->on_closed(std::move(reason));
}

}  // namespace tripod::tls
