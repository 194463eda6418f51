#pragma once
// A crash record in ordinary memory, for one thread. `seen` has all work that ever began.

#include <set>
#include <vector>

#include "platform/os/crash_record.h"

namespace tripod::test {

struct MemoryCrashRecord final : os::CrashRecord {
  const os::LastExit& last_exit() const override { return exit; }
  void begin(std::string_view work) override { seen.insert(stack.emplace_back(work)); }
  void end() override { stack.pop_back(); }
  std::string current() const override { return stack.empty() ? "" : stack.back(); }
  std::string notes() const override { return saved; }
  void save_notes(std::string_view text) override { saved = text; }

  os::LastExit exit;
  std::string saved;
  std::vector<std::string> stack;
  std::set<std::string> seen;
};

}  // namespace tripod::test
