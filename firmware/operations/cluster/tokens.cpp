#include "firmware/operations/cluster/tokens.h"

#include <algorithm>
#include <format>
#include <functional>

#include "firmware/admin/api/session.h"
#include "firmware/kube/client/config/cluster_info.h"
#include "firmware/node/provisioning/certificates.h"
#include "firmware/node/provisioning/join.h"
#include "firmware/operations/cluster/address.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/init.h"
#include "firmware/operations/provisioning/pki.h"
#include "platform/base/text.h"
#include "platform/ini/schema.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

constexpr const char* tokens_namespace = "kube-system";
constexpr const char* cluster_info_namespace = "kube-public";
constexpr kube::BoardService new_token_key{"POST", "/openid/v1/keys"};

Task<Result<std::vector<kube::TokenFacts>>> list_tokens(Session session) {
  const json::Array secrets =
      CO_TRY(co_await list_objects(session.client(), resources::secrets, tokens_namespace));
  std::vector<kube::TokenFacts> tokens;
  for (const json::Value& item : secrets) {
    if (auto facts = kube::read_token_secret(item)) tokens.push_back(std::move(*facts));
  }
  co_return tokens;
}

/// cluster-info as it is to be: one signature for each token that is good for it.
void sign_for(json::Value& info, const std::vector<kube::TokenFacts>& tokens, WallTime now) {
  const std::string kubeconfig(json::get_string(info, "data", "kubeconfig"));
  json::set(info, {"data"}, json::Object{{"kubeconfig", kubeconfig}});
  for (const kube::TokenFacts& facts : tokens) {
    if (facts.usage_signing && !facts.expired(now)) kube::add_signature(info, facts.token);
  }
}

/// After a restore at other addresses, cluster-info names a server that is gone.
Task<bool> names_lost_server(Session session, json::Value info) {
  const auto document = yaml::parse(json::get_string(info, "data", "kubeconfig"));
  if (!document || json::items_of(document->value, "clusters").empty()) co_return false;
  const auto named = node::parse_api_url(
      json::get_string(json::items_of(document->value, "clusters")[0], "cluster", "server"));
  if (!named || named->host == session.server.host) co_return false;
  // Only an address of the boards themselves replaces it, never that of a tunnel.
  const auto shared = co_await call_service(session, kube::board_services::shared_address);
  const json::Object* servers = shared ? json::get_object(*shared, "servers") : nullptr;
  if (servers == nullptr) co_return false;
  bool is_own = std::ranges::any_of(*servers, [&](const auto& server) {
    return node::parse_api_url(server.key()).value_or(*named).host == session.server.host;
  });
  for (const json::Value& address : json::items_of(*shared, "addresses")) {
    if (json::as_string(address).starts_with(named->host + "/")) co_return false;
    is_own = is_own || json::as_string(address).starts_with(session.server.host + "/");
  }
  session.server = *named;
  co_return is_own && !co_await answers_version(session);
}

/// Makes cluster-info, or brings its signatures up to date. Somebody else may do so meanwhile.
Task<Result<>> publish(Session session) {
  kube::Client client = session.client();
  const std::string kubeconfig = kube::cluster_kubeconfig(session.url, session.authority_pem);
  // After a conflict, the tokens have to be read again, too.
  for (Wait wait(session.caller.world.clock, *session.console, std::chrono::seconds(10),
                 Milliseconds(100));
       ;) {
    json::Value info = CO_TRY(co_await find_object(client, resources::config_maps,
                                                   cluster_info_namespace, "cluster-info"));
    const bool is_new = info.is_null();
    if (is_new) {
      info = kube::cluster_info(kubeconfig);
    } else if (co_await names_lost_server(session, info)) {
      json::set(info, {"data", "kubeconfig"}, json::Value(kubeconfig));
    }
    const auto tokens = CO_TRY(co_await list_tokens(session));
    sign_for(info, tokens, session.caller.world.clock.wall_now());
    auto writing = is_new ? client.create(resources::config_maps, cluster_info_namespace, info)
                          : client.update(resources::config_maps, info);
    const Result<json::Value> written = co_await std::move(writing);
    if (written) co_return Result<>{};
    const auto failure = wrap("cluster-info", written.error());
    if (written.error() != ErrorCode::conflict) co_return failure;
    CO_TRY(co_await wait.or_fail(failure));
  }
}

struct CreateOptions {
  kube::TokenFacts facts;
  std::optional<ClusterPlan> board;  // to print the file of
  bool nodes = false;                // the token brings in nodes, by kubeadm
};

Result<std::optional<ClusterPlan>> board_of(os::World world, const protocol::CreateToken& request) {
  const std::string& text = request.board;
  const protocol::NetworkOptions& network = request.network;
  if (text.empty()) {
    const protocol::CommandLine unused =
        protocol::to_command_line(protocol::CreateToken{.service_cidr = request.service_cidr,
                                                        .encrypt_secrets = request.encrypt_secrets,
                                                        .pods = request.pods,
                                                        .network = network});
    if (!unused.flags.empty())
      return refuse({.field = std::string(unused.flags[0].first)},
                    "expected only for the settings file of a board");
    return std::nullopt;
  }
  const std::size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return refuse({.field = "board"},
                  "\"{}\": expected NAME=IP/PREFIX, for example board-4=192.168.1.14/24", text);
  }
  auto boards = plan_boards(text.substr(equals + 1), 1);
  if (!boards) return explain({.field = "board"}, boards.error());
  boards->front().name = text.substr(0, equals);
  auto virtual_ip = plan_virtual_ip(network.virtual_ip.value_or(""), boards->front());
  ClusterPlan plan{.boards = std::move(*boards),
                   .virtual_ip = std::move(virtual_ip),
                   .gateway = network.gateway.value_or(""),
                   .nameservers = protocol::comma_separated(network.nameservers),
                   .ntp_servers = protocol::comma_separated(network.ntp_servers),
                   .service_cidr = request.service_cidr.value_or(std::string(default_service_cidr)),
                   .load_balancer_pool = protocol::comma_separated(network.load_balancer_pool),
                   .token = {},
                   .signers = 0,
                   .encrypts = request.encrypt_secrets,
                   .runs_pods = request.pods,
                   .join = JoinLines{.url = "https://127.0.0.1:6443",
                                     .token = kube::make_token(world.entropy).text(),
                                     .ca_hash = "sha256:" + std::string(64, '0')}};
  TRY(check_plan(plan));
  return plan;
}

Result<CreateOptions> create_options(os::World world, const protocol::CreateToken& request) {
  CreateOptions options;
  options.facts.token = kube::make_token(world.entropy);
  if (request.token) {
    auto token = kube::parse_token(*request.token);
    if (!token) return explain({.field = "token"}, token.error());
    options.facts.token = std::move(*token);
  }
  const Milliseconds ttl = request.ttl.value_or(std::chrono::hours(24));
  if (ttl.count() > 0) options.facts.expiration = world.clock.wall_now() + ttl;
  options.facts.description = request.description;
  options.facts.usage_signing = true;
  options.facts.usage_authentication = true;
  options.nodes = request.nodes;
  options.facts.groups.emplace_back(options.nodes ? kube::nodes_bootstrap_group
                                                  : kube::boards_bootstrap_group);
  auto board = board_of(world, request);
  if (!board) return std::unexpected(board.error());
  if (*board && request.nodes)
    return refuse({.field = "nodes"}, "a token is either for a board or for nodes");
  options.board = std::move(*board);
  return options;
}

Task<Result<>> remove_token(Session session, std::string id) {
  kube::Client client = session.client();
  CO_TRY(co_await client.remove(resources::secrets, tokens_namespace,
                                std::string(kube::token_secret_prefix) + id));
  co_return Result<>{};
}

Task<Result<std::string>> create_token(Context* context, Session session, CreateOptions options,
                                       std::string pin) {
  kube::Client client = session.client();
  CO_TRY(co_await client.create(resources::secrets, tokens_namespace,
                                kube::token_secret(options.facts)));
  // A token that nobody was told of must not stay.
  const std::string& id = options.facts.token.id;
  context->begin_work(
      "token", {"the token was made and is left",
                [session, id] { return remove_token(session, id); },
                {remedy::ready_to_run(protocol::DeleteToken{.id = id}, "delete the token")}});
  CO_TRY(co_await publish(session));
  context->end_work("token");
  const JoinLines lines{.url = session.url, .token = options.facts.token.text(), .ca_hash = pin};
  if (options.board) {
    options.board->join = lines;
    co_return board_ini(*options.board, 0);
  }
  const std::string until = options.facts.expiration
                                ? "until " + to_rfc3339(*options.facts.expiration)
                                : std::string("for ever");
  if (options.nodes) {
    constexpr std::string_view https = "https://";
    co_return std::format(
        "# valid {}; brings in nodes, not boards\n{}\n{}\n"
        "# on the machine that joins:\n"
        "kubeadm join {} --token {} --discovery-token-ca-cert-hash {}\n",
        until, lines.token, lines.ca_hash, node::url_of(session.server).substr(https.size()),
        lines.token, lines.ca_hash);
  }
  co_return std::format("# for tripod.ini of a board that joins; valid {}\n[node]\n{}", until,
                        lines.text());
}

std::string list_or_none(const std::vector<std::string>& items) {
  return items.empty() ? "<none>" : join(items, ",");
}

/// Without the secrets: who may see them has kubectl.
Task<Result<std::string>> show_tokens(Session session) {
  auto tokens = CO_TRY(co_await list_tokens(session));
  const WallTime now = session.caller.world.clock.wall_now();
  std::string out = std::format("{:<8}{:<24}{:<34}{}\n", "ID", "EXPIRES", "USAGES", "EXTRA GROUPS");
  for (const kube::TokenFacts& facts : tokens) {
    std::vector<std::string> usages;
    if (facts.usage_authentication) usages.emplace_back("authentication");
    if (facts.usage_signing) usages.emplace_back("signing");
    std::string expires = facts.expiration ? to_rfc3339(*facts.expiration) : "<never>";
    if (facts.expired(now)) expires = "<expired>";
    out += std::format("{:<8}{:<24}{:<34}{}\n", facts.token.id, expires, list_or_none(usages),
                       list_or_none(facts.groups));
  }
  co_return out;
}

Task<Result<std::string>> delete_token(Session session, std::string id) {
  auto gone = co_await remove_token(session, id);
  if (!gone) co_return wrap(std::format("token \"{}\"", id), gone.error());
  CO_TRY(co_await publish(session));
  co_return std::format("bootstrap token \"{}\" deleted\n", id);
}

}  // namespace

Result<std::string> pin_for_joining(const Session& session, const Board& board,
                                    const Profile& profile) {
  auto pin = pki::public_key_pin(session.authority_pem);
  if (pin) return pin;
  if (board.status.has(protocol::Capability::join_in_rotation)) {
    const auto files = node::authority_files(TRY(profile.config()), node::Signer::kubernetes);
    if (!files.empty()) return node::pin_of_own_authorities(profile.text_of(files.front()));
  }
  return refuse({.remedies = {remedy::finish_rotation()}},
                "the release on {} cannot join before the rotation of the CAs is finished",
                board.label());
}

Task<Result<JoinLines>> create_join_token(Context* context, Session session,
                                          std::string description, std::string pin) {
  CreateOptions options = CO_TRY(create_options(session.caller.world, {}));
  options.facts.description = std::move(description);
  CO_TRY(co_await create_token(context, session, options, pin));
  co_return JoinLines{session.url, options.facts.token.text(), pin};
}

Task<Result<>> remove_join_token(Session session, JoinLines lines) {
  CO_TRY(co_await delete_token(std::move(session), lines.token.substr(0, lines.token.find('.'))));
  co_return Result<>{};
}

Task<Result<json::Value>> remove_member(Session session, const std::string& name) {
  return call_service(std::move(session), kube::board_services::remove, nullptr, name);
}

Task<Result<bool>> remove_node(Session session, std::string name) {
  if (name.empty()) co_return false;  // that path would be all nodes
  kube::Client client = session.client();
  // The board that was removed may have led etcd, or had the shared address.
  for (Wait wait(session.caller.world.clock, *session.console, std::chrono::seconds(25),
                 std::chrono::seconds(1));
       ;) {
    const auto gone = co_await client.remove(resources::nodes, "", name);
    if (gone || gone.error().is_not_found()) co_return gone.has_value();
    const auto failure = refuse({.remedies = {remedy::remove_board(name)}},
                                "the Node {} was not deleted: {}", name, gone.error().message);
    if (Error(gone.error()) != ErrorCode::unavailable && !gone.error().is_cancelled())
      co_return failure;
    CO_TRY(co_await wait.or_fail(failure));
  }
}

Command token_create(Context* context, protocol::CreateToken request) {
  const CreateOptions options = CO_TRY(create_options(context->world, request));
  const Session session = CO_TRY(co_await open_server(context));
  CO_TRY(need_authority(session));
  if (options.board &&
      (co_await inspect(context, context->admin.host)).role == BoardRole::apiserver)
    co_return refuse(
        {.field = "board", .remedies = {remedy::advice("add it with tripod board add")}},
        "a token brings in a stacked member, and this cluster's topology is external");
  const std::string pin = CO_TRY(pki::public_key_pin(session.authority_pem));
  co_return as_output(co_await create_token(context, session, options, pin));
}

Command token_list(Context* context, protocol::ListTokens) {
  CO_TRY(context->log_in_to_api());
  const Session session = CO_TRY(context->server());
  co_return as_output(co_await show_tokens(session));
}

Command token_delete(Context* context, protocol::DeleteToken request) {
  const Session session = CO_TRY(co_await open_server(context));
  const std::string& name = request.id;  // a whole token names itself, too
  co_return as_output(co_await delete_token(session, name.substr(0, name.find('.'))));
}

Command token_new_key(Context* context, protocol::MakeTokenKey request) {
  const Session session = CO_TRY(co_await open_server(context));
  const Plan plan{.action =
                      "A new key signs the tokens of service accounts. Old tokens stay valid."};
  if (request.dry_run) {
    context->confirmed_id.clear();
    co_return dry_run_output(plan);
  }
  context->announce(plan);
  const json::Value made = CO_TRY(co_await call_service(session, new_token_key));
  co_return Output{std::format("key {} signs tokens of service accounts from now on\n",
                               json::get_string(made, "kid"))};
}

}  // namespace tripod::operations
