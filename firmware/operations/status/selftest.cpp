// `tripod selftest`: whether a board's hardware is fit, and a report for those who have none like
// it.

#include <algorithm>

#include "firmware/admin/execute.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/status/plans.h"
#include "firmware/operations/status/selftest_findings.h"

namespace tripod::operations {
namespace {

using management::PowerAction;
using protocol::ResetTest;
using protocol::SelftestReport;
using Verdict = Finding::Verdict;

/// What a job saves before a reset, because it may run on the board under test.
struct PendingReset {
  std::string name = {};  // of the test; empty if none is pending
  std::string run = {};
  SelftestReport report = {};
  std::vector<Finding> findings = {};

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("run", self.run);
    visit("report", self.report);
    visit("findings", self.findings);
  }
};

struct Selftest {
  Context* context;
  const protocol::RunSelftest* request;
  Board board;
  SelftestReport report;
  std::string file;  // empty for a job, whose page shows the findings
  std::vector<Finding> findings = {};
  std::string resumed_test = {};  // whose reset has interrupted this job
};

Task<Result<SelftestReport>> fetch_measurements(Context* context, Board board, bool with_disk) {
  const json::Value request = json::Object{{"disk", with_disk}};
  SelftestReport report;
  json::read_fields(CO_TRY(co_await call(context, board, "POST /v1/selftest", request)), report);
  co_return report;
}

std::string describe_findings(const std::vector<Finding>& findings) {
  Table table;
  for (const Finding& each : findings)
    table.push_back(
        {each.test, std::string(json::as_string(json::write_fields(each.verdict))), each.message});
  return format_table(table);
}

/// It has no keys or objects of the cluster. Another system's kernel may know secrets, so only a
/// card's is quoted.
Result<> write_report(const Selftest& test) {
  if (test.file.empty()) return {};
  const protocol::Status& status = test.board.status;
  return test.context->world.storage.replace_file(
      test.file,
      printable(std::format(
          "# tripod selftest\n\ntripod {} ({}) on {}, {}\nEEPROM: {}\nmemory: {} "
          "MiB\nwatchdog: {}\n\n{}\n{}",
          status.version, status.commit, status.model.empty() ? "another system" : status.model,
          status.time, status.eeprom_date.empty() ? "none" : status.eeprom_date,
          status.memory.total_bytes >> 20,
          test.report.watchdog.empty() ? "none" : test.report.watchdog,
          describe_findings(test.findings), test.board.is_card() ? test.report.hardware : "")),
      0644);
}

Finding judge_reset(const std::string& board, PowerAction action, const SelftestReport& before,
                    const SelftestReport& after) {
  if (action == PowerAction::test_watchdog) {
    if (after.reset_test == ResetTest::watchdog_waiting)
      return {"watchdog", Verdict::ok, "it has reset the board when nobody fed it"};
    return {"watchdog", Verdict::unfit,
            "it did not reset the board, so a board that hangs needs its plug pulled"};
  }
  if (after.reset_test != ResetTest::fallback_started)
    return {"fallback",
            Verdict::unfit,
            "the other slot did not start, so updates will fail",
            {remedy::ready_to_run(protocol::ShowLogs{.board = board, .previous = true},
                                  "show the log before the reset")}};
  if (after.slot != before.slot)
    return {"fallback", Verdict::unfit, "the board has stayed in the slot that panicked"};
  return {
      "fallback", Verdict::ok,
      "the other slot started, its kernel panicked, and the board came back in slot " + after.slot};
}

Finding not_tried(const Selftest& test, std::string name, const Error& reason) {
  ErrorDetails details = details_of(reason);
  if (details.override_flag == "force") {
    const protocol::RunSelftest forced{.board = test.board.name, .overrides = {.force = true}};
    details.remedies.push_back(
        remedy::ready_to_run(forced, "test it without the safety checks").after("to go on anyway"));
  }
  return {std::move(name), Verdict::not_tried, reason.message, std::move(details.remedies)};
}

/// Returns the board once it is back.
Task<Result<Board>> reset_under_test(Selftest* test, std::string name, PowerAction action) {
  Context* context = test->context;
  if (name == test->resumed_test) {
    if (test->board.is_ready())
      CO_TRY(co_await uncordon(context, test->board, test->request->drain));
    co_return test->board;
  }
  context->begin_step("Testing the " + name);
  CO_TRY(context->checkpoint.save(
      "selftest", json::write_fields(
                      PendingReset{name, test->board.status.run, test->report, test->findings})));
  co_return co_await restart_board(context, test->board, action, test->request->drain,
                                   test->request->overrides);
}

/// False if no further restart is to be tried.
Task<bool> test_reset(Selftest* test, std::string name, PowerAction action) {
  Context* context = test->context;
  context->progress(std::format("{}: testing the {}", test->board.label(), name));
  const auto back = co_await reset_under_test(test, name, action);
  if (!back) {
    const bool is_gone = !(co_await inspect(context, test->board.host)).answers();
    test->findings.push_back(
        is_gone ? Finding{name, Verdict::unfit, "the board has not come back; switch it off and on"}
                : not_tried(*test, name, back.error()));
    co_return false;
  }
  test->board = *back;
  const auto after = co_await fetch_measurements(context, test->board, false);
  test->findings.push_back(after ? judge_reset(test->board.name, action, test->report, *after)
                                 : not_tried(*test, name, after.error()));
  co_return after.has_value();
}

Task<Result<Plan>> observe_resets(Context* context, const Cluster* cluster, Board board,
                                  const protocol::RunSelftest* request) {
  Plan plan = CO_TRY(plan_resets(*cluster, board, *request));
  plan.add((co_await foresee_pauses(context, cluster, {board.name}, request->drain)).plan);
  co_return plan;
}

Task<Result<>> prepare_restarts(Selftest* test, const Cluster* found) {
  Context* context = test->context;
  if (test->resumed_test.empty()) {
    const Plan plan = CO_TRY(co_await observe_resets(context, found, test->board, test->request));
    context->progress(describe_findings(test->findings));
    if (!co_await context->confirm(plan))
      co_return refuse("they reset the board, and the answer was not yes");
  }
  const Cluster cluster = CO_TRY(co_await lock_cluster(context));
  test->board = CO_TRY(cluster.find(test->request->board));
  co_return Result<>{};
}

Task<void> test_resets(Selftest* test, const Cluster* cluster) {
  const SelftestReport& report = test->report;
  Result<> may_restart = co_await prepare_restarts(test, cluster);
  for (const auto& [name, action] : {std::pair("watchdog", PowerAction::test_watchdog),
                                     std::pair("fallback", PowerAction::test_fallback)}) {
    if (std::ranges::contains(test->findings, name, &Finding::test)) continue;
    if (test->board.is_card() && action == PowerAction::test_watchdog && report.watchdog.empty()) {
      test->findings.push_back(
          {name, Verdict::warning,
           "the board has none, or it is off; a board that hangs needs its plug pulled"});
    } else if (action == PowerAction::test_fallback && !report.slot_problem.empty()) {
      test->findings.push_back(
          {name, Verdict::unfit, "it takes no updates: " + report.slot_problem});
    } else if (!may_restart) {
      test->findings.push_back(not_tried(*test, name, may_restart.error()));
    } else if (!co_await test_reset(test, name, action)) {
      may_restart = refuse("the test before it has not ended");
    }
  }
}

Result<std::string> choose_report_file(const Context& context,
                                       const std::optional<std::string>& named,
                                       const std::string& board) {
  if (context.checkpoint.is_on_board()) return "";
  std::string file = named.value_or(std::format("tripod-selftest-{}.txt", board));
  if (context.world.storage.list(file))
    return refuse("{} is a folder; expected the name of a file", file);
  TRY(context.world.storage.list(management::folder_of(file)));
  return file;
}

/// After any other interruption than its own reset, a job begins anew.
Task<Result<>> measure_or_recall(Selftest* test) {
  Context* context = test->context;
  PendingReset pending;
  json::read_fields(context->checkpoint.recall("selftest"), pending);
  if (context->checkpoint.has_requested_restart() && !pending.name.empty() &&
      pending.run != test->board.status.run) {
    test->resumed_test = pending.name;
    test->report = std::move(pending.report);
    test->findings = std::move(pending.findings);
    co_return Result<>{};
  }
  context->begin_step("Measuring disk, network, clock and sensors");
  context->progress(test->board.label() + ": measuring");
  test->report = CO_TRY(co_await fetch_measurements(context, test->board, true));
  test->findings = judge_measurements(test->board, test->report);
  co_return Result<>{};
}

}  // namespace

Command selftest(Context* context, protocol::RunSelftest request) {
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const Board board = CO_TRY(explain({.field = "BOARD"}, cluster.find(request.board)));
  // The route came with the same release as jobs.
  if (!board.status.has(protocol::Capability::selftest))
    co_return refuse({.remedies = {remedy::update()}}, "{} has an older release; update it first",
                     board.label());
  const std::string file = CO_TRY(choose_report_file(*context, request.file, board.label()));
  const bool overwrites = request.file && context->world.storage.exists(file);
  if (request.dry_run) {
    context->confirmed_id.clear();
    const Result<Plan> resets = co_await observe_resets(context, &cluster, board, &request);
    Plan plan = resets ? *resets
                       : Plan{.action = std::format("This measures {}, and does not reset it: {}.",
                                                    board.label(), resets.error().message)};
    if (overwrites) plan.add(plan_overwrite(file));
    co_return dry_run_output(plan);
  }
  if (overwrites) CO_TRY(co_await context->confirm(plan_overwrite(file)));
  Selftest test{context, &request, board, {}, file};
  CO_TRY(co_await measure_or_recall(&test));
  CO_TRY(write_report(test));  // before a restart, too
  co_await test_resets(&test, &cluster);
  // A cancelled call looks like a board that has not come back.
  if ((co_await async::current_scope()).cancelled())
    co_return fail(ErrorCode::cancelled, "interrupted");
  // A reset that has failed is only a finding, so execute() would not end its cordon.
  co_await stop_pending_work(context);
  CO_TRY(write_report(test));
  const bool is_unfit = std::ranges::contains(test.findings, Verdict::unfit, &Finding::verdict);
  Output output{
      .json = json::Object{{"board", board.name}, {"findings", json::write_fields(test.findings)}}};
  for (const Finding& finding : test.findings) {
    for (const Remedy& each : finding.remedies) {
      if (!std::ranges::contains(output.remedies, each.text(), &Remedy::text))
        output.remedies.push_back(each);
    }
  }
  if (file.empty()) {
    output.text =
        board.label() + (is_unfit ? " is not fit for the cluster." : " has failed no test.");
    output.json.get_object()["fit"] = !is_unfit;
    co_return output;
  }
  output.text = std::format(
      "{}\nThe report is {}. It may have addresses and serial numbers, but has no keys or "
      "passwords.\n",
      describe_findings(test.findings), file);
  output.json.get_object()["report"] = file;
  output.exit_code = is_unfit ? 1 : 0;
  co_return output;
}

}  // namespace tripod::operations
