// `tripod config`: reads and changes the settings of boards, and the files that they name.

#include <algorithm>

#include "firmware/management/changes/validation.h"
#include "firmware/operations/client/steps.h"
#include "firmware/operations/cluster/config_checks.h"
#include "firmware/operations/operations.h"
#include "platform/base/encoding/byte_order_mark.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/boards/system/host.h"

namespace tripod::operations {
namespace {

/// For the board of that name; without one, for all.
Task<Result<std::vector<Change>>> draft_changes(Context* context, std::optional<std::string> name,
                                                Task<Result<Cluster>> finding) {
  const Cluster cluster = CO_TRY(co_await std::move(finding));
  auto boards =
      name ? cluster.find(*name).transform([](const Board& one) { return std::vector{one}; })
           : cluster.all();
  if (!boards)
    co_return refuse("{}{}", boards.error().message, name ? "" : "; --board names a single one");
  std::vector<Change> changes;
  for (const Board& board : *boards) {
    Change change = CO_TRY(co_await draft_change(context, board));
    change.on_trial = !context->flags.on("no-rollback");
    changes.push_back(std::move(change));
  }
  co_return changes;
}

Task<Result<Cluster>> cluster_to_change(Context* context) {
  return context->flags.on("dry-run") ? find_cluster(context) : lock_cluster(context);
}

std::optional<std::string> board_flag(const Context& context) {
  return context.flags.has("board") ? std::optional(context.flags.get("board")) : std::nullopt;
}

Command commit(Context* context, std::vector<Change> changes) {
  for (const Change& change : changes) {
    const auto keys =
        management::changed_names(change.base.settings, {.settings = change.next.settings});
    if (!keys.empty()) context->progress(change.board.label() + ": differs in " + join(keys, ", "));
  }
  CO_TRY(co_await check_cluster_settings(context, &changes));
  const auto names = CO_TRY(co_await roll_out(context, std::move(changes)));
  const char* verb = context->flags.on("dry-run") ? "valid; would change " : "changed ";
  co_return Output{names.empty() ? "nothing to change\n" : verb + join(names, ", ") + "\n",
                   json::Object{{"changed", json::Array(names.begin(), names.end())},
                                {"dryRun", context->flags.on("dry-run")}}};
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

Result<std::string> value_of(const Flags& flags, const Profile& profile) {
  if (flags.plain().empty())
    return decode_by_byte_order_mark(profile.settings).value_or(profile.settings);
  const ini::Setting& setting = *TRY(find_setting(flags.plain()[0]));
  if (flags.on("content")) {
    const node::Config config = TRY(profile.config());
    if (setting.kind != ini::Kind::path ||
        !profile.files.contains(ini::text_field(setting, &config)))
      return refuse("{} names no file on {}", flags.plain()[0], config.name);
    return profile.text_of(ini::text_field(setting, &config));
  }
  for (const ini::Entry& entry : TRY(ini::parse(profile.settings, profile.settings_file))) {
    if (entry.section == setting.section && entry.key == setting.key) return entry.value;
  }
  return std::string(setting.fallback);
}

}  // namespace

Command config_get(Context* context) {
  auto boards =
      CO_TRY(co_await draft_changes(context, board_flag(*context), observe_cluster(context)));
  std::ranges::sort(boards, {}, [](const Change& each) { return each.board.name; });
  if (!context->flags.has("board") && !context->flags.plain().empty() &&
      !is_for_workers(context->flags.plain()[0]))
    std::erase_if(boards, [](const Change& each) { return each.board.is_worker(); });
  const bool whole_file = context->flags.plain().empty() || context->flags.on("content");
  Output output{.json = json::Object()};
  for (const Change& each : boards) {
    std::string value = CO_TRY(value_of(context->flags, each.next));
    json::set(output.json, {each.board.label()}, json::Value(to_utf8(value)));
    if (value.contains('\n')) std::erase(value, '\r');
    if (boards.size() > 1)
      output.text += whole_file ? "### " + each.board.label() + "\n" : each.board.label() + ": ";
    output.text += value + (value.ends_with('\n') ? "" : "\n");
  }
  co_return output;
}

Command config_set(Context* context) {
  auto changes =
      CO_TRY(co_await draft_changes(context, board_flag(*context), cluster_to_change(context)));
  for (const std::string& assignment : context->flags.plain()) {
    bool changed = false;
    for (Change& change : changes) {
      if (change.board.is_worker() && !context->flags.has("board") && !is_for_workers(assignment))
        continue;
      const Bytes before = change.next.settings;
      CO_TRY(assign(*context, change.next, assignment));
      changed = changed || before != change.next.settings;
    }
    // A misspelt key can be removed from a file that has it; elsewhere it is a mistake.
    if (!changed && !assignment.contains('='))
      CO_TRY(find_setting(assignment.substr(0, assignment.size() - 1)));
  }
  co_return co_await commit(context, std::move(changes));
}

Command config_edit(Context* context) {
  const os::World& world = context->world;
  const std::string& name = context->flags.plain()[0];
  auto changes = CO_TRY(co_await draft_changes(context, name, find_cluster(context)));
  const std::string folder = world.board.environment("TMPDIR");
  const std::string file =
      std::format("{}/tripod-{:016x}.ini", folder.empty() ? "/tmp" : folder, world.entropy.next());
  CO_TRY(world.storage.replace_file(file, changes[0].base.settings, 0600));
  Result<Output> done = refuse("the editor failed; set EDITOR");
  if (boards::run_shell(R"(eval "${VISUAL:-${EDITOR:-vi}}" '"$1"')", file)) {
    CO_TRY(load_folder(*context, file, changes[0].next));
    // Only now, so that an open editor keeps no other command waiting.
    if (const auto locked = co_await cluster_to_change(context); !locked) {
      done = std::unexpected(locked.error());
    } else {
      done = co_await commit(context, std::move(changes));
    }
  }
  if (done && !context->flags.on("dry-run")) {
    std::ignore = world.storage.remove_file(file);
  } else {
    context->progress(
        std::format("your version is kept; to use it: tripod config apply {} {}", name, file));
  }
  co_return done;
}

Command config_apply(Context* context) {
  auto changes = CO_TRY(
      co_await draft_changes(context, context->flags.plain()[0], cluster_to_change(context)));
  CO_TRY(load_folder(*context, context->flags.plain()[1], changes[0].next));
  co_return co_await commit(context, std::move(changes));
}

}  // namespace tripod::operations
