#include "firmware/cli/commands/components.h"

#include "firmware/cli/dispatch.h"
#include "firmware/cli/help.h"
#include "firmware/cli/loop_task.h"
#include "firmware/node/check_files.h"
#include "firmware/node/components/elected_component.h"
#include "firmware/node/server_process.h"
#include "platform/boards/net/source_address.h"
#include "platform/linux/crash/signal_stack.h"
#include "platform/linux/environment.h"
#include "platform/linux/files/uncached_file.h"
#include "platform/linux/signals.h"

namespace tripod::cli {
namespace {

/// The member would start empty beside those files, as if they were lost.
Result<> check_no_upstream_data(os::Storage& storage, const node::Config& config) {
  const std::string& folder = config.etcd.options.data_dir;
  if (!config.has(node::Role::etcd) || !storage.exists(folder + "/member/wal")) return {};
  return fail(ErrorCode::invalid,
              std::format("--data-dir={}: this folder has the files of upstream etcd, which tripod "
                          "cannot read; copy the keys of the running etcd by `tripod snapshot "
                          "import`, and restore them into another folder",
                          folder));
}

Task<Result<int>> serve_component(node::ServerProcess* server, node::Config config) {
  co_return co_await server->run(std::move(config));
}

int run_server_component(linux_os::Machine& machine, node::ComponentConfig component) {
  const os::World world = machine.world();
  const Result<> usable = check_no_upstream_data(world.storage, component.config).and_then([&] {
    return node::check_files(component.config, world);
  });
  if (!usable) return complain(usable.error().message);
  component.config.etcd.options.healing.hooks =
      std::make_shared<etcd::HealingHooks>(linux_os::open_uncached);
  const auto equip = [&](node::Node& node, const node::Config&) {
    node.use_relay(machine.relay());
    node.run_as_component(component.listen.ip);
  };
  node::ServerProcess server({.world = world,
                              .memory_bytes = linux_os::Machine::memory_bytes(),
                              .equip = equip,
                              .complain = complain});
  for (const int number : {SIGTERM, SIGINT})
    machine.loop().on_signal(number, [&server] { server.stop(/*machine_goes_down=*/false); });
  return *run_task(machine, serve_component(&server, component.config));
}

}  // namespace

int run_component(node::Component component, std::span<const std::string> arguments) {
  if (arguments.size() == 1 && arguments[0] == "--version") return print_version("tripod", {});
  const std::string_view name = names_of(component).at(std::to_underlying(component));
  const auto machine = linux_os::Machine::create(LogLevel::info);
  const os::World world = machine->world();
  auto configured = node::read_component_flags(component, arguments, linux_os::read_environment())
                        .and_then([&](node::ComponentFlags flags) {
                          return node::configure_component(
                              component, std::move(flags),
                              {world.board.hostname(), boards::default_source_address()});
                        });
  if (!configured)
    return wrong_usage(std::format("{}: {}", name, configured.error().message), name);
  for (const std::string& warning : configured->warnings) print_warning(warning);
  machine->log().set_level(configured->config.log_level);
  const linux_os::SignalStack signal_stack;
  if (component == node::Component::etcd || component == node::Component::apiserver)
    return run_server_component(*machine, std::move(*configured));
  async::Signal stop;
  for (const int number : {SIGTERM, SIGINT})
    machine->loop().on_signal(number, [&stop] { stop.notify(); });
  const Result<> ended =
      run_task(*machine, node::run_elected_component(world, &*configured, &stop));
  return ended ? 0 : complain(ended.error().message);
}

}  // namespace tripod::cli
