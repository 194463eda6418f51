#include "firmware/node/provisioning/service.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/auth/authorizer.h"
#include "firmware/kube/bootstrap/board_services.h"
#include "firmware/kube/bootstrap/token.h"
#include "firmware/node/provisioning/board_records.h"
#include "firmware/node/provisioning/requests.h"
#include "firmware/node/provisioning/worker_services.h"
#include "platform/async/sync.h"
#include "platform/os/text_file.h"

namespace tripod::node {
namespace {

using kube::errors::generic;

constexpr std::size_t names_max = 64;
constexpr std::size_t name_characters_max = 253;
constexpr std::size_t encryption_file_bytes_max = 256 * 1024;
constexpr std::size_t pem_file_bytes_max = 64 * 1024;

std::unexpected<kube::StatusError> refuse(int code, std::string_view reason,
                                          std::string_view message) {
  return std::unexpected(generic(code, reason, message));
}

std::unexpected<kube::StatusError> bad(std::string_view message) {
  return refuse(400, "BadRequest", message);
}

bool good_name(std::string_view text) {
  return !text.empty() && text.size() <= name_characters_max &&
         std::ranges::all_of(text, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '.' || c == ':';
         });
}

kube::Outcome<std::vector<std::string>> texts(const json::Value& body, std::string_view key) {
  const json::Array* items = json::get_array(body, key);
  if (items == nullptr || items->size() > names_max) {
    return bad(std::format("{}: expected a list of at most {} texts", key, names_max));
  }
  std::vector<std::string> out;
  for (const json::Value& item : *items) out.emplace_back(json::as_string(item));
  return out;
}

std::string hex(etcd::MemberId id) {
  return std::format("{:x}", id);
}

kube::StatusError from_etcd(const grpc::Status& status) {
  const bool later = status.code == grpc::StatusCode::unavailable ||
                     status.code == grpc::StatusCode::failed_precondition ||
                     status.code == grpc::StatusCode::resource_exhausted;
  return generic(later ? 503 : 500, later ? "ServiceUnavailable" : "InternalError", status.message);
}

bool in(const std::vector<std::string>& groups, std::string_view group) {
  return std::ranges::find(groups, group) != groups.end();
}

/// Whom a certificate of before does not bring back: the list of members is what says who belongs.
kube::Outcome<> require_member(const std::vector<etcd::MemberInfo>& members,
                               const std::string& board) {
  if (std::ranges::find(members, board, &etcd::MemberInfo::name) != members.end()) return {};
  return refuse(403, "Forbidden",
                std::format("board \"{}\" is no member of the cluster, and its own certificate "
                            "counts for members alone: expected a new token of `tripod token "
                            "create`, in [node] join-token",
                            board));
}

/// 409 when a member that has started has that name.
kube::Outcome<> refuse_taken(const std::vector<etcd::MemberInfo>& members,
                             const std::string& board) {
  const auto found = std::ranges::find(members, board, &etcd::MemberInfo::name);
  if (found == members.end()) return {};
  return refuse(
      409, "AlreadyExists",
      std::format("\"{}\" is a member of the cluster already ({}): expected another name, "
                  "or first `tripod board remove {}`",
                  board, hex(found->id), board));
}

bool same_urls(std::vector<std::string> left, std::vector<std::string> right) {
  std::ranges::sort(left);
  std::ranges::sort(right);
  return left == right;
}

/// As `etcdctl member add` prints it; who has no name yet goes by the one given or its id.
std::string initial_cluster(const std::vector<etcd::MemberInfo>& members, etcd::MemberId self,
                            const std::string& name) {
  std::string out;
  for (const etcd::MemberInfo& member : members) {
    std::string shown = member.name.empty() ? hex(member.id) : member.name;
    if (member.id == self) shown = name;
    for (const std::string& url : member.peer_urls) {
      out += std::format("{}{}={}", out.empty() ? "" : ",", shown, url);
    }
  }
  return out;
}

}  // namespace

ProvisioningService::ProvisioningService(const Config& config, const Authorities& authorities,
                                         Etcd etcd, kube::Client& api, os::World world)
    : config_(config),
      authorities_(authorities),
      etcd_(etcd),
      api_(api),
      world_(world),
      log_(world.log, "provisioning") {}

Task<apiserver::Extension::Answer> ProvisioningService::answer(Request request) {
  auto asked = read(request);
  Document done = asked ? co_await dispatch(std::move(*asked), request.method, request.path)
                        : Document(std::unexpected(asked.error()));
  if (done) co_return Answer{.status = 200, .document = std::move(*done)};
  log_.warn("refused", LogField("user", request.user), LogField("path", request.path),
            LogField("why", done.error().message()));
  co_return Answer{.status = done.error().code, .document = done.error().status};
}

/// Who asks for what, and whether they may.
kube::Outcome<ProvisioningService::Asked> ProvisioningService::read(const Request& request) const {
  Asked asked;
  asked.user = request.user;
  std::string_view rest = request.path;
  rest.remove_prefix(apiserver::provisioning_prefix.size());
  asked.by_administrator = in(request.groups, "system:masters");
  if (request.path == worker_services::list.path) return asked;
  const bool is_about_worker = rest.starts_with("workers/");
  if (!is_about_worker && !rest.starts_with("boards/"))
    return std::unexpected(kube::errors::unknown_path());
  rest.remove_prefix(rest.find('/') + 1);
  asked.board = rest.substr(0, rest.find('/'));
  if (!good_name(asked.board) || asked.board.contains(':')) {
    return bad("expected the name of a board: letters, digits, '-' and '.'");
  }
  const std::string user_prefix(is_about_worker ? node_user_prefix : kube::board_user_prefix);
  asked.by_itself = in(request.groups, is_about_worker ? nodes_group : kube::boards_group) &&
                    request.user == user_prefix + asked.board;
  asked.by_token = !is_about_worker && in(request.groups, kube::boards_bootstrap_group);
  if (!asked.by_itself && !asked.by_administrator && is_about_worker)
    return refuse(403, "Forbidden", "expected an administrator, or that worker's own certificate");
  if (!asked.by_itself && !asked.by_token && !asked.by_administrator) {
    return refuse(403, "Forbidden",
                  std::format("user \"{}\" may not ask for certificates or a place of board "
                              "\"{}\": expected a token of the group {}, as `tripod token create` "
                              "makes it, or that board's own certificate",
                              request.user, asked.board, kube::boards_bootstrap_group));
  }
  if (!request.body.empty()) {
    auto body = json::parse(request.body);
    if (!body) return bad(body.error().message);
    asked.body = std::move(*body);
  }
  return asked;
}

Task<ProvisioningService::Document> ProvisioningService::dispatch(Asked asked, std::string method,
                                                                  std::string path) {
  using Serve = Task<Document> (ProvisioningService::*)(Asked asked);
  static constexpr std::pair<kube::BoardService, Serve> services[] = {
      {kube::board_services::sign, &ProvisioningService::sign},
      {kube::board_services::add_member, &ProvisioningService::add},
      {kube::board_services::remove, &ProvisioningService::remove},
      {worker_services::add, &ProvisioningService::add_worker},
      {worker_services::check, &ProvisioningService::check_worker},
      {worker_services::sign, &ProvisioningService::sign_worker}};
  if (method == worker_services::list.method && path == worker_services::list.path)
    co_return co_await list_workers(std::move(asked));
  for (const auto& [service, serve] : services) {
    if (service.method != method || service.path_for(asked.board) != path) continue;
    if (asked.by_token && !service.by_token) {
      co_return refuse(403, "Forbidden", "a token brings boards in; it does not remove them");
    }
    co_return co_await (this->*serve)(std::move(asked));
  }
  co_return std::unexpected(kube::errors::unknown_path());
}

Task<kube::Outcome<std::vector<etcd::MemberInfo>>> ProvisioningService::members() const {
  auto listed = co_await etcd_.cluster.member_list({.linearizable = true});
  if (!listed) co_return std::unexpected(from_etcd(listed.error()));
  co_return std::move(listed->members);
}

Task<kube::Outcome<std::vector<etcd::MemberInfo>>> ProvisioningService::member_boards() const {
  if (etcd_.member == nullptr && CO_TRY(co_await boards_of(BoardRole::etcd)).empty())
    co_return refuse(501, "NotImplemented",
                     "the external etcd does not run on boards of this cluster; change its members "
                     "with etcdctl");
  co_return co_await members();
}

Task<kube::Outcome<std::vector<protocol::BoardRecord>>> ProvisioningService::boards_of(
    BoardRole role) const {
  auto records = co_await read_board_records(&etcd_.store, RecordRead::linearizable);
  if (!records) co_return refuse(503, "ServiceUnavailable", records.error().message);
  std::erase_if(*records, [&](const protocol::BoardRecord& each) { return each.role != role; });
  co_return std::move(*records);
}

// --- certificates ---

/// Where clients may ask whose API server holds the keys.
Task<ProvisioningService::Document> ProvisioningService::elsewhere() {
  json::Array servers;
  for (const EtcdServer& server : co_await living_api_servers(&api_)) {
    servers.emplace_back(json::String(url_of(server)));
  }
  auto error = generic(503, "NoAuthority",
                       std::format("{} holds no authority's key ([node] ca-key-file and "
                                   "etcd-ca-key-file); expected another board to sign",
                                   config_.name));
  json::set(error.status, {"details", "servers"}, json::Value(std::move(servers)));
  co_return std::unexpected(std::move(error));
}

std::vector<std::string> ProvisioningService::own_api_names() const {
  auto pem =
      os::read_text_file(world_.storage, config_.apiserver.files.certificate, pem_file_bytes_max);
  if (!pem) return {};
  auto facts = pki::describe(*pem);
  return facts ? std::move(facts->names) : std::vector<std::string>();
}

/// The names that the certificates are to have. All that a token asks for are to be the board's
/// own. A member asks again for what its certificates had: others' are left out, for those of the
/// API server are added from this board's. Without `others` whatever was asked for.
kube::Outcome<std::vector<std::string>> ProvisioningService::names_for(
    const Asked& asked, const NamesOfOthers* others) const {
  auto names = texts(asked.body, "names");
  if (!names) return names;
  for (const std::string& name : *names) {
    if (!good_name(name)) return bad(std::format("names: \"{}\": expected a name or IP", name));
  }
  if (others == nullptr) return names;
  const auto of_others = [&](const std::string& name) { return others->contains(name); };
  if (!asked.by_token) {
    std::erase_if(*names, of_others);
    return names;
  }
  std::vector<std::string> all = *names;
  all.push_back(asked.board);  // certificates are made out to it
  const auto found = std::ranges::find_if(all, of_others);
  if (found == all.end()) return names;
  return refuse(403, "Forbidden",
                std::format("\"{}\" is a name or an address of another member, or of the API "
                            "service: expected those of board \"{}\" alone",
                            *found, asked.board));
}

kube::Outcome<std::vector<ProvisioningService::Order>> ProvisioningService::orders_of(
    const Asked& asked, const std::vector<std::string>& names) const {
  const json::Object* requests = json::get_object(asked.body, "requests");
  if (requests == nullptr) return bad("requests: expected an object of certificate requests");
  std::vector<Order> orders;
  for (const auto& [key, value] : *requests) {
    const CertificateUse* use = find_use(key);
    if (use == nullptr) return bad(std::format("requests: \"{}\" is no use", std::string(key)));
    const std::string_view pem = json::as_string(value);
    if (pem.size() > request_characters_max) {
      return bad(std::format("requests: {}: expected at most {} characters", use->name,
                             request_characters_max));
    }
    // Clients reach an API server by the names of all boards, through the balancer.
    std::vector<std::string> wanted = names;
    for (std::string& name :
         use->name == "apiserver" ? own_api_names() : std::vector<std::string>()) {
      if (!in(wanted, name)) wanted.push_back(std::move(name));
    }
    auto request = certificate_request(*use, asked.board, std::move(wanted));
    request.lifetime = lifetime_for(*use, config_.certificate_lifetime);
    request.since_authority = true;
    orders.push_back({std::string(use->name), authorities_.get(use->signer), std::string(pem),
                      std::move(request)});
  }
  return orders;
}

/// On the crypto lane: a signature takes a small board milliseconds, and so does checking the
/// stranger's.
Task<ProvisioningService::Document> ProvisioningService::sign_all(std::vector<Order> orders) {
  auto certificates = co_await signing_.run([&orders, now = world_.clock.wall_now(),
                                             &entropy = world_.entropy]() -> Result<json::Object> {
    json::Object out;
    for (const Order& order : orders) {
      auto one = order.authority->sign(order.request_pem, order.request, now, entropy);
      if (!one) return wrap("requests: " + order.use, one.error());
      out[order.use] = std::move(*one);
    }
    return out;
  });
  if (!certificates) co_return bad(certificates.error().message);
  json::Object authorities;
  authorities["ca"] = authorities_.get(Signer::kubernetes)->pair().certificate_pem;
  authorities["etcd-ca"] = authorities_.get(Signer::etcd)->pair().certificate_pem;
  json::Object answer;
  answer["certificates"] = std::move(*certificates);
  answer["authorities"] = std::move(authorities);
  co_return json::Value(std::move(answer));
}

Task<ProvisioningService::Document> ProvisioningService::sign(Asked asked) {
  // The boards of API servers with an external etcd are no members; they renew what they have.
  std::optional<NamesOfOthers> others;
  if (asked.by_token || (asked.by_itself && etcd_.member != nullptr)) {
    auto listed = CO_TRY(co_await member_boards());
    CO_TRY(asked.by_token ? refuse_taken(listed, asked.board)
                          : require_member(listed, asked.board));
    others.emplace(listed, asked.board, config_.apiserver.options.service_cluster_ip_range);
  }
  if (!authorities_.holds_all()) co_return co_await elsewhere();
  auto names = CO_TRY(names_for(asked, others ? &*others : nullptr));
  auto orders = CO_TRY(orders_of(asked, names));
  auto answer = co_await sign_all(std::move(orders));
  if (answer) {
    log_.info("signed certificates", LogField("board", asked.board), LogField("user", asked.user));
  }
  co_return answer;
}

// --- members ---

Task<ProvisioningService::Document> ProvisioningService::add(Asked asked) {
  auto listed = co_await member_boards();
  if (!listed) co_return std::unexpected(listed.error());
  if (asked.by_itself) {
    CO_TRY(require_member(*listed, asked.board));
  }
  if (std::ranges::contains(CO_TRY(co_await boards_of(BoardRole::worker)), asked.board,
                            &protocol::BoardRecord::name)) {
    co_return refuse(409, "AlreadyExists",
                     std::format("\"{}\" is a worker: expected another name", asked.board));
  }
  auto urls = CO_TRY(texts(asked.body, "peerURLs"));
  const auto taken = [&](const etcd::MemberInfo& member, std::string_view why) {
    return refuse(409, "AlreadyExists",
                  std::format("member {} ({}) {}: `tripod board remove {}`, then let it join again",
                              hex(member.id), member.name, why, member.name));
  };
  etcd::MemberId self = 0;
  for (const etcd::MemberInfo& member : *listed) {
    const bool same = same_urls(member.peer_urls, urls);
    if (same && !member.name.empty()) co_return taken(member, "has started before there");
    if (!same && member.name == asked.board) co_return taken(member, "has this name elsewhere");
    if (same) self = member.id;
  }
  if (self == 0) {
    auto added = co_await etcd_.cluster.member_add({.peer_urls = urls, .is_learner = true});
    if (!added) co_return std::unexpected(from_etcd(added.error()));
    self = added->member.id;
    *listed = std::move(added->members);
    log_.info("added a member", LogField("board", asked.board), LogField("member", hex(self)),
              LogField("user", asked.user));
  }
  json::Object answer;
  answer["id"] = hex(self);
  answer["initialCluster"] = initial_cluster(*listed, self, asked.board);
  // Whoever is a member has all that is encrypted, and its API server is to read it.
  if (const std::string& file = config_.apiserver.encryption_file; !file.empty()) {
    auto text = os::read_text_file(world_.storage, file, encryption_file_bytes_max);
    if (!text) co_return std::unexpected(generic(503, "ServiceUnavailable", text.error().message));
    answer["encryption"] = std::move(*text);
  }
  co_return json::Value(std::move(answer));
}

Task<ProvisioningService::Document> ProvisioningService::remove(Asked asked) {
  const auto servers = CO_TRY(co_await boards_of(BoardRole::apiserver));
  if (std::ranges::contains(servers, asked.board, &protocol::BoardRecord::name)) {
    const Result<> erased = co_await erase_board_record(&etcd_.store, asked.board);
    if (!erased) co_return refuse(503, "ServiceUnavailable", erased.error().message);
    co_return json::Value(json::Object{{"apiserver", true}});
  }
  auto listed = CO_TRY(co_await members());
  std::string names;
  const etcd::MemberInfo* found = nullptr;
  for (const etcd::MemberInfo& member : listed) {
    // One that has not started yet has no name.
    const std::string& name = member.name.empty() ? hex(member.id) : member.name;
    names += std::format("{}{}", names.empty() ? "" : ", ", name);
    if (name == asked.board) found = &member;
  }
  if (found == nullptr) {
    const auto registered = CO_TRY(co_await boards_of(BoardRole::worker));
    if (std::ranges::contains(registered, asked.board, &protocol::BoardRecord::name))
      co_return co_await remove_worker(std::move(asked));
    for (const protocol::BoardRecord& worker : registered)
      names += (&worker == &registered.front() ? "; the workers are " : ", ") + worker.name;
    co_return refuse(404, "NotFound",
                     std::format("no board \"{}\"; the members are {}", asked.board, names));
  }
  const etcd::MemberId id = found->id;
  if (etcd_.member == nullptr) CO_TRY(co_await member_boards());
  auto removed = co_await etcd_.cluster.member_remove({.id = id});
  if (!removed && etcd_.member == nullptr) {
    // The request may have gone to that very member, which stops before it answers.
    auto left = co_await members();
    if (left && !std::ranges::contains(*left, id, &etcd::MemberInfo::id))
      removed = etcd::MemberRemoveResponse{.members = std::move(*left)};
  }
  if (!removed) co_return std::unexpected(from_etcd(removed.error()));
  log_.info("removed a member", LogField("board", asked.board), LogField("member", hex(id)),
            LogField("user", asked.user));
  // A member that has removed itself cannot write. A record that stays only names the role of the
  // next board with this name.
  if (etcd_.member == nullptr || id != etcd_.member->id()) {
    const auto records = co_await read_board_records(&etcd_.store, RecordRead::serializable);
    if (records && std::ranges::contains(*records, asked.board, &protocol::BoardRecord::name))
      std::ignore = co_await erase_board_record(&etcd_.store, asked.board);
  }
  json::Array left;
  for (const etcd::MemberInfo& member : removed->members)
    left.emplace_back(json::String(member.name));
  json::Object answer;
  answer["id"] = hex(id);
  answer["members"] = std::move(left);
  co_return json::Value(std::move(answer));
}

}  // namespace tripod::node
