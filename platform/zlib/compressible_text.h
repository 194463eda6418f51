#pragma once
// A text that its owner may keep compressed, because it is large and seldom read. Reading changes
// nothing, so several threads may read at once.

#include <memory>
#include <utility>

#include "platform/base/bytes.h"

namespace tripod {

class CompressibleText {
 public:
  /// Borrows a plain text, and owns one that had to be decompressed.
  class Contents {
   public:
    BytesView operator*() const [[clang::lifetimebound]] { return borrowed_ ? *borrowed_ : owned_; }

   private:
    friend CompressibleText;
    explicit Contents(const Bytes* borrowed) : borrowed_(borrowed) {}
    explicit Contents(Bytes owned) : owned_(std::move(owned)) {}

    const Bytes* borrowed_ = nullptr;
    Bytes owned_;
  };

  CompressibleText() = default;
  explicit CompressibleText(Bytes plain) : bytes_(std::move(plain)) {}

  /// The text stays plain if it is short, or would hardly shrink.
  void compress();

  Contents read() const [[clang::lifetimebound]] {
    return is_compressed() ? Contents(decompressed()) : Contents(&bytes_);
  }
  /// Null if it is compressed.
  const Bytes* if_plain() const { return is_compressed() ? nullptr : &bytes_; }
  /// The length of what read() gives.
  std::size_t size() const { return is_compressed() ? plain_size_ : bytes_.size(); }

 private:
  bool is_compressed() const { return plain_size_ != 0; }
  Bytes decompressed() const;

  Bytes bytes_;
  std::size_t plain_size_ = 0;  // 0: `bytes_` is the plain text
};

using SharedText = std::shared_ptr<const CompressibleText>;

}  // namespace tripod
