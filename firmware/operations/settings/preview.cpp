#include "firmware/operations/settings/preview.h"

#include <algorithm>

#include "firmware/admin/changes/profiles.h"
#include "firmware/admin/error_report.h"
#include "firmware/node/config/problems.h"
#include "firmware/operations/provisioning/problems.h"
#include "firmware/operations/settings/config.h"
#include "firmware/operations/settings/config_checks.h"
#include "firmware/operations/settings/listing.h"
#include "platform/base/text.h"
#include "platform/ini/form.h"

namespace tripod::operations {
namespace {

struct SettingEdit {
  enum class Kind : std::uint8_t { set, upload, remove };
  Kind kind;
  std::string name;
  std::string text = {};
};

struct ChangedValue {
  std::string name;
  std::string board;
  std::optional<std::string> from;
  std::optional<std::string> to;

  static void fields(auto& self, auto visit) {
    visit("name", self.name);
    visit("board", self.board);
    visit("from", self.from);
    visit("to", self.to);
  }
};

struct Preview {
  std::vector<ErrorReport> errors;
  TextList warnings;
  std::vector<ChangedValue> changes;
  TextList restarts;
  TextList reboots;
  TextList absent;

  static void fields(auto& self, auto visit) {
    visit("errors", self.errors);
    visit("warnings", self.warnings);
    visit("changes", self.changes);
    visit("restarts", self.restarts);
    visit("reboots", self.reboots);
    visit("absent", self.absent);
  }
};

/// Keeps the warnings. Nobody can answer it.
class PreviewConsole final : public Console {
 public:
  explicit PreviewConsole(TextList& warnings) : warnings_(warnings) {}

  void progress(std::string_view) override {}
  void warn(std::string_view text, const ErrorDetails&) override {
    warnings_.push_back(as_sentence(printable(text)));
  }
  void write(std::string_view) override {}
  bool is_open() const override { return true; }
  bool is_interactive() const override { return false; }
  Task<bool> ask() override { co_return false; }

 private:
  TextList& warnings_;
};

bool is_object_of_texts(const json::Value& value) {
  return value.is_object() && std::ranges::all_of(value.get_object(), [](const auto& item) {
           return item.value().is_string();
         });
}

bool is_list_of_texts(const json::Value& value) {
  return value.is_array() && std::ranges::all_of(value.get_array(), &json::Value::is_string);
}

Result<std::vector<SettingEdit>> parse_edits(const json::Value& request) {
  using enum SettingEdit::Kind;
  if (!request.is_object()) return refuse("expected an object");
  std::vector<SettingEdit> edits;
  for (const auto& [key, value] : request.get_object()) {
    if ((key == "set" || key == "files") && is_object_of_texts(value)) {
      for (const auto& [name, text] : value.get_object())
        edits.push_back(
            {key == "set" ? set : upload, lower(name), std::string(json::as_string(text))});
    } else if (key == "remove" && is_list_of_texts(value)) {
      for (const json::Value& name : value.get_array())
        edits.push_back({remove, lower(json::as_string(name))});
    } else if (key != "boards" || !is_list_of_texts(value)) {
      return refuse(
          {.field = std::string(key)},
          "expected texts in the objects set and files, and in the lists remove and boards");
    }
  }
  return edits;
}

/// Empty if the edit is well-formed.
std::string_view flaw_of_edit(const SettingEdit& edit, const std::vector<SettingEdit>& all) {
  const ini::Setting* setting = node::find_setting(edit.name);
  if (setting == nullptr) return "There is no such setting.";
  if (std::ranges::count(all, edit.name, &SettingEdit::name) > 1)
    return "This setting is given twice.";
  if (edit.kind == SettingEdit::Kind::upload && !is_file_setting(*setting))
    return "This setting takes no file.";
  if (edit.kind != SettingEdit::Kind::set) return "";
  if (trim(edit.text).empty())
    return "Enter a value. To go back to the default, remove the setting.";
  // assign() would read a file of this board.
  if (edit.text.starts_with('@')) return "A value cannot begin with @.";
  if (printable(edit.text) != edit.text || edit.text.contains('\n'))
    return "Enter one line of text.";
  return std::ssize(edit.name + edit.text) + 8 > ini::line_bytes_max ? "This value is too long."
                                                                     : "";
}

Result<> apply_edit(const Context& context, const SettingEdit& edit,
                    const BoardSelection& selection, std::vector<Change>& changes) {
  for (Change& change : changes) {
    if (!selection.applies_to(change.board, edit.name)) continue;
    switch (edit.kind) {
      case SettingEdit::Kind::set:
        TRY(assign(context, change.next, edit.name + "=" + edit.text));
        break;
      case SettingEdit::Kind::upload: TRY(assign_file(change.next, edit.name, edit.text)); break;
      case SettingEdit::Kind::remove: TRY(change.next.set(edit.name, std::nullopt)); break;
    }
  }
  return {};
}

Result<> add_changed_values(const Change& change, std::vector<ChangedValue>& changed) {
  const auto before = TRY(written_values(change.base));
  const auto after = TRY(written_values(change.next));
  for (const ini::Setting& setting : node::config_keys()) {
    const std::string name = ini::full_name(setting);
    const auto value_in = [&](const auto& values) {
      return values.contains(name) ? std::optional(values.at(name)) : std::nullopt;
    };
    const auto show = [&](const std::string& value) { return shown_value(setting, value); };
    const std::optional<std::string> from = value_in(before);
    const std::optional<std::string> to = value_in(after);
    const bool has_new_content = to && change.base.text_of(*to) != change.next.text_of(*to);
    if (from != to || has_new_content)
      changed.push_back({name, change.board.label(), from.transform(show), to.transform(show)});
  }
  return {};
}

/// Stops at the first board that refuses, because the others would mostly repeat its reasons.
Task<Result<>> ask_boards(Context* context, std::vector<Change>* changes, Preview* preview) {
  for (Change& change : *changes) {
    change.on_trial = true;
    const auto effect = co_await predict_change(context, change);
    if (!effect) {
      for (const Error& reason : reasons_for_refusal(*context, change, effect.error()))
        preview->errors.push_back(report_of(reason));
      co_return Result<>{};
    }
    CO_TRY(add_changed_values(change, preview->changes));
    if (effect->is_needed)
      (effect->reboots ? preview->reboots : preview->restarts).push_back(change.board.label());
  }
  if (const Result<> safe = co_await check_cluster_settings(context, changes, {}); !safe)
    preview->errors.push_back(report_of(safe.error()));
  co_await warn_of_consequences(context, changes);
  co_return Result<>{};
}

Task<Result<>> fill_preview(Context* context, json::Value request, Preview* preview) {
  const std::vector<SettingEdit> edits = CO_TRY(parse_edits(request));
  BoardSelection selection;
  std::ranges::transform(edits, std::back_inserter(selection.settings), &SettingEdit::name);
  if (const json::Value* names = json::find(request, "boards"))
    json::read_fields(*names, selection.names);
  Cluster cluster = CO_TRY(co_await find_cluster(context, Browse::never));
  const std::vector<Board> absent = take_absent_boards(cluster, selection);
  std::ranges::transform(absent, std::back_inserter(preview->absent), &Board::label);
  auto changes = co_await draft_selected(context, cluster, selection);
  if (!changes) {
    preview->errors.push_back(report_of(changes.error().message, {.field = "boards"}));
    co_return Result<>{};
  }
  std::ranges::sort(*changes, {}, [](const Change& each) { return each.board.name; });
  for (const SettingEdit& edit : edits) {
    if (const std::string_view flaw = flaw_of_edit(edit, edits); !flaw.empty()) {
      preview->errors.push_back(report_of(flaw, {.field = edit.name}));
    } else if (const Result<> applied = apply_edit(*context, edit, selection, *changes); !applied) {
      preview->errors.push_back(report_of(applied.error()));
    }
  }
  CO_TRY(co_await ask_boards(context, &*changes, preview));
  const auto costs_quorum = [&](const ChangedValue& each) {
    return !cluster.check_spare_vote(each.board, {});
  };
  if (!absent.empty()) {
    context->warn(describe_absent_boards(absent));
  } else if (std::ranges::any_of(preview->changes, costs_quorum)) {
    context->warn(
        "the cluster has no board to spare, so it pauses for a moment while one restarts");
  }
  co_return Result<>{};
}

}  // namespace

Task<Result<json::Value>> preview_settings(const Context* login, json::Value request) {
  Preview preview;
  PreviewConsole console(preview.warnings);
  Context context{.services = login->services,
                  .world = login->world,
                  .console = console,
                  .name = login->name,
                  .admin = login->admin,
                  .tls = login->tls,
                  .expected_ids = login->expected_ids,
                  .board_addresses = login->board_addresses,
                  .connect_timeout = login->connect_timeout,
                  .pool = login->pool,
                  .refuses_doubtful_input = true};
  const Result<> filled = co_await fill_preview(&context, std::move(request), &preview);
  co_await context.close();
  CO_TRY(filled);
  co_return json::write_fields(preview);
}

}  // namespace tripod::operations
