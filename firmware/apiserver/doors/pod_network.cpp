#include "firmware/apiserver/doors/pod_network.h"

#include <format>

#include "firmware/apiserver/doors/tunnel.h"
#include "firmware/apiserver/request/own_turn.h"
#include "platform/async/child_scope.h"

namespace tripod::apiserver {

namespace {

constexpr Duration direct_patience = std::chrono::milliseconds(500);  // on a local network
constexpr Duration tunnel_patience = std::chrono::seconds(10);
constexpr Duration far_for = std::chrono::minutes(5);  // then the direct way is tried again

}  // namespace

/// Who waits for a connection, until he gives up.
struct PodNetwork::Attempt {
  Connected done;
  Scope* search = nullptr;
};

class PodNetwork::Ticket final : public os::Operation {
 public:
  explicit Ticket(std::shared_ptr<Attempt> attempt) : attempt_(std::move(attempt)) {}
  ~Ticket() override {
    attempt_->done = nullptr;
    if (attempt_->search) attempt_->search->cancel();
  }

 private:
  std::shared_ptr<Attempt> attempt_;
};

os::World PodNetwork::world() {
  return {own_.executor, own_.clock,       *this,        own_.storage, own_.storage_lane,
          own_.log_lane, own_.crypto_lane, own_.entropy, own_.board,   own_.log};
}

Task<void> PodNetwork::stop() {
  scope_.cancel();
  co_await scope_.join();
}

std::unique_ptr<os::Operation> PodNetwork::connect(const os::Address& address, Connected done) {
  if (!secure_ || scope_.cancelled()) return own_.network.connect(address, std::move(done));
  auto state = std::make_shared<Attempt>(std::move(done));
  scope_.spawn(attempt(address, state));
  return std::make_unique<Ticket>(std::move(state));
}

Task<void> PodNetwork::attempt(os::Address address, std::shared_ptr<Attempt> state) {
  co_await OwnTurn{own_.executor};
  if (!state->done) co_return;
  std::optional<Found> found;
  async::ChildScope search(co_await async::current_scope());
  state->search = &search;
  search.spawn(reach(std::move(address), &found));
  co_await search.join();
  state->search = nullptr;
  if (auto done = std::exchange(state->done, nullptr)) done(std::move(*found));
}

Task<void> PodNetwork::reach(os::Address address, std::optional<Found>* found) {
  std::optional<Place> place;
  if (!far_.empty()) place = co_await find(address.ip);
  const auto known = place ? far_.find(place->node) : far_.end();
  if (known != far_.end() && known->second > own_.clock.now()) {
    *found = co_await pass_kubelet(*place, address);
    co_return;
  }
  std::optional<Found> direct;
  bool late = false;
  async::Signal changed;
  const auto dialled = own_.network.connect(address, [&](Found stream) {
    direct.emplace(std::move(stream));
    changed.notify();
  });
  const auto timer = own_.clock.call_at(own_.clock.now() + direct_patience, [&] {
    late = true;
    changed.notify();
  });
  Result<> waited;
  while (!direct && !late && waited) waited = co_await changed.wait();
  const bool reached = direct && *direct;
  if (!reached && !place && waited) place = co_await find(address.ip);
  if (!reached && place) {
    auto carried = co_await pass_kubelet(*place, address);
    if (carried) {
      // Who refuses may be the pod, or a router that knows no pods: this costs no time.
      const bool refused = direct && direct->error() == ErrorCode::refused;
      if (!refused && far_.insert_or_assign(place->node, own_.clock.now() + far_for).second) {
        log_.info("its kubelet carries connections to pods, which do not answer this board",
                  LogField("node", place->node));
      }
      *found = std::move(carried);
      co_return;
    }
  }
  while (!direct && waited) waited = co_await changed.wait();
  if (direct) {
    *found = std::move(*direct);
  } else {
    *found = std::unexpected(waited.error());
  }
}

Task<std::optional<PodNetwork::Place>> PodNetwork::find(std::string ip) {
  const CatalogRef catalog = catalog_;
  const Resource& pods = catalog->must_find("", "v1", "pods");
  const CacheRef cache = caches_.use(*catalog, pods);
  if (!cache->ready()) (void)co_await caches_.catch_up(cache);
  const auto fields = kube::FieldSelector::parse(
      std::format("status.podIP={},status.phase=Running,spec.hostNetwork=false", ip));
  if (!fields) co_return std::nullopt;
  const Selection wanted{.name_space = {}, .name = {}, .labels = {}, .fields = *fields};
  ObjectRef pod;
  cache->each(wanted, {}, [&](const ObjectRef& each) {
    if (wanted.matches(pods, *each)) pod = each;
    return !pod;
  });
  const auto document = pod ? json::parse(*pod->json.read()) : json::Value();
  if (!document || document->is_null()) co_return std::nullopt;
  co_return Place{std::format("{}/{}", pod->name_space, pod->name),
                  std::string(json::get_string(*document, "spec", "nodeName"))};
}

Task<PodNetwork::Found> PodNetwork::pass_kubelet(Place place, os::Address address) {
  const CatalogRef catalog = catalog_;
  const CacheRef nodes = caches_.use(*catalog, catalog->must_find("", "v1", "nodes"));
  if (!nodes->ready()) (void)co_await caches_.catch_up(nodes);
  const ObjectRef node = nodes->find({}, place.node);
  const auto document = node ? json::parse(*node->json.read()) : json::Value();
  auto kubelet = kubelet_of(document ? *document : json::Value());
  if (!kubelet) co_return fail(ErrorCode::unavailable, std::string(kubelet.error().message()));
  kubelet->path = "/portForward/" + place.pod;
  auto tunnel = std::make_shared<Tunnel>(address.port);
  scope_.spawn(carry_tunnel(tunnel, std::move(*kubelet)));
  auto opened = co_await async::with_timeout(own_.clock, tunnel_patience, tunnel->opened());
  auto stream = Tunnel::stream(std::move(tunnel), std::move(address));  // which leaves when it dies
  if (!opened) co_return std::unexpected(opened.error());
  co_return stream;
}

Task<void> PodNetwork::carry_tunnel(std::shared_ptr<Tunnel> tunnel, Target kubelet) {
  const Outside outside{own_, secure_};
  http::NetworkTransport transport(own_.executor, own_.clock, own_.network,
                                   way_to(outside, kubelet));
  async::ChildScope speaking(co_await async::current_scope());
  speaking.spawn(tunnel->run(&transport, std::move(kubelet.path)));
  (void)co_await tunnel->left();
  speaking.cancel();
  co_await speaking.join();
  co_await transport.drain();
}

}  // namespace tripod::apiserver
