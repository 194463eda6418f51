#pragma once
// The routes about encryption at rest. Loop thread only.
//
//   POST /encryption/v1/rewrite     -> {objects, decrypted, complete, encryptsSecrets} (rewrite.h)
//   GET  /encryption/v1/unreadable  -> {objects, first}: how many encrypted values this server has
//                                      no key for, and the etcd key of one. It reads Secrets and
//                                      the kinds that are encrypted now; with `?all=true` all kinds

#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

/// It is answered also while the server refuses all other requests for lack of a key.
inline constexpr std::string_view unreadable_objects_path = "/encryption/v1/unreadable";

bool is_encryption_request(const RequestInfo& info);
Task<kube::Outcome<Reply>> answer_encryption(const Backend* backend, const RequestInfo* info);

}  // namespace tripod::apiserver
