#pragma once
// Reads a text file that a person may have saved: PEM, CSV, JSON.

#include <string>

#include "platform/base/encoding/byte_order_mark.h"
#include "platform/os/storage.h"

namespace tripod::os {

/// The file in UTF-8, without a byte order mark. `bytes_max` limits the file as it is stored.
inline Result<std::string> read_text_file(Storage& storage, const std::string& path,
                                          std::size_t bytes_max) {
  const Bytes bytes = TRY(storage.read_file(path, bytes_max));
  auto text = decode_by_byte_order_mark(bytes);
  if (!text) return wrap(path, text.error());
  return text;
}

}  // namespace tripod::os
