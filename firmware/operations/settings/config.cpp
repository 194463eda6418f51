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

/// Fails unless each board that is concerned answers.
Result<std::vector<Board>> select_boards(Cluster cluster, const BoardSelection& selection) {
  if (!selection.names) {
    const auto is_unconcerned = [&](const Board& board) {
      return board.is_worker() && !selection.concerns_workers;
    };
    // If only workers are known, all() says so.
    if (!std::ranges::all_of(cluster.boards, is_unconcerned))
      std::erase_if(cluster.boards, is_unconcerned);
    auto all = cluster.all();
    if (!all)
      return refuse({.reason = "Not all boards answer."}, "{}; --board chooses boards",
                    all.error().message);
    return all;
  }
  if (selection.names->empty())
    return refuse({"board", "Choose a board."}, "--board: expected the name of a board");
  std::vector<Board> boards;
  for (const std::string& name : *selection.names) {
    Board board = TRY(explain({.field = "board"}, cluster.find(name)));
    if (!std::ranges::contains(boards, board.host, &Board::host))
      boards.push_back(std::move(board));
  }
  return boards;
}

Task<Result<std::vector<Change>>> draft_changes(Context* context, BoardSelection selection,
                                                Task<Result<Cluster>> finding) {
  Cluster cluster = CO_TRY(co_await std::move(finding));
  co_return co_await draft_selected(context, std::move(cluster), std::move(selection));
}

Task<Result<Cluster>> cluster_to_change(Context* context, protocol::ChangeOptions options) {
  return options.dry_run ? find_cluster(context) : lock_cluster(context);
}

Task<Result<>> check_changes(Context* context, std::vector<Change>* changes,
                             protocol::ChangeOptions options) {
  if (options.dry_run) context->confirmed_id.clear();  // the owner's folder stays as it is, too
  for (Change& change : *changes) {
    change.on_trial = !options.no_rollback;
    const auto keys =
        management::changed_names(change.base.settings, {.settings = change.next.settings});
    if (!keys.empty()) context->progress(change.board.label() + ": differs in " + join(keys, ", "));
  }
  CO_TRY(co_await check_cluster_settings(context, changes, options.overrides));
  for (const Change& change : *changes) {
    const auto checked = co_await check_change(context, change);
    if (!checked) co_return explain_refusal(*context, change, checked.error());
  }
  co_await warn_of_consequences(context, changes);
  co_return Result<>{};
}

std::string describe_rollout(const Context& context, const std::vector<std::string>& names,
                             bool dry_run) {
  const std::string boards = join(names, ", ");
  if (names.empty())
    return context.words("nothing to change\n", "The boards have these settings already.");
  if (dry_run)
    return context.words("valid; would change " + boards + "\n",
                         "The settings are valid. Nothing was changed.");
  return context.words("changed " + boards + "\n", "The settings are saved on " + boards + ".");
}

Command apply_checked(Context* context, std::vector<Change> changes,
                      protocol::ChangeOptions options) {
  if (!options.dry_run) CO_TRY(co_await provide_local_ca(context, &changes));
  const auto names = CO_TRY(co_await roll_out(context, std::move(changes), options));
  co_return Output{describe_rollout(*context, names, options.dry_run),
                   json::Object{{"changed", json::Array(names.begin(), names.end())},
                                {"dryRun", options.dry_run}}};
}

Command commit(Context* context, std::vector<Change> changes, protocol::ChangeOptions options) {
  CO_TRY(co_await check_changes(context, &changes, options));
  co_return co_await apply_checked(context, std::move(changes), options);
}

Result<> check_none_absent(const Context& context, const std::vector<Board>& absent,
                           const protocol::SetConfig& request) {
  if (absent.empty() || (request.test && request.change.dry_run)) return {};
  if (!request.change.overrides.may_skip_absent_boards()) {
    return refuse({.reason = describe_absent_boards(absent), .override_flag = "force"},
                  "{} does not answer: {}; --board chooses boards", absent[0].label(),
                  absent[0].error);
  }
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
  return refuse(
      {lower(name), "There is no such setting."},
      "\"{}\": no such setting; expected SECTION.KEY, for example node.log-level, and --board for "
      "a board",
      name);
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

bool BoardSelection::applies_to(const Board& board, std::string_view assignment) const {
  return !board.is_worker() || names || is_for_workers(assignment);
}

std::vector<Board> take_absent_boards(Cluster& cluster, const BoardSelection& selection) {
  const auto is_present_member = [](const Board& board) {
    return board.answers() && !board.is_worker();
  };
  if (selection.names || std::ranges::none_of(cluster.boards, is_present_member)) return {};
  std::vector<Board> absent;
  for (const Board& board : cluster.boards) {
    if (!board.answers() && !board.is_removed && (!board.is_worker() || selection.concerns_workers))
      absent.push_back(board);
  }
  std::erase_if(cluster.boards, std::not_fn(&Board::answers));
  return absent;
}

std::string describe_absent_boards(const std::vector<Board>& absent) {
  std::vector<std::string> names;
  std::ranges::transform(absent, std::back_inserter(names), &Board::label);
  return std::format(
      "There is no answer from {}. If you go on, only the other boards get the change, and you "
      "have to repeat it later.{}",
      join(names, ", "),
      std::ranges::all_of(absent, &Board::is_worker)
          ? ""
          : " The cluster may pause for a moment while they restart.");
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
                                 !request.setting || is_for_workers(*request.setting)};
  auto boards = CO_TRY(co_await draft_changes(context, selection, observe_cluster(context)));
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
  const BoardSelection selection{request.boards,
                                 std::ranges::any_of(request.settings, is_for_workers)};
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
    // A misspelt key can be removed from a file that has it; elsewhere it is a mistake.
    if (!changed && !assignment.contains('='))
      CO_TRY(find_setting(assignment.substr(0, assignment.size() - 1)));
  }
  CO_TRY(co_await check_changes(context, &changes, request.change));
  CO_TRY(check_none_absent(*context, absent, request));
  std::vector<Probe> passed;
  if (request.test)
    passed = CO_TRY(co_await run_probes(context, &cluster, &changes, request.settings));
  Output output = CO_TRY(co_await apply_checked(context, std::move(changes), request.change));
  output.text.insert(0, describe_passed(passed));
  if (request.test) json::set(output.json, {"tested"}, json::write_fields(passed));
  co_return output;
}

Command config_edit(Context* context, protocol::EditConfig request) {
  const os::World& world = context->world;
  const std::string& name = request.board;
  auto changes = CO_TRY(co_await draft_changes(context, {TextList{name}}, find_cluster(context)));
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
      done = co_await commit(context, std::move(changes), request.change);
    }
  }
  if (done && !request.change.dry_run) {
    std::ignore = world.storage.remove_file(file);
  } else {
    context->progress(
        std::format("your version is kept; to use it: tripod config apply {} {}", name, file));
  }
  co_return done;
}

Command config_apply(Context* context, protocol::ApplyConfig request) {
  auto changes = CO_TRY(co_await draft_changes(context, {TextList{request.board}},
                                               cluster_to_change(context, request.change)));
  CO_TRY(load_folder(*context, request.path, changes[0].next));
  co_return co_await commit(context, std::move(changes), request.change);
}

}  // namespace tripod::operations
