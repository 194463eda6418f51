#pragma once
// The objects that were read last, as documents: every new pod asks for the same namespace, service
// account and priority classes. Few and small ones only. Loop thread only.

#include <vector>

#include "firmware/apiserver/watch_cache/object.h"

namespace tripod::apiserver {

using DocumentRef = std::shared_ptr<const json::Value>;

class Documents {
 public:
  static constexpr std::size_t count_max = 16;
  static constexpr std::size_t text_bytes_max = 4096;

  DocumentRef open(const ObjectRef& object);

 private:
  struct Kept {
    ObjectRef object;
    DocumentRef document;
  };
  std::vector<Kept> kept_;  // the one asked for last comes first
};

}  // namespace tripod::apiserver
