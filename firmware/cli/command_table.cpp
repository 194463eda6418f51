#include "firmware/cli/command_table.h"

#include <algorithm>

#include "firmware/cli/cli.h"
#include "firmware/cli/commands/components.h"
#include "firmware/cli/commands/image.h"
#include "firmware/cli/commands/install.h"
#include "firmware/cli/commands/reset.h"
#include "firmware/cli/commands/snapshot.h"
#include "firmware/cli/dispatch.h"
#include "firmware/console/programs.h"
#include "firmware/operations/provisioning/init.h"
#include "firmware/operations/provisioning/pki.h"
#include "platform/base/text.h"

namespace tripod::cli {
namespace {

Result<operations::Output> as_output(Result<operations::Output> output) {
  return output;
}
using operations::as_output;

/// `function` takes the machine or its world, and a request. It returns a text or an Output.
template <auto function>
constexpr CommandRow local_row(Topic topic) {
  using Request = decltype(operations::request_of(function));
  const LocalCommand run = [](linux_os::Machine& machine, AnyRequest& request) {
    if constexpr (std::is_invocable_v<decltype(function), os::World, Request>) {
      return as_output(function(machine.world(), request.as<Request>()));
    } else {
      return as_output(function(machine, request.as<Request>()));
    }
  };
  return {protocol::request_type<Request>(), topic, run};
}

template <class Request>
constexpr CommandRow program_row(Topic topic, Program program) {
  return {protocol::request_type<Request>(), topic, program};
}

template <node::Component component>
int run_as(std::string_view, std::span<const std::string> arguments) {
  return run_component(component, arguments);
}

constexpr CommandRow operation_row(const operations::CatalogEntry& entry) {
  return {entry.type, entry.topic, entry.operation};
}

Result<operations::Output> serve_console(linux_os::Machine& machine,
                                         const protocol::RunConsoleServer& request) {
  const auto start = [&](operations::Context* context) {
    return console::run_server(context, &machine.loop(), request);
  };
  return run_operation(machine, protocol::request_type<protocol::RunConsoleServer>(), {}, start);
}

constexpr CommandRow local_rows[] = {
    local_row<operations::init_cluster>(Topic::installing),
    local_row<install_command>(Topic::installing),
    program_row<protocol::CheckConfig>(Topic::settings, check_config),
    local_row<reset_command>(Topic::boards),
    local_row<snapshot_save>(Topic::backups),
    local_row<snapshot_status>(Topic::backups),
    local_row<snapshot_restore>(Topic::backups),
    local_row<snapshot_import>(Topic::backups),
    local_row<operations::pki_init>(Topic::keys),
    local_row<operations::pki_update_key>(Topic::keys),
    local_row<image_import>(Topic::images),
    local_row<image_pull>(Topic::images),
    local_row<image_list>(Topic::images),
    local_row<image_remove>(Topic::images),
    program_row<protocol::RunBoard>(Topic::other, run_server),
    program_row<protocol::Supervise>(Topic::other, supervise),
    program_row<protocol::RunEtcd>(Topic::other, run_as<node::Component::etcd>),
    program_row<protocol::RunApiServer>(Topic::other, run_as<node::Component::apiserver>),
    program_row<protocol::RunControllerManager>(Topic::other,
                                                run_as<node::Component::controller_manager>),
    program_row<protocol::RunScheduler>(Topic::other, run_as<node::Component::scheduler>),
    program_row<protocol::PrintCompletion>(Topic::other, print_completion),
    program_row<protocol::PrintVersion>(Topic::other, print_version),
    program_row<protocol::PrintHelp>(Topic::other, print_help),
    program_row<protocol::PrintCatalog>(Topic::other, print_table),
    local_row<serve_console>(Topic::other),
    operation_row(operations::catalog_entry<console::run_job>(Topic::other)),
};

}  // namespace

std::vector<CommandRow> all_commands() {
  std::vector<CommandRow> rows;
  const auto add = [&](const CommandRow& row) {
    rows.insert(std::ranges::upper_bound(rows, row.topic, {}, &CommandRow::topic), row);
  };
  for (const operations::CatalogEntry& entry : operations::catalog()) add(operation_row(entry));
  for (const CommandRow& row : local_rows) add(row);
  return rows;
}

std::optional<CommandRow> find_command(std::span<const std::string> words) {
  std::optional<CommandRow> found;
  for (const CommandRow& row : all_commands()) {
    const std::vector<std::string_view> name = split(row.name(), ' ');
    if (std::ranges::mismatch(name, words).in1 != name.end()) continue;
    if (!found || row.name().size() > found->name().size()) found = row;
  }
  return found;
}

}  // namespace tripod::cli
