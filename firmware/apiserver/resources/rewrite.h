#pragma once
// After the keys of encryption at rest have changed: writes anew whatever lies in etcd otherwise
// than it would be written now. Objects do not change, but for their resourceVersion.

#include "firmware/apiserver/resources/call.h"

namespace tripod::apiserver {

struct Rewritten {
  std::size_t objects = 0;
  std::size_t decrypted = 0;  // those of them that are now stored without encryption
  bool complete = false;      // else there was no time for the rest: go on with another call
};

Task<kube::Outcome<Rewritten>> rewrite_stale(const Backend* backend);

}  // namespace tripod::apiserver
