#include "platform/linux/crash/backtrace.h"

#include <execinfo.h>
#include <link.h>
#include <sys/auxv.h>
#include <sys/syscall.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <string_view>
#include <tuple>

namespace tripod::linux_os {
namespace {

constexpr std::size_t frames_max = 40;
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

/// The address of the fault, and then the return addresses.
struct CallStack {
  std::array<std::uintptr_t, frames_max> frames{};
  std::size_t count = 0;
  std::optional<std::uintptr_t> possible_caller;

  bool is_full() const { return count == frames.size(); }
  void add(std::uintptr_t address) {
    if (!is_full()) frames[count++] = address;
  }
};

#if defined(__x86_64__) || defined(__aarch64__)

bool is_code(std::uintptr_t address) {
  return std::ranges::any_of(program_headers(), [&](const auto& header) {
    return header.p_type == PT_LOAD && (header.p_flags & PF_X) != 0 &&
           address - load_bias() - header.p_vaddr < header.p_memsz;
  });
}

/// What a function's frame pointer points to.
struct FrameRecord {
  std::uintptr_t next;
  std::uintptr_t return_address;
};

/// The stack may be damaged or have overflowed, so the kernel is asked first. It reads the new mask
/// of signals before it refuses the invalid operation.
std::optional<std::uintptr_t> read_word(std::uintptr_t address) {
  if (address == 0 || address % sizeof address != 0) return std::nullopt;
  syscall(SYS_rt_sigprocmask, -1, address, nullptr, sizeof address);
  if (errno == EFAULT) return std::nullopt;
  return *reinterpret_cast<const std::uintptr_t*>(address);
}

std::optional<FrameRecord> read_record(std::uintptr_t address, std::uintptr_t lowest) {
  const auto next = read_word(address);
  const auto return_address = read_word(address + sizeof address);
  if (address < lowest || !next || !return_address) return std::nullopt;
  return FrameRecord{.next = *next, .return_address = *return_address};
}

#endif
#if defined(__x86_64__)

/// Debian's libraries have unwind tables and no frame pointers, and our code has the opposite.
struct TableWalk {
  CallStack* stack;
  bool is_past_handler = false;
  bool has_ended = false;
  std::uintptr_t stack_pointer = 0;  // of the last frame, which has no table
  std::uintptr_t frame_pointer = 0;
};

_Unwind_Reason_Code on_frame(_Unwind_Context* frame, void* argument) {
  constexpr int rbp = 6;  // its number in DWARF
  auto& walk = *static_cast<TableWalk*>(argument);
  int is_interrupted = 0;
  const std::uintptr_t address = _Unwind_GetIPInfo(frame, &is_interrupted);
  if (!walk.is_past_handler && is_interrupted == 0) return _URC_NO_REASON;
  walk.has_ended = address == 0 || walk.stack->is_full();
  if (walk.has_ended) return _URC_END_OF_STACK;
  if (walk.is_past_handler) walk.stack->add(address);
  walk.is_past_handler = true;
  walk.stack_pointer = _Unwind_GetCFA(frame);
  walk.frame_pointer = _Unwind_GetGR(frame, rbp);
  return _URC_NO_REASON;
}

/// The unwinder passes the frames of libraries, and stops at one of ours. It starts from the
/// signal's context, so that context is moved to the caller of this frame for the next round.
void walk_stack(mcontext_t& context, CallStack& stack) {
  const mcontext_t fault = context;
  const auto start_at = [&](std::uintptr_t return_address, std::uintptr_t stack_pointer) {
    stack.add(return_address);
    context.gregs[REG_RIP] = static_cast<greg_t>(return_address - 1);
    context.gregs[REG_RSP] = static_cast<greg_t>(stack_pointer);
  };
  const auto top = static_cast<std::uintptr_t>(fault.gregs[REG_RSP]);
  const auto on_top = read_word(top);
  stack.add(static_cast<std::uintptr_t>(fault.gregs[REG_RIP]));
  if (!is_code(stack.frames[0]) && on_top) start_at(*on_top, top + sizeof top);
  while (is_code(static_cast<std::uintptr_t>(context.gregs[REG_RIP]))) {
    TableWalk walk{.stack = &stack};
    _Unwind_Backtrace(on_frame, &walk);
    if (stack.count == 1 && on_top && is_code(*on_top)) stack.possible_caller = *on_top;
    const auto record = read_record(walk.frame_pointer, walk.stack_pointer);
    if (walk.has_ended || !record) break;
    context.gregs[REG_RBP] = static_cast<greg_t>(record->next);
    start_at(record->return_address, walk.frame_pointer + sizeof(FrameRecord));
  }
  context = fault;
}

#elif defined(__aarch64__)

std::uintptr_t without_authentication_code(std::uintptr_t address) {
  asm("mov x30, %0; xpaclri; mov %0, x30" : "+r"(address) : : "x30");  // older cores skip xpaclri
  return address;
}

/// All code has frame records, also that of the libraries.
void walk_stack(const mcontext_t& context, CallStack& stack) {
  stack.add(context.pc);
  std::uintptr_t address = context.regs[29];
  auto record = read_record(address, context.sp);
  // Until a function has written its record, only the link register names its caller.
  const std::uintptr_t link = without_authentication_code(context.regs[30]);
  const bool is_recorded = record && link == without_authentication_code(record->return_address);
  if (is_code(link) && !is_recorded) stack.possible_caller = link;
  while (record && !stack.is_full()) {
    const std::uintptr_t caller = without_authentication_code(record->return_address);
    if (!is_code(caller)) break;
    stack.add(caller);
    const std::uintptr_t lowest = address + sizeof(FrameRecord);
    address = record->next;
    record = read_record(address, lowest);
  }
}

#else

/// The unwinder stops before a function that has no table, even if that is the one that crashed.
[[gnu::noinline]] void walk_stack(const mcontext_t& context, CallStack& stack) {
  constexpr int own_frames = 4;  // this function, the handler, its return, and the fault
  stack.add(context.arm_pc);
  std::array<void*, frames_max + own_frames> frames{};
  const int count = backtrace(frames.data(), static_cast<int>(frames.size()));
  for (int i = own_frames; i < count; ++i)
    stack.add(reinterpret_cast<std::uintptr_t>(frames[static_cast<std::size_t>(i)]));
  if (stack.count == 1) stack.possible_caller = context.arm_lr;
}

#endif

void log_backtrace(int number, siginfo_t* /*info*/, void* context) {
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
  CallStack stack;
  walk_stack(static_cast<ucontext_t*>(context)->uc_mcontext, stack);
  // A return address may lie just after the function that made the call.
  for (std::size_t i = 0; i < stack.count; ++i) {
    line.append(" 0x");
    line.append(stack.frames[i] - load_bias() - (i > 0 ? 1 : 0), 16);
  }
  if (stack.possible_caller) {
    line.append(" possible-caller 0x");
    line.append(*stack.possible_caller - load_bias() - 1, 16);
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
  action.sa_sigaction = log_backtrace;
  action.sa_flags = static_cast<int>(SA_SIGINFO | SA_ONSTACK | SA_RESETHAND);
  for (const int number : fatal_signals) sigaction(number, &action, nullptr);
}

}  // namespace tripod::linux_os
