#include "platform/linux/files/file_storage.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <cstdlib>
#include <format>

#include "platform/linux/descriptor.h"
#include "platform/linux/files/file_reader.h"
#include "platform/linux/files/folder_reader.h"
#include "platform/linux/files/resume_file.h"
#include "platform/linux/files/tree_folder.h"
#include "platform/linux/uv_handle.h"

namespace tripod::linux_os {
namespace {

/// errno as an Error. Call it before anything else may change errno.
std::unexpected<Error> failed(std::string_view doing, const std::string& path) {
  return std::unexpected(file_error(errno, doing, path));
}

std::string parent_of(const std::string& path) {
  std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}

Result<> write_all(int descriptor, BytesView content, const std::string& path) {
  while (!content.empty()) {
    ssize_t written = ::write(descriptor, content.data(), content.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return failed("writing", path);
    content.remove_prefix(static_cast<std::size_t>(written));
  }
  return {};
}

Result<> sync_folder_of(const std::string& path) {
  Descriptor folder(::open(parent_of(path).c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!folder || ::fsync(folder.get()) != 0) return failed("syncing the folder of", path);
  return {};
}

class Writer final : public os::FileWriter {
 public:
  Writer(int descriptor, std::string path) : file_(descriptor), path_(std::move(path)) {}
  bool open() const { return static_cast<bool>(file_); }
  Result<> append(BytesView content) override {
    TRY(write_all(file_.get(), content, path_));
    // The disk works while more arrives, and sync() has little left. That one reports any error.
    constexpr std::size_t writeback_bytes = 4 * 1024 * 1024;
    dirty_bytes_ += content.size();
    if (dirty_bytes_ < writeback_bytes) return {};
    dirty_bytes_ = 0;
    std::ignore = ::sync_file_range(file_.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
    return {};
  }
  Result<> sync() override {
    if (::fsync(file_.get()) != 0) return failed("syncing", path_);
    return {};
  }

 private:
  Descriptor file_;
  std::string path_;
  std::size_t dirty_bytes_ = 0;
};

}  // namespace

Result<Bytes> FileStorage::read_file(const std::string& path, std::size_t bytes_max) {
  Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) return failed("reading", path);
  Bytes content;
  std::array<char, 16 * 1024> piece;
  while (true) {
    ssize_t size = ::read(file.get(), piece.data(), piece.size());
    if (size < 0 && errno == EINTR) continue;
    if (size < 0) return failed("reading", path);
    if (size == 0) return content;
    content.append(piece.data(), static_cast<std::size_t>(size));
    if (content.size() > bytes_max) {
      return fail(ErrorCode::too_large,
                  std::format("reading {}: more than {} bytes", path, bytes_max));
    }
  }
}

Result<> FileStorage::replace_file(const std::string& path, BytesView content, unsigned mode) {
  std::string beside = path + ".new";
  {
    Descriptor file(::open(beside.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode));
    if (!file) return failed("writing", beside);
    TRY(write_all(file.get(), content, beside));
    if (::fsync(file.get()) != 0) return failed("syncing", beside);
  }
  if (::rename(beside.c_str(), path.c_str()) != 0) return failed("replacing", path);
  return sync_folder_of(path);
}

Result<std::unique_ptr<os::FileWriter>> FileStorage::create_file(const std::string& path,
                                                                 unsigned mode) {
  auto writer = std::make_unique<Writer>(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode), path);
  if (!writer->open()) return failed("writing", path);
  return writer;
}

Result<std::unique_ptr<os::FileWriter>> resume_file(const std::string& path,
                                                    std::uint64_t kept_bytes, unsigned mode) {
  Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, mode));
  if (!file || ::ftruncate(file.get(), static_cast<off_t>(kept_bytes)) != 0)
    return failed("writing", path);
  return std::make_unique<Writer>(file.release(), path);
}

Result<> FileStorage::rename_file(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return failed("renaming", from);
  return sync_folder_of(to);
}

void FileStorage::preallocate(const std::string& path, std::uint64_t bytes) {
  if (free_bytes(path).value_or(0) < 4 * bytes) return;
  const Descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  if (file)
    std::ignore = ::fallocate(file.get(), FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(bytes));
}

Result<> FileStorage::make_directories(const std::string& path, unsigned mode) {
  for (std::size_t at = 1; at <= path.size(); ++at) {
    if (at < path.size() && path[at] != '/') continue;
    std::string prefix = path.substr(0, at);
    if (::mkdir(prefix.c_str(), mode) != 0 && errno != EEXIST)
      return failed("making folder", prefix);
  }
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return failed("making folder", path);
  if (!S_ISDIR(status.st_mode)) {
    return fail(ErrorCode::exists, std::format("making folder {}: a file is there", path));
  }
  return {};
}

Result<> FileStorage::remove_file(const std::string& path) {
  if (::unlink(path.c_str()) != 0) return failed("removing", path);
  return {};
}

bool FileStorage::exists(const std::string& path) {
  return ::access(path.c_str(), F_OK) == 0;
}

Result<std::vector<std::string>> FileStorage::list(const std::string& path) {
  return names_in(path);
}

Result<std::uint64_t> FileStorage::free_bytes(const std::string& path) {
  struct statvfs status{};
  if (::statvfs(path.c_str(), &status) != 0) return failed("asking for the free space of", path);
  if ((status.f_flag & ST_RDONLY) != 0) {
    return std::unexpected(file_error(EROFS, "writing", path));
  }
  return std::uint64_t{status.f_bavail} * status.f_frsize;
}

Result<std::unique_ptr<os::FileReader>> FileStorage::open_file(const std::string& path) {
  return linux_os::open_file(path);
}

Result<std::uint64_t> FileStorage::append_file(const std::string& path, BytesView content) {
  const Descriptor file(::open(
      path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600));
  if (!file) return failed("writing", path);
  TRY(write_all(file.get(), content, path));
  struct stat status{};
  if (::fdatasync(file.get()) != 0 || ::fstat(file.get(), &status) != 0)
    return failed("syncing", path);
  return static_cast<std::uint64_t>(status.st_size);
}

Result<> FileStorage::remove_tree(const std::string& path) {
  return linux_os::remove_tree(AT_FDCWD, path);
}

Result<std::string> FileStorage::real_path(const std::string& path) {
  std::array<char, PATH_MAX> resolved{};
  if (::realpath(path.c_str(), resolved.data()) == nullptr) return failed("resolving", path);
  return std::string(resolved.data());
}

void FileStorage::sync_file_system(const std::string& path) {
  const Descriptor folder(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (folder) std::ignore = ::syncfs(folder.get());
}

}  // namespace tripod::linux_os
