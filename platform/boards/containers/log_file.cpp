#include "platform/boards/containers/log_file.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <format>

namespace tripod::boards {
namespace {

constexpr int flags = O_WRONLY | O_CREAT | O_APPEND;
constexpr unsigned mode = 0640;

/// "0.log.20261223-051041"
std::string suffix_of(WallTime now) {
  std::string digits = to_rfc3339(now);
  std::erase_if(digits, [](char c) { return c < '0' || c > '9'; });
  return std::format(".{}-{}", digits.substr(0, 8), digits.substr(8));
}

}  // namespace

Result<LogFile> LogFile::open(std::string path) {
  TRY(make_folders(path.substr(0, path.rfind('/')), 0755));
  Descriptor file = TRY(open_file(path, flags, mode));
  struct stat facts{};
  if (::fstat(file.get(), &facts) != 0) return os_failure("looking at " + path);
  return LogFile(std::move(path), std::move(file), static_cast<std::uint64_t>(facts.st_size));
}

void LogFile::append(BytesView lines, WallTime now) {
  if (size_ > 0 && size_ + lines.size() > bytes_max) begin_next(now);
  while (!lines.empty()) {
    const ssize_t size = ::write(file_.get(), lines.data(), lines.size());
    if (size <= 0) return;
    lines.remove_prefix(static_cast<std::size_t>(size));
    size_ += static_cast<std::uint64_t>(size);
  }
}

void LogFile::begin_next(WallTime now) {
  const std::size_t slash = path_.rfind('/');
  const std::string folder = path_.substr(0, slash);
  const std::string name = path_.substr(slash + 1) + '.';
  // Names have whole seconds, and each must be new.
  rotated_at_ = std::max<WallTime>(now, rotated_at_ + std::chrono::seconds(1));
  ::rename(path_.c_str(), (path_ + suffix_of(rotated_at_)).c_str());
  std::vector<std::string> full;
  for (std::string& other : os::empty_on_error(names_in(folder))) {
    if (other.starts_with(name)) full.push_back(std::move(other));
  }
  for (std::size_t i = 0; i + files_max <= full.size(); ++i)
    ::unlink(std::format("{}/{}", folder, full[i]).c_str());
  if (auto file = open_file(path_, flags, mode)) file_ = std::move(*file);
  size_ = 0;
}

}  // namespace tripod::boards
