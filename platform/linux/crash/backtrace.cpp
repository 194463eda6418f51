#include "platform/linux/crash/backtrace.h"

#include <execinfo.h>
#include <link.h>
#include <sys/auxv.h>
#include <unistd.h>

#include <charconv>
#include <cstdint>
#include <cstring>
#include <span>
#include <string_view>
#include <tuple>

namespace tripod::linux_os {
namespace {

constexpr int frames_max = 40;
constexpr unsigned unwind_timeout_seconds = 5;

/// Allocates nothing: the heap may be what is broken.
class CrashLine {
 public:
  void append(std::string_view text) {
    size_ += text.copy(bytes_.data() + size_, bytes_.size() - size_);
  }
  void append(std::uintptr_t number, int base) {
    std::array<char, 24> digits{};
    append({digits.data(),
            std::to_chars(digits.data(), digits.data() + digits.size(), number, base).ptr});
  }
  void write() const { std::ignore = ::write(STDERR_FILENO, bytes_.data(), size_); }

 private:
  std::array<char, 1024> bytes_{};
  std::size_t size_ = 0;
};

std::span<const ElfW(Phdr)> program_headers() {
  return {reinterpret_cast<const ElfW(Phdr)*>(getauxval(AT_PHDR)), getauxval(AT_PHNUM)};
}

/// What the kernel has added to the addresses of the file.
std::uintptr_t load_bias() {
  for (const auto& header : program_headers()) {
    if (header.p_type == PT_PHDR) return getauxval(AT_PHDR) - header.p_vaddr;
  }
  return 0;
}

std::string_view build_id() {
  for (const auto& header : program_headers()) {
    if (header.p_type != PT_NOTE) continue;
    const auto aligned = [&](std::size_t bytes) {
      return (bytes + header.p_align - 1) & ~(header.p_align - 1);
    };
    const char* notes = reinterpret_cast<const char*>(load_bias() + header.p_vaddr);
    ElfW(Nhdr) note{};
    for (std::size_t at = 0; at + sizeof note <= header.p_memsz;) {
      std::memcpy(&note, notes + at, sizeof note);
      at = aligned(at + sizeof note + note.n_namesz);
      if (note.n_type == NT_GNU_BUILD_ID) return {notes + at, note.n_descsz};
      at = aligned(at + note.n_descsz);
    }
  }
  return {};
}

void log_backtrace(int number) {
  alarm(unwind_timeout_seconds);  // ends the process if the unwinder waits for a lock
  CrashLine line;
  line.append("backtrace: signal ");
  line.append(static_cast<std::uintptr_t>(number), 10);
  line.append(" build-id ");
  for (const char byte : build_id()) {
    line.append(static_cast<unsigned char>(byte) / 16U, 16);
    line.append(static_cast<unsigned char>(byte) % 16U, 16);
  }
  line.append(" frames");
  std::array<void*, frames_max> frames{};
  const auto count = static_cast<std::size_t>(backtrace(frames.data(), frames_max));
  // Frames 0 and 1 are this handler and the return from it, 2 is the fault. The others are return
  // addresses, which may lie just after the function that made the call.
  for (std::size_t i = 2; i < count; ++i) {
    line.append(" 0x");
    line.append(reinterpret_cast<std::uintptr_t>(frames[i]) - load_bias() - (i > 2 ? 1 : 0), 16);
  }
  line.append("\n");
  line.write();
  std::ignore = raise(number);
}

}  // namespace

void log_backtrace_on_crash() {
  if (__has_feature(address_sanitizer)) return;
  if (__has_feature(thread_sanitizer)) return;
  struct sigaction action{};
  action.sa_handler = log_backtrace;
  action.sa_flags = static_cast<int>(SA_ONSTACK | SA_RESETHAND);
  for (const int number : fatal_signals) sigaction(number, &action, nullptr);
}

}  // namespace tripod::linux_os
