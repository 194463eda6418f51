// `tripod config`: reads and changes the settings of boards, and the files that they name.

#include "firmware/operations/settings/config.h"

#include <algorithm>

#include "firmware/admin/consoles/local_ca.h"
#include "firmware/management/changes/validation.h"
#include "firmware/node/config/problems.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/operations/provisioning/steps.h"
#include "firmware/operations/settings/config_checks.h"
#include "firmware/operations/settings/probe.h"
#include "platform/base/encoding/byte_order_mark.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

Remedy choose_other_boards() {
  return remedy::advice("choose only the boards that answer");
}

/// Fails unless each board that is concerned answers.
Result<std::vector<Board>> select_boards(Cluster cluster, const BoardSelection& selection) {
  if (!selection.names) {
    const auto is_unconcerned = [&](const Board& board) { return !selection.concerns(board.role); };
    if (cluster.has_foreign_etcd() && std::ranges::all_of(cluster.boards, is_unconcerned))
      return refuse("the external etcd does not run on boards, so tripod has none of its settings");
    // If only workers are known, all() says so.
    if (!std::ranges::all_of(cluster.boards, is_unconcerned))
      std::erase_if(cluster.boards, is_unconcerned);
    auto all = cluster.all();
    if (!all) return explain({.remedies = {choose_other_boards()}}, all.error());
    return all;
  }
  if (selection.names->empty()) return refuse({.field = "board"}, "expected the name of a board");
  std::vector<Board> boards;
  for (const std::string& name : *selection.names) {
    Board board = TRY(explain({.field = "board"}, cluster.find(name)));
    if (!std::ranges::contains(boards, board.host, &Board::host))
      boards.push_back(std::move(board));
  }
  return boards;
}

Task<Result<Cluster>> cluster_to_change(Context* context, protocol::ChangeOptions options) {
  return options.dry_run ? find_cluster(context) : lock_cluster(context);
}

/// Such a server cannot pass its trial, unless the change is what lets it reach etcd.
Result<> check_trial_can_pass(const Cluster& cluster, const Change& change) {
  if (cluster.has_quorum() || !change.on_trial || !change.board.status.external_etcd ||
      change.base.files != change.next.files)
    return {};
  const auto may_help = [](const std::string& name) {
    return name.starts_with("board.") ||
           (name.starts_with("apiserver.etcd-") && name != "apiserver.etcd-compaction-interval");
  };
  if (std::ranges::any_of(
          management::changed_names(change.base.settings, {.settings = change.next.settings}),
          may_help))
    return {};
  return refuse({.override_flag = "no-rollback", .remedies = {remedy::show_status()}},
                "etcd has no quorum, so {} cannot try the new settings", change.board.label());
}

/// Returns the plan for those that change something.
Task<Result<Plan>> check_changes(Context* context, const Cluster* cluster,
                                 std::vector<Change>* changes, protocol::ChangeOptions options,
                                 bool is_only_test = false) {
  if (options.dry_run) context->confirmed_id.clear();  // the owner's folder stays as it is, too
  for (Change& change : *changes) {
    change.on_trial = !options.no_rollback;
    const auto keys =
        management::changed_names(change.base.settings, {.settings = change.next.settings});
    if (!keys.empty()) context->progress(change.board.label() + ": differs in " + join(keys, ", "));
  }
  CO_TRY(co_await check_cluster_settings(context, changes, options.overrides));
  std::vector<Change> needed;
  for (const Change& change : *changes) {
    const auto effect = co_await predict_change(context, change);
    if (!effect) co_return explain_refusal(*context, change, effect.error());
    if (!effect->is_needed) continue;
    if (!options.dry_run) CO_TRY(check_trial_can_pass(*cluster, change));
    needed.push_back(change);
    needed.back().reboots = effect->reboots;
  }
  co_await warn_of_consequences(context, changes);
  if (needed.empty()) co_return Plan();
  // The later voters may have a vote to spare once the first one has its change.
  const auto voter = std::ranges::find_if(
      needed, [](const Change& change) { return protocol::votes(change.board.role); });
  const Result<> spare = voter == needed.end()
                             ? Result<>()
                             : cluster->check_spare_vote(voter->board.name, options.overrides);
  // Scripts for released versions validate settings by a dry run, whatever the boards' state.
  if (!spare && !is_only_test)
    CO_TRY(options.dry_run ? context->doubt(std::unexpected(spare.error())) : spare);
  co_return plan_roll_out(*cluster, needed);
}

std::string describe_rollout(const std::vector<std::string>& names, bool dry_run) {
  if (names.empty()) return "nothing to change\n";
  return std::format("{} {}\n", dry_run ? "valid; would change" : "changed", join(names, ", "));
}

Command apply_checked(Context* context, Plan plan, std::vector<Change> changes,
                      protocol::ChangeOptions options) {
  if (!plan.text().empty()) context->announce(plan);
  if (!options.dry_run) CO_TRY(co_await provide_local_ca(context, &changes));
  const auto names = CO_TRY(co_await roll_out(context, std::move(changes), options));
  json::Object result{{"changed", json::Array(names.begin(), names.end())},
                      {"dryRun", options.dry_run}};
  if (options.dry_run) result["plan"] = json::write_fields(plan);
  co_return Output{describe_rollout(names, options.dry_run), std::move(result)};
}

Command commit(Context* context, Cluster cluster, std::vector<Change> changes,
               protocol::ChangeOptions options) {
  Plan plan = CO_TRY(co_await check_changes(context, &cluster, &changes, options));
  co_return co_await apply_checked(context, std::move(plan), std::move(changes), options);
}

Result<> check_none_absent(const Context& context, const std::vector<Board>& absent,
                           Overrides overrides) {
  if (absent.empty()) return {};
  if (!overrides.may_skip_absent_boards())
    return refuse({.override_flag = "force", .remedies = {choose_other_boards()}}, "{}",
                  describe_absent_boards(absent));
  for (const Board& board : absent)
    context.warn(board.label() +
                 " does not answer, and keeps its settings; repeat this change when it is back");
  return {};
}

void warn_of_repeated_settings(const Context& context, const TextList& assignments) {
  std::set<const ini::Setting*> seen;
  for (std::string_view name : assignments) {
    name = name.substr(0, name.contains('=') ? name.find('=') : name.rfind('-'));
    const ini::Setting* setting = node::find_setting(name);
    if (setting != nullptr && !seen.insert(setting).second)
      context.warn(std::format("{} is given more than once; only its last value counts", name));
  }
}

Result<const ini::Setting*> find_setting(std::string_view name) {
  if (const ini::Setting* setting = node::find_setting(name)) return setting;
  return refuse({.field = lower(name)},
                "\"{}\": no such setting; expected SECTION.KEY, for example node.log-level", name);
}

Result<std::string> value_of(const protocol::GetConfig& request, const Profile& profile) {
  if (!request.setting)
    return decode_by_byte_order_mark(profile.settings).value_or(profile.settings);
  const ini::Setting& setting = *TRY(find_setting(*request.setting));
  if (request.content) {
    const node::Config config = TRY(profile.config());
    if (setting.kind != ini::Kind::path ||
        !profile.files.contains(ini::text_field(setting, &config)))
      return refuse("{} names no file on {}", *request.setting, config.name);
    return profile.text_of(ini::text_field(setting, &config));
  }
  for (const ini::Entry& entry : TRY(ini::parse(profile.settings, profile.settings_file))) {
    if (entry.section == setting.section && entry.key == setting.key) return entry.value;
  }
  return std::string(setting.fallback);
}

}  // namespace

bool BoardSelection::concerns(BoardRole role) const {
  return settings.empty() || std::ranges::any_of(settings, std::bind_front(is_for_role, role));
}

bool BoardSelection::applies_to(const Board& board, std::string_view assignment) const {
  return names || is_for_role(board.role, assignment);
}

std::vector<Board> take_absent_boards(Cluster& cluster, const BoardSelection& selection) {
  const auto is_present_member = [](const Board& board) {
    return board.answers() && !board.is_worker();
  };
  if (selection.names || std::ranges::none_of(cluster.boards, is_present_member)) return {};
  std::vector<Board> absent;
  for (const Board& board : cluster.boards) {
    if (!board.answers() && !board.is_removed && selection.concerns(board.role))
      absent.push_back(board);
  }
  std::erase_if(cluster.boards, std::not_fn(&Board::answers));
  return absent;
}

std::string describe_absent_boards(const std::vector<Board>& absent) {
  std::vector<std::string> names;
  std::ranges::transform(absent, std::back_inserter(names), &Board::label);
  return std::format(
      "{} {} not answer. If you go on, only the other boards get the change, and you have to "
      "repeat it later{}",
      join(names, ", "), names.size() == 1 ? "does" : "do",
      std::ranges::all_of(absent, &Board::is_worker)
          ? ""
          : ". The cluster may pause for a moment while they restart");
}

Task<Result<std::vector<Change>>> draft_selected(Context* context, Cluster cluster,
                                                 BoardSelection selection) {
  const std::vector<Board> boards = CO_TRY(select_boards(std::move(cluster), selection));
  std::vector<Change> changes;
  for (const Board& board : boards) {
    Change change = CO_TRY(co_await draft_change(context, board));
    changes.push_back(std::move(change));
  }
  co_return changes;
}

Command config_get(Context* context, protocol::GetConfig request) {
  const BoardSelection selection{request.boards,
                                 request.setting ? TextList{*request.setting} : TextList()};
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  auto boards = CO_TRY(co_await draft_selected(context, cluster, selection));
  std::ranges::sort(boards, {}, [](const Change& each) { return each.board.name; });
  const bool whole_file = !request.setting || request.content;
  Output output{.json = json::Object()};
  for (const Change& each : boards) {
    std::string value = CO_TRY(value_of(request, each.next));
    json::set(output.json, {each.board.label()}, json::Value(to_utf8(value)));
    if (value.contains('\n')) std::erase(value, '\r');
    if (boards.size() > 1)
      output.text += whole_file ? "### " + each.board.label() + "\n" : each.board.label() + ": ";
    output.text += value + (value.ends_with('\n') ? "" : "\n");
  }
  co_return output;
}

Command config_set(Context* context, protocol::SetConfig request) {
  const BoardSelection selection{request.boards, request.settings};
  context->begin_step("Checking the settings");
  Cluster cluster = CO_TRY(co_await cluster_to_change(context, request.change));
  const std::vector<Board> absent = take_absent_boards(cluster, selection);
  auto changes = CO_TRY(co_await draft_selected(context, cluster, selection));
  warn_of_repeated_settings(*context, request.settings);
  for (const std::string& assignment : request.settings) {
    bool changed = false;
    for (Change& change : changes) {
      if (!selection.applies_to(change.board, assignment)) continue;
      const Bytes before = change.next.settings;
      CO_TRY(assign(*context, change.next, assignment));
      changed = changed || before != change.next.settings;
    }
    const auto has_it = [&](const Change& change) {
      return selection.applies_to(change.board, assignment);
    };
    if (std::ranges::none_of(changes, has_it))
      co_return refuse("{}: none of the boards that answer has this setting",
                       assignment.substr(0, assignment.find('=')));
    // A misspelt key can be removed from a file that has it; elsewhere it is a mistake.
    if (!changed && !assignment.contains('='))
      CO_TRY(find_setting(assignment.substr(0, assignment.size() - 1)));
  }
  // A mere test needs no particular board, and restarts none.
  const bool is_only_test = request.test && request.change.dry_run;
  if (!is_only_test) CO_TRY(check_none_absent(*context, absent, request.change.overrides));
  const Plan plan =
      CO_TRY(co_await check_changes(context, &cluster, &changes, request.change, is_only_test));
  std::vector<Probe> passed;
  if (request.test)
    passed = CO_TRY(co_await run_probes(context, &cluster, &changes, request.settings));
  Output output = CO_TRY(co_await apply_checked(context, plan, std::move(changes), request.change));
  output.text.insert(0, describe_passed(passed));
  if (request.test) json::set(output.json, {"tested"}, json::write_fields(passed));
  co_return output;
}

Command config_edit(Context* context, protocol::EditConfig request) {
  const os::World& world = context->world;
  const std::string& name = request.board;
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  auto changes = CO_TRY(co_await draft_selected(context, cluster, {TextList{name}}));
  const std::string folder = world.board.environment("TMPDIR");
  const std::string file =
      std::format("{}/tripod-{:016x}.ini", folder.empty() ? "/tmp" : folder, world.entropy.next());
  CO_TRY(world.storage.replace_file(file, changes[0].base.settings, 0600));
  Result<Output> done = refuse("the editor failed; set EDITOR");
  if (boards::run_shell(R"(eval "${VISUAL:-${EDITOR:-vi}}" '"$1"')", file)) {
    CO_TRY(load_folder(*context, file, changes[0].next));
    // Only now, so that an open editor keeps no other command waiting.
    if (const auto locked = co_await cluster_to_change(context, request.change); !locked) {
      done = std::unexpected(locked.error());
    } else {
      done = co_await commit(context, *locked, std::move(changes), request.change);
    }
  }
  if (done && !request.change.dry_run) {
    std::ignore = world.storage.remove_file(file);
  } else {
    context->warn("your version is kept",
                  {.remedies = {remedy::ready_to_run(
                       protocol::ApplyConfig{.board = name, .path = file}, "use it")}});
  }
  co_return done;
}

Command config_apply(Context* context, protocol::ApplyConfig request) {
  const Cluster cluster = CO_TRY(co_await cluster_to_change(context, request.change));
  auto changes = CO_TRY(co_await draft_selected(context, cluster, {TextList{request.board}}));
  CO_TRY(load_folder(*context, request.path, changes[0].next));
  co_return co_await commit(context, cluster, std::move(changes), request.change);
}

}  // namespace tripod::operations
