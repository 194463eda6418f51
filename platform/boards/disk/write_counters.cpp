#include "platform/boards/disk/write_counters.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <array>
#include <climits>
#include <cstdlib>
#include <format>

#include "platform/base/text.h"
#include "platform/boards/containers/groups.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {
namespace {

std::optional<std::uint64_t> counter_after(std::string_view text, std::string_view key) {
  const std::size_t at = text.find(key);
  if (at == std::string_view::npos) return std::nullopt;
  text.remove_prefix(at + key.size());
  return take_number<std::uint64_t>(text);
}

}  // namespace

std::optional<DiskCounter> read_disk_counter(const std::string& name) {
  // The seventh field counts sectors of 512 bytes, whatever the disk's own size of a sector.
  constexpr int written_field = 7;
  constexpr std::uint64_t unit_bytes = 512;
  const Bytes fields = read_text("/sys/block/" + name + "/stat", 512).value_or("");
  const Bytes device = read_text("/sys/block/" + name + "/dev", 32).value_or("");
  int position = 0;
  for (const std::string_view field : split(fields, ' ')) {
    const auto number = to_number<std::uint64_t>(field);
    if (!number) continue;
    if (++position == written_field)
      return DiskCounter{name, std::string(trim(device)), *number * unit_bytes};
  }
  return std::nullopt;
}

bool is_physical_disk(const std::string& name) {
  return ::access(("/sys/block/" + name + "/device").c_str(), F_OK) == 0;
}

std::string disk_of(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0) return {};
  std::string folder = std::format("/sys/dev/block/{}:{}", major(file.st_dev), minor(file.st_dev));
  for (auto lower = os::empty_on_error(names_in(folder + "/slaves")); !lower.empty();
       lower = os::empty_on_error(names_in(folder + "/slaves")))
    folder += "/slaves/" + lower.front();
  if (::access((folder + "/partition").c_str(), F_OK) == 0) folder += "/..";
  std::array<char, PATH_MAX> resolved{};
  if (::realpath(folder.c_str(), resolved.data()) == nullptr) return {};
  const std::string_view disk = resolved.data();
  return std::string(disk.substr(disk.rfind('/') + 1));
}

std::optional<std::uint64_t> process_written_bytes(int pid) {
  const Bytes text = read_text(std::format("/proc/{}/io", pid), 512).value_or("");
  const auto written = counter_after(text, "\nwrite_bytes: ");
  if (!written) return std::nullopt;
  return *written - std::min(*written, counter_after(text, "cancelled_write_bytes: ").value_or(0));
}

std::string io_group_folder(const std::string& group) {
  return (is_second_version() ? "/sys/fs/cgroup" : "/sys/fs/cgroup/blkio") + group;
}

std::map<std::string, std::uint64_t> group_written_bytes(const std::string& folder) {
  auto text = read_text(folder + "/io.stat");
  const std::string_view key = text ? " wbytes=" : " Write ";
  if (!text) text = read_text(folder + "/blkio.throttle.io_service_bytes_recursive");
  std::map<std::string, std::uint64_t> written;
  if (!text) return written;
  for (const std::string_view line : split(*text, '\n')) {
    if (const auto bytes = counter_after(line, key))
      written.emplace(line.substr(0, line.find(' ')), *bytes);
  }
  return written;
}

std::optional<FileSize> read_file_size(const std::string& path) {
  struct stat file{};
  if (::stat(path.c_str(), &file) != 0) return std::nullopt;
  return FileSize{file.st_ino, static_cast<std::uint64_t>(file.st_size)};
}

}  // namespace tripod::boards
