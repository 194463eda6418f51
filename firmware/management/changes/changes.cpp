#include "firmware/management/changes/changes.h"

#include <format>

#include "firmware/etcd/api/restore_bump.h"
#include "firmware/etcd/backup/restore.h"
#include "firmware/management/changes/validation.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::management {
namespace {

constexpr std::int64_t trial_s_max = 3600;
constexpr std::uint64_t spare_bytes = 8 << 20;  // for the new files, and for the way back
constexpr std::string_view upload_name = "restore.db";

Result<> check_space(os::Storage& storage, const Layout& layout) {
  if (TRY(storage.free_bytes(layout.data_dir)) >= spare_bytes) return {};
  return fail(ErrorCode::no_space, "the disk is full; see `tripod disk usage`");
}

Task<Result<>> store_body(os::World world, Layout layout, http::Exchange* exchange) {
  exchange->set_body_limit(std::numeric_limits<std::size_t>::max());
  const auto file = CO_TRY(co_await async::run_on(world.storage_lane, [&] {
    return world.storage.create_file(layout.state(upload_name), 0600);
  }));
  while (true) {
    const auto piece = CO_TRY(
        co_await async::with_timeout(world.clock, std::chrono::seconds(30), exchange->read()));
    if (!piece) co_return Result<>{};
    CO_TRY(co_await async::run_on(world.storage_lane, [&] {
      return check_space(world.storage, layout).and_then([&] { return file->append(*piece); });
    }));
    exchange->forget_body();
  }
}

std::string new_settings_problem(const HostFacts& facts, const JournalEntry& entry) {
  for (const std::string& problem : facts.unapplied_settings)
    if (!std::ranges::contains(entry.unapplied_before, problem)) return problem;
  return "";
}

}  // namespace

struct Changes::Plan {
  JournalEntry entry;
  Profile next;
  node::Config config;
  std::vector<std::string> changed;
};

Changes::Changes(os::World world, Layout layout, Host& host, LogStore& log, Scope& scope,
                 std::function<void()> installed)
    : world_(world),
      layout_(std::move(layout)),
      host_(host),
      log_(log),
      scope_(scope),
      installed_(std::move(installed)),
      journal_(world.storage, layout_) {}

Result<> Changes::check_idle() const {
  if (phase() != protocol::ChangePhase::none)
    return fail(ErrorCode::conflict, "another change is under way; see `tripod status`");
  // The old slot might not understand the new settings.
  if (host_.host_facts().update_on_trial)
    return fail(ErrorCode::conflict, "an update is on trial; see `tripod update status`");
  return {};
}

Task<Result<>> Changes::receive_snapshot(http::Exchange* exchange) {
  CO_TRY(check_idle());
  busy_ = true;
  Result<> stored = co_await store_body(world_, layout_, exchange);
  if (!stored) {
    std::ignore = co_await async::run_on(world_.storage_lane, [&] {
      return world_.storage.remove_file(layout_.state(upload_name));
    });
  }
  busy_ = false;
  co_return stored;
}

Result<> Changes::stage_data(const node::Config& config, bool restore) {
  const etcd::Options& member = config.etcd.options;
  const std::string staged = Journal::staged_dir(member.data_dir);
  TRY(world_.storage.remove_tree(staged));
  if (world_.storage.exists(member.data_dir)) TRY(world_.storage.make_directories(staged, 0700));
  if (restore) {
    const auto open = [this](const std::string& path) { return world_.storage.open_file(path); };
    const auto restored = etcd::backup::restore_snapshot(
        {world_.storage, open}, {.snapshot = layout_.state(upload_name),
                                 .data_dir = staged,
                                 .name = member.name,
                                 .initial_cluster = member.initial_cluster,
                                 .initial_cluster_token = member.initial_cluster_token,
                                 .bump_revision = etcd::restore_revision_bump,
                                 .mark_compacted = true});
    std::ignore = world_.storage.remove_file(layout_.state(upload_name));
    if (!restored) std::ignore = world_.storage.remove_tree(staged);
    TRY(restored);
  }
  if (!config.board.data_disk.empty())
    TRY(write_private(world_.storage, layout_.state("new-member"), ""));
  world_.storage.sync_file_system(folder_of(staged));
  return {};
}

/// On the storage lane.
Result<Changes::Plan> Changes::prepare(const json::Value& request, JournalEntry entry) {
  const std::string_view data = json::get_string(request, "data");
  const json::Value* given = json::find(request, "profile");
  if (given == nullptr || (data != "keep" && data != "wipe" && data != "restore") ||
      entry.trial_s < 0 || entry.trial_s > (data == "keep" ? trial_s_max : 0)) {
    return fail(ErrorCode::invalid, "expected profile, data and trialSeconds");
  }
  if (journal_.is_open())
    return fail(ErrorCode::conflict, "the last change is not installed yet; is the disk full?");
  os::Storage& storage = world_.storage;
  Profile next = TRY(Profile::from_json(*given));
  next.settings_file = layout_.settings_file;
  Profile old = read_profile(storage, layout_);
  if (json::get_string(request, "base") != to_hex(sha256(old.settings)))
    return fail(ErrorCode::conflict, "the settings have changed meanwhile; try again");
  old.files.clear();
  std::erase_if(next.files, [&](const auto& file) {
    const auto content = storage.read_file(file.first, profile_file_bytes_max);
    if (content && *content != file.second) old.files[file.first] = *content;
    return content && *content == file.second;
  });
  node::Config config = TRY(validate(world_, layout_, next, {data == "keep", entry.trial_s > 0}));
  // A restore must not fail for settings that were made for other hardware.
  if (const auto before = old.config();
      data == "keep" && (!before || before->board != config.board))
    TRY(host_.check_settings(config));
  TRY(check_space(storage, layout_));
  entry.profile = entry.trial_s > 0 ? old : next;
  if (data != "keep") entry.etcd_dir = config.etcd.options.data_dir;
  while (entry.etcd_dir.ends_with('/')) entry.etcd_dir.pop_back();
  if (!json::get_bool(request, "dryRun")) {
    config.etcd.options.data_dir = entry.etcd_dir;
    if (data != "keep") TRY(stage_data(config, data == "restore"));
    for (const auto& [path, content] : old.files) TRY(journal_.keep_copy(path, content));
    TRY(journal_.write(entry));
  }
  return Plan{std::move(entry), next, std::move(config), changed_names(old.settings, next)};
}

Task<Result<json::Value>> Changes::begin(json::Value request, std::string user) {
  CO_TRY(check_idle());
  const auto proposed = to_number<std::uint32_t>(json::get_string(request, "id"), 16);
  const JournalEntry entry{
      .id = std::format("{:08x}",
                        proposed.value_or(static_cast<std::uint32_t>(world_.entropy.next()))),
      .trial_s = json::get_int(request, "trialSeconds").value_or(0),
      .needs_ready = host_.host_facts().heartbeat.health == boards::Health::ready,
      .unapplied_before = host_.host_facts().unapplied_settings};
  // A dry run only reads. A preview in the console must not make a real change fail.
  const bool is_real = !json::get_bool(request, "dryRun");
  busy_ = is_real;
  auto plan = co_await async::run_on(world_.storage_lane, [&] { return prepare(request, entry); });
  if (is_real) busy_ = plan.has_value();
  if (!plan) co_return std::unexpected(plan.error());
  const bool reboot = host_.needs_reboot(plan->config);
  if (is_real) {
    co_await log_.audit(layout_,
                        std::format("{}: change {}: {} etcd data; {}", user, entry.id,
                                    json::get_string(request, "data"), join(plan->changed, ", ")));
    scope_.spawn(apply(std::move(plan->entry), std::move(plan->next), reboot));
  }
  co_return json::Object{{"id", entry.id},
                         {"reboot", reboot},
                         {"changed", json::Array(plan->changed.begin(), plan->changed.end())}};
}

Task<void> Changes::apply(JournalEntry entry, Profile next, bool reboot) {
  // Before a reboot the server keeps running if it can, so that it ends its pods in order.
  if (!reboot || !entry.etcd_dir.empty()) co_await host_.stop_server();
  if (scope_.cancelled()) co_return;
  if (entry.trial_s == 0) {
    co_await replay(std::move(entry), "");
    co_return restart(reboot);
  }
  entry.skip_once = reboot;
  const Result<> installed = co_await async::run_on(world_.storage_lane, [&] {
    return journal_.install(next).and_then([&] { return journal_.write(entry); });
  });
  if (!installed) co_return co_await roll_back(std::move(entry), installed.error().message);
  if (!reboot) resume(std::move(entry));
  restart(reboot);
}

/// A half-installed profile must not be run: this goes on until the disk takes it.
Task<void> Changes::replay(JournalEntry entry, std::string why) {
  do {
    const Result<> done =
        co_await async::run_on(world_.storage_lane, [&] { return journal_.replay(entry, why); });
    if (done) co_return;
    Logger(log_, "management")
        .error("cannot install settings", LogField("why", done.error().message));
  } while (co_await async::sleep_for(world_.clock, std::chrono::seconds(10)));
}

void Changes::restart(bool reboot) {
  if (scope_.cancelled() || (reboot && host_.power(PowerAction::reboot))) return;
  installed_();
  host_.resume_server();
  busy_ = false;
}

void Changes::resume(JournalEntry trial) {
  trial_ = std::move(trial);
  deadline_ =
      world_.clock.call_at(world_.clock.now() + std::chrono::seconds(trial_->trial_s), [this] {
        if (scope_.cancelled()) return;
        const std::string why = unhealthy(*trial_);
        scope_.spawn(roll_back(*std::exchange(trial_, std::nullopt),
                               why.empty() ? "no client reached the board to confirm it" : why));
      });
}

Result<> Changes::end_trial(std::string why) {
  if (phase() != protocol::ChangePhase::trial || scope_.cancelled())
    return fail(ErrorCode::conflict, "no change is on trial");
  deadline_.reset();
  busy_ = true;
  scope_.spawn(roll_back(*std::exchange(trial_, std::nullopt), std::move(why)));
  return {};
}

Task<void> Changes::roll_back(JournalEntry entry, std::string why) {
  busy_ = true;
  co_await log_.audit(layout_, std::format("change {} is rolled back: {}", entry.id, why));
  const auto old = entry.profile.config();
  const bool reboot = host_.needs_reboot(old.value_or(node::Config()));
  if (!reboot) co_await host_.stop_server();
  co_await replay(std::move(entry), std::move(why));
  restart(reboot);
}

std::string Changes::unhealthy(const JournalEntry& entry) const {
  using enum boards::Health;
  const HostFacts facts = host_.host_facts();
  const boards::Health health = facts.heartbeat.health;
  if (std::string problem = new_settings_problem(facts, entry); !problem.empty()) return problem;
  if (health == ready || (health == waiting && !entry.needs_ready))
    return facts.update_on_trial ? "the boot slot with the new settings is still on trial" : "";
  if (!facts.problem.empty()) return facts.problem;
  if (health != starting) return "the server is not ready: " + facts.heartbeat.text;
  return "the server has not started" + (facts.last_end.empty() ? "" : ": " + facts.last_end);
}

Task<Result<>> Changes::confirm(std::string id, std::string user) {
  if (busy_ || !trial_ || trial_->id != id)
    co_return fail(ErrorCode::conflict, "that change is not on trial");
  if (const std::string why = unhealthy(*trial_); !why.empty()) {
    const HostFacts facts = host_.host_facts();
    // Waiting would not change that.
    if (facts.heartbeat.health == boards::Health::ready &&
        why == new_settings_problem(facts, *trial_))
      std::ignore = end_trial(why);
    co_return fail(ErrorCode::unavailable, why);
  }
  deadline_.reset();
  JournalEntry entry = *std::exchange(trial_, std::nullopt);
  busy_ = true;
  Result<> closed =
      co_await async::run_on(world_.storage_lane, [&] { return journal_.close(id, ""); });
  if (closed) co_await log_.audit(layout_, std::format("{}: change {} confirmed", user, id));
  busy_ = false;
  if (!closed) resume(std::move(entry));
  co_return closed;
}

}  // namespace tripod::management
