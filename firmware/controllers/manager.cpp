#include "firmware/controllers/manager.h"

#include "firmware/controllers/addresses/dns_service.h"
#include "firmware/controllers/addresses/load_balancers.h"
#include "firmware/controllers/addresses/service_ranges.h"
#include "firmware/controllers/admission/policy_types.h"
#include "firmware/controllers/autoscaling/autoscaler.h"
#include "firmware/controllers/credentials/bootstrap_tokens.h"
#include "firmware/controllers/credentials/certificates.h"
#include "firmware/controllers/credentials/legacy_tokens.h"
#include "firmware/controllers/credentials/pod_certificate_cleaner.h"
#include "firmware/controllers/credentials/service_account.h"
#include "firmware/controllers/credentials/trust_bundle_publisher.h"
#include "firmware/controllers/devices/device_taints.h"
#include "firmware/controllers/devices/resource_claims.h"
#include "firmware/controllers/endpoints/endpoints.h"
#include "firmware/controllers/endpoints/mirroring.h"
#include "firmware/controllers/garbage/garbage_collector.h"
#include "firmware/controllers/garbage/namespace.h"
#include "firmware/controllers/garbage/pod_gc.h"
#include "firmware/controllers/ingress/certificates/controller.h"
#include "firmware/controllers/ingress/local_names.h"
#include "firmware/controllers/ingress/traefik.h"
#include "firmware/controllers/ingress/traefik_adapter.h"
#include "firmware/controllers/limits/disruption_budget.h"
#include "firmware/controllers/limits/resource_quota.h"
#include "firmware/controllers/migration/migrator.h"
#include "firmware/controllers/nodes/cache_ttl.h"
#include "firmware/controllers/nodes/fenced_nodes.h"
#include "firmware/controllers/nodes/node_lifecycle.h"
#include "firmware/controllers/nodes/pod_ranges.h"
#include "firmware/controllers/queue_keys.h"
#include "firmware/controllers/storage/attachments.h"
#include "firmware/controllers/storage/local_volumes.h"
#include "firmware/controllers/storage/replicated_class.h"
#include "firmware/controllers/storage/shared_claims.h"
#include "firmware/controllers/storage/volumes.h"
#include "firmware/controllers/workloads/daemon_set/daemon_set.h"
#include "firmware/controllers/workloads/deployment/deployment.h"
#include "firmware/controllers/workloads/jobs/cron_job.h"
#include "firmware/controllers/workloads/jobs/job.h"
#include "firmware/controllers/workloads/replica_set.h"
#include "firmware/controllers/workloads/stateful_set/stateful_set.h"
#include "firmware/election/component.h"
#include "platform/async/child_scope.h"

namespace tripod::controllers {
namespace {

election::ComponentOptions component_options(const Config& config, const os::World& world,
                                             metrics::Registry* metrics) {
  return {.name = "kube-controller-manager",
          .user_agent = "kube-controller-manager/tripod",
          .event_source = "kube-controller-manager",
          .event_host = world.board.hostname(),
          .leader_election = config.leader_election,
          .requests_per_second = config.requests_per_second,
          .burst = config.burst,
          .texts = config.texts ? *config.texts : kube::SharedTexts(),
          .metrics = metrics,
          .quarantine = config.quarantine};
}

/// As many as one look at most owners takes: opening them again each time would cost more than they
/// hold.
constexpr std::size_t pod_documents_max = 1000;

}  // namespace

/// Everything of one term of leadership.
class ControllerManager::Session {
 public:
  Session(Hub::Parts parts, const Config& config, os::World world) : hub_(std::move(parts)) {
    hub_.informer(kube::resources::pods, {.ns = {},
                                          .label_selector = {},
                                          .field_selector = {},
                                          .prune = prune_pod,
                                          .unread = &unread_of_pods(),
                                          .documents_max = pod_documents_max});
    add_ownership_indexes(hub_.informer(kube::resources::pods).store());
    hub_.informer(kube::resources::pods).store().add_index("node", kube::index_by_node);
    add_ownership_indexes(hub_.informer(kube::resources::replica_sets).store());
    add_ownership_indexes(hub_.informer(kube::resources::replication_controllers).store());
    for (const kube::Resource& resource :
         {kube::resources::jobs, kube::resources::controller_revisions})
      add_ownership_indexes(hub_.informer(resource).store());
    hub_.limit_pod_memory(config.pod_memory_bytes_max);
    names_.emplace(hub_.informer(kube::resources::pods).store());
    add<ReplicaSetController>(kube::resources::replica_sets, *names_);
    add<ReplicaSetController>(kube::resources::replication_controllers, *names_);
    add<DeploymentController>();
    add<DaemonSetController>(*names_);
    add<StatefulSetController>();
    add<JobController>(*names_);
    add<CronJobController>();
    add<EndpointsController>(config.max_endpoints_per_slice);
    add<MirroringController>(config.max_endpoints_per_slice);
    add_service_controllers(config);
    add<ResourceClaimController>();
    add<DeviceTaintController>();
    add<DisruptionController>();
    add<ResourceQuotaController>();
    add<AutoscalerController>();
    add<VolumeController>(!config.local_volume_dir.empty());
    add<AttachmentController>();
    if (!config.local_volume_dir.empty()) add<LocalVolumeController>(config.local_volume_dir);
    add<ReplicatedClassController>();
    add<SharedClaimController>();
    add<StorageVersionMigrator>();
    add<PolicyTypeController>();
    add_certificate_controllers(config, world);
    add<NamespaceController>();
    add<ServiceAccountController>(config.root_ca_pem);
    add<BootstrapTokenController>();
    add<LegacyTokenCleaner>();
    add<NodeLifecycleController>(NodeLifecycleConfig{
        .monitor_period = config.node_monitor_period,
        .grace_period = config.node_monitor_grace_period,
        .eviction_rates = {.normal = config.node_eviction_rate,
                           .secondary = config.secondary_node_eviction_rate,
                           .large_zone_size = config.large_cluster_size_threshold,
                           .unhealthy_threshold = config.unhealthy_zone_threshold}});
    add<FencedNodeController>(config.default_toleration_seconds);
    add<CacheTtlController>();
    const auto pod_ranges = parse_pod_ranges(config.cluster_cidr, config.node_cidr_mask_size_ipv4,
                                             config.node_cidr_mask_size_ipv6);
    CHECK(pod_ranges.has_value(), pod_ranges.error().message);  // looked at before the start
    if (!pod_ranges->empty()) add<PodRangeController>(*pod_ranges);
    add<PodGcController>(PodGcConfig{.threshold = config.terminated_pod_gc_threshold,
                                     .is_threshold_set = config.is_pod_gc_threshold_set,
                                     .is_api_memory_short = config.is_api_memory_short});
    add<GarbageCollector>();
  }

  Task<void> run() {
    async::ChildScope scope(co_await async::current_scope());
    scope.spawn(start(&scope));
    co_await scope.join();
  }

 private:
  struct Added {
    std::unique_ptr<Controller> controller;
    std::vector<kube::Informer*> informers;  // that it reads
  };

  template <typename T, typename... Arguments>
  void add(Arguments&&... arguments) {
    Added& added = controllers_.emplace_back();
    added.informers = hub_.informers_used_by([&] {
      added.controller = std::make_unique<T>(hub_, std::forward<Arguments>(arguments)...);
    });
  }

  void add_service_controllers(const Config& config) {
    add<ServiceRangeController>();
    add<DnsServiceController>();
    if (config.ingress.controller == "traefik")
      add<TraefikController>(TraefikController::Goal::installed);
    if (config.ingress.controller == "none")
      add<TraefikController>(TraefikController::Goal::removed);
    add<TraefikAdapter>();
    if (config.ingress.has_local_names) add<LocalNameController>(config);
    if (!config.ingress.has_local_names) add<LocalNameRemover>();
    const auto pool = AddressPool::parse(config.load_balancer_pool);
    CHECK(pool.has_value(), pool.error().message);  // looked at before the start
    if (!config.load_balancer_pool.empty()) add<LoadBalancerController>(*pool);
    if (config.load_balancer_pool.empty()) add<MissingPoolController>();
  }

  void add_certificate_controllers(const Config& config, os::World world) {
    add<CertificateController>(config.signer, world.crypto_lane);
    add<PodCertificateRequestCleaner>();
    if (!config.root_ca_pem.empty()) add<TrustBundlePublisher>(config.root_ca_pem);
    if (!config.ingress.has_local_names) return;
    add<LocalCertificateController>(
        world, LocalCertificateController::reader_of(world.storage, config.local_ca_folders));
  }

  Task<void> start(Scope* scope) {
    hub_.start(*scope);
    std::ignore =
        co_await async::with_timeout(hub_.clock(), Hub::sync_timeout, hub_.wait_for_sync());
    if (scope->cancelled()) co_return;
    for (const Added& added : controllers_) scope->spawn(start_when_synced(scope, &added));
  }

  /// A kind that cannot be listed stops only the controllers that read it.
  static Task<void> start_when_synced(Scope* scope, const Added* added) {
    for (kube::Informer* informer : added->informers) {
      if (!co_await informer->wait_for_sync()) co_return;
    }
    added->controller->start(*scope, object_of_key);
  }

  Hub hub_;
  std::optional<PodNames> names_;
  std::vector<Added> controllers_;
};

struct ControllerManager::Parts final : election::Elected {
  Parts(http::Transport& transport, os::World& world_, Config config_, metrics::Registry* metrics_)
      : world(world_),
        config(std::move(config_)),
        metrics(metrics_),
        logger(world_.log, "controllers"),
        component(transport, world_, logger, component_options(config, world_, metrics)) {}

  Task<void> lead() override {
    Session session({component.client(), component.events(), world.entropy, logger, metrics},
                    config, world);
    co_await session.run();
  }

  os::World& world;
  Config config;
  metrics::Registry* metrics;
  Logger logger;
  election::Component component;
};

ControllerManager::ControllerManager(http::Transport& transport, os::World& world, Config config,
                                     metrics::Registry* metrics)
    : parts_(std::make_unique<Parts>(transport, world, std::move(config), metrics)) {}

ControllerManager::~ControllerManager() = default;

const election::Elector& ControllerManager::elector() const {
  return parts_->component.elector();
}

Task<void> ControllerManager::run() {
  return parts_->component.run(*parts_);
}

}  // namespace tripod::controllers
