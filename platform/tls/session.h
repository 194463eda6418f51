#pragma once
// One TLS session; inside platform/tls only. Between begin() and the end of handshake() the mbedTLS
// context, `unread_` and `output_` belong to the crypto lane while a step runs there, and to the
// loop thread otherwise.

#include <mbedtls/ssl.h>

#include "platform/async/sync.h"
#include "platform/os/board.h"
#include "platform/os/network.h"
#include "platform/quota/door.h"
#include "platform/tls/context_state.h"
#include "platform/tls/peer.h"

namespace tripod::tls {

class Session final : public os::Stream, os::StreamObserver {
 public:
  /// `door` may be null.
  Session(os::World world, std::shared_ptr<const Context> context,
          std::unique_ptr<os::Stream> lower, std::string server_name, quota::Door* door);
  ~Session() override;

  Task<Result<>> handshake();
  /// After a failed handshake: sends the alert and waits for the peer to leave.
  Task<void> close_politely();

  void start(os::StreamObserver& observer) override;
  void write(Bytes data) override;
  std::size_t queued_bytes() const override { return lower_->queued_bytes(); }
  void finish() override;
  void set_reading(bool enabled) override;
  os::Address remote() const override { return lower_->remote(); }
  os::Address local() const override { return lower_->local(); }
  const os::TlsInfo* tls() const override { return &info_; }
  /// DER; empty without one that counts.
  Bytes peer_certificate() const;

 private:
  void on_data(BytesView data) override;
  void on_drained() override;
  void on_closed(Error reason) override;

  int pull(unsigned char* out, std::size_t size);
  void keep_unread();
  void send_output();

  /// The server's first steps: a place, the peer's first bytes, a turn.
  Task<Result<>> come_in();
  Ciphers preferred_ciphers() const;
  Result<> set_up(Ciphers ciphers);
  bool should_restart_with_aes(int code, std::size_t hello_bytes) const;
  Result<> restart_with_aes(Bytes hello);
  Task<Result<>> shake_hands();
  Task<Result<>> wait_for_input();
  int advance_handshake();
  void verify_server(const mbedtls_x509_crt& chain);
  x509::Verdict verify_client();
  Result<> take_peer();
  Error refuse_peer();
  std::string pss_fallback_key() const;
  bool update_pss_fallback(int code);
  std::shared_ptr<const os::PeerCertificate> describe_peer(
      const mbedtls_x509_crt& certificate) const;
  Error handshake_error(int code) const;
  Error peer_error() const;
  bool is_client() const { return context_->side() == Context::Side::client; }

  void decrypt_soon();
  void decrypt();
  bool take_plain(int code);
  /// So many bytes of records were read, and `plain` of data was in them; negative: none.
  void weigh(std::size_t bytes, int plain);
  void fail_with(int code);
  void end(Error reason);

  os::World world_;
  std::shared_ptr<const Context> context_;
  std::unique_ptr<os::Stream> lower_;
  std::string server_name_;
  mbedtls_ssl_context ssl_;
  os::TlsInfo info_;
  x509::Verdict verdict_;
  bool has_server_chain_ = false;  // it has arrived, and `verdict_` is about it
  bool offers_pss_ = true;

  Bytes arrived_;     // during the handshake: from the peer, not yet given to mbedTLS
  Bytes input_;       // owns what is left of unread_ between calls
  BytesView unread_;  // what mbedTLS reads next
  Bytes output_;      // from mbedTLS, not yet sent
  async::Signal arrival_;
  std::optional<Error> lower_ended_;
  quota::Door* door_;
  std::optional<quota::Visitor> visitor_;  // until the handshake is done

  os::StreamObserver* observer_ = nullptr;
  std::optional<Error> broken_;    // to be told by on_closed
  std::size_t empty_bytes_ = 0;    // of records without data
  std::size_t replied_bytes_ = 0;  // by the library itself, after the handshake
  bool established_ = false;
  bool by_further_ = false;  // one of the context's further authorities vouches for the peer
  bool reading_ = true;
  bool ended_ = false;  // on_closed was called
  bool decrypt_posted_ = false;
  std::shared_ptr<Session*> self_;  // emptied by the destructor, for callbacks that come later
};

}  // namespace tripod::tls
