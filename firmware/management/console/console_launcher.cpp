#include "firmware/management/console/console_launcher.h"

#include "firmware/node/provisioning/certificates.h"

namespace tripod::management {
namespace {

struct StoredConsole {
  ConsoleMode mode = ConsoleMode::off;
  bool has_job = false;
  bool may_run_pods = false;
  LocalName::Claim claim = {};
};

StoredConsole read_stored_console(os::Storage& storage, const Layout& layout) {
  const protocol::ConsoleStatus status = read_console_status(storage, layout);
  StoredConsole stored{read_console_state(storage, layout).mode, status.job_is_running};
  if (stored.mode != ConsoleMode::cluster) return stored;
  // Boards know each other by any of these: one may have missed a new password, or be new.
  stored.claim = {.number = status.name_number, .groups = {status.password_id}};
  if (const auto id = storage.read_file(layout.state("cluster-id"), 48); id && !id->empty())
    stored.claim.groups.push_back(*id);
  const auto load = [&](const std::string& file) {
    return node::load_config(storage.read_file(file, ini::file_bytes_max).value_or(""),
                             layout.settings_file, {});
  };
  auto config = load(layout.settings_file);
  if (!config) config = load(layout.state("last-good.ini"));
  stored.may_run_pods = !config || config->has(node::Role::kubelet);
  if (!config) return stored;
  stored.claim.virtual_ips = node::shared_names(*config);
  if (!stored.claim.virtual_ips.empty())
    stored.claim.groups.push_back(stored.claim.virtual_ips.front());
  stored.claim.address = config->address();
  return stored;
}

}  // namespace

ConsoleLauncher::ConsoleLauncher(const Options& options, OperatingSystem& system, Host& host,
                                 LogStore& log, Scope& scope)
    : layout_(options.layout),
      world_(log.world()),
      host_(host),
      log_(log),
      scope_(scope),
      ports_(system.make_console_ports(world_, port_options(options))) {}

ConsolePorts::Options ConsoleLauncher::port_options(const Options& options) {
  return {.child = {.program = options.program,
                    .arguments = {std::string(console_server_command), layout_.settings_file,
                                  layout_.data_dir, options.run_id}},
          .listen_ip = options.listen_ip,
          .on_line = [this](std::string_view line) { on_line(line); },
          .on_rename =
              [this](int number) {
                scope_.spawn(learn({protocol::ConsoleStatus{.name_number = number}}));
              }};
}

Task<void> ConsoleLauncher::refresh() {
  const bool is_first = !std::exchange(has_started_, true);
  StoredConsole stored = co_await async::run_on(world_.storage_lane, [&] {
    if (is_first) discard_unused_setup(world_.storage, layout_);
    return read_stored_console(world_.storage, layout_);
  });
  if (stored.mode == ConsoleMode::off || scope_.cancelled()) co_return stop();
  const HostFacts host = host_.host_facts();
  const Result<> opened = ports_->open(!host.model.empty() && !stored.may_run_pods);
  if (!opened && problem_.empty()) Logger(log_, "console").error(opened.error().message);
  problem_ = opened ? "" : opened.error().message;
  if (stored.has_job) ports_->start_child();
  if (stored.mode != ConsoleMode::cluster) co_return ports_->claim_name(std::nullopt);
  LocalName::Claim& claim = stored.claim;
  claim.is_ready = host.heartbeat.health == boards::Health::ready;
  claim.virtual_ips = virtual_ips_.value_or(claim.virtual_ips);
  addresses_ = claim.virtual_ips;
  addresses_.push_back(claim.address);
  ports_->claim_name(std::move(claim));
}

std::vector<std::string> ConsoleLauncher::hosts() const {
  const std::optional<std::string> name = ports_->held_name();
  if (!name) return {};
  std::vector<std::string> hosts = addresses_;
  hosts.insert(hosts.begin(), *name);
  std::erase(hosts, "");
  return hosts;
}

Task<void> ConsoleLauncher::set_virtual_ips(std::vector<std::string> ips) {
  if (virtual_ips_ == ips) co_return;
  virtual_ips_ = std::move(ips);
  if (ports_->held_name()) co_await refresh();
}

Task<void> ConsoleLauncher::learn(std::vector<protocol::ConsoleStatus> others) {
  // On a full disk, the next round tries again.
  std::ignore = co_await async::run_on(
      world_.storage_lane, [&] { return merge_console_facts(world_.storage, layout_, others); });
}

Task<protocol::ConsoleStatus> ConsoleLauncher::status() {
  protocol::ConsoleStatus status = co_await async::run_on(
      world_.storage_lane, [this] { return read_console_status(world_.storage, layout_); });
  status.problem = problem_;
  status.local_name = ports_->held_name().value_or("");
  co_return status;
}

void ConsoleLauncher::on_line(std::string_view line) {
  if (line.starts_with(console_audit_prefix)) {
    scope_.spawn(log_.audit(layout_, std::string(line.substr(console_audit_prefix.size()))));
  } else if (!line.starts_with(console_clock_prefix)) {
    Logger(log_, "console").warn(line);
  } else if (const auto time = parse_rfc3339(line.substr(console_clock_prefix.size()))) {
    host_.advance_clock(*time);
  }
}

void ConsoleLauncher::stop() {
  ports_->close();
  problem_.clear();
}

}  // namespace tripod::management
