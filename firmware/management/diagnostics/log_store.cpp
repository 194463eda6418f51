#include "firmware/management/diagnostics/log_store.h"

#include <format>

#include "firmware/management/profile.h"
#include "platform/base/encoding/utf8.h"

namespace tripod::management {
namespace {

constexpr std::size_t recent_bytes_max = 96 << 10;
constexpr std::size_t rotation_bytes = 400 << 10;
constexpr Duration flush_interval = std::chrono::seconds(10);

std::string log_file(const Layout& layout, bool previous = false) {
  return layout.data_dir + (previous ? "/log/tripod-previous.log" : "/log/tripod.log");
}

Result<> append_rotating(os::Storage& storage, const std::string& path, std::string_view text) {
  if (text.empty() || TRY(storage.append_file(path, text)) < rotation_bytes) return {};
  return storage.rename_file(path, path + ".1");
}

std::string read_rotated(os::Storage& storage, const std::string& path) {
  return storage.read_file(path + ".1", 2 * rotation_bytes).value_or("") +
         storage.read_file(path, 2 * rotation_bytes).value_or("");
}

Result<> begin_log_file(os::Storage& storage, const Layout& layout) {
  if (!storage.exists(log_file(layout)) && !storage.exists(log_file(layout) + ".1"))
    return storage.make_directories(layout.data_dir + "/log", 0755);
  for (const char* part : {".1", ""}) {
    std::ignore = storage.remove_file(log_file(layout, true) + part);
    std::ignore = storage.rename_file(log_file(layout) + part, log_file(layout, true) + part);
  }
  return {};
}

/// The newest `count` of those whose names begin so.
Result<std::string> crash_records(os::Storage& storage, const Layout& layout,
                                  std::string_view prefix, int count) {
  std::string text;
  const std::string folder = layout.state("crashes");
  auto names = TRY(os::empty_if_missing(storage.list(folder)));
  for (; !names.empty() && count > 0; names.pop_back()) {
    if (!names.back().starts_with(prefix)) continue;
    const auto record = storage.read_file(folder + "/" + names.back(), rotation_bytes);
    text = std::format("--- {}\n{}{}", names.back(), record.value_or(""), text);
    --count;
  }
  return text;
}

Result<std::string> read_stored(os::Storage& storage, const Layout& layout,
                                std::string_view source) {
  if (source == "changes") return read_rotated(storage, layout.state("changes.log"));
  if (source == "previous-kernel") return crash_records(storage, layout, "kernel-", 4);
  if (source != "previous") return fail(ErrorCode::invalid, "unknown source of logs");
  return read_rotated(storage, log_file(layout, true)) +
         TRY(crash_records(storage, layout, "crash-", 1));
}

}  // namespace

void LogStore::write(LogLevel level, std::string_view component, std::string_view line) {
  world_.log.write(level, component, line);
  add(std::format("{} {:<5} {} {}", to_rfc3339_micro(world_.clock.wall_now()), name_of(level),
                  component, line));
}

void LogStore::add(std::string_view line) {
  recent_.append(line).push_back('\n');
  end_ += line.size() + 1;
  if (recent_.size() > recent_bytes_max)
    recent_.erase(0, recent_.find('\n', recent_.size() - recent_bytes_max * 3 / 4) + 1);
  added_.notify();
}

std::string_view LogStore::since(std::uint64_t offset) const {
  const std::uint64_t count = std::min<std::uint64_t>(end_ - offset, recent_.size());
  return std::string_view(recent_).substr(recent_.size() - static_cast<std::size_t>(count));
}

Task<void> LogStore::persist(Layout layout) {
  os::Storage& storage = world_.storage;
  std::ignore =
      co_await async::run_on(world_.log_lane, [&] { return begin_log_file(storage, layout); });
  for (bool running = true; running;) {
    running = co_await added_.wait() && co_await async::sleep_for(world_.clock, flush_interval);
    const std::string text(since(std::exchange(saved_, end_)));
    std::ignore = co_await async::run_on(
        world_.log_lane, [&] { return append_rotating(storage, log_file(layout), text); });
  }
}

Task<Result<json::Value>> LogStore::read(Layout layout, std::string source, std::uint64_t after) {
  if (source != "server") {
    const std::string stored = CO_TRY(co_await async::run_on(
        world_.storage_lane, [&] { return read_stored(world_.storage, layout, source); }));
    co_return json::Object{{"text", to_utf8(stored)}, {"next", 0}};
  }
  std::string text(since(after));
  const std::uint64_t next = end_;
  if (after == 0 && text.size() < next) {
    std::string older = co_await async::run_on(
        world_.log_lane, [&] { return read_rotated(world_.storage, log_file(layout)); });
    // Lines begin with their time, so the overlap can be found.
    text = older.substr(0, older.rfind(text.substr(0, text.find('\n')))) + text;
  }
  co_return json::Object{{"text", to_utf8(text)}, {"next", next}};
}

Task<void> LogStore::audit(Layout layout, std::string text) {
  std::ranges::replace_if(text, [](unsigned char c) { return c < ' '; }, ' ');
  text.resize(std::min<std::size_t>(text.size(), 4096));
  write(LogLevel::info, "management", text);
  text = std::format("{} {}\n", to_rfc3339(world_.clock.wall_now()), text);
  // A full disk must not prevent the change that frees it.
  std::ignore = co_await async::run_on(world_.log_lane, [&] {
    return append_rotating(world_.storage, layout.state("changes.log"), text);
  });
}

}  // namespace tripod::management
