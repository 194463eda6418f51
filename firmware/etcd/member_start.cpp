// How a member comes to life: its files, its place in the cluster, its connections.
#include <algorithm>
#include <format>

#include "firmware/etcd/join.h"
#include "firmware/etcd/member_parts.h"
#include "firmware/etcd/server/origin/force_new_cluster.h"
#include "firmware/etcd/server/repair/healer.h"

namespace tripod::etcd {

Member::Implementation::Implementation(const os::World& world, Options options, Origin origin,
                                       metrics::Registry& metrics)
    : ground(world, std::move(options), std::move(origin), metrics),
      consensus(ground),
      history(ground, consensus) {
  raft_limits.entry_bytes_max = ground.options.max_request_bytes + 64 * 1024;
}

Member::Implementation::~Implementation() {
  CHECK(stopped, "stop() first");
}

namespace {

/// After a power cut a member knows all but so many of its committed entries to be committed, and
/// defends them against a leader that lacks them.
constexpr std::uint64_t commit_stored_every = 16;

/// Facts of state.db that say whose it is.
Result<> check_owner(StateDb& db, const Origin& origin, const std::string& path) {
  const auto cluster = db.number("cluster_id");
  const auto member = db.number("member_id");
  if (!cluster && !member) {
    db.set_number("cluster_id", static_cast<std::int64_t>(origin.cluster));
    db.set_number("member_id", static_cast<std::int64_t>(origin.self));
    db.commit();
    return {};
  }
  if (cluster != static_cast<std::int64_t>(origin.cluster) ||
      member != static_cast<std::int64_t>(origin.self)) {
    return fail(
        ErrorCode::invalid,
        std::format(
            "{} belongs to member {:x} of cluster {:x}; this is member {:x} of cluster {:x}", path,
            static_cast<MemberId>(member.value_or(0)), static_cast<ClusterId>(cluster.value_or(0)),
            origin.self, origin.cluster));
  }
  return {};
}

/// What a transfer left that broke off with its process.
Result<> remove_received(os::Storage& storage, const std::string& path) {
  if (storage.exists(path)) {
    TRY(storage.remove_file(path));
  }
  return remove_side_files(storage, path);
}

/// etcd's minimum: one and a half election timeouts, in whole seconds.
std::int64_t lease_ttl_min_seconds(const Options& options) {
  return (3 * options.election_timeout.count() / 2 + 999) / 1000;
}

raft::ConfState configuration_of(const MemberBook& members) {
  raft::ConfState configuration{.index = {members.index()}, .voters = {}, .learners = {}};
  for (const auto& [id, member] : members.all()) {
    (member.is_learner ? configuration.learners : configuration.voters).push_back({id});
  }
  return configuration;
}

}  // namespace

/// Durable before the log is founded upon it: a log without its list would be of no use.
Result<> Member::Implementation::begin_list(const raft::Recovered& recovered) {
  if (!ground.store->members().empty()) return {};
  if (ground.origin.members.empty() ||
      (recovered.founded && recovered.conf_state.index.value > 0)) {
    return fail(
        ErrorCode::invalid,
        std::format("etcd state: {}/state.db has no list of members, and initial-cluster is "
                    "not that of cluster {:x}; remove the member and add it anew",
                    ground.options.data_dir, ground.origin.cluster));
  }
  ground.store->members().begin(ground.origin.members, ground.origin.removed, ground.origin.index,
                                ground.store->db());
  if (auto durable = ground.store->db().make_durable(); !durable)
    return wrap("etcd state", durable.error());
  return {};
}

Result<> Member::Implementation::begin_log(raft::LogStore& log_store) {
  if (log_store.recovered().founded) return {};
  if (auto founded = log_store.found(configuration_of(ground.store->members())); !founded) {
    return wrap("etcd log", founded.error());
  }
  return {};
}

Result<std::optional<std::uint64_t>> Member::Implementation::force_new_cluster(
    raft::LogStore& log_store) {
  if (!force_is_pending(ground.world, ground.options)) {
    return review_force(ground.world, ground.options);
  }
  const raft::Recovered& recovered = log_store.recovered();
  raft::LogIndex last = recovered.last;  // as it will be once Raft has started
  if (const auto facts = installed_snapshot(ground.store->db())) {
    if (const auto place = meta_of(*facts).last; recovered.lacks(place)) last = place.index;
  }
  if (last.value < ground.store->applied_index())
    return fail(ErrorCode::corrupt, "etcd log: it is behind the state");
  if (last.value == 0) {
    // Left over from before the directory was emptied or restored.
    ground.log.warn(
        "force-new-cluster is ignored: this member has no log to go on with. To run "
        "alone, list only this member in initial-cluster");
    TRY(mark_force_used(ground.world, ground.options));
    return std::nullopt;
  }
  const raft::LogIndex index =
      std::max({last, recovered.conf_state.index, raft::LogIndex{ground.store->members().index()}});
  ground.log.warn("force-new-cluster: this member goes on alone",
                  LogField("members-before", ground.store->members().all().size()),
                  LogField("log-index", recovered.last.value));
  ground.store->members().keep_only({.id = ground.self(),
                                     .name = ground.options.name,
                                     .peer_urls = ground.options.initial_advertise_peer_urls,
                                     .client_urls = ground.options.advertise_client_urls},
                                    index.value, ground.store->db());
  if (auto durable = ground.store->db().make_durable(); !durable)
    return wrap("etcd state", durable.error());
  auto replaced = log_store.replace_configuration(
      {.index = index, .voters = {{ground.self()}}, .learners = {}});
  if (!replaced) return wrap("etcd log", replaced.error());
  TRY(ground.marks().clear(RepairMark::rejoin));  // nobody relies on what it has forgotten any more
  TRY(mark_force_used(ground.world, ground.options, last.value));
  return last.value;
}

Result<raft::LogStore> Member::Implementation::open_log() {
  const std::string path = ground.options.data_dir + "/raft.db";
  auto name_of_founder = [this](raft::NodeId id) {
    const auto& members = ground.origin.members;
    const auto found = std::ranges::find(members, id.value, &MemberInfo::id);
    return found == members.end() ? "" : found->name;
  };
  auto log_store = raft::LogStore::open(path, ground.world.storage.vfs_name(),
                                        {ground.origin.cluster, {ground.self()}, name_of_founder},
                                        ground.options.log_store);
  if (!log_store) return wrap("etcd log", log_store.error());
  if (const std::int64_t format = log_store->format(); format != log_store->format_found()) {
    ground.log.info("log moved to a new format", LogField("file", path),
                    LogField("from", log_store->format_found()), LogField("to", format));
  } else if (format != raft::LogStore::newest_format) {
    ground.log.info("log keeps its format for now", LogField("file", path),
                    LogField("format", format), LogField("newest", raft::LogStore::newest_format));
  }
  return log_store;
}

Result<> Member::Implementation::open_state(const raft::LogStore& log_store) {
  const std::string received = SnapshotExchange::received_path(ground.options);
  if (auto cleaned = remove_received(ground.world.storage, received); !cleaned) {
    return wrap("etcd state", cleaned.error());
  }
  auto opened = Store::open(ground.state_path(), ground.world.storage.vfs_name(),
                            lease_ttl_min_seconds(ground.options), [this] {
                              ground.world.executor.post([this, alive = std::weak_ptr(self)] {
                                if (!alive.expired()) ground.store->watches().work();
                              });
                            });
  if (!opened) return wrap("etcd state", opened.error());
  ground.store = std::move(*opened);
  ground.store->auth().tokens().set_ttl(ground.options.auth_token_ttl);
  // The state has its owner before the log is founded.
  if (log_store.had_watermark() && !ground.store->db().number("member_id"))
    return fail(ErrorCode::corrupt, ground.state_path() + " is damaged (it is empty or missing)");
  ground.store->db().on_damage = [this](const Error& damage) {
    ground.mark(RepairMark::check_state, damage.message);
  };
  return check_owner(ground.store->db(), ground.origin, ground.state_path());
}

Result<raft::Raft> Member::Implementation::make_core(const raft::LogStore& log_store) {
  std::optional<raft::SnapshotMeta> snapshot;
  if (const auto facts = installed_snapshot(ground.store->db())) snapshot = meta_of(*facts);
  const Options& options = ground.options;
  raft::Setup setup{.id = {ground.self()},
                    .timing = {.heartbeat_interval = options.heartbeat_interval,
                               .election_timeout = options.election_timeout,
                               .election_spread = options.election_timeout},
                    .limits = raft_limits,
                    .recovered = log_store.recovered(),
                    .applied = {ground.store->applied_index()},
                    .snapshot = snapshot,
                    .hooks = history.hooks(),
                    .commit_stored_every = commit_stored_every};
  auto core =
      raft::Raft::create(std::move(setup), {ground.world.clock.now(), ground.world.entropy.next()});
  if (core) return core;
  return wrap(std::format("etcd: {}/raft.db and {}", options.data_dir, ground.state_path()),
              core.error());
}

Result<> Member::Implementation::open(PeerTls tls) {
  auto log_store = TRY(open_log());
  TRY(open_state(log_store));
  TRY(begin_list(log_store.recovered()));
  TRY(begin_log(log_store));
  // A cloned card must not go on alone under the name of another member.
  if (ground.options.force_new_cluster)
    TRY(check_name(ground.store->members(), ground.origin, ground.options));
  const auto forced_at = TRY(force_new_cluster(log_store));
  TRY(check_place(ground.store->members(), ground.origin, ground.options));
  TRY(history.open(log_store, forced_at));
  auto core = TRY(make_core(log_store));
  consensus.begin(std::move(core), std::move(log_store), *this);
  auto keeper = Housekeeper::open(ground.world, ground.options, ground.state_path(), *ground.store,
                                  consensus.replica(), ground.metrics);
  if (!keeper) return wrap("etcd state", keeper.error());
  housekeeper = std::move(*keeper);
  transport = std::make_unique<peer::Transport>(
      ground.world,
      peer::Transport::Setup{
          .cluster = ground.origin.cluster,
          .self = ground.self(),
          .peers = {},
          .tls = tls,
          .history = &history,
          .silence_timeout = std::max<Duration>(peer::Transport::silence_max,
                                                5 * ground.options.election_timeout)},
      *this, ground.metrics);
  consensus.connect(*transport);
  history.connect(*transport);
  TRY(repair::DataFiles(ground.world.storage, ground.options).remove_spare());
  parts = std::make_unique<MemberParts>(ground, consensus, *housekeeper, *transport, history,
                                        std::move(tls));
  return {};
}

Result<> Member::Implementation::listen() {
  std::vector<std::string> urls = ground.options.listen_peer_urls;
  const MemberInfo* own = ground.store->members().find(ground.self());
  if (urls.empty() && own != nullptr) urls = own->peer_urls;
  if (urls.empty()) urls = ground.options.initial_advertise_peer_urls;
  for (const std::string& url : urls) {
    auto address = parse_url(url);
    if (!address) return wrap("listen-peer-urls", address.error());
    TRY(transport->listen(*address));
  }
  return {};
}

void Member::Implementation::start() {
  history.start();
  transport->start();
  housekeeper->start();
  parts->leases.start();
  parts->membership.start();
  parts->upkeep.start();
  parts->space_recovery.start();
  parts->schedule.start();
  parts->comparison.start();
  parts->scrubber.start();
  consensus.replica().want_turn();
  const auto& report = ground.options.healing.hooks->report;
  report({Damage::Part::state, Damage::Stage::healed});
  awaits_vote = ground.options.wants_vote || ground.marks().has(RepairMark::regain_vote);
  if (awaits_vote) return ground.scope.spawn(get_vote());
  report({Damage::Part::log, Damage::Stage::healed});
}

Task<void> Member::Implementation::get_vote() {
  if (!co_await parts->membership.become_voter()) co_return;
  // The record says by now that it votes: the lane keeps the order.
  std::ignore = co_await async::run_on(
      ground.world.storage_lane, [this] { return ground.marks().clear(RepairMark::regain_vote); });
  ground.options.healing.hooks->report({Damage::Part::log, Damage::Stage::healed});
}

void Member::Implementation::abandon() {
  // Nothing was started: nothing is under way on the lane or in a scope.
  parts.reset();
  transport.reset();
  if (consensus.begun()) consensus.replica().abandon();
  ground.stopping = stopped = true;
}

void Member::Implementation::register_metrics() {
  ground.metrics
      .gauge("etcd_server_id",
             "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.",
             {{"server_id", std::format("{:x}", ground.self())}})
      .set(1);
  ground.metrics.counter("etcd_server_leader_changes_seen_total",
                         "The number of leader changes seen.");
  ground.metrics.on_collect([this, alive = std::weak_ptr(self)] {
    if (alive.expired() || stopped) return;
    const raft::Status raft = consensus.replica().raft().status();
    const auto set = [this](std::string_view name, std::string_view help, double value) {
      ground.metrics.gauge(name, help).set(value);
    };
    const auto count = [](std::uint64_t value) { return static_cast<double>(value); };
    set("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.",
        raft.leader ? 1 : 0);
    set("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.",
        raft.role == raft::Role::leader ? 1 : 0);
    const MemberInfo* own = ground.store->members().find(ground.self());
    set("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.",
        own != nullptr && own->is_learner ? 1 : 0);
    set("etcd_server_proposals_committed_total",
        "The total number of consensus proposals committed.", count(raft.committed.value));
    set("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.",
        count(raft.applied.value));
    set("etcd_server_proposals_pending", "The current number of pending proposals to commit.",
        count(consensus.requests().proposals.pending()));
    set("etcd_mvcc_db_total_size_in_bytes",
        "Total size of the underlying database physically allocated in bytes.",
        static_cast<double>(ground.store->db().size_bytes()));
    set("etcd_mvcc_db_total_size_in_use_in_bytes",
        "Total size of the underlying database logically in use in bytes.",
        static_cast<double>(ground.store->db().size_bytes() - ground.store->db().free_bytes()));
    const auto total = [this, &count](std::string_view name, std::string_view help,
                                      std::uint64_t value) {
      metrics::Counter& counter = ground.metrics.counter(name, help);
      counter.add(count(value) - counter.value());
    };
    const KeySpace::Counts& done = ground.store->space().counts();
    total("etcd_mvcc_range_total", "Total number of ranges seen by this member.", done.ranges);
    total("etcd_mvcc_put_total", "Total number of puts seen by this member.", done.puts);
    total("etcd_mvcc_delete_total", "Total number of deletes seen by this member.", done.deletes);
    total("etcd_mvcc_txn_total", "Total number of txns seen by this member.", done.txns);
    set("etcd_debugging_mvcc_total_put_size_in_bytes",
        "The total size of put kv pairs seen by this member.", count(done.put_bytes));
    set("etcd_debugging_mvcc_keys_total", "Total number of keys.",
        count(ground.store->space().key_count()));
    set("etcd_debugging_mvcc_current_revision", "The current revision of store.",
        static_cast<double>(ground.store->space().revision()));
    set("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.",
        static_cast<double>(ground.store->space().compact_revision()));
    set("etcd_debugging_mvcc_watcher_total", "Total number of watchers.",
        count(ground.store->watches().watch_count()));
    set("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.",
        count(ground.store->watches().behind_count()));
  });
}

Result<std::unique_ptr<Member>> Member::start(const os::World& world, Options options, PeerTls tls,
                                              metrics::Registry& metrics,
                                              std::shared_ptr<const ClusterDescription> existing) {
  if (auto made = world.storage.make_directories(options.data_dir, 0700); !made) {
    return wrap("etcd data-dir " + options.data_dir, made.error());
  }
  auto origin = TRY(find_origin(world, options, existing.get()));
  auto implementation =
      std::make_unique<Implementation>(world, std::move(options), std::move(origin), metrics);
  Implementation& member = *implementation;
  auto opened = member.open(std::move(tls));
  if (opened) opened = member.listen();
  if (!opened) {
    member.abandon();
    return std::unexpected(opened.error());
  }
  member.register_metrics();
  member.ground.log.info("starting", LogField("name", member.ground.options.name),
                         LogField("member", std::format("{:x}", member.ground.self())),
                         LogField("cluster", std::format("{:x}", member.ground.origin.cluster)),
                         LogField("revision", member.ground.store->space().revision()),
                         LogField("applied", member.ground.store->applied_index()));
  member.start();
  return std::unique_ptr<Member>(new Member(std::move(implementation)));
}

Task<Result<std::unique_ptr<Member>>> Member::heal_and_start(os::World world, Options options,
                                                             PeerTls tls,
                                                             metrics::Registry* metrics) {
  repair::Healer healer(world, options, tls);
  for (;;) {
    const Result<> is_clear = co_await healer.check_marks();
    Result<std::shared_ptr<const ClusterDescription>> existing;
    if (is_clear && !healer.is_salvaged()) existing = co_await find_cluster(world, options, tls);
    auto member = is_clear.and_then([&] { return existing; }).and_then([&](const auto& found) {
      return start(world, options, tls, *metrics, found);
    });
    if (member || member.error() != ErrorCode::corrupt) co_return member;
    CO_TRY(co_await healer.heal(member.error()));
  }
}

}  // namespace tripod::etcd
