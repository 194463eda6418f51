#pragma once
// A file of any size, encrypted with a passphrase: the STREAM construction (Hoang, Reyhanitabar,
// Rogaway and Vizár, 2015) over AES-256-GCM, with the chunk size and nonces of age.
//
//   file   = header chunk+
//   header = "tripod-encrypted-1\n" salt(16)      the associated data of each chunk
//   chunk  = ciphertext(65536) tag(16)            the last one may be shorter
//   nonce  = index(11, big-endian) is_last(1)     not stored
//
// The key comes from PBKDF2-HMAC-SHA-256 with 600,000 iterations, which takes seconds on a small
// board. The random salt gives each file a key of its own.

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::pki {

bool is_encrypted_file(BytesView beginning);

class FileEncryptor {
 public:
  FileEncryptor(std::string_view passphrase, os::Entropy& entropy);

  /// Returns the next bytes of the file; up to a chunk is held back until `last`.
  Bytes add(BytesView plain, bool last);

 private:
  Bytes header_;
  Bytes key_;  // empty after the last chunk
  Bytes pending_;
  std::uint64_t index_ = 0;
};

class FileDecryptor {
 public:
  explicit FileDecryptor(std::string passphrase) : passphrase_(std::move(passphrase)) {}

  /// Takes the file in pieces that are cut anywhere, and returns authenticated bytes only. Fails
  /// with `denied` in the first chunk, where a wrong passphrase looks like damage; else `corrupt`.
  Result<Bytes> add(BytesView piece, bool last);

 private:
  std::string passphrase_;
  Bytes header_;
  Bytes key_;
  Bytes pending_;
  std::uint64_t index_ = 0;
};

}  // namespace tripod::pki
