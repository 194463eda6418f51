#pragma once
// A file encrypted with a passphrase: AES-256-GCM under a key from PBKDF2-HMAC-SHA-256 with 600,000
// iterations. Takes seconds on a small board.
//
//   "tripod-encrypted-1\n"  salt (16 bytes)  nonce (12)  ciphertext  tag (16)
//
// The first two fields are the associated data.

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::pki {

bool is_encrypted_file(BytesView file);
Bytes encrypt_file(BytesView plain, std::string_view passphrase, os::Entropy& entropy);
/// Fails with `denied`: a wrong passphrase and a damaged file cannot be told apart.
Result<Bytes> decrypt_file(BytesView file, std::string_view passphrase);

}  // namespace tripod::pki
