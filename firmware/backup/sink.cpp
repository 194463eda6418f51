#include "firmware/backup/sink.h"

namespace tripod::operations {

FileSink::~FileSink() {
  if (!file_) return;
  file_.reset();
  std::ignore = storage_.remove_file(temporary_);
}

Result<> FileSink::append(BytesView bytes) {
  // Many dirty pages would delay the syncs of etcd, and block this thread for minutes.
  constexpr std::size_t unsynced_bytes_max = 16 << 20;
  if (!file_) {
    std::ignore = storage_.remove_file(temporary_);  // an old file would keep its mode
    file_ = TRY(storage_.create_file(temporary_, 0600));
  }
  TRY(file_->append(bytes));
  unsynced_bytes_ += bytes.size();
  if (unsynced_bytes_ < unsynced_bytes_max) return {};
  unsynced_bytes_ = 0;
  return file_->sync();
}

Result<> FileSink::commit(const std::string& path) {
  CHECK(file_ != nullptr);
  TRY(file_->sync());
  TRY(storage_.rename_file(temporary_, path));
  file_.reset();
  return {};
}

}  // namespace tripod::operations
