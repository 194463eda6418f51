#include "platform/os/storage.h"

#include <limits>

namespace tripod::os {
namespace {

constexpr std::size_t any_size = std::numeric_limits<std::size_t>::max();

class MemoryReader final : public FileReader {
 public:
  explicit MemoryReader(Bytes content) : content_(std::move(content)) {}
  std::uint64_t size_bytes() const override { return content_.size(); }
  Result<Bytes> read(std::size_t bytes_max) override {
    Bytes piece = content_.substr(offset_, bytes_max);
    offset_ += piece.size();
    return piece;
  }

 private:
  Bytes content_;
  std::size_t offset_ = 0;
};

}  // namespace

Result<std::unique_ptr<FileReader>> Storage::open_file(const std::string& path) {
  return std::make_unique<MemoryReader>(TRY(read_file(path, any_size)));
}

Result<std::uint64_t> Storage::append_file(const std::string& path, BytesView content) {
  Bytes whole = exists(path) ? TRY(read_file(path, any_size)) : Bytes();
  whole += content;
  TRY(replace_file(path, whole, 0600));
  return whole.size();
}

Result<> Storage::remove_tree(const std::string& path) {
  if (remove_file(path)) return {};
  const auto names = list(path);
  if (!names && names.error() == ErrorCode::not_found) return {};
  for (const std::string& name : TRY(names)) TRY(remove_tree(path + "/" + name));
  return {};
}

Result<std::string> Storage::real_path(const std::string& path) {
  if (exists(path) || !TRY(list(path)).empty()) return path;
  return fail(ErrorCode::not_found, path + ": no such file or folder");
}

}  // namespace tripod::os
