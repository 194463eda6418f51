#include "firmware/console/jobs/job_console.h"

#include "firmware/admin/consoles/console_access.h"
#include "firmware/admin/consoles/console_certificate.h"
#include "firmware/console/cluster_login.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::console {
namespace {

constexpr std::size_t job_lines_max = 200;
constexpr std::size_t job_steps_max = 200;
constexpr std::size_t job_warnings_max = 20;
constexpr std::size_t job_text_bytes_max = 16 << 10;
constexpr std::size_t job_plan_bytes_max = 1 << 20;
/// An operation holds the cluster's lock while it asks.
constexpr std::chrono::minutes answer_timeout{10};
/// Each write of the record wears the card.
constexpr std::chrono::seconds progress_interval{3};

}  // namespace

std::string bounded_text(std::string_view text) {
  return operations::printable(trim(text.substr(0, job_text_bytes_max)));
}

void JobConsole::progress(std::string_view line) {
  add_line(line);
  record_.is_declined = false;
  save();
}

void JobConsole::warn(std::string_view text, const ErrorDetails& details) {
  operations::ErrorReport warning = operations::report_of(bounded_text(text), details);
  if (record_.warnings.size() < job_warnings_max &&
      !std::ranges::contains(record_.warnings, warning.message))
    record_.add_warning(std::move(warning));
  Console::warn(text, details);
}

void JobConsole::show_plan(const operations::Plan& plan) {
  // Of a plan that is too long, the page shows the last line of the log.
  const bool fits = json::serialize(json::write_fields(plan)).size() <= job_plan_bytes_max;
  record_.plan = fits ? std::optional(plan) : std::nullopt;
  Console::show_plan(plan);
}

void JobConsole::begin_step(std::string_view title) {
  std::vector<JobStep>& steps = record_.steps;
  const auto known = std::ranges::find(steps, title, &JobStep::title);
  if (is_replaying_ && known != steps.end()) {
    replayed_step_ = static_cast<std::size_t>(known - steps.begin());
    return;
  }
  is_replaying_ = false;
  replayed_step_.reset();
  if (!steps.empty() && steps.back().title == title) return;
  if (steps.size() >= job_steps_max) steps.erase(steps.begin());
  steps.push_back({.title = bounded_text(title)});
  if (record_.step_count < steps.size()) record_.step_count.reset();
  save();
}

void JobConsole::expect_steps(std::size_t count) {
  if (!is_replaying_) record_.step_count = record_.steps.size() + count;
}

void JobConsole::advance_step(std::uint64_t done, std::uint64_t total,
                              operations::ProgressUnit unit) {
  if (record_.steps.empty()) return;
  JobStep& step = record_.steps.at(replayed_step_.value_or(record_.steps.size() - 1));
  const bool is_first = !step.done;
  step.done = done;
  step.total = total == 0 ? std::nullopt : std::optional(total);
  step.unit = unit;
  if (is_first || board_.world.clock.now() - saved_at_ >= progress_interval) save();
}

Task<bool> JobConsole::ask() {
  const os::World& world = board_.world;
  record_.question_id = std::format("{:016x}", world.entropy.next());
  save();
  std::optional<bool> answer;
  operations::Wait wait(world.clock, *this, answer_timeout, Milliseconds(250));
  while (!answer && (co_await wait.next()).value_or(false)) {
    const json::Value given =
        management::read_record(world.storage, board_.paths.job("answer.json"));
    if (text_at(given, "question") == record_.question_id) answer = json::get_bool(given, "yes");
  }
  record_.question_id.clear();
  add_line(!answer ? "nobody has answered" : *answer ? "yes" : "no");
  record_.is_confirmed = answer == true;
  record_.is_declined = answer == false;
  save();
  co_return record_.is_confirmed;
}

Task<void> JobConsole::announce_move(std::string host, std::string authority_pem) {
  record_.next_url = operations::console_url(host);
  if (authority_pem.empty())
    authority_pem = operations::console_authority(own_profile(board_), host);
  record_.is_next_authority_local = pki::is_local_authority(authority_pem);
  record_.next_authority = std::move(authority_pem);
  save();
  // The page asks once a second.
  std::ignore = co_await async::sleep_for(board_.world.clock, std::chrono::seconds(3));
}

void JobConsole::add_line(std::string_view line) {
  if (record_.lines.size() >= job_lines_max) record_.lines.erase(record_.lines.begin());
  record_.lines.push_back(bounded_text(line));
}

/// A full disk must not stop the operation that frees it.
void JobConsole::save() {
  std::ignore = record_.write(board_);
  saved_at_ = board_.world.clock.now();
}

}  // namespace tripod::console
