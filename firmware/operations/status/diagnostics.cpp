// `tripod logs`, `tripod disk` and `tripod support`.

#include <algorithm>
#include <set>

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/status/plans.h"
#include "firmware/operations/status/summary.h"
#include "platform/archive/small_tar.h"
#include "platform/base/human_size.h"
#include "platform/base/text.h"
#include "platform/https/s3_signature.h"
#include "platform/ini/redact.h"
#include "platform/json/items.h"

namespace tripod::operations {
namespace {

constexpr std::int64_t log_lines_max = 1'000'000;

Task<Result<Board>> named_board(Context* context, std::string name) {
  const Cluster cluster = CO_TRY(co_await observe_cluster(context));
  co_return explain({.field = "BOARD"}, cluster.find(name));
}

std::string last_lines(std::string_view text, std::size_t count) {
  const auto lines = split(text, '\n');  // the last one is empty
  return join(std::span(lines).last(std::min(count, lines.size() - 1) + 1), "\n");
}

/// Relative to the data directory.
std::string disk_query(std::string_view path) {
  while (path.ends_with('/')) path.remove_suffix(1);
  return "/v1/disk?path=" + http::percent_encode(path);
}

/// Without comments, which may hold anything. Values that may be secret are added to `secrets`.
std::string redacted_settings(const Profile& profile, std::set<std::string>& secrets) {
  std::string text;
  const auto entries = ini::parse(profile.settings, "");
  if (!entries) return "does not parse\n";
  for (const ini::Entry& entry : *entries) {
    const auto known = std::ranges::find(node::config_keys(), entry.key, &ini::Setting::key);
    const bool secret = known == node::config_keys().end() || known->kind == ini::Kind::secret ||
                        entry.key == "join-token" || entry.value.contains('@');
    if (secret && entry.value.size() > 3) secrets.insert(entry.value);
    text += std::format("{}.{} = {}\n", entry.section, entry.key, secret ? "***" : entry.value);
  }
  return text;
}

/// Errors quote settings, also those of earlier files: "[node] join-token = ...".
std::string redact(std::string text, const std::set<std::string>& secrets) {
  for (const std::string& secret : secrets) {
    for (std::size_t at = 0; (at = text.find(secret, at)) != std::string::npos; at += 3)
      text.replace(at, secret.size(), "***");
  }
  std::string out;
  for (std::string_view line : split(text, '\n')) {
    const std::size_t value = line.find(" = ", line.find(": ["));
    const std::string_view kept = line.substr(0, value);
    out += kept.contains("://") ? ini::redact_passwords(kept) : std::string(kept);
    out += value == std::string_view::npos ? "\n" : " = ***\n";
  }
  out.pop_back();
  return out;
}

void redact_strings(json::Value& value, const std::set<std::string>& secrets) {
  if (value.is_string()) value = redact(std::string(json::as_string(value)), secrets);
  if (json::Array* items = value.if_array()) {
    for (json::Value& item : *items) redact_strings(item, secrets);
  } else if (json::Object* members = value.if_object()) {
    for (auto& member : *members) redact_strings(member.value(), secrets);
  }
}

}  // namespace

Command logs(Context* context, protocol::ShowLogs request) {
  const bool previous = request.previous;
  if (request.changes + previous + request.follow > 1 || (request.changes && request.kernel))
    co_return refuse({.field = request.changes ? "changes" : "previous"},
                     "expected one kind of log; only the present one of the server or the kernel "
                     "can be followed");
  const auto tail =
      static_cast<std::size_t>(std::min(request.tail.value_or(log_lines_max), log_lines_max));
  const char* source = request.changes  ? "changes"
                       : request.kernel ? (previous ? "previous-kernel" : "kernel")
                                        : (previous ? "previous" : "server");
  const std::string query = std::format("GET /v1/logs?source={}", source);
  const Board board = CO_TRY(co_await named_board(context, request.board));
  json::Value last = CO_TRY(co_await call(context, board, query));
  std::string text = last_lines(text_at(last, "text"), tail);
  if (text_at(last, "text").empty()) context->progress(board.label() + ": that log is empty");
  if (!request.follow) co_return Output{text, json::Object{{"text", text}}};
  bool connected = true;
  for (Wait wait(*context); context->console.is_open(); wait.restart()) {
    if (!text.empty())
      context->console.write(context->options.output == protocol::OutputFormat::json
                                 ? json::serialize(json::Object{{"text", text}}) + "\n"
                                 : printable(text));
    CO_TRY(co_await wait.next());
    auto more = co_await call(context, board,
                              std::format("{}&run={}&after={}", query, text_at(last, "run"),
                                          json::get_int(last, "next").value_or(0)));
    if (std::exchange(connected, more.has_value()) && !more)
      context->progress(more.error().message + "; retrying");
    text = more ? text_at(*more, "text") : "";
    if (more) last = std::move(*more);
  }
  co_return Output{};
}

Command disk_usage(Context* context, protocol::ShowDiskUsage request) {
  const Board board = CO_TRY(co_await named_board(context, request.board));
  const json::Value usage = CO_TRY(
      explain({.field = "PATH"},
              co_await call(context, board, "GET " + disk_query(request.path.value_or("")))));
  Table table = {{"SIZE", "PATH"}};
  for (const json::Value& entry : json::items_of(usage, "entries"))
    table.push_back(
        {human_size(json::get_int(entry, "bytes").value_or(0)), text_at(entry, "path")});
  co_return Output{format_table(table), usage};
}

Command disk_remove(Context* context, protocol::RemoveFromDisk request) {
  const std::string& path = request.path;
  const Cluster cluster = CO_TRY(co_await find_cluster(context));
  const Board board = CO_TRY(explain({.field = "BOARD"}, cluster.find(request.board)));
  const Plan claims = co_await losses_below(context, cluster, board.name, path);
  const Plan plan = CO_TRY(plan_disk_removal(board, path, claims));
  if (request.dry_run) {
    context->confirmed_id.clear();
    co_return dry_run_output(plan);
  }
  CO_TRY(co_await context->confirm(plan));
  context->begin_step("Deleting the data");
  CO_TRY(explain({.field = "PATH"}, co_await call(context, board, "DELETE " + disk_query(path))));
  co_return Output{std::format("{}: removed {}\n", board.label(), path)};
}

Command support(Context* context, protocol::SaveSupportArchive request) {
  const WallTime now = context->world.clock.wall_now();
  const std::string file =
      request.file.value_or("tripod-support-" + https::compact_time(now) + ".tar.gz");
  Cluster cluster = CO_TRY(co_await observe_cluster(context));
  co_await add_claim_folders(context, &cluster);
  if (context->world.storage.exists(file)) CO_TRY(co_await context->confirm(plan_overwrite(file)));
  const std::string server_error = co_await probe_server(context, &cluster);
  std::map<std::string, json::Value> parts = {
      {"status.json", status_report(*context, cluster, server_error).json}};
  std::set<std::string> secrets;
  for (const Board& board : cluster.boards) {
    if (!board.answers()) continue;
    context->begin_step("Collecting the logs of " + board.label());
    context->progress(board.label() + ": collecting settings and logs");
    const auto profile = co_await fetch_profile(context, board);
    parts[board.label() + "/settings.txt"] =
        profile ? redacted_settings(*profile, secrets) : profile.error().message;
    if (!profile) continue;  // its secrets are not known
    for (const std::string source :
         {"server", "previous", "kernel", "previous-kernel", "changes"}) {
      const auto log = co_await call(context, board, "GET /v1/logs?source=" + source);
      parts[board.label() + "/" + source + ".log"] =
          log ? text_at(*log, "text") : log.error().message;
    }
  }
  for (const std::string kind : {"nodes", "pods", "events"}) {
    const auto session = cluster.api(*context);
    if (!session) break;
    const auto list = co_await summarize(*session, kind);
    parts[kind + ".json"] = list ? *list : json::Object{{"error", list.error().message}};
  }
  archive::Files files;
  for (auto& [name, value] : parts) {
    redact_strings(value, secrets);
    files["support/" + name] =
        value.is_string() ? std::string(json::as_string(value)) : json::serialize(value);
  }
  const Bytes tar = CO_TRY(archive::write_tar(files, now));
  CO_TRY(context->world.storage.replace_file(file, archive::gzip(tar), 0600));
  co_return Output{
      (context->checkpoint.is_on_board() ? "The archive is ready" : file + ": saved") +
          ". It has names, addresses and event messages: look before you publish it.\n",
      json::Object{{"file", file}}};
}

}  // namespace tripod::operations
