#include "platform/pki/passphrase.h"

#include "platform/base/check.h"
#include "platform/base/hash/pbkdf2.h"
#include "platform/pki/value_cipher.h"

namespace tripod::pki {
namespace {

constexpr std::string_view file_magic = "tripod-encrypted-1\n";
constexpr std::size_t file_salt_bytes = 16;
constexpr std::size_t file_header_bytes = file_magic.size() + file_salt_bytes;
constexpr std::size_t chunk_bytes = 64 * 1024;
constexpr std::size_t sealed_chunk_bytes = chunk_bytes + 16;

Bytes file_key(std::string_view passphrase, BytesView salt) {
  constexpr unsigned iterations = 600'000;
  constexpr std::size_t key_bytes = 32;
  Bytes key(key_bytes, '\0');
  pbkdf2_sha256(passphrase, salt, iterations, std::as_writable_bytes(std::span(key)));
  return key;
}

Bytes chunk_nonce(std::uint64_t index, bool last) {
  Bytes nonce(3, '\0');
  for (int shift = 56; shift >= 0; shift -= 8) nonce += static_cast<char>(index >> shift & 0xff);
  return nonce + (last ? '\1' : '\0');
}

}  // namespace

bool is_encrypted_file(BytesView beginning) {
  return beginning.starts_with(file_magic);
}

FileEncryptor::FileEncryptor(std::string_view passphrase, os::Entropy& entropy) {
  Bytes salt(file_salt_bytes, '\0');
  entropy.fill(std::as_writable_bytes(std::span(salt)));
  header_ = Bytes(file_magic) + salt;
  key_ = file_key(passphrase, salt);
}

Bytes FileEncryptor::add(BytesView plain, bool last) {
  CHECK(!key_.empty());
  pending_ += plain;
  BytesView rest = pending_;
  Bytes sealed;
  for (bool ended = false; !ended && (last || rest.size() > chunk_bytes); ++index_) {
    const BytesView chunk = rest.substr(0, chunk_bytes);
    rest.remove_prefix(chunk.size());
    ended = rest.empty();
    if (index_ == 0) sealed = header_;
    const Bytes nonce = chunk_nonce(index_, ended);
    sealed.append(seal_gcm_with_nonce(key_, chunk, header_, nonce), nonce.size());
  }
  pending_ = Bytes(rest);
  if (last) key_.clear();
  return sealed;
}

Result<Bytes> FileDecryptor::add(BytesView piece, bool last) {
  pending_ += piece;
  BytesView rest = pending_;
  if (key_.empty()) {
    if (rest.size() < file_header_bytes && !last) return Bytes();
    if (rest.size() < file_header_bytes) return fail(ErrorCode::corrupt, "the file is truncated");
    header_ = rest.substr(0, file_header_bytes);
    key_ = file_key(passphrase_, BytesView(header_).substr(file_magic.size()));
    rest.remove_prefix(file_header_bytes);
  }
  Bytes plain;
  for (bool ended = false; !ended && (last || rest.size() > sealed_chunk_bytes); ++index_) {
    const BytesView chunk = rest.substr(0, sealed_chunk_bytes);
    rest.remove_prefix(chunk.size());
    ended = rest.empty();
    const auto opened = open_gcm(key_, chunk_nonce(index_, ended).append(chunk), header_);
    if (!opened && index_ == 0)
      return fail(ErrorCode::denied, "wrong passphrase, or the file is damaged");
    if (!opened) return fail(ErrorCode::corrupt, "the file is damaged or truncated");
    plain += *opened;
  }
  pending_ = Bytes(rest);
  return plain;
}

}  // namespace tripod::pki
