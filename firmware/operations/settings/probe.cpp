#include "firmware/operations/settings/probe.h"

#include <algorithm>

#include "firmware/admin/error_report.h"
#include "firmware/alerts/delivery.h"
#include "firmware/backup/targets/target_access.h"
#include "firmware/backup/targets/target_probe.h"
#include "firmware/management/changes/probe_runner.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/system/files.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

static_assert(protocol::RunProbeJob::command == management::probe_job_command);

/// The supervisor keeps only the last 4 KiB that a job prints.
constexpr std::size_t probe_text_bytes_max = 800;

struct ProbeWords {
  const char* setting;  // it is at fault unless another is known to be
  const char* step;
  const char* passed;
};

ProbeWords words_of(Probe probe) {
  CHECK(probe != Probe::unknown);
  if (probe == Probe::backup)
    return {"backup.target", "Testing the backup target", "The backup target works."};
  if (probe == Probe::alert)
    return {"alerts.webhook", "Sending a test alert", "The server has accepted the test alert."};
  return {"alerts.heartbeat-url", "Sending a heartbeat", "The server has accepted the heartbeat."};
}

struct ProbeOutcome {
  std::optional<ErrorReport> failure = {};
  std::string error = {};  // its message as a phrase
  TargetFindings target = {};

  static void fields(auto& self, auto visit) {
    visit("failure", self.failure);
    visit("error", self.error);
    visit("target", self.target);
  }
};

Task<Result<>> probe_alerts(Context* context, const Profile* profile, Probe probe) {
  const os::World& world = context->world;
  const node::Config config = CO_TRY(profile->config());
  alerts::Options options = config.alerts;
  options.outgoing = profile->with_ca_content(options.outgoing);
  const boards::Descriptor authority =
      CO_TRY(boards::make_memory_file(profile->text_of(options.webhook_ca_file)));
  if (!options.webhook_ca_file.empty())
    options.webhook_ca_file = boards::path_of_open_file(authority);
  const bool is_alert = probe == Probe::alert;
  const https::Url url =
      CO_TRY(alerts::request_for(is_alert ? options.webhook : options.heartbeat_url)).url;
  auto sending =
      is_alert ? alerts::deliver_alerts(
                     world, options, {alerts::make_test_alert(config.name, world.clock.wall_now())})
               : alerts::deliver_heartbeat(world, options);
  const Result<> sent = co_await std::move(sending);
  if (sent) co_return Result<>{};
  co_return std::unexpected(unreached_error(url.host, sent.error(), "", "alerts.webhook-ca-file"));
}

Task<Result<>> perform_probe(Context* context, TargetFindings* found) {
  const Bytes input = CO_TRY(boards::read_text("/proc/self/fd/0", management::message_bytes_max));
  const json::Value request = CO_TRY(json::parse(input));
  Probe probe = Probe::unknown;
  json::read_fields(json::Value(text_at(request, "probe")), probe);
  const json::Value* given = json::find(request, "profile");
  if (probe == Probe::unknown || given == nullptr)
    co_return refuse("this board does not know that test; update it");
  Profile profile = CO_TRY(Profile::from_json(*given));
  const node::Config config = CO_TRY(profile.config());
  for (const std::string& path : management::input_files(config)) {
    if (auto content = context->world.storage.read_file(path, management::profile_file_bytes_max))
      profile.files.try_emplace(path, std::move(*content));
  }
  if (probe == Probe::backup) co_return co_await probe_target(context, &profile, found);
  co_return co_await probe_alerts(context, &profile, probe);
}

Task<Result<ProbeOutcome>> ask_for_probe(Context* context, const Change* change, Probe probe) {
  Profile next = change->next;
  std::erase_if(next.files,
                [&](const auto& file) { return std::ranges::contains(change->base.files, file); });
  const json::Value request =
      json::Object{{"probe", json::write_fields(probe)}, {"profile", next.to_json()}};
  management::JobReport report;
  json::read_fields(CO_TRY(co_await call(context, change->board, "POST /v1/probe", request)),
                    report);
  const auto printed = json::parse(report.last_line);
  if (report.exit_code != 0 || !printed || !printed->is_object()) {
    context->progress(report.last_line);
    co_return ProbeOutcome{ErrorReport(),
                           "the test has not finished; the server may have stopped answering"};
  }
  ProbeOutcome outcome;
  json::read_fields(*printed, outcome);
  co_return outcome;
}

Result<> check_not_on_card(const Change& change) {
  const std::string target = TRY(change.next.config()).backup.target;
  const auto place = node::parse_backup_target(target);
  if (!change.board.is_card() || !place || place->kind != node::BackupTarget::Kind::folder)
    return {};
  return refuse({.field = "backup.target"},
                "a folder on a card is lost with it; expected a server");
}

/// The schedule makes no new repository in place of one that it has used.
bool has_lost_repository(const Change& change, const TargetFindings& found) {
  const auto next = change.next.config();
  const protocol::Status& status = change.board.status;
  const auto& last =
      status.last_scheduled_backup ? status.last_scheduled_backup : status.last_backup;
  return found.lacks_repository && next && last && last->target == next->backup.target;
}

/// Returns the boards on which it has passed.
Task<Result<TextList>> run_probe(Context* context, std::vector<const Change*> candidates,
                                 Probe probe) {
  const ProbeWords words = words_of(probe);
  context->begin_step(words.step);
  TextList passed;
  std::set<std::string> warnings;
  for (const Change* change : candidates) {
    // Each member may make a backup, and saves its own claims. One test message is enough.
    if (!passed.empty() && (probe != Probe::backup || !protocol::serves_api(change->board.role)))
      break;
    if (probe == Probe::backup) CO_TRY(check_not_on_card(*change));
    if (!change->board.status.has(protocol::Capability::probes)) continue;
    const std::string& board = change->board.label();
    context->progress(std::format("{}: {}", board, lower(words.step)));
    const ProbeOutcome outcome = CO_TRY(co_await ask_for_probe(context, change, probe));
    if (outcome.failure) {
      const std::string field =
          outcome.failure->field.empty() ? words.setting : outcome.failure->field;
      co_return refuse(
          {.field = field}, "{}: {}: {}; {}nothing was changed", board, field, outcome.error,
          passed.empty() ? "" : std::format("it works on {}, but ", join(passed, ", ")));
    }
    warnings.insert(outcome.target.warnings.begin(), outcome.target.warnings.end());
    if (has_lost_repository(*change, outcome.target)) {
      co_return refuse({.field = words.setting,
                        .remedies = {remedy::back_up_now().after(
                            "if the server's disk is mounted, to start over there")}},
                       "{}: {}: the repository is gone, with the earlier backups", board,
                       words.setting);
    }
    passed.push_back(board);
  }
  for (const std::string& warning : warnings) context->warn(warning);
  if (!passed.empty()) co_return passed;
  co_return refuse({.field = "test", .remedies = {remedy::update()}},
                   "the boards have an older release; update them first");
}

/// A worker must not get the settings of a member, so it cannot try them.
void warn_of_untested(const Context& context, const Cluster& cluster, const TextList& tested) {
  TextList untested;
  for (const Board& board : cluster.boards) {
    if (protocol::may_run_pods(board.role) && !board.is_removed &&
        !std::ranges::contains(tested, board.label()))
      untested.push_back(board.label());
  }
  if (untested.empty()) return;
  context.warn(
      std::format("the target was not tested from {}; each board with claims must reach it",
                  join(untested, ", ")));
}

}  // namespace

std::vector<Probe> probes_for(const TextList& assignments, const node::Config& next) {
  const auto concerns = [&](std::string_view section) {
    return std::ranges::any_of(assignments, [&](const std::string& each) {
      return lower(each).starts_with(section) || lower(each).starts_with("outgoing.");
    });
  };
  std::vector<Probe> probes;
  if (concerns("backup.") && !next.backup.target.empty()) probes.push_back(Probe::backup);
  if (concerns("alerts.") && !next.alerts.webhook.empty()) probes.push_back(Probe::alert);
  if (concerns("alerts.") && !next.alerts.heartbeat_url.empty()) probes.push_back(Probe::heartbeat);
  return probes;
}

Task<Result<std::vector<Probe>>> run_probes(Context* context, const Cluster* cluster,
                                            const std::vector<Change>* changes,
                                            TextList assignments) {
  // After an interrupted change, only some boards may have a target.
  std::map<Probe, std::vector<const Change*>> candidates;
  for (const Change& change : *changes) {
    const node::Config next = CO_TRY(change.next.config());
    for (const Probe probe : probes_for(assignments, next)) candidates[probe].push_back(&change);
  }
  if (candidates.empty()) {
    co_return refuse(
        {.field = "test"},
        "there is nothing to test; expected a backup target, or an address for alerts");
  }
  std::vector<Probe> passed;
  for (auto& [probe, boards] : candidates) {
    // The first member by name makes the backups.
    std::ranges::sort(boards, {}, [](const Change* each) {
      return std::tie(each->board.role, each->board.name);
    });
    const TextList tested = CO_TRY(co_await run_probe(context, boards, probe));
    if (probe == Probe::backup && repository_access_of(boards.front()->next))
      warn_of_untested(*context, *cluster, tested);
    passed.push_back(probe);
  }
  co_return passed;
}

std::string describe_passed(const std::vector<Probe>& probes) {
  std::string text;
  for (const Probe probe : probes) text += std::format("{}\n", words_of(probe).passed);
  return text;
}

Command probe_job(Context* context, protocol::RunProbeJob) {
  const auto bounded = [](std::string_view text) {
    return printable(to_utf8(text.substr(0, probe_text_bytes_max)));
  };
  ProbeOutcome outcome;
  if (const Result<> probed = co_await perform_probe(context, &outcome.target); !probed) {
    outcome.error = bounded(probed.error().message);
    outcome.failure = report_of(outcome.error, {.field = details_of(probed.error()).field});
  }
  co_return Output{json::serialize(json::write_fields(outcome)) + "\n"};
}

}  // namespace tripod::operations
