#include "firmware/monitor/health_monitor.h"

#include "firmware/admin/boards/cluster_facts.h"
#include "firmware/admin/boards/connection_pool.h"
#include "firmware/alerts/formats.h"
#include "firmware/alerts/notifier.h"
#include "firmware/claims/volumes/inventory.h"
#include "firmware/kube/ingress/local_hosts.h"
#include "firmware/management/diagnostics/status.h"
#include "firmware/management/monitor/json_lines.h"
#include "firmware/monitor/console_sync.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/encoding/utf8.h"
#include "platform/os/text_file.h"

namespace tripod::operations {
namespace {

using management::MonitorAnswer;
using management::MonitorRequest;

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
  const auto has_report = [](const Board& board) { return board.status.store() != nullptr; };
  const auto refuses = [](const Board& board) {
    return board.refuses_caller && !board.is_worker();
  };
  if (std::ranges::none_of(cluster.boards, has_report) &&
      std::ranges::any_of(cluster.boards, refuses))
    facts.has_quorum = true;
  return facts;
}

class Monitor {
 public:
  Monitor(os::World world, os::HostServices& services, const management::Layout& layout,
          std::unique_ptr<os::Stream> supervisor)
      : world_(world),
        layout_(layout),
        context_{.services = services, .world = world, .console = console_, .pool = &pool_},
        notifier_(world, management::alert_records_file(layout), [this] { report(); }),
        console_sync_(layout),
        scope_(world.executor),
        supervisor_(
            std::move(supervisor), [this](const json::Value& message) { on_request(message); },
            [this] { closed_.notify(); }) {}

  Task<Result<>> run();

 private:
  void on_request(const json::Value& message);
  Task<void> serve(MonitorRequest request);
  Task<management::ConsoleFacts> check_health(const node::Config* config, MonitorRequest request);
  Task<void> send_alerts(const health::ClusterFacts* facts, const health::Problems* problems,
                         std::string own_name);
  Task<protocol::AlertsReport> test_alerts(const node::Config* config, protocol::Status status);
  void report(std::optional<MonitorAnswer> answer = {});
  void report_while_busy();

  os::World world_;
  management::Layout layout_;
  NullConsole console_;
  ConnectionPool pool_;
  Context context_;
  alerts::Notifier notifier_;
  ConsoleSync console_sync_;
  std::vector<std::string> hosts_;  // of the last survey
  int open_requests_ = 0;
  std::unique_ptr<os::Operation> next_report_;
  async::Signal closed_;
  Scope scope_;
  management::JsonLines supervisor_;
};

Task<Result<>> Monitor::run() {
  const Result<> anonymous = context_.use_credentials({});
  CHECK(anonymous.has_value());
  const Result<> closed = co_await closed_.wait();
  scope_.cancel();
  co_await scope_.join();
  co_await pool_.close();
  co_await context_.close();
  co_return closed;
}

void Monitor::on_request(const json::Value& message) {
  MonitorRequest request;
  json::read_fields(message, request);
  if (!scope_.cancelled()) scope_.spawn(serve(std::move(request)));
}

Task<void> Monitor::serve(MonitorRequest request) {
  const auto config = node::load_config(from_base64(request.settings_base64).value_or(""),
                                        layout_.settings_file, {});
  CHECK(config && request.status.alerts, "the supervisor sends only valid requests");
  ++open_requests_;
  report_while_busy();
  notifier_.configure(config->alerts);
  // The file lacks what an earlier monitor has sent while the disk was full or read-only.
  co_await notifier_.merge(request.status.alerts->records);
  MonitorAnswer answer{.id = request.id};
  if (request.task == management::MonitorTask::test_alerts) {
    answer.test_outcome = co_await test_alerts(&*config, std::move(request.status));
  } else {
    answer.console = co_await check_health(&*config, std::move(request));
  }
  report(std::move(answer));
  --open_requests_;
  if (open_requests_ == 0) next_report_.reset();
  world_.board.release_memory();
}

Task<management::ConsoleFacts> Monitor::check_health(const node::Config* config,
                                                     MonitorRequest request) {
  co_await use_board_certificate(&context_, config);
  Cluster cluster = co_await survey_for_monitor(&context_, config, std::move(request.status),
                                                std::exchange(hosts_, {}));
  co_await add_claim_folders(&context_, &cluster);
  if (scope_.cancelled()) co_return management::ConsoleFacts();  // The others only seem silent.
  std::ranges::transform(cluster.boards, std::back_inserter(hosts_), &Board::address);
  const health::ClusterFacts facts = facts_for_monitor(cluster);
  const health::Problems problems = health::diagnose(facts, world_.clock.wall_now());
  co_await send_alerts(&facts, &problems, config->name);
  http::RequestHead head{.method = "PUT", .path = "/problems"};
  head.headers.add(std::string(protocol::supervisor_token_header), request.supervisor_token);
  std::ignore = co_await management::ask_server(world_, config->metrics.listen, std::move(head),
                                                json::serialize(health::to_json(problems)));
  co_await console_sync_.on_survey(&context_, &cluster, config->name);
  co_return console_facts_of(cluster);
}

Task<void> Monitor::send_alerts(const health::ClusterFacts* facts, const health::Problems* problems,
                                std::string own_name) {
  alerts::Records sent;
  for (const health::BoardFacts& board : facts->boards) {
    if (board.status.alerts)
      std::ranges::copy(board.status.alerts->records, std::back_inserter(sent));
  }
  co_await notifier_.merge(std::move(sent));
  const alerts::Duties duties{.all_alerts = alerts::choose_sender(*facts) == own_name,
                              .heartbeat = alerts::sends_heartbeat(*facts, own_name)};
  co_await notifier_.notify(facts, problems, duties);
}

Task<protocol::AlertsReport> Monitor::test_alerts(const node::Config* config,
                                                  protocol::Status status) {
  // The leader knows the address of a local name, and the setting may be newer than the last round.
  if (const auto webhook = alerts::request_for(config->alerts.webhook);
      webhook && kube::local_zone_of(webhook->url.host) != kube::LocalZone::none) {
    co_await use_board_certificate(&context_, config);
    const health::ClusterFacts facts =
        facts_of(co_await survey_for_monitor(&context_, config, std::move(status), hosts_));
    co_await notifier_.learn_addresses(&facts);
  }
  const auto failure_of = [](const Result<>& sent) {
    return sent ? "" : to_utf8(sent.error().message);
  };
  protocol::AlertsReport outcome{.has_webhook = !config->alerts.webhook.empty(),
                                 .has_heartbeat = !config->alerts.heartbeat_url.empty()};
  if (outcome.has_webhook) outcome.failure = failure_of(co_await notifier_.send_test(config->name));
  if (outcome.has_heartbeat)
    outcome.heartbeat_failure = failure_of(co_await notifier_.send_heartbeat());
  co_return outcome;
}

void Monitor::report(std::optional<MonitorAnswer> answer) {
  supervisor_.send(json::write_fields(management::MonitorReport{
      notifier_.report(), protocol::report_faults(world_.log.faults()), std::move(answer)}));
}

void Monitor::report_while_busy() {
  next_report_ =
      world_.clock.call_at(world_.clock.now() + management::monitor_report_interval, [this] {
        report();
        report_while_busy();
      });
}

}  // namespace

Task<Result<>> run_monitor(os::World world, os::HostServices* services, management::Layout layout,
                           std::unique_ptr<os::Stream> supervisor) {
  Monitor monitor(world, *services, layout, std::move(supervisor));
  co_return co_await monitor.run();
}

}  // namespace tripod::operations
