#include "firmware/operations/cluster/tokens.h"

#include <algorithm>
#include <format>
#include <functional>

#include "firmware/admin/api/session.h"
#include "firmware/kube/client/config/cluster_info.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/provisioning/init.h"
#include "firmware/operations/provisioning/pki.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"
#include "platform/ini/schema.h"
#include "platform/json/items.h"
#include "platform/pki/authority.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

constexpr std::string_view secrets_path = "/api/v1/namespaces/kube-system/secrets";
constexpr std::string_view config_maps_path = "/api/v1/namespaces/kube-public/configmaps";
constexpr int attempts_max = 5;

std::unexpected<Error> wrong(std::string message) {
  return fail(ErrorCode::invalid, std::move(message));
}

Task<Result<std::vector<kube::TokenFacts>>> list_tokens(Session session) {
  auto listed = CO_TRY(co_await ask(session, "GET", std::string(secrets_path), {}));
  std::vector<kube::TokenFacts> tokens;
  const json::Array* items = json::get_array(listed, "items");
  if (items == nullptr) co_return tokens;
  for (const json::Value& item : *items) {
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
  const auto shared =
      co_await ask(session, "GET", std::string(kube::board_services::shared_address.path), {});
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
  co_return is_own && !co_await ask(session, "GET", "/version", {});
}

/// Makes cluster-info, or brings its signatures up to date. Somebody else may do so meanwhile.
Task<Result<std::string>> publish(Session session) {
  Error trouble;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    auto tokens = CO_TRY(co_await list_tokens(session));
    auto found = co_await ask(session, "GET", std::format("{}/cluster-info", config_maps_path), {});
    if (!found && found.error() != ErrorCode::not_found) co_return std::unexpected(found.error());
    const bool is_new = !found;
    json::Value info =
        found ? std::move(*found)
              : kube::cluster_info(kube::cluster_kubeconfig(session.url, session.authority_pem));
    if (!is_new && co_await names_lost_server(session, info)) {
      json::set(info, {"data", "kubeconfig"},
                json::Value(kube::cluster_kubeconfig(session.url, session.authority_pem)));
    }
    sign_for(info, tokens, session.caller.world.clock.wall_now());
    std::string path(config_maps_path);
    if (!is_new) path += "/cluster-info";
    auto written = co_await ask(session, is_new ? "POST" : "PUT", path, std::move(info));
    if (written) co_return std::string();
    trouble = written.error();
    if (trouble != ErrorCode::conflict) break;
  }
  co_return wrap("cluster-info", trouble);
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
      return wrong(std::format("--{}: expected beside --board only", unused.flags[0].first));
    return std::nullopt;
  }
  const std::size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return wrong(std::format(
        "--board \"{}\": expected NAME=IP/PREFIX, for example board-4=192.168.1.14/24", text));
  }
  auto boards = plan_boards(text.substr(equals + 1), 1);
  if (!boards) return wrap("--board", boards.error());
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
    if (!token) return wrap("--token", token.error());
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
  if (*board && request.nodes) return wrong("--board, --nodes: expected one of them");
  options.board = std::move(*board);
  return options;
}

Task<Result<json::Value>> remove_token(Session session, std::string id) {
  return ask(std::move(session), "DELETE",
             std::format("{}/{}{}", secrets_path, kube::token_secret_prefix, id), {});
}

/// A token that nobody was told of must not stay. The answer is why it could not be published.
Task<Result<std::string>> take_back(Session session, std::string id, Error why) {
  if (auto gone = co_await remove_token(std::move(session), id); !gone) {
    why.message += std::format("; the token was made and is left: `tripod token delete {}`", id);
  }
  co_return std::unexpected(std::move(why));
}

Task<Result<std::string>> create_token(Session session, CreateOptions options) {
  auto pin = CO_TRY(pki::public_key_pin(session.authority_pem));
  CO_TRY(
      co_await ask(session, "POST", std::string(secrets_path), kube::token_secret(options.facts)));
  if (auto published = co_await publish(session); !published) {
    co_return co_await take_back(session, options.facts.token.id, published.error());
  }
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

Task<Result<std::string>> renew_key(Session session) {
  auto made = CO_TRY(co_await ask(session, "POST", "/openid/v1/keys", {}));
  co_return std::format("key {} signs tokens of service accounts from now on\n",
                        json::get_string(made, "kid"));
}

}  // namespace

Task<Result<JoinLines>> create_join_token(Session session, std::string description) {
  CreateOptions options = CO_TRY(create_options(session.caller.world, {}));
  options.facts.description = std::move(description);
  const auto pin = pki::public_key_pin(session.authority_pem);
  if (!pin) co_return wrap("no board can join before `tripod certs rotate --finish`", pin.error());
  CO_TRY(co_await create_token(session, options));
  co_return JoinLines{session.url, options.facts.token.text(), *pin};
}

Task<Result<std::string>> remove_join_token(Session session, const JoinLines& lines) {
  return delete_token(std::move(session), lines.token.substr(0, lines.token.find('.')));
}

Task<Result<json::Value>> remove_member(Session session, const std::string& name) {
  const kube::BoardService& remove = kube::board_services::remove;
  return ask(std::move(session), std::string(remove.method), remove.path_for(name), {});
}

Task<Result<bool>> remove_node(Session session, std::string name) {
  if (name.empty()) co_return false;  // that path would be all nodes
  // The board that was removed may have led etcd, or had the shared address.
  for (int attempt = 1;; ++attempt) {
    const auto gone =
        co_await ask(session, "DELETE", "/api/v1/nodes/" + http::percent_encode(name), {});
    if (gone || gone.error() == ErrorCode::not_found) co_return gone.has_value();
    if (attempt == attempts_max) {
      co_return wrap(
          std::format(
              "the Node was not deleted; run `kubectl delete node {}` against a remaining board",
              name),
          gone.error());
    }
    CO_TRY(co_await async::sleep_for(session.caller.world.clock, std::chrono::seconds(attempt)));
  }
}

Command token_create(Context* context, protocol::CreateToken request) {
  const CreateOptions options = CO_TRY(create_options(context->world, request));
  const Session session = CO_TRY(co_await open_server(context));
  CO_TRY(need_authority(session));
  co_return as_output(co_await create_token(session, options));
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

Command token_new_key(Context* context, protocol::MakeTokenKey) {
  const Session session = CO_TRY(co_await open_server(context));
  co_return as_output(co_await renew_key(session));
}

}  // namespace tripod::operations
