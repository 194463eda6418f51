// The cipher in the ServerHello, for both kinds of CPU and many forms of a ClientHello.

#include <cstdlib>

#include "tests/unit/platform/tls/support.h"

namespace tripod::tls {
namespace {

using std::string_literals::operator""s;

constexpr std::size_t tls13_aes = 0x1301;
constexpr std::size_t tls13_chacha20 = 0x1303;
constexpr std::size_t tls13_ccm = 0x1304;
constexpr std::size_t tls12_aes = 0xc02b;
constexpr std::size_t tls12_chacha20 = 0xcca9;
constexpr std::size_t grease = 0x2a2a;  // RFC 8701
constexpr std::size_t tls12 = 0x0303;
constexpr std::size_t tls13 = 0x0304;

Bytes uint16s(std::initializer_list<std::size_t> values) {
  Bytes bytes;
  for (const std::size_t value : values)
    bytes += {static_cast<char>(value >> 8), static_cast<char>(value)};
  return bytes;
}

Bytes with_length(const Bytes& bytes) {
  return uint16s({bytes.size()}) + bytes;
}

/// RFC 8446, section 4.1.2. Like a browser's, it has GREASE and a post-quantum key share.
Bytes client_hello(std::size_t version, std::initializer_list<std::size_t> ciphers,
                   std::size_t padding_bytes = 0) {
  constexpr std::size_t mlkem = 0x11ec, x25519 = 29, p256 = 23, ecdsa_sha256 = 0x0403;
  const auto entry = [](std::size_t type, const Bytes& data) {
    return uint16s({type}) + with_length(data);
  };
  Bytes extensions = entry(grease, "");
  extensions += entry(10, with_length(uint16s({grease, mlkem, x25519, p256})));  // supported_groups
  extensions += entry(13, with_length(uint16s({ecdsa_sha256})));  // signature_algorithms
  extensions += entry(21, Bytes(padding_bytes, '\0'));
  extensions += entry(43, "\4" + uint16s({grease, version}));  // supported_versions
  const Bytes shares = entry(mlkem, Bytes(1216, 'k')) + entry(x25519, Bytes(32, 'k'));
  extensions += entry(51, with_length(shares));
  const Bytes random(32, 'r');
  return "\1\0"s + with_length(uint16s({tls12}) + random + '\0' + with_length(uint16s(ciphers)) +
                               "\1\0"s + with_length(extensions));
}

Bytes in_records(const Bytes& message, std::size_t record_bytes = 16'384) {
  Bytes records;
  // mbedTLS needs the message's header in one record.
  for (std::size_t at = 0, size = std::max<std::size_t>(record_bytes, 4); at < message.size();
       at += size, size = record_bytes)
    records += "\x16" + uint16s({tls12}) + with_length(message.substr(at, size));
  return records;
}

/// 0 if the answer is no ServerHello.
std::size_t cipher_of(const Bytes& answer) {
  if (!answer.starts_with('\x16')) return 0;
  const auto byte = [&](std::size_t at) -> std::size_t {
    return static_cast<unsigned char>(answer.at(at));
  };
  constexpr std::size_t session_id_at = 5 + 4 + 2 + 32;
  const std::size_t at = session_id_at + 1 + byte(session_id_at);
  return byte(at) << 8 | byte(at + 1);
}

/// Delivers its input in reads of a fixed size, then closes. Writes go to `output`.
class ScriptedStream final : public os::Stream {
 public:
  ScriptedStream(os::Clock& clock, Bytes input, std::size_t read_bytes, Bytes& output)
      : clock_(clock), input_(std::move(input)), read_bytes_(read_bytes), output_(output) {}

  void start(os::StreamObserver& observer) override {
    timer_ = clock_.call_at(clock_.now() + Milliseconds(1), [this, &observer] {
      if (input_.empty()) return observer.on_closed({ErrorCode::closed, "end of the script"});
      observer.on_data(BytesView(input_).substr(0, read_bytes_));
      input_.erase(0, read_bytes_);
      start(observer);
    });
  }
  void write(Bytes data) override { output_ += data; }
  std::size_t queued_bytes() const override { return 0; }
  void finish() override {}
  void set_reading(bool) override {}
  os::Address remote() const override { return {"127.0.0.1", 1}; }
  os::Address local() const override { return {"127.0.0.1", 2}; }

 private:
  os::Clock& clock_;
  Bytes input_;
  std::size_t read_bytes_;
  Bytes& output_;
  std::unique_ptr<os::Operation> timer_;
};

class CipherChoiceTest : public TlsTest {
 protected:
  CipherChoiceTest() { board_.has_aes = false; }

  static Task<void> until_closed(Task<StreamResult> handshake) {
    const StreamResult stream = co_await std::move(handshake);
    EXPECT_FALSE(stream);
  }

  Bytes answer_to(const Bytes& records, std::size_t read_bytes = 65'536) {
    Bytes answer;
    run(until_closed(
        accept(world_, server_,
               std::make_unique<ScriptedStream>(world_.clock, records, read_bytes, answer))));
    return answer;
  }

  Bytes hello_of_our_client() {
    Bytes hello;
    run(until_closed(connect(world_, open(Context::Side::client, options(false)),
                             std::make_unique<ScriptedStream>(world_.clock, "", 0, hello),
                             "127.0.0.1")));
    return hello;
  }

  std::shared_ptr<const Context> server_ = open(Context::Side::server, options(true));
};

TEST_F(CipherChoiceTest, two_boards_use_aes_only_if_both_have_the_instructions) {
  for (const bool client_has_aes : {true, false}) {
    board_.has_aes = client_has_aes;
    const Bytes hello = hello_of_our_client();
    for (const bool server_has_aes : {true, false}) {
      board_.has_aes = server_has_aes;
      EXPECT_EQ(cipher_of(answer_to(hello)),
                client_has_aes && server_has_aes ? tls13_aes : tls13_chacha20);
    }
  }
}

TEST_F(CipherChoiceTest, the_choice_does_not_depend_on_records_or_reads) {
  const std::pair<Bytes, std::size_t> rows[] = {
      {client_hello(tls13, {grease, tls13_aes, tls13_chacha20}), tls13_chacha20},
      {client_hello(tls13, {grease, tls12_chacha20, tls13_aes}), tls13_aes},
      {client_hello(tls12, {grease, tls12_aes, tls12_chacha20}), tls12_chacha20},
      {client_hello(tls12, {grease, tls13_chacha20, tls12_aes}), tls12_aes},
  };
  for (const auto& [hello, cipher] : rows) {
    for (const std::size_t record_bytes : {1U, 46U, 16'384U}) {
      const Bytes records = in_records(hello, record_bytes);
      for (const std::size_t read_bytes : {records.size() / 30, records.size() - 1, records.size()})
        EXPECT_EQ(cipher_of(answer_to(records, read_bytes)), cipher)
            << record_bytes << " " << read_bytes;
    }
  }
}

TEST_F(CipherChoiceTest, a_large_hello_is_answered) {
  const Bytes both = client_hello(tls13, {tls13_aes, tls13_chacha20}, 14'000);
  EXPECT_EQ(cipher_of(answer_to(in_records(both), 1400)), tls13_chacha20);
  const Bytes only_aes = client_hello(tls13, {tls13_aes}, 14'000);
  EXPECT_EQ(cipher_of(answer_to(in_records(only_aes), 1400)), tls13_aes);
  EXPECT_EQ(cipher_of(answer_to(in_records(only_aes, 1), 1400)), tls13_aes) << "too large to keep";
}

TEST_F(CipherChoiceTest, a_client_without_a_common_cipher_gets_one_alert) {
  for (const std::size_t version : {tls12, tls13}) {
    EXPECT_EQ(to_hex(answer_to(in_records(client_hello(version, {tls13_ccm})))), "15030300020228")
        << "a fatal handshake_failure";
  }
}

TEST(AesInstructions, do_not_count_if_nettle_is_told_not_to_use_them) {
  constexpr const char* variable = "NETTLE_FAT_OVERRIDE";
  if (std::getenv(variable) != nullptr) GTEST_SKIP() << variable << " is set";
  const bool cpu_has_them = linux_os::LinuxBoard().has_aes_instructions();
  for (const char* features : {"none", "", "aes,aesni", "pmull,pclmul"}) {
    setenv(variable, features, 1);
    EXPECT_FALSE(linux_os::LinuxBoard().has_aes_instructions()) << features;
  }
  setenv(variable, "aes,pmull,aesni,pclmul", 1);
  EXPECT_EQ(linux_os::LinuxBoard().has_aes_instructions(), cpu_has_them);
  unsetenv(variable);
}

}  // namespace
}  // namespace tripod::tls
