#include "platform/boards/disk/formatting.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <format>

#include "platform/boards/system/command.h"
#include "platform/boards/system/files.h"

namespace tripod::boards {

Result<bool> is_blank(const std::string& node) {
  const auto device = TRY(open_file(node, O_RDONLY));
  const off_t end = ::lseek(device.get(), 0, SEEK_END);
  if (end < 0) return os_failure("asking for the size of " + node);
  const auto size = static_cast<std::uint64_t>(end);
  const auto margin = static_cast<std::size_t>(std::min<std::uint64_t>(size, 8 << 20));
  for (const std::uint64_t offset : {std::uint64_t{0}, size - margin}) {
    const Bytes bytes = TRY(read_at(device.get(), offset, margin));
    if (bytes.find_first_not_of('\0') != Bytes::npos) return false;
  }
  return true;
}

Result<> make_blank(const std::string& node) {
  const auto device = TRY(open_file(node, O_WRONLY | O_EXCL | O_SYNC));
  const off_t end = ::lseek(device.get(), 0, SEEK_END);
  if (end < 0) return os_failure("asking for the size of " + node);
  const Bytes zeros(static_cast<std::size_t>(std::min<off_t>(end, 8 << 20)), '\0');
  TRY(write_at(device.get(), static_cast<std::uint64_t>(end) - zeros.size(), zeros));
  return write_at(device.get(), 0, zeros);
}

Result<> make_ext4(const std::string& node, std::string_view label, const std::string& source) {
  std::vector<std::string> command{"/sbin/mke2fs", "-qF", "-text4", "-b4096", "-m0"};
  if (!source.empty()) command.insert(command.end(), {"-d", source});
  command.insert(command.end(), {"-L", std::string(label), node});
  const CommandOutcome outcome = run_to_completion(std::move(command), std::chrono::hours(24));
  if (outcome.succeeded) return {};
  return fail(ErrorCode::io, std::format("formatting {}: {}", node, outcome.output));
}

Result<> repair_ext4(const std::string& node, RepairDepth depth) {
  constexpr int exit_corrected_max = 3;  // e2fsck(8): 1 is "errors corrected", 2 asks for a reboot
  constexpr std::size_t report_bytes_max = 500;
  const CommandOutcome outcome = run_to_completion(
      {"/sbin/e2fsck", depth == RepairDepth::safe ? "-fp" : "-fy", node}, std::chrono::hours(24));
  if (outcome.exit_code >= 0 && outcome.exit_code <= exit_corrected_max) return {};
  return fail(outcome.exit_code < 0 ? ErrorCode::io : ErrorCode::corrupt,
              std::format("e2fsck {}: {}", node, outcome.output.substr(0, report_bytes_max)));
}

}  // namespace tripod::boards
