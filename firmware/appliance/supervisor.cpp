#include "firmware/appliance/supervisor.h"

#include <format>

#include "firmware/appliance/boot/clock_floor.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/damage/damage_record.h"
#include "firmware/node/pod_role.h"
#include "platform/base/text.h"

namespace tripod::appliance {
namespace {

using management::data_folder;
using management::PowerAction;

constexpr Duration service_stop_timeout = std::chrono::seconds(85);  // systemd waits 90

/// Also from a file that has other mistakes.
std::string data_dir_of(os::Storage& storage, const std::string& file) {
  if (const auto read = node::read_config_file(storage, file, {})) return read->config.data_dir;
  const auto entries = ini::parse(storage.read_file(file, ini::file_bytes_max).value_or(""), file);
  for (const ini::Entry& entry : entries.value_or(std::vector<ini::Entry>())) {
    if (entry.section == "node" && entry.key == "data-dir" && entry.value.starts_with('/'))
      return entry.value;
  }
  return data_folder;
}

/// The second copies are in the data directory, which damaged settings may no longer name.
std::optional<management::Layout> find_second_copies(os::Storage& storage,
                                                     const std::string& file) {
  std::vector<std::string> folders = {data_dir_of(storage, file)};
  const Bytes text = storage.read_file(file, ini::file_bytes_max).value_or("");
  for (const std::string_view line : split(text, '\n')) {
    const std::size_t slash = line.find('/');
    if (slash == std::string_view::npos) continue;
    // The line may be data-dir itself, or name a key in its pki/.
    const std::string_view path = trim(line.substr(slash));
    folders.emplace_back(path.substr(0, path.rfind("/pki/")));
  }
  folders.insert(folders.end(), {management::folder_of(file), data_folder});
  for (const std::string& folder : folders) {
    management::Layout layout{file, folder};
    if (management::has_settings_copy(storage, layout)) return layout;
  }
  return std::nullopt;
}

}  // namespace

Result<std::unique_ptr<Supervisor>> Supervisor::open(ServiceOptions options,
                                                     management::Agent::Options agent,
                                                     Dependencies dependencies) {
  const os::World& world = dependencies.world;
  os::Storage& storage = world.storage;
  // Only the folder is resolved: relative paths in a linked file start where the link is.
  const std::string& given = options.settings_file;
  if (!storage.exists(given)) return fail(ErrorCode::not_found, given + ": no such file");
  const std::string file = TRY(storage.real_path(management::folder_of(given))) + "/" +
                           given.substr(given.rfind('/') + 1);
  management::CheckOutcome boot_check;
  if (const auto layout = find_second_copies(storage, file)) {
    boot_check = management::FileHealer(world, *layout, dependencies.system.file_access())
                     .check(management::CheckReason::boot, world.clock.wall_now());
  }
  agent.layout = {file, data_dir_of(storage, file)};
  agent.program = options.program;
  agent.print = dependencies.print;
  agent.listen_ip = options.listen_ip;
  std::ignore = storage.make_directories(agent.layout.state(""), 0700);
  std::unique_ptr<Supervisor> supervisor(
      new Supervisor(std::move(options), std::move(agent), std::move(dependencies)));
  boot_check.log_to(Logger(supervisor->log_, "management"));
  return supervisor;
}

Supervisor::Supervisor(ServiceOptions options, management::Agent::Options agent,
                       Dependencies dependencies)
    : options_(std::move(options)),
      dependencies_(std::move(dependencies)),
      layout_(agent.layout),
      log_(dependencies_.world),
      world_(log_.world()),
      built_(image_build_time(world_.storage, "/usr/share/tripod/build.ini")),
      scope_(world_.executor),
      server_(server_options(), world_, dependencies_.system.launcher(), scope_),
      agent_(std::move(agent), dependencies_.world, dependencies_.system, *this, log_) {}

void Supervisor::start() {
  recover_and_start();
  agent_.start();
}

Task<void> Supervisor::stop(bool ends_pods) {
  ending_ = true;
  co_await server_.stop(service_stop_timeout, ends_pods || goes_down_);
  co_await agent_.stop();
  co_await scope_.join();
}

management::HostFacts Supervisor::host_facts() const {
  return {.version = options_.version,
          .server_pid = server_.pid(),
          .heartbeat = heartbeat_,
          .restarts = server_.restarts(),
          .last_end = server_.last_end(),
          .last_exit = server_.last_exit(),
          .shared_machine = options_.shared_machine,
          .built = built_};
}

Result<> Supervisor::check_settings(const node::Config& next) const {
  const node::BoardSection& board = next.board;
  if (board.kernel_arguments.empty() && board.firmware_config.empty() && board.sysctls.empty() &&
      board.vlans.empty() && !board.energy_efficient_ethernet &&
      board.trim_interval == node::BoardSection().trim_interval)
    return {};
  return fail(ErrorCode::invalid,
              "[board] kernel-arguments, firmware-config, sysctls, vlans, "
              "energy-efficient-ethernet and trim-interval act only on cards; "
              "set them in "
              "this machine's own system");
}

Task<void> Supervisor::stop_server() {
  return server_.stop(service_stop_timeout, false);
}

void Supervisor::resume_server() {
  const bool is_empty = world_.storage.read_file(layout_.settings_file, 0).has_value();
  if (!is_empty && !ending_) server_.resume();
}

Result<> Supervisor::power(PowerAction action) {
  if (action == PowerAction::reset) {
    scope_.spawn(reset());
    return {};
  }
  if (action != PowerAction::reboot && action != PowerAction::shutdown)
    return fail(ErrorCode::unsupported, "only a card can test that");
  if (options_.shared_machine)
    return fail(ErrorCode::denied, "this board shares its machine (--shared-machine)");
  TRY(dependencies_.power(action));
  goes_down_ = true;
  return {};
}

Server::Options Supervisor::server_options() {
  const auto child = [this] {
    return boards::ChildSpec{
        .program = options_.program,
        .arguments = {"run", "--config", layout_.settings_file, "--heartbeat-fd",
                      std::to_string(boards::heartbeat_descriptor), "--supervisor-token",
                      agent_.supervisor_token()},
        .inherits_limits = true};
  };
  return {
      .child = child,
      .crash_folder = layout_.state("crashes"),
      .print =
          [this](std::string_view line) {
            dependencies_.print(line);
            log_.add(line);
          },
      .heard =
          [this](const boards::Heartbeat& heartbeat) {
            if (heartbeat.health != heartbeat_.health) agent_.reload();
            heartbeat_ = heartbeat;
          },
      .on_end = [this] { heartbeat_ = {}; },
      .before_start = [this] { return agent_.check_files(management::CheckReason::server_start); }};
}

/// On a full disk the server waits, and the management API is there to free it.
void Supervisor::recover_and_start() {
  const auto recovered = management::Journal(world_.storage, layout_).recover();
  if (recovered) return resume_server();
  Logger(log_, "management").error(recovered.error().message);
  retry_ = world_.clock.call_at(world_.clock.now() + std::chrono::seconds(10),
                                [this] { recover_and_start(); });
}

Task<void> Supervisor::reset() {
  co_await server_.stop(service_stop_timeout);
  if (server_.state().running) co_return;
  const Result<> erased =
      co_await async::run_on(world_.storage_lane, [this] { return erase_board(); });
  co_await log_.audit(layout_, erased ? "reset" : "reset failed: " + erased.error().message);
  agent_.reload();
}

/// The owner and the volumes stay. The settings go last, so that it can be repeated.
Result<> Supervisor::erase_board() {
  os::Storage& storage = world_.storage;
  std::vector<std::string> folders;
  for (const char* name : {"etcd", "pki", "snapshots", "kubelet", "images", "board/console"})
    folders.push_back(std::format("{}/{}", layout_.data_dir, name));
  folders.push_back(layout_.state(management::damaged_files_name));
  for (const std::string& name : TRY(os::empty_if_missing(storage.list(layout_.data_dir)))) {
    if (name.starts_with("etcd-replaced-") || name == "etcd-staged")
      folders.push_back(layout_.data_dir + "/" + name);
  }
  if (const auto read = node::read_config_file(storage, layout_.settings_file, {})) {
    const std::string running = node::pod_run_folder(read->config);
    TRY(dependencies_.kill_pods(running));
    folders.insert(folders.begin(), {running, read->config.etcd.options.data_dir});
  }
  for (const std::string& folder : folders) {
    // The folder itself may be a mount point.
    for (const std::string& name : TRY(os::empty_if_missing(storage.list(folder))))
      TRY(storage.remove_tree(std::format("{}/{}", folder, name)));
    storage.sync_file_system(folder);
  }
  for (const char* name : {"last-good.ini", "dropped-in", "last-change.json", "last-backup.json",
                           "restored-at", "restore.db"})
    std::ignore = storage.remove_file(layout_.state(name));
  std::ignore = storage.remove_file(layout_.state(management::second_copies_name));
  for (const auto source : {node::DamageSource::server, node::DamageSource::supervisor})
    std::ignore = storage.remove_file(node::damage_file(layout_.data_dir, source));
  return storage.replace_file(layout_.settings_file, "", 0600);
}

}  // namespace tripod::appliance
