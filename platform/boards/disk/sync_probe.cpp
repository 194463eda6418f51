#include "platform/boards/disk/sync_probe.h"

#include <fcntl.h>
#include <unistd.h>

#include "platform/boards/system/files.h"

namespace tripod::boards {

Result<std::vector<Duration>> probe_syncs(const std::string& folder, std::size_t count,
                                          Duration time_max) {
  using Clock = std::chrono::steady_clock;
  constexpr std::size_t block_bytes = 4096;
  const auto block_of = [](std::size_t number) {
    return Bytes(block_bytes, static_cast<char>(1 + number % 255));
  };
  const Descriptor file = TRY(open_file(folder, O_RDWR | O_TMPFILE));
  // As in a log that is reused, the writes change no metadata.
  TRY(write_at(file.get(), 0, Bytes(count * block_bytes, '\0')));
  if (::fsync(file.get()) != 0) return os_failure("syncing in " + folder);
  std::vector<Duration> times;
  for (const auto end = Clock::now() + time_max; times.size() < count && Clock::now() < end;) {
    const auto began = Clock::now();
    TRY(write_at(file.get(), times.size() * block_bytes, block_of(times.size())));
    if (::fdatasync(file.get()) != 0) return os_failure("syncing in " + folder);
    times.push_back(Clock::now() - began);
  }
  ::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
  for (std::size_t number = 0; number < times.size(); ++number) {
    if (TRY(read_at(file.get(), number * block_bytes, block_bytes)) != block_of(number))
      return fail(ErrorCode::corrupt, "the disk returns other data than were written");
  }
  return times;
}

}  // namespace tripod::boards
