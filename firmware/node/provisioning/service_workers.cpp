// The part of ProvisioningService that serves worker_services.h.

#include <algorithm>
#include <format>

#include "firmware/kube/values/syntax.h"
#include "firmware/node/provisioning/board_records.h"
#include "firmware/node/provisioning/service.h"
#include "firmware/node/provisioning/worker_services.h"
#include "platform/boards/net/ip.h"

namespace tripod::node {
namespace {

constexpr kube::Resource cluster_role_bindings{"rbac.authorization.k8s.io", "v1",
                                               "clusterrolebindings", "ClusterRoleBinding", false};

std::string network_binding_name(const std::string& worker) {
  return "tripod:worker:" + worker;
}

/// It lets the worker read what its routes, Services and policies are made of.
json::Value network_binding(const std::string& worker) {
  const std::string_view group = cluster_role_bindings.group;
  return json::Object{
      {"apiVersion", cluster_role_bindings.api_version()},
      {"kind", cluster_role_bindings.kind},
      {"metadata", json::Object{{"name", network_binding_name(worker)}}},
      {"roleRef",
       json::Object{{"apiGroup", group}, {"kind", "ClusterRole"}, {"name", "tripod:node-network"}}},
      {"subjects", json::Array{json::Object{{"apiGroup", group},
                                            {"kind", "User"},
                                            {"name", std::string(node_user_prefix) + worker}}}}};
}

std::unexpected<kube::StatusError> only_for_administrators() {
  return std::unexpected(
      kube::errors::generic(403, "Forbidden", "only system:masters may manage workers"));
}

std::unexpected<kube::StatusError> try_later(std::string_view why) {
  return std::unexpected(kube::errors::service_unavailable(why));
}

}  // namespace

Task<kube::Outcome<protocol::BoardRecord>> ProvisioningService::find_worker(
    std::string name) const {
  const auto all = CO_TRY(co_await boards_of(BoardRole::worker));
  const auto found = std::ranges::find(all, name, &protocol::BoardRecord::name);
  if (found != all.end()) co_return *found;
  co_return std::unexpected(kube::errors::generic(
      404, worker_services::not_registered_reason,
      std::format("{0} is no worker of this cluster; `tripod board replace {0}` adds it again",
                  name)));
}

Task<ProvisioningService::Document> ProvisioningService::list_workers(Asked asked) {
  if (!asked.by_administrator) co_return only_for_administrators();
  const auto all = CO_TRY(co_await boards_of(BoardRole::worker));
  co_return json::Value(json::Object{{"workers", json::write_fields(all)}});
}

Task<ProvisioningService::Document> ProvisioningService::add_worker(Asked asked) {
  if (!asked.by_administrator) co_return only_for_administrators();
  const std::string address(json::get_string(asked.body, "address"));
  if (!boards::parse_ip(address) || !kube::is_dns1123_label(asked.board)) {
    co_return std::unexpected(kube::errors::bad_request(
        "expected an IP as address, and a name of lower-case letters, digits and '-'"));
  }
  const auto listed = CO_TRY(co_await members());
  const NamesOfOthers taken(listed, "", config_.apiserver.options.service_cluster_ip_range);
  const auto servers = CO_TRY(co_await boards_of(BoardRole::apiserver));
  if (taken.contains(asked.board) || taken.contains(address) ||
      std::ranges::contains(servers, asked.board, &protocol::BoardRecord::name) ||
      std::ranges::contains(servers, address, &protocol::BoardRecord::address) ||
      std::ranges::contains(shared_names(config_), address)) {
    co_return std::unexpected(kube::errors::generic(
        409, "AlreadyExists",
        std::format("{} or {} belongs to a member, to the API or to the Services", asked.board,
                    address)));
  }
  const auto bound = co_await api_.create(cluster_role_bindings, {}, network_binding(asked.board));
  if (!bound && !bound.error().already_exists()) co_return try_later(bound.error().message);
  const Result<> written = co_await write_board_record(&etcd_.store, config_.board_role(),
                                                       {asked.board, BoardRole::worker, address});
  if (!written) co_return try_later(written.error().message);
  log_.info("added a worker", LogField("board", asked.board), LogField("user", asked.user));
  co_return json::Value(json::Object());
}

Task<ProvisioningService::Document> ProvisioningService::check_worker(Asked asked) {
  const protocol::BoardRecord worker = CO_TRY(co_await find_worker(asked.board));
  const auto listed = co_await etcd_.cluster.member_list({.linearizable = true});
  if (!listed) co_return try_later(listed.error().message);
  co_return json::Value(
      json::Object{{"clusterID", std::format("{:016x}", listed->header.cluster_id)},
                   {"address", worker.address}});
}

Task<kube::Outcome<bool>> ProvisioningService::is_reserved(std::string name) const {
  const auto listed = CO_TRY(co_await members());
  const NamesOfOthers taken(listed, "", config_.apiserver.options.service_cluster_ip_range);
  std::vector<std::string> api_names = own_api_names();
  if (api_names.empty()) co_return try_later("the API server's certificate cannot be read");
  for (const protocol::BoardRecord& server : CO_TRY(co_await boards_of(BoardRole::apiserver)))
    api_names.push_back(server.name);
  // A search domain completes "tripod" to the console's name.
  co_return name == "localhost" || name == "tripod" || taken.contains(name) ||
      std::ranges::contains(api_names, pki::comparable(name), pki::comparable);
}

/// The certificate names what is registered, whatever the worker asks for: its address, and for
/// the kubelet also its name.
Task<ProvisioningService::Document> ProvisioningService::sign_worker(Asked asked) {
  const protocol::BoardRecord worker = CO_TRY(co_await find_worker(asked.board));
  if (!authorities_.holds_all()) co_return co_await elsewhere();
  const bool is_for_kubelet = json::find(asked.body, "requests", kubelet_use().name) != nullptr;
  const CertificateUse& use = is_for_kubelet ? kubelet_use() : worker_use();
  const std::string_view pem = json::get_string(asked.body, "requests", use.name);
  if (pem.empty() || json::get_object(asked.body, "requests")->size() != 1 ||
      pem.size() > request_characters_max)
    co_return std::unexpected(
        kube::errors::bad_request("requests: expected one, for \"worker\" or \"kubelet\""));
  pki::CertificateRequest request = certificate_request(use, worker.name, {worker.address});
  if (is_for_kubelet) {
    const bool has_reserved_name = CO_TRY(co_await is_reserved(worker.name));
    if (has_reserved_name) {
      log_.warn("a worker's name is reserved, so its kubelet verifies only by its address",
                LogField("board", worker.name));
    } else {
      request.names.push_back(worker.name);
    }
  }
  request.lifetime = config_.certificate_lifetime;
  request.since_authority = true;
  std::vector<Order> orders;
  orders.push_back(
      {std::string(use.name), authorities_.get(use.signer), std::string(pem), std::move(request)});
  co_return co_await sign_all(std::move(orders));
}

/// The record goes last, so that a removal which has failed can be repeated.
Task<ProvisioningService::Document> ProvisioningService::remove_worker(Asked asked) {
  if (!asked.by_administrator) co_return only_for_administrators();
  const auto unbound =
      co_await api_.remove(cluster_role_bindings, {}, network_binding_name(asked.board));
  if (!unbound && !unbound.error().is_not_found()) co_return try_later(unbound.error().message);
  const Result<> erased = co_await erase_board_record(&etcd_.store, asked.board);
  if (!erased) co_return try_later(erased.error().message);
  log_.info("removed a worker", LogField("board", asked.board), LogField("user", asked.user));
  co_return json::Value(json::Object{{"worker", true}});
}

}  // namespace tripod::node
