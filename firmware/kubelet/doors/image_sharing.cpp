#include "firmware/kubelet/doors/image_sharing.h"

#include <algorithm>
#include <format>

#include "firmware/kube/nodes/node_images.h"
#include "platform/async/child_scope.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::string_view peer_annotation = kube::image_peer_annotation;
constexpr Duration catalog_poll_period = std::chrono::seconds(5);
/// After its last pod, so that a CronJob does not change the Node with each run.
constexpr Duration image_use_lasts = std::chrono::minutes(15);

std::string digest_of_certificate(std::string_view pem) {
  pem.remove_prefix(std::min(pem.find("-----BEGIN CERTIFICATE"), pem.size()));
  std::string base64;
  for (const std::string_view line : split(pem.substr(0, pem.find("-----END")), '\n'))
    if (!line.starts_with("-----")) base64 += line.substr(0, line.find_first_of(" \r"));
  return digest_of(from_base64(base64).value_or(""));
}

std::string_view peer_annotation_of(const json::Value& node) {
  return json::get_string(node, "metadata", "annotations", peer_annotation);
}

Task<bool> set_peer_annotation(Commons* commons, json::Value value) {
  json::Value patch = json::Object();
  json::set(patch, {"metadata", "annotations", peer_annotation}, std::move(value));
  const auto patched =
      co_await commons->api.patch(kube::resources::nodes, {}, commons->options.node_name,
                                  kube::PatchType::merge, std::move(patch));
  co_return patched.has_value();
}

/// Nullopt for a node that shares no images.
std::optional<PeerEndpoint> peer_endpoint_of(const json::Value& node) {
  const auto digests = json::parse(peer_annotation_of(node));
  const auto port = json::get_int(node, "status", "daemonEndpoints", "kubeletEndpoint", "Port");
  if (!digests || !port) return std::nullopt;
  PeerEndpoint out{.port = static_cast<std::uint16_t>(*port),
                   .certificate_digest = std::string(json::get_string(*digests, "certificate")),
                   .token_digest = std::string(json::get_string(*digests, "token")),
                   .catalog_digest = std::string(json::get_string(*digests, "catalog"))};
  for (const json::Value& address : json::items_of(node, "status", "addresses")) {
    if (out.host.empty() && json::get_string(address, "type") == "InternalIP")
      out.host = json::get_string(address, "address");
  }
  for (const json::Value& condition : json::items_of(node, "status", "conditions")) {
    if (json::get_string(condition, "type") == "Ready")
      out.is_up = json::get_string(condition, "status") != "Unknown";
  }
  if (out.host.empty()) return std::nullopt;
  return out;
}

bool would_be_rescheduled(const json::Value& pod) {
  const auto owner = kube::controller_of(pod);
  return owner && owner->kind != "DaemonSet" && owner->kind != "Node" &&
         !kube::is_pod_finished(pod);
}

}  // namespace

ImageSharing::ImageSharing(Kubelet& kubelet, http::Transport& api, Options options,
                           metrics::Registry& metrics)
    : kubelet_(kubelet),
      commons_(kubelet.commons()),
      certificate_digest_(digest_of_certificate(options.certificate_pem)),
      api_(api, commons_.world.clock,
           {.user_agent = "kubelet/" + commons_.options.version,
            .texts = std::move(options.texts),
            .quarantine = commons_.options.quarantine}),
      nodes_(api_, commons_.world.entropy, commons_.log, kube::resources::nodes,
             {.documents_max = 1}),
      peers_({.world = commons_.world,
              .lane = commons_.images.lane(),
              .store = commons_.images.store(),
              .context = std::move(options.client_context)}),
      server_(commons_.images, commons_.log),
      prefetcher_(commons_.world, commons_.images, peers_, metrics,
                  [this](const std::string& image, const Error& why) {
                    commons_.note_node(kube::EventType::warning, "ImagePrefetchBlocked",
                                       std::format("Image \"{}\" is not prefetched, so its pods "
                                                   "may not start here after a failover: {}",
                                                   image, why.message));
                  }) {
  commons_.images.use_peers(peers_, [this] { outdated_.notify(); });
  nodes_.store().add_handler([this](const kube::Change& change) { on_node(change); });
}

void ImageSharing::set_certificate(std::string_view pem) {
  certificate_digest_ = digest_of_certificate(pem);
  outdated_.notify();
}

void ImageSharing::on_node(const kube::Change& change) {
  const std::string name(kube::name_of(change.latest()));
  if (name == commons_.options.node_name) {
    if (!published_) outdated_.notify();
    published_.reset();
    if (change.now) published_ = peer_annotation_of(*change.now);
  } else if (auto endpoint = change.now ? peer_endpoint_of(*change.now) : std::nullopt) {
    peers_.update(name, std::move(*endpoint));
  } else if (change.before && peer_endpoint_of(*change.before)) {
    peers_.remove(name);
    outdated_.notify();
  }
}

PeerServer::NamesInUse ImageSharing::names_in_use() {
  const MonotonicTime now = commons_.world.clock.now();
  const auto add = [&](std::string_view image, std::string_view policy) {
    Use& use = uses_[std::string(image)];
    use = {.last_seen = now, .may_pull = use.may_pull || policy != "Never"};
  };
  for (const PodWorker* worker : kubelet_.pods()) {
    const json::Value& pod = worker->pod();
    if (!would_be_rescheduled(pod)) continue;
    for (const PodImage& image : images_of(pod)) add(image.name, image.pull_policy);
  }
  std::erase_if(uses_,
                [&](const auto& each) { return now - each.second.last_seen > image_use_lasts; });
  PeerServer::NamesInUse names;
  for (const auto& [image, use] : uses_)
    if (const auto reference = parse_reference(image)) names[reference->key()] |= use.may_pull;
  return names;
}

/// It polls because `tripod image` changes the store from another process.
Task<void> ImageSharing::publish() {
  const async::ScopeCore& scope = co_await async::current_scope();
  while (!scope.cancelled()) {
    const bool changed = co_await server_.update_catalog(names_in_use());
    if (changed) peers_.changed().notify();  // a wanted image may have been removed
    const std::string annotation =
        json::serialize(json::Object{{"certificate", certificate_digest_},
                                     {"token", peers_.token_digest()},
                                     {"catalog", server_.catalog_digest()}});
    if (published_ && *published_ != annotation && !server_.catalog_digest().empty())
      co_await set_peer_annotation(&commons_, json::Value(annotation));
    std::ignore =
        co_await async::with_timeout(commons_.world.clock, catalog_poll_period, outdated_.wait());
  }
}

Task<void> ImageSharing::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(nodes_.run());
  scope.spawn(publish());
  scope.spawn(peers_.run());
  scope.spawn(prefetcher_.run());
  co_await scope.join();
}

Task<void> ImageSharing::serve(http::Exchange* exchange) {
  if (peers_.accepts(exchange->request().headers.get(peer_token_header)))
    co_return co_await server_.serve(exchange);
  co_await http::send(*exchange, {401, {}}, share("Unauthorized"));
}

Task<void> ImageSharing::withdraw(Commons* commons) {
  while (true) {
    const auto node =
        co_await commons->api.get(kube::resources::nodes, {}, commons->options.node_name);
    if (node ? peer_annotation_of(*node).empty() : node.error().is_not_found()) co_return;
    if (node) co_await set_peer_annotation(commons, json::Value());
    if (!co_await async::sleep_for(commons->world.clock, catalog_poll_period)) co_return;
  }
}

}  // namespace tripod::kubelet
