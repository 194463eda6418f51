#include "firmware/appliance/appliance.h"

#include <format>

#include "firmware/appliance/boot/boot.h"
#include "firmware/appliance/boot/clock_floor.h"
#include "firmware/appliance/boot/managed_card.h"
#include "firmware/appliance/boot/pods.h"
#include "firmware/appliance/server.h"
#include "firmware/appliance/slots/reset_tests.h"
#include "firmware/appliance/slots/slot_settings.h"
#include "firmware/appliance/slots/slot_trial.h"
#include "firmware/appliance/start_report.h"
#include "firmware/appliance/status_screen.h"
#include "firmware/appliance/upkeep.h"
#include "firmware/management/agent.h"
#include "firmware/management/console/console_url.h"
#include "firmware/management/linux_system.h"
#include "firmware/protocol/faults.h"
#include "platform/base/text.h"
#include "platform/boards/drivers/drivers.h"
#include "platform/boards/net/mdns/mdns_responder.h"
#include "platform/boards/net/network_setup.h"
#include "platform/boards/supervise/watchdog.h"
#include "platform/boards/system/machine_state.h"
#include "platform/boards/system/mounts.h"
#include "platform/boards/system/power_button.h"
#include "platform/boards/system/signals_of_life.h"
#include "platform/boards/time/clock_setting.h"
#include "platform/boards/time/time_keeper.h"
#include "platform/boards/update/slot_device.h"
#include "platform/boards/update/systemd_boot.h"
#include "platform/linux/machine.h"

namespace tripod::appliance {
namespace {

constexpr int signal_interrupt = 2;
constexpr int signal_user_1 = 10;
constexpr int signal_user_2 = 12;
constexpr int signal_terminate = 15;
constexpr int signal_child_ended = 17;

constexpr Duration report_delay = std::chrono::minutes(2);  // of a board that is not ready
constexpr Duration link_delay = std::chrono::seconds(5);    // until an interface knows its link
constexpr Duration udev_restart_delay = std::chrono::seconds(5);
constexpr Duration patience_to_stop = std::chrono::seconds(20);
constexpr Duration reminder_interval = std::chrono::seconds(60);
constexpr Duration save_interval = std::chrono::hours(1);  // of the time: one small write
constexpr Duration show_delay = std::chrono::milliseconds(700);
constexpr Duration show_interval = std::chrono::seconds(10);
constexpr const char* setup_hostname = "tripod";
constexpr std::size_t screen_columns = 80;
constexpr std::chrono::seconds shutdown_limit{120};

class Appliance final : public management::Host {
 public:
  Appliance(linux_os::Machine& machine, std::string version)
      : machine_(machine),
        version_(std::move(version)),
        loop_(machine.loop()),
        system_(machine),
        log_store_(machine.world()),
        report_(log_store_, machine.world().storage),
        log_(report_, "board"),
        scope_(machine.loop()) {}

  /// Turns until the machine ends.
  void run(Result<> mounted);

  management::HostFacts host_facts() const override;
  Result<> check_settings(const node::Config& next) const override;
  void describe_card(protocol::SelftestReport& report) const override;
  bool needs_reboot(const node::Config& next) const override {
    return differs_for_boot(booted_, next);
  }
  Task<void> stop_server() override;
  void resume_server() override;
  void advance_clock(WallTime time) override;
  Result<> power(management::PowerAction action) override;

 private:
  void start_network();
  void network_changed();
  void start_watchdog();
  void feed();
  void start_server();
  void reap();
  void restart_udev();
  void save_report();
  void show_light(boards::Light light) { boards::show_light("/sys", light, booted_.status_leds); }
  void wait_for_person();
  void start_trial();
  void start_clock();
  void announce_name(const std::string& name, const std::optional<boards::MdnsOwner>& owner = {});
  std::vector<std::string> browser_urls() const;
  /// False when `other` is an address of this board.
  bool name_taken(const std::string& name, const boards::Ip& other);
  Task<void> keep_saving_time();
  void write_names();
  /// Shows the board's state soon, unless it shows already.
  void show();
  void show_now();
  StatusFacts facts() const;
  std::string memory() const;
  std::vector<std::string> address_conflicts() const;
  void heard(const boards::Heartbeat& heartbeat);
  void end(boards::Ending ending, std::string_view why);
  Task<void> shut_down(boards::Ending ending);
  void unmount_disks();
  Task<void> wait_for_watchdog();
  void apply_sysctls();
  std::vector<std::string> unapplied_settings() const;
  std::vector<std::string> search_domains() const;
  boards::TimeServers time_servers() const;

  linux_os::Machine& machine_;
  std::string version_;
  linux_os::Loop& loop_;
  management::LinuxSystem system_;
  management::LogStore log_store_;
  StartReport report_;
  Logger log_;
  Scope scope_;
  Booted booted_;
  std::unique_ptr<boards::NetworkSetup> network_;
  std::unique_ptr<Server> server_;
  std::unique_ptr<management::Agent> agent_;
  std::unique_ptr<SlotTrial> trial_;
  std::optional<boards::Watchdog> watchdog_;
  /// By name and interface.
  std::map<std::pair<std::string, int>, std::unique_ptr<boards::MdnsResponder>> responders_;
  std::string name_taken_by_;
  std::unique_ptr<boards::TimeKeeper> time_;
  std::unique_ptr<boards::PowerButton> power_button_;
  boards::Heartbeat heartbeat_;
  std::string shown_;  // what the screen shows, but for what changes all the time
  std::unique_ptr<os::Operation> showing_;
  std::unique_ptr<os::Operation> feeding_;
  std::unique_ptr<os::Operation> reminder_;
  std::unique_ptr<os::Operation> reporting_;
  std::unique_ptr<os::Operation> udev_restart_;
  std::vector<std::string> sysctl_problems_;
  std::vector<boards::Sysctl> applied_sysctls_;  // as they were read back
  bool tests_watchdog_ = false;
  bool was_ready_ = false;
  bool ready_ = false;
  bool network_was_ready_ = false;
  bool server_held_ = false;  // while a change is installed
  bool ending_on_request_ = false;
  bool ending_ = false;
};

void Appliance::run(Result<> mounted) {
  booted_ = boot(machine_.world(), std::move(mounted), log_);
  if (booted_.tries_other_slot) {
    log_.warn("rebooting", LogField("why", "the other slot is to be tried"));
    unmount_disks();
    boards::end_machine(boards::Ending::try_other_slot);
  }
  std::ignore = boards::apply_sysctls(boards::default_sysctls());
  std::ignore =
      boards::apply_sysctls(booted_.settings.sysctls);  // again once the interfaces are there
  std::ignore = boards::set_hostname(booted_.settings.hostname.empty() ? "tripod"
                                                                       : booted_.settings.hostname);
  write_names();
  loop_.on_signal(signal_child_ended, [this] { reap(); });
  loop_.on_signal(signal_terminate, [this] { end(boards::Ending::power_off, "asked by SIGTERM"); });
  loop_.on_signal(signal_user_2, [this] { end(boards::Ending::power_off, "asked by SIGUSR2"); });
  loop_.on_signal(signal_user_1, [this] {
    // The server has written the other slot.
    if (trial_->asked_to_try()) end(boards::Ending::try_other_slot, "an update is to be tried");
  });
  loop_.on_signal(signal_interrupt, [this] { end(boards::Ending::reboot, "asked by SIGINT"); });
  power_button_ = std::make_unique<boards::PowerButton>(
      loop_, [this] { end(boards::Ending::power_off, "power button"); });
  start_watchdog();
  start_trial();
  agent_ = std::make_unique<management::Agent>(
      management::Agent::Options{
          .layout = layout_of(booted_),
          .has_monitor = true,
          .print = [](std::string_view line) { say(std::format("{}\n", line)); },
          .trial = booted_.trial},
      machine_.world(), system_, *this, log_store_);
  agent_->start();
  start_network();
  if (booted_.data == DataState::writable && booted_.settings.trim_interval > Duration::zero())
    scope_.spawn(trim_periodically(&machine_, booted_.settings.trim_interval, log_));
  if (!booted_.problem.empty()) wait_for_person();
  show();  // also where no network ever comes
  reporting_ = loop_.call_at(loop_.now() + (booted_.problem.empty() ? report_delay : link_delay),
                             [this] { save_report(); });
  reap();
  loop_.run();
}

void Appliance::start_trial() {
  SlotTrial::Options options{.limits = {.patience = booted_.settings.update_patience},
                             .writable = booted_.data == DataState::writable,
                             .changed = [this] { show(); },
                             .give_up =
                                 [this](std::string_view why) {
                                   end(boards::Ending::reboot,
                                       std::format("back to the old slot: {}", why));
                                 }};
  trial_ = std::make_unique<SlotTrial>(std::move(options), machine_.world().storage, loop_, log_);
  trial_->begin();
  if (!booted_.problem.empty()) trial_->health(false, booted_.problem);
}

void Appliance::start_network() {
  network_ = std::make_unique<boards::NetworkSetup>(
      boards::NetworkSetup::Options{
          .plan = booted_.settings.network,
          .hostname = booted_.settings.hostname,
          .draw = [this] { return static_cast<std::uint32_t>(machine_.world().entropy.next()); },
          .changed = [this] { network_changed(); }},
      loop_, log_);
  if (auto started = network_->start(); !started) {
    booted_.problem += std::format("network: {}", started.error().message);
  }
  scope_.spawn(
      heal_stalled_links(machine_.world(), network_.get(), log_,
                         [this](std::string_view why) { end(boards::Ending::reboot, why); }));
}

void Appliance::apply_sysctls() {
  sysctl_problems_.clear();
  applied_sysctls_.clear();
  for (const boards::Sysctl& each : booted_.settings.sysctls) {
    const Result<> applied = boards::apply_sysctls({&each, 1});
    if (applied) applied_sysctls_.push_back({each.name, each.read()});
    if (!applied)
      log_.error(sysctl_problems_.emplace_back("[board] sysctls: " + applied.error().message));
  }
}

std::vector<std::string> Appliance::unapplied_settings() const {
  std::vector<std::string> problems = sysctl_problems_;
  for (const boards::Sysctl& each : applied_sysctls_) {
    if (const std::string now = each.read(); now != each.value)
      problems.push_back(
          std::format("[board] sysctls: tripod or a pod has changed {} to {}", each.name, now));
  }
  if (!booted_.unapplied_boot_settings.empty()) problems.push_back(booted_.unapplied_boot_settings);
  if (!name_taken_by_.empty())
    problems.push_back("[board] hostname: the machine at " + name_taken_by_ +
                       " has that name, too");
  if (!network_was_ready_) return problems;
  for (const std::string& vlan : network_->missing_vlans())
    problems.push_back(std::format("[board] vlans: {} could not be made", vlan));
  for (const std::string& problem : network_->mtu_problems())
    problems.push_back("[board] mtu: " + problem);
  return problems;
}

Result<> Appliance::check_settings(const node::Config& next) const {
  const node::BoardSettings settings = TRY(node::read_board_settings(next));
  os::Storage& storage = machine_.world().storage;
  for (const boards::Sysctl& each : settings.sysctls) {
    // Those of an interface or of a module may appear with the change.
    if (!each.path().starts_with("/proc/sys/net/") && !storage.exists(each.path()))
      return fail(ErrorCode::invalid,
                  std::format("[board] sysctls: this kernel has no {}", each.name));
  }
  for (const boards::Vlan& vlan : settings.network.vlans) {
    if (!storage.exists("/sys/class/net/" + vlan.parent + "/device"))
      return fail(ErrorCode::invalid,
                  std::format("[board] vlans: this board has no interface {}", vlan.parent));
  }
  for (const boards::InterfacePlan& each : settings.network.interfaces) {
    if (boards::parse_vlan(each.interface) && settings.network.vlans.empty())
      return fail(
          ErrorCode::invalid,
          std::format("[board] vlans: expected {}, since an address is on it", each.interface));
  }
  return check_boot_settings(settings.boot, booted_.board);
}

void Appliance::describe_card(protocol::SelftestReport& report) const {
  const boards::BootFacts boot = boards::boot_facts(boot_folder);
  report.clock = facts().clock;
  if (watchdog_)
    report.watchdog = std::format("{}, {} s", watchdog_->name(), watchdog_->timeout().count());
  report.slot = boards::slot_name(boot.partition);
  const Result<> counted = boards::check_boot_counting(boot_folder);
  if (!counted) report.slot_problem = counted.error().message;
  if (boot.partition == 0) report.slot_problem = boards::explain_unknown_slot(boot);
  report.reset_test = read_reset_test(machine_.world().storage);
}

void Appliance::network_changed() {
  write_names();  // DHCP may have named servers
  announce_name(booted_.settings.hostname);
  // All blank cards try to get this name for their set-up page, unless a cluster wants it.
  if (booted_.blank) announce_name(setup_hostname, boards::MdnsOwner{.groups = {"blank"}});
  agent_->on_network_change();
  show();
  if (network_was_ready_) return;
  if (!network_->ready()) {
    // Two boards with one address are two members with one name: this one does not begin.
    if (!address_conflicts().empty()) show_light(boards::Light::fast);
    return;
  }
  if (booted_.problem.empty()) show_light(boards::Light::slow);
  network_was_ready_ = true;
  say_phase("network");
  apply_sysctls();
  start_clock();
  if (!server_held_) resume_server();
}

/// "<name>.local" on each interface that has an address.
void Appliance::announce_name(const std::string& name,
                              const std::optional<boards::MdnsOwner>& owner) {
  for (const boards::NetworkSetup::Interface& each : network_->interfaces()) {
    if (each.link == 0 || each.addresses.empty()) continue;
    auto& responder = responders_[{name, each.link}];
    if (!responder) {
      boards::MdnsResponder::Options options{
          .link = each.link, .interface = each.name, .hostname = name, .conflict = {}};
      options.conflict = [this, name](const boards::Ip& other) { return name_taken(name, other); };
      options.draw = [this] { return static_cast<std::uint32_t>(machine_.world().entropy.next()); };
      options.denies_other_types = true;
      auto opened = boards::MdnsResponder::open(std::move(options), loop_);
      if (!opened) {
        log_.warn("no name in .local", LogField("error", opened.error().to_string()));
        continue;
      }
      responder = std::move(*opened);
    }
    std::vector<boards::Ip> addresses;
    for (const boards::IpPrefix& address : each.addresses) addresses.push_back(address.ip);
    if (!each.carrier) addresses.clear();  // so that the name is probed again with the next link
    responder->announce(std::move(addresses), owner);
  }
}

std::vector<std::string> Appliance::browser_urls() const {
  std::vector<std::string> urls;
  if (!agent_ || !network_) return urls;
  std::ranges::transform(agent_->console().hosts(), std::back_inserter(urls),
                         management::console_url);
  if (agent_->fingerprint().empty()) return urls;
  const bool is_name_taken = std::ranges::any_of(responders_, [](const auto& each) {
    const auto& [key, responder] = each;
    return key.first == setup_hostname && responder &&
           responder->holder() == boards::MdnsHolder::stranger;
  });
  if (!is_name_taken) urls.push_back(std::format("http://{}.local", setup_hostname));
  for (const boards::NetworkSetup::Interface& each : network_->interfaces()) {
    for (const boards::IpPrefix& address : each.addresses) {
      if (!address.ip.v6) urls.push_back("http://" + address.ip.to_string());
    }
  }
  return urls;
}

bool Appliance::name_taken(const std::string& name, const boards::Ip& other) {
  // Our own address on another interface is no stranger.
  for (const boards::NetworkSetup::Interface& each : network_->interfaces()) {
    for (const boards::IpPrefix& address : each.addresses) {
      if (address.ip == other) return false;
    }
  }
  if (name != booted_.settings.hostname) return true;
  if (!name_taken_by_.empty()) return true;  // its other addresses are no news
  name_taken_by_ = other.to_string();
  log_.error("another board has this board's name; give one of them another [board] hostname",
             LogField("name", booted_.settings.hostname), LogField("other", name_taken_by_));
  show();
  return true;
}

std::vector<std::string> Appliance::search_domains() const {
  std::vector<std::string> domains = booted_.settings.search_domains;
  // Other name servers than the lease's do not know its domains.
  if (domains.empty() && booted_.settings.nameservers.empty() && network_)
    return network_->search_domains();
  std::erase_if(domains, [](const std::string& name) { return lower(name) == "none"; });
  return domains;
}

boards::TimeServers Appliance::time_servers() const {
  return boards::choose_time_servers(
      {booted_.settings.ntp_servers, booted_.settings.fallback_ntp_servers},
      network_ ? network_->ntp_servers() : std::vector<std::string>());
}

void Appliance::write_names() {
  std::vector<std::string> nameservers = booted_.settings.nameservers;
  if (nameservers.empty() && network_) nameservers = network_->nameservers();
  auto written = boards::write_name_files(booted_.settings.hostname, booted_.settings.hosts,
                                          nameservers, search_domains());
  if (!written) log_.warn("no name files", LogField("error", written.error().to_string()));
}

void Appliance::start_clock() {
  time_ = std::make_unique<boards::TimeKeeper>(
      boards::TimeKeeper::Options{.floor = booted_.clock_floor,
                                  .servers = [this] { return time_servers(); },
                                  .changed = [this] { show(); },
                                  .peers = booted_.settings.peers,
                                  .no_server = protocol::faults::time_server},
      machine_.world(), loop_, log_);
  scope_.spawn(time_->run());
  scope_.spawn(keep_saving_time());
}

/// Only a time that servers gave is worth keeping: a wrong one would become the floor of the next
/// boot.
Task<void> Appliance::keep_saving_time() {
  if (booted_.data != DataState::writable) co_return;
  os::World world = machine_.world();
  std::optional<MonotonicTime> saved_at;
  bool was_synchronized = false;
  do {
    // A ready server shows that the certificates are valid at this time.
    const bool is_plausible = time_->synchronized() || ready_;
    const bool is_better = time_->synchronized() && !std::exchange(was_synchronized, true);
    if (!is_plausible || (!is_better && saved_at && loop_.now() - *saved_at < save_interval))
      continue;
    saved_at = loop_.now();
    auto saved = co_await async::run_on(world.storage_lane,
                                        [storage = &world.storage, now = loop_.wall_now()] {
                                          return save_time(*storage, saved_time_file, now);
                                        });
    if (!saved) log_.warn("time not saved", LogField("error", saved.error().to_string()));
  } while (co_await async::sleep_for(loop_, std::chrono::seconds(10)));
}

void Appliance::show() {
  if (!showing_) showing_ = loop_.call_at(loop_.now() + show_delay, [this] { show_now(); });
}

void Appliance::show_now() {
  StatusFacts now = facts();
  boards::write_screen(render_status(now, screen_columns));
  // The clock on the screen goes on, and so on; a serial line scrolls, and gets only what is news.
  now.time.clear();
  now.memory.clear();
  std::string news = render_status(now, screen_columns);
  if (news != shown_) say(render_status(facts(), screen_columns));
  shown_ = std::move(news);
  showing_ = loop_.call_at(loop_.now() + show_interval, [this] { show_now(); });
}

std::vector<std::string> Appliance::address_conflicts() const {
  std::vector<std::string> out;
  if (!network_) return out;
  for (const boards::NetworkSetup::Interface& each : network_->interfaces()) {
    out.insert(out.end(), each.conflicts.begin(), each.conflicts.end());
  }
  return out;
}

std::string Appliance::memory() const {
  const boards::MemoryUse use = boards::memory_use(server_ ? server_->pid() : 0);
  auto mib = [](std::uint64_t bytes) { return static_cast<double>(bytes) / (1 << 20); };
  return std::format("{:.1f} MiB server, {:.1f} MiB process 1, {:.0f} of {:.0f} MiB available",
                     mib(use.child_bytes), mib(use.own_bytes), mib(use.available_bytes),
                     mib(use.total_bytes));
}

StatusFacts Appliance::facts() const {
  StatusFacts out;
  out.version = version_;
  out.hostname = booted_.settings.hostname;
  out.board = booted_.board;
  if (network_) {
    for (const boards::NetworkSetup::Interface& each : network_->interfaces()) {
      StatusFacts::Interface shown{.name = each.name, .carrier = each.carrier, .addresses = {}};
      for (const boards::IpPrefix& address : each.addresses) {
        shown.addresses.push_back(address.to_string());
      }
      out.interfaces.push_back(std::move(shown));
    }
  }
  if (booted_.config) out.roles = booted_.config->role_names;
  if (booted_.config && booted_.config->witness) out.roles = {"witness"};
  out.health = "the server does not run";
  if (server_ && server_->state().running) {
    const std::string text = heartbeat_.text.empty() ? "starting" : heartbeat_.text;
    out.health = (ready_ ? "ready: " : "not ready: ") + text;
  }
  out.memory = memory();
  if (server_) {
    out.restarts = server_->restarts();
    out.last_end = server_->last_end();
  }
  out.clock = time_ ? time_->status() : "not synchronized";
  out.time = to_rfc3339(loop_.wall_now());
  out.update = trial_ ? trial_->text() : "";
  out.fingerprint = agent_ ? agent_->fingerprint() : "";
  out.browser_urls = browser_urls();
  out.problem = booted_.problem;
  for (const std::string& conflict : address_conflicts()) {
    out.problem += std::format("{}{}", out.problem.empty() ? "" : "\n", conflict);
  }
  if (!name_taken_by_.empty()) {
    out.problem += std::format("{}{} has the same name; give one of them another [board] hostname",
                               out.problem.empty() ? "" : "\n", name_taken_by_);
  }
  return out;
}

void Appliance::start_server() {
  Server::Options options;
  options.child = [this] {
    boards::ChildSpec spec{
        .program = "/proc/self/exe",
        .arguments = {"run", "--config", booted_.configuration_file(), "--heartbeat-fd",
                      std::to_string(boards::heartbeat_descriptor), "--board", booted_.board,
                      "--supervisor-token", agent_->supervisor_token()},
        .memory_bytes_max = booted_.settings.memory_bytes_max,
        .killed_last = booted_.runs_pods,
        .high_cpu_weight = true};
    // The old slot may have to go on with what this server writes.
    if (trial_->on_trial()) spec.arguments.emplace_back("--on-trial");
    return spec;
  };
  options.crash_folder = std::string(state_folder) + "/crashes";
  options.print = [this](std::string_view line) {
    say(std::format("{}\n", line));
    report_.add_server_line(line);
    log_store_.add(line);
  };
  options.heard = [this](const boards::Heartbeat& heartbeat) { heard(heartbeat); };
  options.on_end = [this] {
    ready_ = false;
    trial_->health(false, std::format("the server ended: {}", server_->last_end()));
    heartbeat_ = {};  // the next server's first one is news
    show();
  };
  options.before_start = [this] {
    return agent_->check_files(management::CheckReason::server_start);
  };
  if (booted_.config->kubelet.fencing) options.on_disk_failure = [] { answer_pings(false); };
  server_ =
      std::make_unique<Server>(std::move(options), log_store_.world(), system_.launcher(), scope_);
  server_->start();
  say_phase("server");
}

management::HostFacts Appliance::host_facts() const {
  const StatusFacts shown = facts();
  const WallTime built = image_build_time(machine_.world().storage, "/board.ini");
  return {.version = std::format("{} ({})", version_, to_rfc3339(built)),
          .model = booted_.board,
          .server_pid = server_ ? server_->pid() : 0,
          .heartbeat = heartbeat_,
          .restarts = shown.restarts,
          .last_end = shown.last_end,
          .last_exit = server_ ? server_->last_exit() : protocol::ExitReason::none,
          .problem = booted_.blank ? "" : shown.problem,
          .update_on_trial = trial_->on_trial(),
          .update_rollback = boards::rollback_reason(trial_->last_update()),
          .dhcp_time_servers = network_ ? network_->ntp_servers() : std::vector<std::string>(),
          .fallback_time_servers = time_servers().fallback,
          .search_domains = search_domains(),
          .mtu = network_ ? network_->mtu() : 0,
          .unapplied_settings = unapplied_settings(),
          .eeprom_date = booted_.eeprom_date,
          .built = built};
}

Task<void> Appliance::stop_server() {
  server_held_ = true;
  if (server_) co_await server_->stop(patience_to_stop, false);
}

void Appliance::resume_server() {
  server_held_ = false;
  if (ending_ || !network_was_ready_ || !booted_.problem.empty()) return;
  if (server_) return server_->resume();
  start_server();
}

void Appliance::advance_clock(WallTime time) {
  if ((time_ && time_->synchronized()) || time < loop_.wall_now()) return;
  if (boards::step_clock(time))
    std::ignore = save_time(machine_.world().storage, saved_time_file, time);
}

Result<> Appliance::power(management::PowerAction action) {
  using enum management::PowerAction;
  if (action == reset) TRY(request_erase(machine_.world().storage));
  if (action == test_watchdog && !watchdog_)
    return fail(ErrorCode::unsupported, "the board has no watchdog");
  if (action == test_watchdog || action == test_fallback) {
    TRY(write_reset_test(machine_.world().storage, action == test_watchdog
                                                       ? protocol::ResetTest::watchdog_waiting
                                                       : protocol::ResetTest::fallback_requested));
  }
  tests_watchdog_ = action == test_watchdog;
  ending_on_request_ = true;
  end(action == shutdown ? boards::Ending::power_off : boards::Ending::reboot,
      "requested by an administrator");
  return {};
}

void Appliance::heard(const boards::Heartbeat& heartbeat) {
  const bool ready = heartbeat.health == boards::Health::ready;
  if (heartbeat != heartbeat_) show();
  heartbeat_ = heartbeat;
  // The other boards may be waiting for the same settings.
  const bool may_wait = trial_->tries_settings() && !(booted_.trial && booted_.trial->needs_ready);
  trial_->health(ready || (may_wait && heartbeat.health == boards::Health::waiting),
                 heartbeat.text);
  if (ready == ready_) return;
  ready_ = ready;
  if (ready) say_phase("ready");
  if (ready && !ending_) answer_pings(true);
  agent_->reload();
  if (ready && !std::exchange(was_ready_, true)) {
    reporting_.reset();
    report_.withdraw(trial_->on_trial());
  }
  if (!ready) log_.warn("not ready", LogField("reason", heartbeat.text));
  show_light(ready ? boards::Light::steady : boards::Light::slow);
}

void Appliance::save_report() {
  constexpr std::size_t unwrapped_columns = 1000;
  if (watchdog_) watchdog_->feed();
  report_.save(render_status(facts(), unwrapped_columns), trial_->on_trial());
  if (watchdog_) watchdog_->feed();
}

/// First the process, a period later the devices that came while it was gone.
void Appliance::restart_udev() {
  udev_restart_ = loop_.call_at(loop_.now() + udev_restart_delay, [this] {
    if (ending_ || (booted_.udev_pid != 0 && boards::begin_replaying_devices())) return;
    if (booted_.udev_pid == 0) {
      log_.warn("udev has ended; starting it again");
      booted_.udev_pid = boards::start_udev().value_or(0);
    }
    restart_udev();
  });
}

void Appliance::reap() {
  for (const boards::ChildEnd& each : system_.launcher().reap()) {
    if (each.pid != booted_.udev_pid) continue;
    booted_.udev_pid = 0;
    restart_udev();
  }
}

void Appliance::start_watchdog() {
  auto timeout = booted_.config ? booted_.settings.watchdog_timeout : std::chrono::seconds(15);
  if (booted_.watchdog) booted_.watchdog->disarm();
  if (timeout.count() == 0) return;
  auto watchdog = boards::Watchdog::open(boards::watchdog_device, timeout);
  if (watchdog) {
    watchdog_ = std::move(*watchdog);
    log_.info("watchdog", LogField("device", watchdog_->name()),
              LogField("timeout_s", watchdog_->timeout().count()));
  } else {
    log_.warn("no watchdog; process 1 reboots by itself where it can",
              LogField("error", watchdog.error().to_string()));
    log_.set_fault(protocol::faults::watchdog, watchdog.error().message);
  }
  feed();
}

void Appliance::feed() {
  if (ending_) return;  // the end has its own limit
  auto interval = watchdog_ ? watchdog_->timeout() / 3 : std::chrono::seconds(5);
  feeding_ = loop_.call_at(loop_.now() + interval, [this] { feed(); });
  std::optional<std::string> reason;
  if (server_) reason = boards::reason_to_reboot(server_->state(), {}, loop_.now());
  if (watchdog_) watchdog_->feed();
  if (reason) end(boards::Ending::reboot, *reason);
}

void Appliance::wait_for_person() {
  show_light(boards::Light::fast);
  // A blank card is how an installation begins, and no fault.
  const auto say = [this](std::string_view line) {
    booted_.blank ? log_.info(line) : log_.error(line);
  };
  say("this board waits for a person:");
  std::string_view rest = booted_.problem;
  while (!rest.empty()) {
    std::size_t end = rest.find('\n');
    say(rest.substr(0, end));
    rest = end == std::string_view::npos ? std::string_view() : rest.substr(end + 1);
  }
  if (!booted_.blank) say("fix it and switch the board off and on");
  show();
  reminder_ = loop_.call_at(loop_.now() + reminder_interval, [this] { wait_for_person(); });
}

void Appliance::end(boards::Ending ending, std::string_view why) {
  if (ending_) return;
  ending_ = true;
  log_.warn(ending == boards::Ending::power_off ? "switching off" : "rebooting",
            LogField("why", why));
  if (watchdog_) watchdog_->extend(shutdown_limit);
  reporting_.reset();
  if (ending == boards::Ending::reboot && !ending_on_request_ &&
      (!was_ready_ || trial_->on_trial()))
    save_report();
  if (trial_) trial_->ends(why);
  scope_.spawn(shut_down(ending));
}

void Appliance::unmount_disks() {
  for (const char* point : {data_folder, boot_folder}) {
    auto unmounted = boards::unmount(point);
    if (unmounted) continue;
    log_.warn("still mounted", LogField("error", unmounted.error().message));
    std::ignore = boards::make_read_only(point);
  }
}

/// Returns only if the watchdog does not reset the board.
Task<void> Appliance::wait_for_watchdog() {
  if (!boards::unmount(data_folder)) std::ignore = boards::make_read_only(data_folder);
  log_.warn("the self-test stops feeding the watchdog");
  watchdog_->extend(watchdog_->timeout());
  // Some act only when their time has passed twice.
  std::ignore = co_await async::sleep_for(loop_, 3 * watchdog_->timeout());
  std::ignore = write_reset_test(machine_.world().storage, protocol::ResetTest::watchdog_failed);
}

Task<void> Appliance::shut_down(boards::Ending ending) {
  Duration timeout = patience_to_stop;
  if (booted_.runs_pods) timeout += booted_.config->kubelet.options.shutdown_timeout();
  if (server_) co_await server_->stop(timeout);
  if (watchdog_) watchdog_->feed();
  co_await agent_->stop();
  if (booted_.runs_pods) co_await end_pods(&loop_, log_);
  if (((time_ && time_->synchronized()) || ending_on_request_) &&
      booted_.data == DataState::writable) {
    std::ignore = save_time(machine_.world().storage, saved_time_file, loop_.wall_now());
  }
  if (tests_watchdog_) co_await wait_for_watchdog();
  unmount_disks();
  log_.info("bye");
  if (watchdog_ && ending == boards::Ending::power_off) watchdog_->disarm();
  boards::end_machine(ending);
  log_.error("the kernel refuses to end");  // the watchdog, or a person, may still
}

}  // namespace

bool is_board(std::string_view program) {
  return boards::is_init(program);
}

void run_board(std::string version) {
  Result<> mounted = open_console();
  auto machine = linux_os::Machine::create(LogLevel::info);
  Appliance(*machine, std::move(version)).run(std::move(mounted));
}

}  // namespace tripod::appliance
