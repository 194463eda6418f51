#include "firmware/cli/cli.h"

#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <format>
#include <ranges>

#include "firmware/appliance/appliance.h"
#include "firmware/appliance/service.h"
#include "firmware/appliance/slots/board_slots.h"
#include "firmware/cli/arguments.h"
#include "firmware/cli/dispatch.h"
#include "firmware/cli/loop_task.h"
#include "firmware/management/monitor/messages.h"
#include "firmware/management/version.h"
#include "firmware/monitor/health_monitor.h"
#include "firmware/node/check_files.h"
#include "firmware/node/components/flags.h"
#include "firmware/node/config/config.h"
#include "firmware/node/config/plausible.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/pod_role.h"
#include "firmware/node/server_process.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/boards/containers/crun.h"
#include "platform/boards/containers/keeper.h"
#include "platform/boards/containers/namespaces.h"
#include "platform/boards/containers/pod_ground.h"
#include "platform/boards/containers/socket_store.h"
#include "platform/boards/containers/volume_processes.h"
#include "platform/boards/net/address/held_addresses.h"
#include "platform/boards/net/mdns/held_names.h"
#include "platform/boards/pod_network/nftables.h"
#include "platform/boards/pod_network/pod_links.h"
#include "platform/boards/replication/jobs.h"
#include "platform/boards/replication/replicas.h"
#include "platform/boards/supervise/heartbeat.h"
#include "platform/boards/system/host.h"
#include "platform/boards/system/host_services.h"
#include "platform/ini/problems.h"
#include "platform/linux/crash/backtrace.h"
#include "platform/linux/crash/hang_detector.h"
#include "platform/linux/crash/signal_stack.h"
#include "platform/linux/files/directory_trees.h"
#include "platform/linux/files/file_reader.h"
#include "platform/linux/files/uncached_file.h"
#include "platform/linux/machine.h"
#include "platform/linux/net/socket_activation.h"
#include "platform/linux/net/udp.h"
#include "platform/linux/stream_relay.h"

namespace tripod::cli {
namespace {

using management::version;

constexpr std::string_view keeper_command = "keep-containers";
constexpr std::string_view relay_command = "relay-streams";
constexpr std::string_view volume_command = "volume-job";
constexpr std::string_view replica_command = "replica-job";

void print(std::FILE* to, std::string_view text) {
  std::fwrite(text.data(), 1, text.size(), to);
}

/// What runs pods on this machine.
struct Pods {
  Pods(linux_os::Machine& machine, const node::Config& config)
      : lane(machine.loop(), background_nice),
        image_lane(machine.loop(), background_nice),
        volume_helper(machine.loop(), {"/proc/self/exe", std::string(volume_command)}),
        containers(machine.loop(), Logger(machine.log(), "containers"),
                   node::pod_run_folder(config) + "/containers",
                   {"/proc/self/exe", std::string(keeper_command)},
                   {"/proc/self/exe", std::string(relay_command)}),
        network_lane(machine.loop()),
        links(machine.loop(), node::pod_network_tag(config)),
        filter("tripod-" + node::pod_network_tag(config)),
        udp(machine.loop()),
        listeners(machine.loop(), node::pod_run_folder(config) + "/containers"),
        replicas(machine.loop(), {"/proc/self/exe", std::string(replica_command)}, config.data_dir,
                 node::pod_run_folder(config)),
        names(machine.loop(), machine.world().entropy) {}

  static constexpr int background_nice = 5;
  linux_os::WorkerLane lane;
  linux_os::WorkerLane image_lane;
  linux_os::DirectoryTrees trees;
  boards::PodGround ground;
  boards::VolumeProcesses volume_helper;
  boards::Crun containers;
  linux_os::WorkerLane network_lane;  // of its own: a Service does not wait for a pod's files
  boards::PodLinks links;
  boards::Nftables filter;
  linux_os::Udp udp;
  boards::StoredListeners listeners;
  boards::replication::Replicas replicas;
  boards::HeldAddresses addresses;  // of load balancers
  boards::HeldNames names;
  node::PodMachine machine{containers,
                           ground,
                           volume_helper,
                           lane,
                           trees,
                           image_lane,
                           {links, filter, network_lane, udp, addresses, &names, &listeners},
                           linux_os::open_file,
                           &replicas};
};

/// Null if it cannot be opened; the board then runs without.
std::unique_ptr<linux_os::CrashFile> open_crash_file(linux_os::Machine& machine,
                                                     const node::Config& config) {
  auto file = linux_os::CrashFile::open_on_tmpfs(
      std::format("tripod-{}-{:08x}.crash", config.name, fnv1a(config.data_dir) & 0xffffffff));
  if (!file) {
    Logger(machine.log(), "containment")
        .warn("no crash record, so no object will be quarantined",
              LogField("why", file.error().message));
    return nullptr;
  }
  (*file)->record_fatal_signals();
  return std::move(*file);
}

Task<void> live(node::ServerProcess* server, node::Config config, linux_os::Loop* loop,
                int* exit_code) {
  *exit_code = co_await server->run(std::move(config));
  loop->stop();
}

struct RunArguments {
  std::string file = "/etc/tripod/tripod.ini";
  int heartbeat_descriptor = -1;  // given by process 1
  std::string board;              // its kind; given by process 1
  bool on_trial = false;          // is its boot slot; given by process 1
  std::string supervisor_token;
  std::span<const std::string> overrides;
};

Result<RunArguments> parse_run(std::span<const std::string> arguments) {
  RunArguments out;
  bool has_file = false;
  constexpr std::array with_value{"--config", "--heartbeat-fd", "--board", "--supervisor-token"};
  while (!arguments.empty()) {
    if (arguments[0] == "--on-trial") {
      out.on_trial = true;
      arguments = arguments.subspan(1);
      continue;
    }
    if (arguments.size() < 2 || !std::ranges::contains(with_value, arguments[0])) break;
    const std::string& value = arguments[1];
    if (arguments[0] == "--config") {
      if (has_file && out.file != value) print_warning(repeated_flag_warning("config"));
      has_file = true;
      out.file = value;
    } else if (arguments[0] == "--board") {
      out.board = value;
    } else if (arguments[0] == "--supervisor-token") {
      out.supervisor_token = value;
    } else if (const auto descriptor = to_number<int>(value)) {
      out.heartbeat_descriptor = *descriptor;
    } else {
      return fail(ErrorCode::invalid,
                  std::format("--heartbeat-fd {}: expected the number of a descriptor", value));
    }
    arguments = arguments.subspan(2);
  }
  out.overrides = arguments;
  return out;
}

bool names_missing_file(const node::Config& config, os::Storage& storage) {
  return std::ranges::any_of(node::config_keys(), [&](const ini::Setting& setting) {
    if (setting.kind != ini::Kind::path) return false;
    const std::string& path = ini::text_field(setting, &config);
    return !path.empty() && config.sources.is_set(&config, &path) && !storage.exists(path);
  });
}

/// The parent of a node's containers (platform/boards/containers/keeper.h). For this program alone.
int keep_containers(std::span<const std::string> arguments) {
  if (arguments.size() != 1) return wrong_usage("keep-containers: expected a folder");
  auto machine = linux_os::Machine::create(LogLevel::warn);
  auto keeper = boards::Keeper::open(machine->loop(), arguments[0]);
  if (!keeper) return complain(keeper.error().message);
  machine->loop().run();
  return 0;
}

int run_monitor(std::span<const std::string> arguments) {
  auto machine = linux_os::Machine::create(LogLevel::info);
  auto supervisor = linux_os::stream_of_input(machine->loop());
  if (arguments.size() != 2 || !supervisor)
    return wrong_usage("monitor: only a board's supervisor starts it; see `tripod status`");
  boards::HostServices services(machine->loop());
  const Result<> ended = run_task(
      *machine, operations::run_monitor(machine->world(), &services, {arguments[0], arguments[1]},
                                        std::move(*supervisor)));
  return ended ? 0 : complain(ended.error().message);
}

}  // namespace

int check_config(std::string_view, std::span<const std::string> arguments) {
  std::vector<std::string> rest(arguments.begin(), arguments.end());
  const bool no_files = std::erase(rest, "--no-files") > 0;
  if (rest.empty() || rest[0].starts_with("--")) {
    return wrong_usage("check-config: expected a FILE first, then what is set over it",
                       "check-config");
  }
  auto machine = linux_os::Machine::create(LogLevel::error);
  const auto read =
      node::read_config_file(machine->world().storage, rest[0], std::span(rest).subspan(1));
  if (!read) return complain(read.error().message);
  for (const std::string& warning : read->warnings) print_warning(warning);
  ini::Problems problems;
  if (auto plausible = node::check_plausible(read->config); !plausible) {
    problems.add(plausible.error().message);
  }
  if (auto files = no_files ? Result<>() : node::check_files(read->config, machine->world());
      !files) {
    problems.add(files.error().message);
    if (names_missing_file(read->config, machine->world().storage))
      problems.add("(--no-files checks the configuration alone)");
  }
  if (problems.any()) return complain(problems.text());
  print(stdout, std::format("{}: ok\n", rest[0]));
  return 0;
}

int run_server(std::string_view, std::span<const std::string> arguments) {
  auto parsed = parse_run(arguments);
  if (!parsed) return wrong_usage(parsed.error().message, "run");
  const auto& [file, heartbeat_descriptor, board, on_trial, supervisor_token, overrides] = *parsed;
  auto machine = linux_os::Machine::create(LogLevel::info);
  auto read = node::read_config_file(machine->world().storage, file, overrides);
  if (!read) return complain(read.error().message);
  for (const std::string& warning : read->warnings) Logger(machine->log(), "config").warn(warning);
  node::Config* config = &read->config;
  config->on_trial = on_trial;
  config->supervisor_token = supervisor_token;
  config->etcd.options.healing.hooks =
      std::make_shared<etcd::HealingHooks>(linux_os::open_uncached);
  machine->log().set_level(config->log_level);
  appliance::BoardSlots slots(machine->world().storage, board, std::string(version));
  const linux_os::SignalStack signal_stack;
  const auto crash_file = open_crash_file(*machine, *config);
  linux_os::HangDetector hang_detector(crash_file.get());
  boards::HeldAddresses addresses;
  std::unique_ptr<Pods> pods;  // of a board that runs any
  const auto equip = [&](node::Node& node, const node::Config& prepared) {
    if (!board.empty()) node.use_slots(slots);
    if (crash_file) node.use_crash_record(*crash_file);
    node.use_addresses(addresses);
    node.use_relay(machine->relay());
    if (!prepared.has(node::Role::kubelet)) return;
    pods = std::make_unique<Pods>(*machine, prepared);
    node.use_pods(pods->machine);
  };
  node::ServerProcess::Dependencies dependencies{.world = machine->world(),
                                                 .memory_bytes = linux_os::Machine::memory_bytes(),
                                                 .equip = equip,
                                                 .on_started = [&] { hang_detector.limit_turns(); },
                                                 .complain = complain};
  if (heartbeat_descriptor >= 0)
    dependencies.send_heartbeat = std::bind_front(boards::send_heartbeat, heartbeat_descriptor);
  node::ServerProcess server(std::move(dependencies));
  for (int number : {SIGTERM, SIGINT, SIGUSR1})
    machine->loop().on_signal(number, [&server, number] { server.stop(number == SIGUSR1); });
  machine->loop().on_turn([&](Duration worked) {
    hang_detector.on_turn();
    if (server.node() != nullptr) server.node()->observe_turn(worked);
  });
  int exit_code = 0;
  Scope scope(machine->loop());
  scope.spawn(live(&server, std::move(*config), &machine->loop(), &exit_code));
  machine->loop().run();
  return exit_code;
}

int supervise(std::string_view program, std::span<const std::string> arguments) {
  const auto parsed = parse_arguments(protocol::request_type<protocol::Supervise>(), arguments);
  if (!parsed) return wrong_usage(parsed.error().message, "supervise");
  for (const std::string& warning : parsed->warnings) print_warning(warning);
  protocol::Supervise request;
  if (const auto read = protocol::read_command_line(parsed->line, protocol::fields_of(request));
      !read)
    return wrong_usage(read.error().message, "supervise");
  if (request.listen && !boards::parse_ip(*request.listen))
    return wrong_usage("--listen: expected an IP address", "supervise");
  const auto ended = appliance::run_service(
      {.program = std::string(program.starts_with('/') ? program : "/proc/self/exe"),
       .version = std::string(version),
       .settings_file = request.config.value_or("/etc/tripod/tripod.ini"),
       .listen_ip = request.listen.value_or(""),
       .shared_machine = request.shared_machine});
  return ended ? 0 : complain(ended.error().message);
}

int run_command(std::string_view program, std::span<const std::string> arguments) {
  linux_os::log_backtrace_on_crash();
  // The kernel starts process 1 with arguments of its own.
  if (appliance::is_board(program)) appliance::run_board(std::string(version));
  // A link with a component's name stands for that command.
  if (const std::string_view name = program.substr(program.rfind('/') + 1);
      std::ranges::contains(names_of(node::Component()), name)) {
    std::vector<std::string> words = {std::string(name)};
    words.insert(words.end(), arguments.begin(), arguments.end());
    return dispatch("tripod", words);
  }
  if (arguments.empty()) return wrong_usage("expected a command");
  const std::string& command = arguments[0];
  if (program == "/proc/self/exe")
    boards::set_process_name(command == keeper_command ? "tripod-shim" : "tripod");
  // Before --help is looked for: its arguments come from pods.
  if (command == volume_command) return boards::run_volume_job(arguments.subspan(1));
  if (command == replica_command) return boards::replication::run_job(arguments.subspan(1));
  if (command == relay_command) linux_os::run_stream_relay();
  if (command == "pause") boards::hold_process_namespace();  // in pods that share processes
  if (command == keeper_command) return keep_containers(arguments.subspan(1));
  if (command == management::monitor_command) return run_monitor(arguments.subspan(1));
  return dispatch(program, arguments);
}

}  // namespace tripod::cli
