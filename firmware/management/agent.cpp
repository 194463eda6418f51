#include "firmware/management/agent.h"

#include <algorithm>
#include <format>

#include "firmware/management/console/job_history.h"
#include "firmware/management/console/local_ca.h"
#include "firmware/management/diagnostics/position.h"
#include "firmware/management/diagnostics/status.h"
#include "firmware/management/protocol.h"
#include "firmware/protocol/requests/programs.h"
#include "platform/base/encoding/utf8.h"
#include "platform/base/text.h"
#include "platform/pki/authority.h"
#include "platform/tls/stream.h"

namespace tripod::management {
namespace {

constexpr const char* backup_job_command = protocol::RunBackupJob::command.data();
constexpr std::uint64_t quota_memory_bytes = 128 << 20;  // limits as on the smallest board
/// A command whose machine has vanished holds the lock for this long, and for the ping's timeout.
constexpr std::chrono::seconds client_ping_interval{20};
constexpr Duration agent_poll_interval = std::chrono::seconds(30);
/// Less than the backup's, so that one claim that hangs does not end the whole backup.
constexpr Duration claim_job_silence_max = std::chrono::minutes(20);
constexpr Duration claim_job_client_timeout = std::chrono::seconds(90);
constexpr Duration job_report_wait_max = std::chrono::seconds(5);

/// For the network and the name of a board whose tripod.ini breaks later.
void keep_good_settings(os::Storage& storage, const Layout& layout) {
  if (Journal(storage, layout).is_open()) return;
  const Bytes text = storage.read_file(layout.settings_file, ini::file_bytes_max).value_or("");
  if (node::load_config(text, layout.settings_file, {}))
    std::ignore = write_private(storage, layout.state("last-good.ini"), text);
}

bool is_voting_board(const os::PeerCertificate& peer) {
  return std::ranges::contains(peer.organizations, voting_boards);
}

}  // namespace

struct Agent::Request {
  http::Exchange* exchange = nullptr;
  std::string user;
  std::map<std::string, std::string> query;
  json::Value body;
};

Agent::Agent(Options options, os::World world, OperatingSystem& system, Host& host, LogStore& log)
    : options_(std::move(options)),
      world_(world),
      system_(system),
      host_(host),
      log_(log),
      scope_(world.executor),
      healer_(world_, options_.layout, system.file_access()),
      scrubbed_at_(world_.clock.now()),
      changes_(world_, options_.layout, host, log, scope_,
               [this] {
                 backups_.retry_now();
                 reload();
               }),
      backups_(log.world(), options_.layout, system.launcher(), options_.program,
               backup_job_command,
               [this] {
                 reload();
                 job_ended_.notify();
               }),
      claim_job_(world_, system.launcher(), options_.program, claim_job_silence_max,
                 [this] { job_ended_.notify(); }),
      ledger_(quota::Limits(quota_memory_bytes)),
      handshakes_(world_.clock, ledger_),
      run_id_(std::format("{:016x}", world_.entropy.next())),
      console_({options_.layout, options_.program, options_.listen_ip, run_id_}, system, host, log,
               scope_) {
  const auto caller_of = [this](const os::PeerCertificate& peer) {
    return identity_.is_administrator(peer) || is_voting_board(peer) ? quota::Caller::component
                                                                     : quota::Caller::stranger;
  };
  server_ = std::make_unique<http::Server>(
      world_.executor, world_.clock, *this, http::Limits{.ping_interval = client_ping_interval},
      Logger(world_.log, "management"),
      [this](std::unique_ptr<os::Stream> lower) {
        return tls::accept(world_, context_, std::move(lower), &handshakes_);
      },
      http::Admission{.ledger = &ledger_, .caller_of = caller_of});
}

MonitorProcess::Options Agent::monitor_options() {
  const auto on_console_facts = [this](ConsoleFacts facts) {
    if (facts.virtual_ips) scope_.spawn(console_.set_virtual_ips(std::move(*facts.virtual_ips)));
    if (!facts.consoles.empty()) scope_.spawn(console_.learn(std::move(facts.consoles)));
  };
  const auto on_line = [this](std::string_view line) {
    if (options_.print) options_.print(line);
    log_.add(line);
  };
  return {.layout = options_.layout,
          .supervisor_token = supervisor_token_,
          .read_status = [this] { return status(); },
          .on_console_facts = on_console_facts,
          .on_line = on_line};
}

void Agent::start() {
  if (options_.trial) changes_.resume(*std::exchange(options_.trial, std::nullopt));
  scope_.spawn(log_.persist(options_.layout));
  scope_.spawn(poll());
  scope_.spawn(sample_trends());
  scope_.spawn(channel_.run());
  if (options_.has_monitor) scope_.spawn(monitor_.run());
}

Task<void> Agent::stop() {
  scope_.cancel();
  console_.stop();
  co_await server_->drain(world_.clock.now() + std::chrono::seconds(1));
  co_await scope_.join();
  co_await monitor_.stop();
  co_await check_files(CheckReason::poll);
  for (JobProcess* job : {&backups_.job(), &claim_job_}) job->kill("the board stops");
}

void Agent::on_network_change() {
  if (listening_ && options_.listen_ip.empty()) system_.answer_discovery();
}

std::string Agent::fingerprint() const {
  return identity_.claimed() ? "" : fingerprint_of(identity_.certificate_pem);
}

Task<void> Agent::poll() {
  while (!scope_.cancelled()) {
    co_await check_files(time_to_scrub() > Duration::zero() ? CheckReason::poll
                                                            : CheckReason::scrub);
    if (!context_ || !last_check_.needs_recheck) co_await refresh_identity();
    if (context_ && !listening_ && !scope_.cancelled()) listen();
    on_network_change();
    co_await console_.refresh();
    if (host_.host_facts().heartbeat.health == boards::Health::ready &&
        changes_.phase() == protocol::ChangePhase::none)
      co_await backups_.poll(lock_.is_held());
    claim_job_.poll();
    if (claim_job_.report().is_running &&
        world_.clock.now() - claim_job_asked_at_ > claim_job_client_timeout)
      claim_job_.kill("nobody has asked for the outcome any more");
    co_await sample_disk_writes();
    world_.board.release_memory();
    const Duration pause =
        last_check_.needs_recheck ? FileHealer::settle_time : agent_poll_interval;
    std::ignore = co_await async::with_timeout(world_.clock, std::min(pause, time_to_scrub()),
                                               poll_now_.wait());
  }
}

Duration Agent::time_to_scrub() const {
  if (last_check_.scrub_interval == Duration::zero()) return Duration::max();
  return std::max(scrubbed_at_ + last_check_.scrub_interval - world_.clock.now(), Duration::zero());
}

Task<void> Agent::check_files(CheckReason reason) {
  CheckOutcome outcome = co_await async::run_on(
      world_.storage_lane,
      [this, reason, now = world_.clock.wall_now()] { return healer_.check(reason, now); });
  if (reason != CheckReason::poll) scrubbed_at_ = world_.clock.now();
  const bool is_news = outcome.problems != last_check_.problems || !outcome.healed.empty();
  if (is_news) outcome.log_to(Logger(log_, "management"));
  last_check_ = std::move(outcome);
}

Task<void> Agent::refresh_identity() {
  const Identity before = identity_;
  std::shared_ptr<const tls::Context> context;
  auto loaded = co_await async::run_on(world_.storage_lane, [&] {
    keep_good_settings(world_.storage, options_.layout);
    auto identity = load_identity(world_, options_.layout);
    if (identity && *identity != before) context = identity->open(world_.entropy).value_or(nullptr);
    return identity;
  });
  if (!context || identity_ != before) co_return;
  identity_ = std::move(*loaded);
  context_ = std::move(context);
  if (!identity_.claimed()) {
    Logger(log_, "management")
        .info("unclaimed; waiting for `tripod adopt`", LogField("fingerprint", fingerprint()));
  }
}

Task<void> Agent::sample_disk_writes() {
  const int server_pid = host_.host_facts().server_pid;
  const auto sample = co_await async::run_on(
      world_.storage_lane, [&] { return system_.sample_writes(options_.layout, server_pid); });
  disk_writes_.add(sample, world_.clock.now());
}

Task<void> Agent::sample_trends() {
  while (co_await async::sleep_until(world_.clock, trends_.next_due())) {
    const protocol::Status now = co_await read_status(world_, &system_, options_.layout,
                                                      host_.host_facts(), &profile_cache_);
    trends_.add(now, world_.clock.now());
  }
}

void Agent::listen() {
  const bool everywhere = options_.listen_ip.empty();
  auto bound = server_->listen(world_.network, {everywhere ? "::" : options_.listen_ip, port});
  if (!bound && everywhere) bound = server_->listen(world_.network, {"0.0.0.0", port});
  listening_ = bound.has_value();
  if (!bound) Logger(log_, "management").error(bound.error().message);
}

Result<std::string> Agent::authenticate(const http::Exchange& exchange) const {
  const http::Peer& peer = exchange.peer();
  std::string_view ip = peer.address.ip;
  if (ip.starts_with("::ffff:")) ip.remove_prefix(7);
  // A browser that trusts the console's certificate would let any web page send a claim here.
  if (exchange.request().headers.has("origin"))
    return fail(ErrorCode::denied, "the management API takes no requests from web pages");
  const std::string& path = exchange.request().path;
  if (!identity_.claimed()) {
    if (path == "/v1/status" || path == "/v1/claim") return std::format("anonymous at {}", ip);
    return fail(ErrorCode::denied, "this board is unclaimed");
  }
  const bool reads_status =
      exchange.request().method == "GET" && (path == "/v1/status" || path == "/v1/claim-folders");
  if (!peer.certificate ||
      !(identity_.is_administrator(*peer.certificate) ||
        (reads_status && is_voting_board(*peer.certificate))) ||
      !peer.certificate->names_user(world_.clock.wall_now())) {
    return fail(ErrorCode::denied,
                "expected the client certificate of an administrator (group system:masters)");
  }
  return std::format("{} at {}", peer.certificate->common_name, ip);
}

Task<void> Agent::handle(std::unique_ptr<http::Exchange> exchange) {
  auto answer = co_await route(exchange.get());
  if (answer && answer->is_null()) co_return;  // the route has answered by itself
  int status = 200;
  if (!answer) {
    status = 500;
    for (const auto& [code, number] : http_statuses) {
      if (answer.error() == code) status = number;
    }
    answer = json::Object{{"message", to_utf8(answer.error().message)}};
  }
  co_await http::send(*exchange, {status, {{"content-type", "application/json"}}},
                      share(json::serialize(*answer)));
}

Agent::Answer Agent::route(http::Exchange* exchange) {
  static constexpr std::pair<std::string_view, Answer (Agent::*)(Request*)> routes[] = {
      {"GET /v1/status", &Agent::get_status},
      {"GET /v1/logs", &Agent::get_logs},
      {"GET /v1/trends", &Agent::get_trends},
      {"GET /v1/position", &Agent::get_position},
      {"GET /v1/profile", &Agent::get_profile},
      {"GET /v1/disk", &Agent::get_disk},
      {"DELETE /v1/disk", &Agent::delete_disk},
      {"GET /v1/claim-folders", &Agent::get_claim_folders},
      {"GET /v1/claim-folders/size", &Agent::get_claim_folder_size},
      {"POST /v1/claim-folders/aside", &Agent::post_claim_folder_aside},
      {"PUT /v1/snapshot", &Agent::put_snapshot},
      {"POST /v1/change", &Agent::post_change},
      {"POST /v1/probe", &Agent::post_probe},
      {"POST /v1/confirm", &Agent::post_confirm},
      {"POST /v1/power", &Agent::post_power},
      {"POST /v1/backup", &Agent::post_backup},
      {"POST /v1/claim", &Agent::post_claim},
      {"POST /v1/rollback", &Agent::post_rollback},
      {"POST /v1/lock", &Agent::post_lock},
      {"POST /v1/job", &Agent::post_job},
      {"GET /v1/job", &Agent::get_job},
      {"DELETE /v1/job", &Agent::delete_job},
      {"GET /v1/history", &Agent::get_history},
      {"POST /v1/selftest", &Agent::post_selftest},
      {"POST /v1/console", &Agent::post_console},
      {"POST /v1/console/update", &Agent::post_console_update},
      {"POST /v1/local-ca", &Agent::post_local_ca},
      {"POST /v1/alerts/test", &Agent::post_alerts_test}};
  const http::RequestHead& head = exchange->request();
  Request request{.exchange = exchange};
  request.user = CO_TRY(authenticate(*exchange));
  const auto query = CO_TRY(http::parse_query(head.query));
  request.query.insert(query.begin(), query.end());
  if (head.method == "POST") {
    const Bytes body = CO_TRY(
        co_await http::read_all(*exchange, identity_.claimed() ? message_bytes_max : 32 << 10));
    request.body = CO_TRY(json::parse(body));
  }
  for (const auto& [name, handler] : routes) {
    if (name == head.method + " " + head.path) co_return co_await (this->*handler)(&request);
  }
  co_return fail(ErrorCode::not_found, "no such route");
}

Agent::Answer Agent::get_status(Request* request) {
  // Boards ask often, and do not need the latest writes.
  const auto& certificate = request->exchange->peer().certificate;
  if (!certificate || !is_voting_board(*certificate)) co_await sample_disk_writes();
  co_return json::write_fields(co_await status());
}

Task<protocol::Status> Agent::status() {
  // Taken first: whoever sees no change under way must see the outcome of the last one.
  const protocol::ChangePhase phase = changes_.phase();
  const std::string generation = lock_.generation();
  const HostFacts facts = host_.host_facts();
  protocol::Status status =
      co_await read_status(world_, &system_, options_.layout, facts, &profile_cache_);
  status.release = channel_.report(facts.built);
  status.console = co_await console_.status();
  status.run = run_id_;
  status.disk_writes = disk_writes_.report();
  status.lock_generation = generation;
  status.claimed = identity_.claimed();
  status.change = phase;
  status.is_locked = lock_.is_held();
  monitor_.add_to(status);
  status.backup_failure = backups_.failure();
  status.backup_running_s = backups_.running_for().count();
  // The list has no loopback addresses, but boards that share a machine have no other ones.
  if (options_.listen_ip.starts_with("127."))
    status.network.addresses.push_back(options_.listen_ip + "/8");
  co_return status;
}

Agent::Answer Agent::post_alerts_test(Request*) {
  const protocol::AlertsReport outcome = CO_TRY(co_await monitor_.test_alerts());
  co_return json::write_fields(outcome);
}

Agent::Answer Agent::get_logs(Request* request) {
  auto& query = request->query;
  const auto after = query["run"] == run_id_ ? to_number<std::uint64_t>(query["after"]) : 0;
  json::Value log;
  if (query["source"] == "kernel") {
    const boards::KernelLog kernel = CO_TRY(co_await async::run_on(
        world_.storage_lane, [&] { return system_.read_kernel_log(after.value_or(0)); }));
    log = json::Object{{"text", to_utf8(kernel.text)}, {"next", kernel.next}};
  } else {
    log = CO_TRY(co_await log_.read(options_.layout, query["source"], after.value_or(0)));
  }
  json::set(log, {"run"}, json::Value(run_id_));
  co_return log;
}

Agent::Answer Agent::get_trends(Request*) {
  co_return json::write_fields(trends_.report(world_.clock.now()));
}

Agent::Answer Agent::get_position(Request*) {
  const std::optional<node::Config> config = co_await async::run_on(world_.storage_lane, [this] {
    return profile_cache_.read(world_.storage, options_.layout).config;
  });
  if (!config) co_return fail(ErrorCode::unavailable, "the board has no settings that can be read");
  co_return json::write_fields(CO_TRY(co_await read_data_position(world_, *config)));
}

Agent::Answer Agent::get_profile(Request*) {
  // Backups and new boards are made from the answer.
  co_await check_files(CheckReason::scrub);
  co_return co_await async::run_on(world_.storage_lane, [this]() -> Result<json::Value> {
    TRY(files_below(world_.storage, options_.layout.data_dir + "/pki"));
    return read_profile(world_.storage, options_.layout).to_json();
  });
}

Agent::Answer Agent::get_claim_folders(Request* request) {
  const std::string directories = request->query["directories"];
  const auto report = co_await async::run_on(system_.disk_lane(), [&] {
    return system_.list_claim_folders(options_.layout, directories);
  });
  // Other codes would look like the answer of an older release.
  if (!report) co_return fail(ErrorCode::io, report.error().message);
  co_return json::write_fields(*report);
}

Agent::Answer Agent::get_claim_folder_size(Request* request) {
  return async::run_on(system_.disk_lane(), [this, path = request->query["path"]] {
    return system_.measure_claim_folder(options_.layout, path);
  });
}

Agent::Answer Agent::post_claim_folder_aside(Request* request) {
  const std::string path(json::get_string(request->body, "path"));
  const auto unique = static_cast<std::uint32_t>(world_.entropy.next());
  const std::string aside = CO_TRY(co_await async::run_on(
      system_.disk_lane(), [&] { return system_.set_claim_folder_aside(path, unique); }));
  co_await log_.audit(options_.layout,
                      std::format("{}: moved {} to {}", request->user, path, aside));
  co_return json::Object{{"path", aside}};
}

Agent::Answer Agent::get_disk(Request* request) {
  return async::run_on(system_.disk_lane(), [this, path = request->query["path"]] {
    return system_.disk_usage(options_.layout, path);
  });
}

Agent::Answer Agent::delete_disk(Request* request) {
  const std::string path = request->query["path"];
  CO_TRY(co_await async::run_on(system_.disk_lane(),
                                [&] { return system_.remove_from_disk(options_.layout, path); }));
  co_await log_.audit(options_.layout, std::format("{}: removed {}", request->user, path));
  co_return json::Object();
}

Agent::Answer Agent::put_snapshot(Request* request) {
  CO_TRY(co_await changes_.receive_snapshot(request->exchange));
  CO_TRY(co_await backups_.note_restore());
  co_await log_.audit(options_.layout, request->user + ": uploaded a snapshot");
  co_return json::Object();
}

Agent::Answer Agent::post_probe(Request* request) {
  return probes_.run(std::move(request->body));
}

Agent::Answer Agent::post_change(Request* request) {
  return changes_.begin(std::move(request->body), request->user);
}

Agent::Answer Agent::post_confirm(Request* request) {
  CO_TRY(
      co_await changes_.confirm(std::string(json::get_string(request->body, "id")), request->user));
  reload();
  co_return json::Object();
}

Agent::Answer Agent::post_rollback(Request* request) {
  CO_TRY(changes_.end_trial(std::string(json::get_string(request->body, "why"))));
  co_return json::Object();
}

Agent::Answer Agent::post_lock(Request* request) {
  const std::string id(json::get_string(request->body, "id"));
  CO_TRY(lock_.check_free(id));
  co_await lock_.hold(
      request->exchange, id,
      std::format("`tripod {}` of {}", json::get_string(request->body, "command"), request->user));
  if (!lock_.is_held()) reload();
  co_return nullptr;
}

Agent::Answer Agent::post_power(Request* request) {
  using enum PowerAction;
  const std::string_view name = json::get_string(request->body, "action");
  const auto names = names_of(reboot);
  const auto known = std::ranges::find(names, name);
  if (known == names.end())
    co_return fail(ErrorCode::invalid, "action: expected one of " + join(names, ", "));
  const auto action = static_cast<PowerAction>(known - names.begin());
  co_await log_.audit(options_.layout, std::format("{}: {} requested", request->user, name));
  if (action != reboot && action != shutdown) CO_TRY(changes_.check_idle());
  CO_TRY(host_.power(action));
  co_return json::Object();
}

Agent::Answer Agent::post_selftest(Request* request) {
  const bool writes = json::get_bool(request->body, "disk");
  protocol::SelftestReport report = CO_TRY(co_await async::run_on(
      system_.disk_lane(), [&] { return system_.selftest(options_.layout, writes); }));
  host_.describe_card(report);
  co_return json::write_fields(report);
}

Agent::Answer Agent::post_backup(Request* request) {
  const std::string_view target = json::get_string(request->body, "target");
  protocol::BackupRecord made;
  json::read_fields(request->body, made);
  if (!parse_rfc3339(made.time)) made.time = to_rfc3339(world_.clock.wall_now());
  const std::string record = json::serialize(json::write_fields(made));
  const Layout& layout = options_.layout;
  CO_TRY(co_await async::run_on(world_.storage_lane, [&]() -> Result<> {
    if (json::get_bool(request->body, "scheduled"))
      TRY(write_private(world_.storage, layout.state("last-scheduled-backup.json"), record));
    return write_private(world_.storage, layout.state("last-backup.json"), record);
  }));
  if (json::get_bool(request->body, "scheduled")) {
    backups_.retry_now();
    reload();
  }
  co_await log_.audit(layout, std::format("{}: backup to {}", request->user, target));
  co_return json::Object();
}

Agent::Answer Agent::post_job(Request* request) {
  const std::string_view kind = json::get_string(request->body, "kind");
  if (kind != "backup" && kind != "claim")
    co_return fail(ErrorCode::invalid, "kind: expected backup or claim");
  const bool is_backup = kind == "backup";
  CO_TRY(is_backup
             ? backups_.start_now()
             : claim_job_.start({backup_job_command, options_.layout.settings_file, "--claim"},
                                json::serialize(request->body)));
  if (!is_backup) claim_job_asked_at_ = world_.clock.now();
  const JobReport started = (is_backup ? backups_.job() : claim_job_).report();
  if (const std::string_view action = json::get_string(request->body, "action");
      action == "restore" || action == "swap" || action == "copyBack") {
    co_await log_.audit(options_.layout,
                        std::format("{}: restores the files of {}", request->user,
                                    json::get_string(request->body, "claim", "claim")));
  }
  co_return json::write_fields(started);
}

Agent::Answer Agent::get_job(Request* request) {
  const std::string& id = request->query["id"];
  JobProcess& job = claim_job_.report().id == id ? claim_job_ : backups_.job();
  if (&job == &claim_job_) claim_job_asked_at_ = world_.clock.now();
  if (job.report().id == id && job.report().is_running)
    std::ignore =
        co_await async::with_timeout(world_.clock, job_report_wait_max, job_ended_.wait());
  if (id.empty() || job.report().id != id)
    co_return fail(ErrorCode::not_found, "the job is gone; the board may have restarted");
  job.poll();
  co_return json::write_fields(job.report());
}

Agent::Answer Agent::delete_job(Request* request) {
  const std::string& id = request->query["id"];
  if (!id.empty() && id == backups_.job().report().id)
    co_return fail(ErrorCode::invalid, "only the job of a claim can be stopped");
  if (id == claim_job_.report().id) claim_job_.kill(request->user + " has stopped it");
  co_return co_await get_job(request);
}

Agent::Answer Agent::get_history(Request* request) {
  return async::run_on(world_.storage_lane,
                       [this, id = request->query["id"]]() -> Result<json::Value> {
                         const JobHistory history(world_.storage, {options_.layout.data_dir});
                         if (!id.empty()) return history.find(id);
                         json::Array jobs = TRY(history.list());
                         return json::Object{{"jobs", std::move(jobs)}};
                       });
}

Agent::Answer Agent::post_claim(Request* request) {
  if (identity_.claimed() || claiming_)
    co_return fail(ErrorCode::conflict, "this board has an owner already");
  const Identity owner = Identity::from_json(request->body);
  claiming_ = true;
  auto context = co_await async::run_on(
      world_.storage_lane, [&]() -> Result<std::shared_ptr<const tls::Context>> {
        if (!management::is_blank(world_.storage, options_.layout))
          return fail(ErrorCode::conflict, "this board has settings or data");
        if (!pki::is_signed_by(owner.certificate_pem, owner.authority_pem))
          return fail(ErrorCode::invalid, "expected an authority, and a certificate signed by it");
        auto opened = TRY(owner.open(world_.entropy));
        TRY(save_identity(world_.storage, options_.layout, owner));
        return opened;
      });
  claiming_ = false;
  context_ = CO_TRY(std::move(context));
  identity_ = owner;
  if (const auto time = parse_rfc3339(json::get_string(request->body, "time")))
    host_.advance_clock(*time);
  co_await log_.audit(options_.layout, request->user + ": claimed this board");
  co_await console_.refresh();
  co_return json::Object();
}

Agent::Answer Agent::post_console_update(Request* request) {
  ConsoleUpdate update;
  json::read_fields(request->body, update);
  CO_TRY(co_await async::run_on(world_.storage_lane, [&]() -> Result<> {
    const Identity pair{.certificate_pem = update.certificate, .key_pem = update.certificate_key};
    if (!update.certificate.empty()) TRY(pair.open(world_.entropy));
    const Identity local{.certificate_pem = update.local_certificate, .key_pem = update.local_key};
    if (!update.local_certificate.empty()) TRY(local.open(world_.entropy));
    return update_console(world_.storage, options_.layout, update);
  }));
  if (!update.certificate.empty())
    co_await log_.audit(options_.layout, request->user + ": renewed the console's certificate");
  co_return json::write_fields(co_await console_.status());
}

Agent::Answer Agent::post_local_ca(Request* request) {
  const pki::KeyPair pair{std::string(json::get_string(request->body, "certificate")),
                          std::string(json::get_string(request->body, "key"))};
  // A rollback would bring the old files back.
  if (changes_.phase() != protocol::ChangePhase::none)
    co_return fail(ErrorCode::conflict, "another change is under way");
  CO_TRY(co_await async::run_on(world_.storage_lane,
                                [&] { return store_local_ca(world_, options_.layout, pair); }));
  co_await log_.audit(options_.layout, request->user + ": stored the local CA");
  reload();
  co_return json::Object();
}

Agent::Answer Agent::post_console(Request* request) {
  const json::Value* credentials = json::find(request->body, "credentials");
  if (credentials == nullptr) co_return fail(ErrorCode::invalid, "expected credentials, or null");
  if (credentials->is_null()) console_.stop();
  const Result<> written = co_await async::run_on(world_.storage_lane, [&] {
    return write_console_credentials(world_.storage, options_.layout, *credentials);
  });
  co_await console_.refresh();
  CO_TRY(written);
  co_await log_.audit(options_.layout,
                      request->user + (credentials->is_null() ? ": disabled the console"
                                                              : ": set the console's password"));
  co_return json::write_fields(co_await console_.status());
}

}  // namespace tripod::management
