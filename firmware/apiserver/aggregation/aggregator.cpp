#include "firmware/apiserver/aggregation/aggregator.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/apiserver/kinds/strategies.h"
#include "firmware/apiserver/resources/writes.h"
#include "firmware/kube/object.h"
#include "platform/async/child_scope.h"
#include "platform/tls/stream.h"

namespace tripod::apiserver::aggregation {

namespace {

constexpr Duration interval = std::chrono::seconds(30);       // of a server that answers
constexpr Duration retry_interval = std::chrono::seconds(5);  // of one that does not
constexpr Duration start_interval = std::chrono::seconds(1);  // until the cluster is known
constexpr Duration answer_patience = std::chrono::seconds(60);
constexpr Duration question_patience = std::chrono::seconds(5);
constexpr std::size_t answer_bytes_max = 3 * 1024 * 1024;
constexpr std::size_t places_max = 5;  // that are asked until one answers
constexpr std::size_t made_together_max = 64;
constexpr std::string_view managed_label = "kube-aggregator.kubernetes.io/automanaged";

json::Value own_service(const kube::GroupVersion& served, std::string_view name, bool is_custom) {
  const Priority priority = priority_of(served);
  json::Object spec;
  if (!served.group.empty()) spec["group"] = served.group;
  spec["version"] = served.version;
  spec["groupPriorityMinimum"] = priority.group;
  spec["versionPriority"] = priority.version;
  json::Value object = kube::make_object({"apiregistration.k8s.io", "v1", "APIService"}, {}, name);
  kube::set_label(object, managed_label, is_custom ? "true" : "onstart");
  json::set(object, {"spec"}, std::move(spec));
  return object;
}

/// Sessions with the servers of that claim.
Result<http::TlsConnect> sessions(os::World world, const Claim& claim, Papers papers,
                                  std::string cluster_ca_pem) {
  using enum tls::PeerCertificates;
  std::vector<tls::CaBundle> bundles;
  if (!claim.authority_pem.empty())
    bundles.push_back({"the CA bundle", claim.authority_pem, /*allows_common_name=*/true});
  auto context = TRY(tls::Context::open(tls::Context::Side::client,
                                        {.certificate_pem = std::move(papers.certificate_pem),
                                         .key_pem = std::move(papers.key_pem),
                                         .peers = claim.anybody ? none : required,
                                         .alpn = {"http/1.1"},
                                         .ca_bundles = std::move(bundles),
                                         .extends_backdating = false,
                                         .cluster_ca_pem = std::move(cluster_ca_pem)},
                                        world.entropy));
  return [world, context, name = claim.server_name()](std::unique_ptr<os::Stream> lower) {
    return tls::connect(world, context, std::move(lower), name);
  };
}

Task<Result<http::Response>> get(os::Clock* clock, http::Transport* server, std::string path) {
  const Caller self{.user = "system:kube-aggregator", .groups = {std::string(masters_group)}};
  http::RequestHead head{.method = "GET",
                         .path = std::move(path),
                         .query = {},
                         .authority = {},
                         .headers = *headers_of(self)};
  head.headers.add("accept", "application/json");
  co_return co_await async::with_timeout(
      *clock, question_patience, http::fetch(*server, std::move(head), {}, answer_bytes_max));
}

void remove_availability_series(metrics::Registry* registry, const std::string& name) {
  if (registry != nullptr)
    registry->remove_series("aggregator_unavailable_apiservice", {{"name", name}});
}

}  // namespace

Aggregator::Aggregator(const Backend& backend, CacheRef cache, Options options)
    : backend_(backend),
      cache_(std::move(cache)),
      options_(std::move(options)),
      log_(backend.world.log, "apiserver.aggregation") {
  cache_->set_observer(*this);
}

void Aggregator::read(const StoredObject& object) {
  const auto document = json::parse(*object.json.read());
  CHECK(document.has_value());
  KnownRef& known = known_[object.name];
  std::optional<Claim> claim = read_claim(*document);
  if (known && known->claim && claim) known->claim->priority = claim->priority;  // same server
  if (!known || known->claim != claim) {
    known = std::make_shared<Known>();
    known->claim = std::move(claim);
  }
  const json::Value* condition = kube::condition(*document, "Available");
  known->said_available = kube::condition_status(*document, "Available") == "True";
  known->settled = condition && json::get_string(*condition, "reason") == "Local";
  // Of custom kinds there are any number, and they are always available.
  const bool built_in = object.labels.get(managed_label) == "onstart";
  if (built_in) show(object.name, true);
}

void Aggregator::show(const std::string& name, bool available, std::string_view reason) {
  if (options_.metrics == nullptr) return;
  options_.metrics
      ->gauge(
          "aggregator_unavailable_apiservice",
          "Gauge of APIServices which are marked as unavailable broken down by APIService name.",
          {{"name", name}})
      .set(available ? 0 : 1);
  if (reason.empty()) return;
  options_.metrics
      ->counter("aggregator_unavailable_apiservice_total",
                "Counter of APIServices which are marked as unavailable broken down by APIService "
                "name and reason.",
                {{"name", name}, {"reason", std::string(reason)}})
      .add();
}

void Aggregator::on_load(const Cache::Objects& objects) {
  for (const auto& [name, known] : known_) {
    if (!objects.contains(name)) remove_availability_series(options_.metrics, name);
  }
  std::erase_if(known_, [&](const auto& entry) { return !objects.contains(entry.first); });
  for (const auto& [name, object] : objects) read(*object);
  publish();
  changed_.notify();
}

void Aggregator::on_change(const StoredObject* now, const StoredObject* before) {
  if (now) {
    read(*now);
  } else if (before) {
    known_.erase(before->name);
    remove_availability_series(options_.metrics, before->name);
  }
  publish();
  changed_.notify();
}

void Aggregator::publish() {
  Neighbours neighbours;
  for (const auto& [name, known] : known_) {
    if (!known->claim || serves(*known->claim)) continue;
    Neighbour& one = neighbours.emplace_back(known->neighbour);
    one.group = known->claim->group;
    one.version = known->claim->version;
    one.priority = known->claim->priority;
  }
  std::ranges::stable_sort(neighbours, [](const Neighbour& left, const Neighbour& right) {
    if (left.priority.group != right.priority.group)
      return left.priority.group > right.priority.group;
    return left.priority.version > right.priority.version;
  });
  options_.publish(std::move(neighbours));
}

/// What this server stores goes to nobody else, whatever an APIService says. What it only observes
/// does: a metrics server may know better.
bool Aggregator::serves(const Claim& claim) const {
  return std::ranges::any_of(backend_.catalog->rows(), [&](const RowRef& row) {
    return !row->shows_components && row->kind.group == claim.group &&
           row->kind.version == claim.version;
  });
}

Aggregator::KnownRef Aggregator::find(std::string_view path) const {
  const auto found = known_.find(api_service_of(path));
  const bool is_theirs =
      found != known_.end() && found->second->claim && !serves(*found->second->claim);
  return is_theirs ? found->second : nullptr;
}

bool Aggregator::leads(std::string_view path) const {
  return find(path) != nullptr;
}

std::optional<json::Value> Aggregator::cached(std::string_view plural,
                                              const std::string& name_space,
                                              const std::string& name) const {
  const CatalogRef catalog = backend_.catalog;
  const CacheRef cache = backend_.caches.use(*catalog, catalog->must_find("", "v1", plural));
  const ObjectRef object = cache->find(name_space, name);
  if (!object) return std::nullopt;
  auto document = json::parse(*object->json.read());
  CHECK(document.has_value());
  return std::move(*document);
}

Places Aggregator::places_of(const Claim& claim) const {
  const auto service = cached("services", claim.name_space, claim.service);
  const auto endpoints = cached("endpoints", claim.name_space, claim.service);
  return aggregation::places_of(claim, service ? &*service : nullptr,
                                endpoints ? &*endpoints : nullptr);
}

std::optional<bool> Aggregator::writes() const {
  if (!options_.ready()) return std::nullopt;
  if (options_.advertise_address.empty()) return true;
  const auto servers = cached("endpoints", "default", "kubernetes");
  const json::Array* subsets = servers ? json::get_array(*servers, "subsets") : nullptr;
  if (!subsets || subsets->empty()) return std::nullopt;
  const json::Array* addresses = json::get_array(subsets->front(), "addresses");
  if (!addresses || addresses->empty()) return std::nullopt;
  return json::get_string(addresses->front(), "ip") == options_.advertise_address;
}

Task<void> Aggregator::run() {
  async::ChildScope checks(co_await async::current_scope());
  os::Clock& clock = backend_.world.clock;
  while (!checks.cancelled()) {
    const std::optional<bool> mine = writes();
    MonotonicTime next = clock.now() + (mine ? interval : start_interval);
    for (const auto& [name, known] : known_) {
      if (!mine || !known->claim || known->checking) continue;
      if (known->due <= clock.now()) {
        known->checking = true;
        checks.spawn(check(name, known));
      } else {
        next = std::min(next, known->due);
      }
    }
    if (mine.value_or(false)) co_await keep_own();
    (void)co_await async::with_timeout(clock, std::max(next - clock.now(), Duration()),
                                       changed_.wait());
  }
  co_await checks.join();
}

/// What the server has. Fails unless it answers.
Task<Result<>> Aggregator::read_offers(http::Transport* server, Known* known, std::string url) {
  os::Clock* clock = &backend_.world.clock;
  const std::string path = known->claim->path();
  const auto answer = co_await get(clock, server, path);
  if (!answer) co_return wrap("failing or missing response from " + url, answer.error());
  if (answer->head.status < 200 || answer->head.status > 299) {
    co_return fail(ErrorCode::unavailable,
                   std::format("failing or missing response from {0}: bad status from {0}: {1}",
                               url, answer->head.status));
  }
  auto resources = json::parse(answer->body);
  known->neighbour.resources = resources ? std::move(*resources) : json::Value();
  const auto documents = co_await get(clock, server, "/openapi/v3");
  const auto index = json::parse(documents ? BytesView(documents->body) : "null");
  known->neighbour.openapi_url =
      index ? json::get_string(*index, "paths", path.substr(1), "serverRelativeURL") : "";
  co_return Result<>();
}

Result<> Aggregator::open_sessions(Known& known) const {
  known.secure =
      TRY(sessions(backend_.world, *known.claim, options_.papers ? options_.papers() : Papers(),
                   options_.cluster_ca_pem));
  return {};
}

Task<Result<>> Aggregator::ask(Known* known, os::Address place) {
  const os::World& world = backend_.world;
  http::NetworkOptions options;
  options.host = place.ip;
  options.port = place.port;
  CO_TRY(open_sessions(*known));
  options.tls = known->secure;
  http::NetworkTransport server(world.executor, world.clock, world.network, std::move(options));
  auto asked = co_await read_offers(
      &server, known, std::format("https://{}{}", place.to_string(), known->claim->path()));
  co_await server.drain();
  co_return asked;
}

Task<Aggregator::Finding> Aggregator::ask_all(Known* known) {
  Places places = places_of(*known->claim);
  Finding finding{"False", std::move(places.reason), std::move(places.message)};
  places.found.resize(std::min(places.found.size(), places_max));
  for (const os::Address& place : places.found) {
    const auto asked = co_await ask(known, place);
    if (asked) co_return Finding{"True", "Passed", "all checks passed"};
    finding = {"False", "FailedDiscoveryCheck", asked.error().message};
  }
  co_return finding;
}

Task<void> Aggregator::check(std::string name, KnownRef known) {
  const Finding finding = co_await ask_all(known.get());
  os::Clock& clock = backend_.world.clock;
  const bool answers = finding.status == "True";
  show(name, answers, answers || !known->neighbour.fresh ? "" : finding.reason);
  if (answers != known->neighbour.fresh) {
    log_.info(answers ? "another server answers" : "another server does not answer",
              LogField("apiservice", name), LogField("why", finding.message));
  }
  known->neighbour.fresh = answers;
  known->due = clock.now() + (answers ? interval : retry_interval);
  known->checking = false;
  known->checked = true;
  publish();
  changed_.notify();
  const auto now = known_.find(name);
  if (!writes().value_or(false) || now == known_.end() || now->second != known) co_return;
  co_await write(std::move(name), [&](json::Value& service) {
    return kube::set_condition(service,
                               {.type = "Available",
                                .status = finding.status,
                                .reason = finding.reason,
                                .message = finding.message},
                               clock.wall_now());
  });
}

/// `change` says whether there was anything to change.
Task<void> Aggregator::write(std::string name, std::function<bool(json::Value&)> change) {
  const Resource* row = &cache_->resource();
  const Identity self = server_identity();
  const WriteContext context{
      .user = self, .now = backend_.world.clock.wall_now(), .subresource = "status"};
  const Store::Choose choose = [&](const json::Value& current) -> kube::Outcome<Decision> {
    json::Value wanted = current;
    if (!change(wanted)) return Decision{};
    return decide_update(*row, current, std::move(wanted), context);
  };
  const auto written = co_await backend_.store.change(row, {}, name, choose, false);
  if (!written && written.error().code != 404) {
    log_.debug("condition not written yet", LogField("apiservice", name),
               LogField("why", written.error().message()));
  }
}

/// An APIService for each version that is served here, and none for those that were. One that
/// another server may take over has none, so that whoever installs that server can create it.
Task<void> Aggregator::keep_own() {
  const CatalogRef catalog = backend_.catalog;
  const WallTime now = backend_.world.clock.wall_now();
  std::set<std::string, std::less<>> served;
  std::vector<json::Value> missing;
  for (const RowRef& row : catalog->rows()) {
    const kube::GroupVersion here = row->kind.group_version();
    if (here.group == cache_->resource().kind.group) continue;  // as upstream: it has none
    if (row->shows_components) continue;
    const std::string name = std::format("{}.{}", here.version, here.group);
    const bool is_new = served.insert(name).second && !known_.contains(name);
    if (is_new && missing.size() < made_together_max)
      missing.push_back(own_service(here, name, row->type().structure));
  }
  if (!missing.empty()) {
    (void)co_await create_together(&backend_, std::move(missing));
    (void)co_await backend_.caches.catch_up(cache_);
  }
  const Cache::Objects objects = cache_->objects();  // others change it meanwhile
  for (const auto& [name, object] : objects) {
    const auto known = known_.find(name);
    if (known == known_.end() || known->second->claim) continue;
    const bool is_managed = object->labels.get(managed_label).has_value();
    if (is_managed && !served.contains(name)) {
      const Store::Choose remove = [](const json::Value& current) -> kube::Outcome<Decision> {
        return Decision{Decision::Action::remove, current};
      };
      (void)co_await backend_.store.change(&cache_->resource(), {}, name, remove, false);
    } else if (!known->second->settled) {
      co_await write(name, [now](json::Value& service) { return kinds::say_local(service, now); });
    }
  }
}

Task<std::optional<Reply>> Aggregator::pass(http::Exchange* exchange, std::string path,
                                            const Caller* caller) {
  const KnownRef known = find(path);
  // Until this server has asked, as after a change of the caBundle, the condition decides.
  bool answers = known && (known->checked ? known->neighbour.fresh : known->said_available);
  if (answers && !known->secure) answers = open_sessions(*known).has_value();
  const std::vector<os::Address> places =
      answers ? places_of(*known->claim).found : std::vector<os::Address>();
  if (places.empty()) co_return text_reply("service unavailable\n", 503);
  auto headers = headers_of(*caller);
  if (!headers) co_return error_reply(headers.error());
  if (!caller->audit_id.empty()) headers->add("audit-id", caller->audit_id);
  const os::Address& place = places[backend_.world.entropy.next() % places.size()];
  const http::RequestHead& asked = exchange->request();
  const ProxyRequest proxied{.manner = ProxyRequest::Manner::server,
                             .target = {.host = place.ip,
                                        .port = place.port,
                                        .security = Target::Security::tls,
                                        .path = asked.path,
                                        .query = asked.query},
                             .name = {},
                             .prefix = {},
                             .secure = known->secure,
                             .headers = std::move(*headers),
                             .patience = answer_patience};
  const Outside outside{backend_.world, {}};
  co_return co_await carry(&outside, exchange, &proxied);
}

}  // namespace tripod::apiserver::aggregation
