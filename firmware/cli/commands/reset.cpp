#include "firmware/cli/commands/reset.h"

#include <algorithm>
#include <format>

#include "firmware/cli/dispatch.h"
#include "firmware/cli/loop_task.h"
#include "firmware/management/protocol.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/pod_role.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/node/provisioning/requests.h"
#include "platform/async/sync.h"
#include "platform/boards/containers/ending.h"
#include "platform/boards/replication/jobs.h"
#include "platform/boards/system/mounts.h"
#include "platform/os/text_file.h"

namespace tripod::cli {
namespace {

namespace remedy = health::remedy;
using operations::explain;
using operations::refuse;

constexpr std::size_t pem_bytes_max = 64 * 1024;
constexpr Duration connect_limit = std::chrono::seconds(2);

/// Folders of its own that are there: nothing else of the data directory is touched.
std::vector<std::string> folders_of(os::World world, const node::Config& config, bool keep_pki) {
  std::vector<std::string> folders = {config.etcd.options.data_dir,
                                      config.etcd.options.snapshot_dir, config.data_dir + "/board"};
  if (!keep_pki) folders.push_back(config.data_dir + "/pki");
  if (config.has(node::Role::kubelet)) {
    folders.insert(folders.end(), {node::pod_run_folder(config), config.data_dir + "/kubelet",
                                   config.data_dir + "/images"});
  }
  std::erase_if(folders, [&](const std::string& each) { return !world.storage.exists(each); });
  return folders;
}

/// Other boards' API servers, as far as the configuration names them.
std::vector<node::EtcdServer> others(const node::Config& config) {
  std::vector<node::EtcdServer> servers;
  if (auto joined = node::parse_api_url(config.join)) {
    servers.push_back(std::move(*joined));
  }
  const std::uint16_t port = config.apiserver.options.secure_port;
  for (const std::string& item : ini::split_list(config.etcd.options.initial_cluster)) {
    const std::size_t equals = item.find('=');
    auto url = ini::parse_url(item.substr(equals + 1));
    if (!url || item.substr(0, equals) == config.etcd.options.name) continue;
    servers.push_back({.tls = true, .host = url->address.ip, .port = port});
  }
  return servers;
}

Result<node::Caller> own_caller(os::World world, const node::Config& config) {
  const std::vector<std::string> authorities =
      node::authority_files(config, node::Signer::kubernetes);
  const std::string* paths[] = {authorities.empty() ? nullptr : &authorities.front(),
                                &config.own_files.certificate, &config.own_files.key};
  std::string pems[3];
  for (std::size_t i = 0; i < 3; ++i) {
    if (paths[i] == nullptr || paths[i]->empty()) {
      return fail(ErrorCode::not_found,
                  "[node] client-cert-file: this board has no certificate of "
                  "its own to ask with");
    }
    pems[i] = TRY(os::read_text_file(world.storage, *paths[i], pem_bytes_max));
  }
  auto context = TRY(node::calling_context(world, pems[0], pems[1], pems[2]));
  return node::Caller{.world = world, .context = std::move(context), .token = {}};
}

/// Asks the others to remove the member of this board.
Task<Result<std::string>> leave(node::Caller caller, std::vector<node::EtcdServer> servers,
                                std::string name) {
  auto gone = co_await node::ask_boards(std::move(caller), std::move(servers),
                                        kube::board_services::remove, name, {});
  if (gone) {
    co_return std::format("left the cluster: etcd member {} removed\n",
                          json::get_string(*gone, "id"));
  }
  if (gone.error() == ErrorCode::not_found) {
    co_return std::string("the cluster does not have this board (any more)\n");
  }
  co_return std::unexpected(gone.error());
}

Task<Result<std::string>> look_for_server(os::World world, os::Address address) {
  auto connected = co_await async::with_timeout(world.clock, connect_limit,
                                                async::connect(world.network, address));
  co_return connected ? Result<std::string>("")
                      : Result<std::string>(std::unexpected(connected.error()));
}

operations::Plan plan_reset(const std::string& name, const std::vector<std::string>& folders) {
  operations::Plan plan{
      .action = std::format("This takes {} out of its cluster, and erases its data.", name)};
  for (const std::string& folder : folders)
    plan.losses.push_back({.kind = operations::LossKind::board_data,
                           .subject = folder,
                           .board = name,
                           .text = "everything in " + folder});
  return plan;
}

operations::Command confirm_plan(operations::Context* context, operations::Plan plan) {
  CO_TRY(co_await context->confirm(std::move(plan)));
  co_return operations::Output{};
}

Result<std::string> leave_cluster(linux_os::Machine& machine, const node::Config& config) {
  std::vector<node::EtcdServer> servers = others(config);
  const bool has_data = machine.world().storage.exists(config.etcd.options.data_dir + "/raft.db");
  if (!config.has(node::Role::etcd) || !has_data || servers.empty()) return std::string();
  auto caller = TRY(own_caller(machine.world(), config));
  return run_task(machine, leave(std::move(caller), std::move(servers), config.name));
}

}  // namespace

Result<std::string> reset_command(linux_os::Machine& machine,
                                  const protocol::ResetThisBoard& request) {
  const os::World world = machine.world();
  const std::string file = request.config.value_or("/etc/tripod/tripod.ini");
  auto read = node::read_config_file(world.storage, file, {});
  if (!read && !world.storage.exists(file))
    return explain({.field = "config"}, wrap(file, read.error()).error());
  const node::Config config = TRY(std::move(read)).config;
  const os::Address& metrics = config.metrics.listen;
  if (run_task(machine, look_for_server(world, metrics))) {
    return fail(ErrorCode::conflict, std::format("{} runs: {} answers; stop it first", config.name,
                                                 metrics.to_string()));
  }
  if (run_task(machine, look_for_server(world, {config.address(), management::port})))
    return refuse(
        {.remedies = {remedy::external("systemctl stop tripod", "stop it").after("first")}},
        "the service runs");
  const std::vector<std::string> folders = folders_of(world, config, request.keep_pki);
  if (folders.empty()) return std::format("{}: has no data; nothing to do\n", config.name);
  TRY(run_operation(machine, protocol::request_type<protocol::ResetThisBoard>(),
                    {.yes = request.yes}, [&](operations::Context* context) {
                      return confirm_plan(context, plan_reset(config.name, folders));
                    }));
  auto left = leave_cluster(machine, config);
  if (!left && !request.overrides.may_skip_removal()) {
    return refuse({.override_flag = "force",
                   .remedies = {remedy::remove_board(config.name).after("after that")}},
                  "could not leave the cluster: {}; nothing was removed", left.error().message);
  }
  std::string said = left ? *left : std::format("still in the cluster: {}\n", left.error().message);
  // They have outlived the server.
  std::ignore = boards::replication::stop_all(node::pod_run_folder(config));
  TRY(boards::kill_containers(node::pod_run_folder(config) + "/containers"));
  for (const std::string& folder : folders) {
    if (auto removed = boards::remove_contents(folder); !removed)
      return wrap(folder, removed.error());
    said += std::format("removed: {}\n", folder);
  }
  return said;
}

}  // namespace tripod::cli
