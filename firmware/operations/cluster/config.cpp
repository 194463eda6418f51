// `tripod config`: reads and changes the settings of boards, and the files that they name.

#include <algorithm>

#include "firmware/health/diagnose.h"
#include "firmware/management/backups/claim_folders.h"
#include "firmware/management/changes/validation.h"
#include "firmware/operations/backup/inventory.h"
#include "firmware/operations/client/steps.h"
#include "firmware/operations/cluster/config_checks.h"
#include "firmware/operations/operations.h"
#include "platform/base/encoding/byte_order_mark.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

struct BoardSelection {
  std::optional<TextList> names;  // else all
  bool concerns_workers = true;
};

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
    if (!all) return refuse("{}; --board chooses boards", all.error().message);
    return all;
  }
  if (selection.names->empty()) return refuse("--board: expected the name of a board");
  std::vector<Board> boards;
  for (const std::string& name : *selection.names) {
    Board board = TRY(cluster.find(name));
    if (!std::ranges::contains(boards, board.host, &Board::host))
      boards.push_back(std::move(board));
  }
  return boards;
}

Task<Result<std::vector<Change>>> draft_changes(Context* context, BoardSelection selection,
                                                Task<Result<Cluster>> finding) {
  Cluster cluster = CO_TRY(co_await std::move(finding));
  const std::vector<Board> boards = CO_TRY(select_boards(std::move(cluster), selection));
  std::vector<Change> changes;
  for (const Board& board : boards) {
    Change change = CO_TRY(co_await draft_change(context, board));
    changes.push_back(std::move(change));
  }
  co_return changes;
}

Task<Result<Cluster>> cluster_to_change(Context* context, protocol::ChangeOptions options) {
  return options.dry_run ? find_cluster(context) : lock_cluster(context);
}

/// Names the claims that a new target will not hold.
Task<void> warn_of_unsaved_claims(Context* context, const std::vector<Change>* changes) {
  for (const Change& change : *changes) {
    const auto before = change.base.config();
    const auto after = change.next.config();
    const auto scope = after ? management::backup_scope_of(*after) : std::nullopt;
    if (!scope || (before && before->backup.target == after->backup.target &&
                   scope == management::backup_scope_of(*before)))
      continue;
    const Cluster cluster{.boards = {change.board}};
    const auto listing = co_await list_claims(context, &cluster);
    if (!listing) continue;  // `tripod status` names them, too
    for (const health::Problem& problem : health::diagnose_backup_scope(*listing, *scope))
      context->progress(std::format("warning: {}\n  -> {}", problem.message, problem.fix()));
    co_return;
  }
}

Command commit(Context* context, std::vector<Change> changes, protocol::ChangeOptions options) {
  if (options.dry_run) context->confirmed_id.clear();  // the owner's folder stays as it is, too
  for (Change& change : changes) {
    change.on_trial = !options.no_rollback;
    const auto keys =
        management::changed_names(change.base.settings, {.settings = change.next.settings});
    if (!keys.empty()) context->progress(change.board.label() + ": differs in " + join(keys, ", "));
  }
  CO_TRY(co_await check_cluster_settings(context, &changes, options.overrides));
  co_await warn_of_unsaved_claims(context, &changes);
  const auto names = CO_TRY(co_await roll_out(context, std::move(changes), options));
  const char* verb = options.dry_run ? "valid; would change " : "changed ";
  co_return Output{names.empty() ? "nothing to change\n" : verb + join(names, ", ") + "\n",
                   json::Object{{"changed", json::Array(names.begin(), names.end())},
                                {"dryRun", options.dry_run}}};
}

Result<const ini::Setting*> find_setting(std::string_view name) {
  for (const ini::Setting& setting : node::config_keys()) {
    if (lower(name) == std::format("{}.{}", setting.section, setting.key)) return &setting;
  }
  return refuse(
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
  auto changes = CO_TRY(
      co_await draft_changes(context, selection, cluster_to_change(context, request.change)));
  for (const std::string& assignment : request.settings) {
    bool changed = false;
    for (Change& change : changes) {
      if (change.board.is_worker() && !request.boards && !is_for_workers(assignment)) continue;
      const Bytes before = change.next.settings;
      CO_TRY(assign(*context, change.next, assignment));
      changed = changed || before != change.next.settings;
    }
    // A misspelt key can be removed from a file that has it; elsewhere it is a mistake.
    if (!changed && !assignment.contains('='))
      CO_TRY(find_setting(assignment.substr(0, assignment.size() - 1)));
  }
  co_return co_await commit(context, std::move(changes), request.change);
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
