#include "firmware/node/pod_role.h"

#include <format>

#include "firmware/kube/version.h"
#include "firmware/kubelet/doors/image_sharing.h"
#include "firmware/kubelet/making/resources.h"
#include "firmware/node/config/registries.h"
#include "firmware/node/provisioning/renewing_transport.h"
#include "firmware/node/shares.h"
#include "platform/async/child_scope.h"
#include "platform/base/text.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::node {
namespace {

constexpr std::chrono::days certificate_lifetime{3650};
constexpr std::chrono::seconds kubeconfig_poll_interval{10};

/// For a node that is no board of the cluster, so that nobody has verified its address.
Result<pki::KeyPair> self_signed(const kubelet::Options& options, os::World world) {
  const WallTime now = world.clock.wall_now();
  const auto own =
      TRY(pki::Authority::create(options.node_name, certificate_lifetime, now, world.entropy));
  return own.issue({.common_name = options.node_name,
                    .names = options.node_ips,
                    .server = true,
                    .lifetime = certificate_lifetime},
                   now, world.entropy);
}

Result<std::shared_ptr<const tls::Context>> door_context(pki::KeyPair pair, std::string authority,
                                                         os::Entropy& entropy) {
  return tls::Context::open(tls::Context::Side::server,
                            {.certificate_pem = std::move(pair.certificate_pem),
                             .key_pem = std::move(pair.key_pem),
                             .authority_pem = std::move(authority),
                             .peers = tls::PeerCertificates::optional,
                             .alpn = {"http/1.1"}},
                            entropy);
}

network::Options network_options(const Config& config, const kubelet::Options& node, bool is_card) {
  network::Options options = config.network;
  options.cni_conf_dir = cni_folder(config, is_card);
  options.node_name = node.node_name;
  options.node_ips = node.node_ips;
  options.folder = node.folder + "/cni";
  options.view_file = node.run_folder + "/network-view";
  options.cluster_domain = node.cluster_domain;
  options.resolv_conf = node.resolv_conf;
  options.kubelet_port = node.port;
  options.quarantine = node.quarantine;
  // The usual ones also on a node without these roles: it must reach them on others.
  options.reserved_ports = {2379, 2380, 6443, 6444, 6445, node.port};
  if (config.has(Role::apiserver))
    options.reserved_ports.push_back(config.apiserver.options.secure_port);
  if (config.has(Role::balancer))
    options.reserved_ports.push_back(config.balancer.options.listen.port);
  for (const auto* urls :
       {&config.etcd.listen_client_urls, &config.etcd.options.listen_peer_urls}) {
    for (const std::string& url : *urls) {
      const auto port = to_number<std::uint16_t>(std::string_view(url).substr(url.rfind(':') + 1));
      if (port && config.has(Role::etcd)) options.reserved_ports.push_back(*port);
    }
  }
  return options;
}

Result<kubelet::ImageOptions> image_options(const Config& config, std::uint64_t memory_bytes) {
  const kubelet::RegistrySettings& settings = config.registries;
  kubelet::ImageOptions options{.folder = config.data_dir + "/images",
                                .registries = TRY(parse_mirrors(settings.mirrors)),
                                .outgoing = config.outgoing,
                                .auth_file = settings.auth_file};
  for (const auto& place : TRY(parse_plain_http(settings.plain_http)))
    options.registries.push_back(place);
  options.outgoing.trust_also(settings.ca_file);
  if (!settings.proxy.empty()) options.outgoing.proxy = settings.proxy;
  std::ranges::copy(settings.no_proxy, std::back_inserter(options.outgoing.no_proxy));
  // The largest window of zstd has to fit into what pods leave to the server.
  constexpr std::size_t window_bytes = std::size_t{1} << archive::ZstdReader::window_bits_max;
  const std::uint64_t limit = memory_limit_of(
      config, kubelet::reserved_bytes(config.kubelet.options, {.memory_bytes = memory_bytes}));
  if (limit >= window_bytes * 3 / 2) options.unpack_memory_bytes = window_bytes;
  return options;
}

}  // namespace

std::string pod_run_folder(const Config& config) {
  return std::format("/run/tripod/{}-{:08x}", config.name, fnv1a(config.data_dir) & 0xffffffff);
}

std::string cni_folder(const Config& config, bool is_card) {
  const std::string& folder = config.network.cni_conf_dir;
  return is_card && !config.sources.is_set(&config, &folder) ? "" : folder;
}

std::string pod_network_tag(const Config& config) {
  return std::format("{:08x}", fnv1a(pod_run_folder(config)) & 0xffffffff);
}

kubelet::Options kubelet_options(const Config& config) {
  kubelet::Options options = config.kubelet.options;
  options.node_name = config.name;
  if (options.node_ips.empty()) options.node_ips = {config.apiserver.options.advertise_address};
  options.folder = config.data_dir + "/kubelet";
  options.host_path_store = config.data_dir + "/host";
  options.run_folder = pod_run_folder(config);
  options.heal = config.self_heal;
  constexpr int scrubs_per_image_scrub = 28;  // images are far larger than all the rest
  options.scrub_interval =
      std::chrono::duration_cast<Milliseconds>(config.scrub_interval) * scrubs_per_image_scrub;
  options.version = kube::git_version;
  return options;
}

/// The API server that [kubelet] kubeconfig names.
class PodRole::RemoteApi {
 public:
  RemoteApi(const Config& config, os::World world, const KubeletConnection& first)
      : config_(config),
        world_(world),
        context_(std::make_shared<Credentials::Current>(first.context)),
        transport_(
            world, context_,
            {first.kubeconfig.host, first.kubeconfig.port, first.kubeconfig.tls_server_name}) {}

  RenewingTransport& transport() { return transport_; }

  /// Takes up a new certificate in the kubeconfig, until its scope is cancelled.
  Task<void> reload_certificate() {
    while (co_await async::sleep_for(world_.clock, kubeconfig_poll_interval)) {
      const tls::Options& current = context_->now->options();
      const auto read =
          kube::Kubeconfig::load(world_.storage, std::span(&config_.kubelet.kubeconfig, 1));
      if (!read || read->client_certificate_data == current.certificate_pem) continue;
      if (const auto fresh = kubelet_connection(config_, world_)) {
        context_->now = fresh->context;
      } else {
        Logger(world_.log, "certificates")
            .warn("the kubeconfig's new certificate is not used",
                  LogField("why", fresh.error().message));
      }
    }
  }

 private:
  const Config& config_;
  os::World world_;
  Credentials::Context context_;
  RenewingTransport transport_;
};

PodRole::PodRole() = default;
PodRole::~PodRole() = default;

Result<std::unique_ptr<PodRole>> PodRole::create(const Config& config, PodMachine machine,
                                                 os::World world, Api api,
                                                 metrics::Registry& metrics) {
  std::unique_ptr<PodRole> role(new PodRole);
  kubelet::Options options = kubelet_options(config);
  options.quarantine = api.quarantine;
  options.flags = section_values(config, "kubelet");
  const auto recorded = [&api](os::Lane& lane, auto& owner) -> os::Lane& {
    if (api.quarantine == nullptr) return lane;
    owner = std::make_unique<kube::RecordedLane>(lane, api.quarantine->record);
    return *owner;
  };
  if (api.kubelet != nullptr) {
    role->board_ = std::move(api.board);
    TRY(role->show(nullptr, world.entropy));
  } else {
    const KubeletConnection connection = TRY(kubelet_connection(config, world));
    role->remote_api_ = std::make_unique<RemoteApi>(config, world, connection);
    pki::KeyPair pair = TRY(self_signed(options, world));
    role->context_->now = TRY(door_context(
        std::move(pair), connection.kubeconfig.certificate_authority_data, world.entropy));
    api.kubelet = api.network = role->remote_api();
  }
  role->images_ = std::make_unique<kubelet::Images>(
      world, machine.trees, recorded(machine.image_lane, role->image_lane_),
      TRY(image_options(config, machine.ground.machine().memory_bytes)));
  role->network_ = std::make_unique<network::NodeNetwork>(
      *api.network, *api.kubelet, world, machine.network,
      network_options(config, options, machine.ground.machine().root_in_memory), api.texts,
      metrics);
  role->kubelet_ = std::make_unique<kubelet::Kubelet>(
      *api.kubelet, world,
      kubelet::PodMachine{machine.containers, machine.ground, machine.volume_helper,
                          recorded(machine.lane, role->lane_), *role->network_},
      *role->images_, options, api.texts);
  if (config.registries.peers) {
    auto client = TRY(tls::Context::open(
        tls::Context::Side::client, {.peers = tls::PeerCertificates::none, .alpn = {"http/1.1"}},
        world.entropy));
    role->image_sharing_ = std::make_unique<kubelet::ImageSharing>(
        *role->kubelet_, *api.network,
        kubelet::ImageSharing::Options{role->context_->now->options().certificate_pem,
                                       std::move(client), std::move(api.texts)},
        metrics);
  }
  role->door_ = std::make_unique<kubelet::Door>(*role->kubelet_, world, machine.open_file,
                                                role->image_sharing_.get());
  return role;
}

Result<> PodRole::show(const pki::KeyPair* pair, os::Entropy& entropy) {
  CHECK(board_ != nullptr);
  const tls::Options& board = board_->now->options();
  pki::KeyPair shown = pair != nullptr ? *pair : pki::KeyPair{board.certificate_pem, board.key_pem};
  context_->now = TRY(door_context(std::move(shown), board.authority_pem, entropy));
  if (image_sharing_) image_sharing_->set_certificate(context_->now->options().certificate_pem);
  return {};
}

http::Transport* PodRole::remote_api() {
  return remote_api_ ? &remote_api_->transport() : nullptr;
}

Task<void> PodRole::run() {
  async::ChildScope scope(co_await async::current_scope());
  if (remote_api_) scope.spawn(remote_api_->reload_certificate());
  scope.spawn(network_->run());
  scope.spawn(kubelet_->run());
  scope.spawn(image_sharing_ ? image_sharing_->run()
                             : kubelet::ImageSharing::withdraw(&kubelet_->commons()));
  co_await scope.join();
}

Task<void> PodRole::stop() {
  if (remote_api_) co_await remote_api_->transport().drain();
}

}  // namespace tripod::node
