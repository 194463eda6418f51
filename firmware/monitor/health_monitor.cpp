#include "firmware/monitor/health_monitor.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/connection_pool.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/management/diagnostics/status.h"
#include "firmware/monitor/console_sync.h"
#include "platform/boards/system/host_services.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

/// Changes come in bursts, and each round asks all boards.
constexpr Duration round_pause_min = std::chrono::seconds(2);

class NullConsole final : public Console {
 public:
  void progress(std::string_view) override {}
  void write(std::string_view) override {}
  bool is_open() const override { return false; }
  bool is_interactive() const override { return false; }
  Task<bool> ask() override { co_return false; }
};

/// The context keeps its credentials, and so its connections, unless the files have better ones.
Task<void> use_board_certificate(Context* context, const node::Config* config) {
  const kube::Kubeconfig read = co_await async::run_on(context->world.storage_lane, [&] {
    const auto text_of = [&](const std::string& file) {
      return os::read_text_file(context->world.storage, file, management::profile_file_bytes_max)
          .value_or("");
    };
    kube::Kubeconfig own;
    own.certificate_authority_data = text_of(config->identity_files().authority);
    own.client_certificate_data = text_of(config->own_files.certificate);
    own.client_key_data = text_of(config->own_files.key);
    return own;
  });
  const bool has_changed =
      read.client_certificate_data != context->admin.client_certificate_data ||
      read.certificate_authority_data != context->admin.certificate_authority_data;
  if (has_changed && !read.certificate_authority_data.empty())
    std::ignore = context->use_credentials(read);
}

/// `last`: the boards of the last round, because a board whose server is down may know no others.
Task<Cluster> survey_for_monitor(Context* context, const node::Config* config,
                                 protocol::Status status, std::vector<std::string> last) {
  if (const auto join = node::parse_endpoint(config->join); join && !status.etcd)
    last.push_back(join->host);
  context->expected_ids.clear();
  if (!status.cluster_id.empty()) context->expected_ids = {status.cluster_id};
  const Board own{.host = config->address(),
                  .name = config->name,
                  .address = config->address(),
                  .owner = Board::Owner::this_cluster,
                  .status = std::move(status),
                  .role = config->board_role()};
  return survey_from(context, own, std::move(last));
}

/// A member that takes part in etcd is not gone, even if this board cannot ask it.
health::ClusterFacts facts_for_monitor(const Cluster& cluster) {
  health::ClusterFacts facts = facts_of(cluster);
  for (health::BoardFacts& board : facts.boards) {
    const auto member = std::ranges::find(cluster.members, board.name, &Member::name);
    if (board.absence == health::Absence::silent && member != cluster.members.end() &&
        member->connected)
      board.absence = health::Absence::only_etcd;
  }
  // If members run and none of them can be asked, FactsMissing is true, and NoQuorum a guess.
  const auto has_report = [](const Board& board) { return board.status.etcd.has_value(); };
  const auto refuses = [](const Board& board) {
    return board.refuses_caller && !board.is_worker();
  };
  if (std::ranges::none_of(cluster.boards, has_report) &&
      std::ranges::any_of(cluster.boards, refuses))
    facts.has_quorum = true;
  return facts;
}

Task<void> publish_problems(management::Agent* agent, os::World world, const node::Config* config,
                            health::ClusterFacts facts) {
  const health::Problems problems = health::diagnose(facts, world.clock.wall_now());
  alerts::Records sent;
  for (const health::BoardFacts& board : facts.boards) {
    if (board.status.alerts)
      std::ranges::copy(board.status.alerts->records, std::back_inserter(sent));
  }
  co_await agent->notifier().merge(std::move(sent));
  const alerts::Duties duties{.all_alerts = alerts::choose_sender(facts) == config->name,
                              .heartbeat = alerts::sends_heartbeat(facts, config->name)};
  co_await agent->notifier().notify(&facts, &problems, duties);
  http::RequestHead head{.method = "PUT", .path = "/problems"};
  head.headers.add(std::string(protocol::supervisor_token_header), agent->supervisor_token());
  std::ignore = co_await management::ask_server(world, config->metrics.listen, std::move(head),
                                                json::serialize(health::to_json(problems)));
}

}  // namespace

Task<void> monitor_health(management::Agent* agent, linux_os::Machine* machine) {
  const async::ScopeCore& scope = co_await async::current_scope();
  NullConsole console;
  ConnectionPool pool;
  boards::HostServices host(machine->loop());
  Context context{.services = host, .world = machine->world(), .console = console, .pool = &pool};
  const Result<> anonymous = context.use_credentials({});
  CHECK(anonymous.has_value());
  alerts::Notifier& notifier = agent->notifier();
  std::optional<node::Config> config;  // the last that could be read: a card may fail altogether
  std::vector<std::string> hosts;
  ConsoleSync console_sync(agent->console());
  while (co_await async::sleep_for(context.world.clock,
                                   std::min(round_pause_min, notifier.interval()))) {
    if (auto read = co_await agent->configure_alerts()) {
      config = std::move(*read);
    } else if (co_await agent->is_blank()) {
      config.reset();
      hosts.clear();
      co_await notifier.forget();
    }
    if (config && config->has(node::Role::etcd)) {
      co_await use_board_certificate(&context, &*config);
      protocol::Status own = co_await agent->status();
      Cluster cluster =
          co_await survey_for_monitor(&context, &*config, std::move(own), std::exchange(hosts, {}));
      co_await add_claim_folders(&context, &cluster);
      if (scope.cancelled()) break;  // The others only seem to be silent.
      std::ranges::transform(cluster.boards, std::back_inserter(hosts), &Board::address);
      co_await publish_problems(agent, context.world, &*config, facts_for_monitor(cluster));
      co_await console_sync.on_survey(&context, &cluster, config->name);
    }
    const Duration rest = std::max(notifier.interval() - round_pause_min, Duration::zero());
    std::ignore = co_await async::with_timeout(context.world.clock, rest, agent->wait_for_reload());
  }
  co_await pool.close();
  co_await context.close();
}

}  // namespace tripod::operations
