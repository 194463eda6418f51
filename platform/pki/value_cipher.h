#pragma once
// AES (FIPS 197) over single values: GCM (NIST SP 800-38D), which notices every change, and CBC
// (SP 800-38A) with PKCS #7 padding, which does not. What is sealed begins with its own random
// nonce. Keys have 16, 24 or 32 bytes. A kilobyte takes microseconds, also without AES instructions
// less than a tenth of a millisecond.

#include "platform/base/bytes.h"
#include "platform/base/result.h"
#include "platform/os/clock.h"

namespace tripod::pki {

bool is_aes_key(BytesView key);

/// Nonce of 12 bytes, encrypted text, tag of 16. `context` has to be the same when it is opened: it
/// ties the value to its place.
Bytes seal_gcm(BytesView key, BytesView text, BytesView context, os::Entropy& entropy);
/// The same with the caller's nonce, which must never repeat under one key.
Bytes seal_gcm_with_nonce(BytesView key, BytesView text, BytesView context, BytesView nonce);
/// Fails with `corrupt` for what this key did not seal, or not in this context.
Result<Bytes> open_gcm(BytesView key, BytesView sealed, BytesView context);

/// Nonce of 16 bytes, encrypted and padded text.
Bytes seal_cbc(BytesView key, BytesView text, os::Entropy& entropy);
/// Fails with `corrupt` where the padding tells that this is no such text.
Result<Bytes> open_cbc(BytesView key, BytesView sealed);

}  // namespace tripod::pki
