#include "firmware/operations/cluster/address.h"

#include <algorithm>
#include <format>
#include <functional>

#include "firmware/admin/api/session.h"
#include "firmware/admin/boards/lock.h"
#include "firmware/admin/consoles/console_access.h"
#include "firmware/kube/bootstrap/board_services.h"
#include "firmware/kube/client/config/cluster_info.h"
#include "firmware/operations/cluster/address_plan.h"
#include "firmware/operations/cluster/workers.h"
#include "firmware/operations/operations.h"
#include "platform/base/text.h"
#include "platform/boards/net/network_plan.h"
#include "platform/ini/schema.h"
#include "platform/os/text_file.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

using kube::board_services::share_address;
using kube::board_services::shared_address;

constexpr Duration patience = std::chrono::seconds(90);  // boards look at certificates every minute
constexpr Duration pause = Milliseconds(500);
constexpr unsigned private_mode = 0600;

/// What a board says of the address.
struct Shared {
  std::vector<std::string> addresses;  // without the length of their network
  std::uint16_t port = 0;
  std::string holder;
  std::vector<std::string> servers;
  std::string troubles;  // a line for each server that is not ready for it
};

std::vector<std::string> addresses_in(const json::Value& answer) {
  std::vector<std::string> addresses;
  const json::Array* listed = json::get_array(answer, "addresses");
  for (const json::Value& each : listed != nullptr ? *listed : json::Array()) {
    const std::string_view address = json::as_string(each);
    addresses.emplace_back(address.substr(0, address.find('/')));
  }
  return addresses;
}

Task<Result<Shared>> look(Session session) {
  const auto answer = co_await call_service(std::move(session), shared_address);
  if (!answer && answer.error() == ErrorCode::not_found) {
    co_return fail(ErrorCode::unsupported,
                   "the board that answered has an older release: expected this one on all boards");
  }
  if (!answer) co_return std::unexpected(answer.error());
  Shared shared{.port = static_cast<std::uint16_t>(json::get_int(*answer, "port").value_or(0)),
                .holder = std::string(json::get_string(*answer, "holder"))};
  shared.addresses = addresses_in(*answer);
  const json::Object* servers = json::get_object(*answer, "servers");
  for (const auto& [server, trouble] : servers != nullptr ? *servers : json::Object()) {
    shared.servers.emplace_back(server);
    if (json::as_string(trouble).empty()) continue;
    shared.troubles += std::format("  {}: {}\n", shared.servers.back(), json::as_string(trouble));
  }
  co_return shared;
}

Task<Result<json::Value>> set(Session session, const std::vector<std::string>& addresses) {
  json::Array wanted;
  for (const std::string& address : addresses) wanted.emplace_back(json::String(address));
  return call_service(std::move(session), share_address,
                      json::Object{{"addresses", std::move(wanted)}});
}

/// Until clients who come to the address, as `session` does, find every API server behind it.
Task<Result<>> wait_for(Context* context, Session session, std::string address) {
  for (Wait wait(*context, patience, pause);;) {
    const auto shared = co_await look(session);
    if (shared && shared->troubles.empty() && std::ranges::contains(shared->addresses, address))
      co_return Result<>{};
    const std::string trouble = shared ? shared->troubles : "  " + shared.error().message;
    CO_TRY(co_await wait.or_fail(fail(ErrorCode::unavailable,
                                      "not all boards have applied the address yet, so no "
                                      "kubeconfig was changed. Try again once this is fixed:\n" +
                                          trouble)));
  }
}

// --- who names it ---

/// Changes one text of a ConfigMap, if there is such a one.
Task<Result<>> rewrite(Session session, std::string name_space, std::string name, std::string key,
                       std::function<std::string(std::string_view)> edit) {
  const auto edit_text = [&](json::Value& map) -> Result<> {
    const std::string before = text_at(map, "data", key);
    if (const std::string after = edit(before); after != before)
      json::set(map, {"data", key}, json::Value(after));
    return {};
  };
  const auto stored =
      co_await modify_object(session.client(), resources::config_maps, name_space, name, edit_text);
  if (stored || stored.error() == ErrorCode::not_found) co_return Result<>{};
  co_return wrap(name, stored.error());
}

/// `endpoint` "192.168.1.10:6443"; empty for none.
std::string with_endpoint(std::string_view configuration, const std::string& endpoint) {
  auto document = yaml::parse(configuration);
  if (!document || !document->value.is_object()) return std::string(configuration);
  constexpr std::string_view key = "controlPlaneEndpoint";
  if (endpoint.empty()) {
    json::erase(document->value, {key});
  } else {
    json::set(document->value, {key}, json::Value(json::String(endpoint)));
  }
  return yaml::serialize(document->value);
}

/// In the kubeconfig that the command was given.
Result<> rename_server(const Session& session, const std::string& url) {
  os::Storage& storage = session.caller.world.storage;
  std::string text = TRY(os::read_text_file(storage, session.file, kube::kubeconfig_bytes_max));
  bool found = false;
  constexpr std::string_view of_urls = "0123456789.:/abcdefghijklmnopqrstuvwxyz-";
  for (std::size_t at = 0; (at = text.find(session.url, at)) != std::string::npos;) {
    const std::size_t end = at + session.url.size();
    const bool whole = end == text.size() || !of_urls.contains(text[end]);
    if (whole) text.replace(at, session.url.size(), url);
    found = found || whole;
    at += whole ? url.size() : 1;
  }
  if (!found) {
    return fail(ErrorCode::invalid,
                std::format("the cluster is at {} now, but {} does not have the text {}; change "
                            "its server by hand",
                            url, session.file, session.url));
  }
  return storage.replace_file(session.file, text, private_mode);
}

/// From now on clients come to `server`, by which `session` has come.
Task<Result<std::string>> tell_everybody(Context* context, Session session, bool shared) {
  const std::string url = node::url_of(session.server);
  CO_TRY(co_await publish_server(session, url, shared));
  CO_TRY(use_server(*context, url));
  co_return std::format(
      "{0} and cluster-info now name {1}.\n"
      "On each node that has joined by kubeadm, run:\n"
      "  sed -i 's|server: .*|server: {1}|' /etc/kubernetes/kubelet.conf\n"
      "  systemctl restart kubelet\n",
      session.file, url);
}

// --- the commands ---

void note_unfinished_address(Context& context, Remedy again) {
  context.begin_work(
      "address",
      {"the virtual IP has changed, but workers and kubeconfigs may still name the old address",
       {},
       {std::move(again)}});
}

Task<Result<std::string>> show(Session session) {
  const Shared shared = CO_TRY(co_await look(std::move(session)));
  if (shared.addresses.empty()) co_return "no virtual IP is set\n";
  co_return std::format("{}, port {}, at {}\n{}", join(shared.addresses, ", "), shared.port,
                        shared.holder.empty() ? "no board" : shared.holder, shared.troubles);
}

Task<Result<std::string>> share(Context* context, Session session,
                                std::vector<std::string> addresses, std::uint16_t port) {
  const json::Value accepted = CO_TRY(explain({.field = "IP"}, co_await set(session, addresses)));
  note_unfinished_address(
      *context,
      remedy::ready_to_run(protocol::SetAddress{.addresses = addresses}, "finish the change"));
  const std::string first = addresses_in(accepted).front();
  session.server = {.tls = true, .host = first, .port = port};
  CO_TRY(co_await wait_for(context, session, first));
  co_return co_await tell_everybody(context, std::move(session), true);
}

/// Another way to the cluster than by the address: a board that balances at its own, else any API
/// server.
Task<Result<node::EtcdServer>> find_other(Session session, Shared shared) {
  for (const bool balancer : {true, false}) {
    for (const std::string& url : shared.servers) {
      session.server = CO_TRY(node::parse_api_url(url));
      if (balancer) session.server.port = shared.port;
      if (co_await answers_version(session)) co_return session.server;
    }
  }
  co_return fail(ErrorCode::unavailable, "no board answers at its own address");
}

/// Until no board that answers has an address any more.
Task<Result<>> wait_removed(Context* context, Session session, std::vector<std::string> servers) {
  Wait wait(*context, patience, pause);
  for (const std::string& url : servers) {
    session.server = CO_TRY(node::parse_api_url(url));
    for (auto seen = co_await look(session); seen && !seen->addresses.empty();
         seen = co_await look(session)) {
      CO_TRY(co_await wait.or_fail(fail(
          ErrorCode::timeout, std::format("the address is removed, but {} still has it", url))));
    }
  }
  co_return Result<>{};
}

Task<Result<std::string>> give_up(Context* context, Session session, Shared shared) {
  // A job may have been interrupted before it told everybody.
  if (shared.addresses.empty() && !context->checkpoint.is_on_board())
    co_return "no virtual IP is set\n";
  if (context->checkpoint.is_on_board() ||
      std::ranges::contains(shared.addresses, session.server.host)) {
    session.server = CO_TRY(co_await find_other(session, shared));
  }
  CO_TRY(co_await set(session, {}));
  note_unfinished_address(*context,
                          remedy::ready_to_run(protocol::RemoveAddress{}, "finish the change"));
  std::string told = CO_TRY(co_await tell_everybody(context, session, false));
  CO_TRY(co_await wait_removed(context, std::move(session), shared.servers));
  co_return told;
}

/// The servers check this, too, but by then the page has been sent to the address.
Task<Result<>> check_new_addresses(Context* context, Cluster cluster,
                                   std::vector<std::string> hosts) {
  if (cluster.boards.empty() && !context->admin.client_certificate_data.empty())
    cluster = co_await survey(context, Browse::never);
  for (const std::string& host : hosts) {
    CO_TRY(check_new_virtual_ip(cluster, host));
    // Every machine has all loopback addresses.
    if (cluster.boards.empty() || boards::parse_ip(host)->is_loopback()) continue;
    CO_TRY(explain({.field = "IP"}, co_await check_virtual_ip_free(context, host, cluster.boards)));
  }
  co_return Result<>{};
}

/// The page may lose its address, so a job asks, and names the next `host`. A command does not ask.
Task<Result<>> begin_address_change(Context* context, Plan plan, std::string host) {
  if (context->checkpoint.is_on_board() && !host.empty()) {
    plan.notes.push_back(std::format("The console is then at {}, and you need a new kubeconfig.",
                                     console_url(host)));
    CO_TRY(co_await context->confirm(plan));
    co_await context->console.announce_move(host, "");
  } else {
    context->announce(plan);
  }
  co_return Result<>{};
}

/// The old address may be what has stopped working. So a job asks a board directly, and so does a
/// command whose server does not answer.
Task<Result<Session>> open_for_change(Context* context, Cluster* found, bool dry_run) {
  if (!context->checkpoint.is_on_board()) {
    const Session session = CO_TRY(co_await open_server(context));
    if (context->admin.client_certificate_data.empty() || co_await answers_version(session) ||
        (co_await survey(context, Browse::never)).ready_board() == nullptr)
      co_return session;
  }
  context->begin_step("Checking the boards");
  context->console.expect_steps(2);
  *found = CO_TRY(co_await find_or_lock_cluster(context, dry_run));
  co_return found->api(*context);
}

/// `told`: for the command line.
Command finish_change(Context* context, Cluster with_workers, std::string told) {
  context->begin_step("Telling all boards");
  const std::string redirected =
      CO_TRY(co_await redirect_workers(context, std::move(with_workers)));
  // This command also serves boards without the management API.
  const Board entry = co_await inspect(context, context->admin.host);
  if (entry.status.console && !entry.status.console->password_id.empty())
    warn_unless_recorded(*context, co_await record_console_server(context));
  const std::string& server = context->admin.server;
  // The kubeconfig of a job ends with it.
  const std::string text =
      context->checkpoint.is_on_board()
          ? std::format("The cluster is at {} now. Download a new kubeconfig.", context->admin.host)
          : redirected + told;
  co_return Output{text, json::Object{{"server", server}}};
}

}  // namespace

Task<Result<>> publish_server(Session session, std::string url, bool shared) {
  const std::string endpoint = shared ? url.substr(std::string_view("https://").size()) : "";
  CO_TRY(co_await rewrite(
      session, "kube-public", "cluster-info", "kubeconfig",
      [&](std::string_view) { return kube::cluster_kubeconfig(url, session.authority_pem); }));
  CO_TRY(co_await rewrite(session, "kube-system", "kubeadm-config", "ClusterConfiguration",
                          [&](std::string_view text) { return with_endpoint(text, endpoint); }));
  co_return url == session.url ? Result<>() : rename_server(session, url);
}

Task<Result<>> announce(Context* context, const Cluster* cluster, const Site* site) {
  const Session session = CO_TRY(cluster->api(*context));
  // The state may hold an address from `tripod address set`, which counts before the files.
  const auto listed = ini::split_list(site->virtual_ip);
  const json::Value wanted = json::Object{{"addresses", json::Array(listed.begin(), listed.end())}};
  if (!listed.empty()) {
    CO_TRY(co_await retry(context, context->timeout,
                          [&] { return call_service(session, share_address, wanted); }));
  }
  CO_TRY(co_await publish_server(session, site->server, !listed.empty()));
  const auto server = node::parse_endpoint(site->server);
  if (!server) co_return Result<>{};
  const Session entry = CO_TRY(context->session(server->host, server->port));
  for (Wait wait(*context, std::chrono::minutes(1)); !co_await answers_version(entry);) {
    if (CO_TRY(co_await wait.next())) continue;
    context->warn(std::format("the cluster does not answer at {} yet", server->host));
    break;
  }
  co_return Result<>{};
}

Task<bool> answers_version(Session session) {
  kube::Client client = session.client();
  co_return (co_await client.get_raw("/version")).has_value();
}

Result<> use_server(Context& context, const std::string& url) {
  const node::EtcdServer server = TRY(node::parse_api_url(url));
  context.admin.server = url;
  context.admin.host = server.host;
  context.admin.port = server.port;
  return {};
}

void warn_unless_recorded(const Context& context, const Result<>& recorded) {
  if (recorded) return;
  context.warn("a console may hand out kubeconfigs with the old address: " +
               recorded.error().message);
}

Command address_show(Context* context, protocol::ShowAddress) {
  CO_TRY(context->log_in_to_api());
  const Session session = CO_TRY(context->server());
  co_return as_output(co_await show(session));
}

Command address_set(Context* context, protocol::SetAddress request) {
  const auto addresses = ini::split_list(join(request.addresses, ","));
  if (addresses.empty())
    co_return refuse({.field = "IP"}, "expected an address, for example 192.168.1.10");
  Cluster found;
  const Session session = CO_TRY(co_await open_for_change(context, &found, request.dry_run));
  CO_TRY(need_authority(session));
  const Cluster cluster = CO_TRY(co_await lock_for_workers(context, session, request.dry_run));
  std::vector<std::string> hosts;
  hosts.reserve(addresses.size());
  for (const std::string& each : addresses) hosts.push_back(each.substr(0, each.find('/')));
  if (context->checkpoint.is_on_board() || request.dry_run)
    CO_TRY(co_await check_new_addresses(context, found, hosts));
  const Shared before = CO_TRY(co_await look(session));
  const Plan plan = plan_virtual_ip_change(cluster, before.addresses, hosts);
  if (request.dry_run) {
    context->confirmed_id.clear();
    co_return dry_run_output(plan);
  }
  CO_TRY(co_await begin_address_change(context, plan, hosts[0]));
  context->begin_step("Changing the virtual IP");
  const std::string told = CO_TRY(co_await share(context, session, addresses, before.port));
  co_return co_await finish_change(context, cluster, told);
}

Command address_remove(Context* context, protocol::RemoveAddress request) {
  Cluster found;
  const Session session = CO_TRY(co_await open_for_change(context, &found, request.dry_run));
  CO_TRY(need_authority(session));
  const Cluster cluster = CO_TRY(co_await lock_for_workers(context, session, request.dry_run));
  const Shared shared = CO_TRY(co_await look(session));
  const Plan plan = plan_virtual_ip_change(cluster, shared.addresses, {});
  if (request.dry_run) {
    context->confirmed_id.clear();
    co_return dry_run_output(plan);
  }
  std::string next_host;
  for (const Board& board : found.boards) {
    if (context->checkpoint.is_own_run(board.status.run) && !found.virtual_ip.empty())
      next_host = board.address;
  }
  CO_TRY(co_await begin_address_change(context, plan, next_host));
  context->begin_step("Removing the virtual IP");
  const std::string told = CO_TRY(co_await give_up(context, session, shared));
  co_return co_await finish_change(context, cluster, told);
}

}  // namespace tripod::operations
