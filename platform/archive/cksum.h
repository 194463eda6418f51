#pragma once
// The CRC of the POSIX utility cksum, for comparing bytes with those that a shell has seen.

#include <cstdint>

#include "platform/base/bytes.h"

namespace tripod::archive {

class Cksum {
 public:
  void add(BytesView bytes);
  std::uint32_t value() const;
  std::uint64_t size_bytes() const { return size_bytes_; }

 private:
  std::uint32_t state_ = 0;
  std::uint64_t size_bytes_ = 0;
};

}  // namespace tripod::archive
