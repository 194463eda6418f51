#include "firmware/admin/plan.h"

#include <algorithm>

#include "platform/base/text.h"

namespace tripod::operations {

void Plan::add(const Plan& part) {
  losses.insert(losses.end(), part.losses.begin(), part.losses.end());
  pauses.insert(pauses.end(), part.pauses.begin(), part.pauses.end());
  notes.insert(notes.end(), part.notes.begin(), part.notes.end());
}

bool Plan::loses(LossKind kind) const {
  return std::ranges::contains(losses, kind, &Loss::kind);
}

std::string Plan::text() const {
  std::vector<std::string> lines;
  if (!action.empty()) lines.push_back(action);
  if (!losses.empty()) lines.emplace_back("This will be lost:");
  for (const Loss& loss : losses) lines.push_back("  " + loss.text);
  if (!pauses.empty()) lines.emplace_back("This will stop:");
  for (const Pause& pause : pauses) lines.push_back("  " + pause.text);
  lines.insert(lines.end(), notes.begin(), notes.end());
  return join(lines, "\n");
}

}  // namespace tripod::operations
