#include "firmware/balancer/balancer.h"

#include <algorithm>

#include "platform/async/sync.h"

namespace tripod::balancer {
namespace {

constexpr Duration quiet_time = Milliseconds(20);  // longer than a request waits for its answer
constexpr Duration knock_patience = Milliseconds(120);
/// A backend that fails every health check for so long loses its clients to a healthy one.
constexpr Duration failing_max = std::chrono::seconds(10);

}  // namespace

/// The series of one backend.
struct Balancer::Series {
  Series(metrics::Registry& registry, const std::string& backend)
      : up(registry.gauge("tripod_balancer_backend_up", "1 while the backend takes clients.",
                          {{"backend", backend}})),
        connections(registry.gauge("tripod_balancer_connections", "Clients connected now.",
                                   {{"backend", backend}})),
        sessions(registry.counter("tripod_balancer_sessions_total", "Clients served.",
                                  {{"backend", backend}})),
        connect_failures(registry.counter("tripod_balancer_connect_failures_total",
                                          "Connects to the backend that failed.",
                                          {{"backend", backend}})),
        probes_failed(registry.counter("tripod_balancer_health_checks_failed_total",
                                       "Health checks that failed.", {{"backend", backend}})),
        received(registry.counter("tripod_balancer_received_bytes_total", "Bytes from clients.",
                                  {{"backend", backend}})),
        sent(registry.counter("tripod_balancer_sent_bytes_total", "Bytes to clients.",
                              {{"backend", backend}})) {}

  bool heard_well = false;  // by somebody else, since its last health check was due
  std::optional<MonotonicTime> failing_since;
  metrics::Gauge& up;
  metrics::Gauge& connections;
  metrics::Counter& sessions;
  metrics::Counter& connect_failures;
  metrics::Counter& probes_failed;
  metrics::Counter& received;
  metrics::Counter& sent;
};

/// One client: its place among the others, its way to a backend, and the passage between the two.
/// One that has said nothing yet may lose its place to another; in a crowd of one address, which
/// may say a word each, so may the others.
class Balancer::Client final : public quota::Place, os::PassageObserver {
 public:
  Client(Balancer& balancer, std::unique_ptr<os::Passage> passage)
      : balancer_(balancer), came_at_(balancer.world_.clock.now()), passage_(std::move(passage)) {}
  ~Client() override { leave_backend(); }

  std::list<Client>::iterator self;
  const os::Passage& passage() const { return *passage_; }
  bool is_at(Backends::Index backend) const { return reached_ && backend_ == backend; }

  /// Tries the next backend. May destroy this, as all that follows from it.
  void go_on() {
    std::optional<Backends::Index> next = balancer_.backends_.choose(tried_);
    if (!next && std::exchange(hurried_, false) && was_slow_) {
      tried_.clear();
      next = balancer_.backends_.choose(tried_);
    }
    if (!next) {
      balancer_.rejected_.add();
      return balancer_.end(*this);
    }
    tried_.push_back(*next);
    backend_ = next;
    balancer_.backends_.opened(*next);
    const Options& options = balancer_.options_;
    os::Clock& clock = balancer_.world_.clock;
    limit_ = clock.call_at(
        clock.now() + (hurried_ ? connect_patience : Duration(options.connect_timeout)),
        [this] { on_missed({ErrorCode::timeout, "takes no connection"}); });
    Series& series = *balancer_.series_[*next];
    passage_->reach(balancer_.backends_.address(*next), {series.received, series.sent}, *this);
  }

 private:
  std::optional<MonotonicTime> idle_since() const override {
    if (reached_ && passage_->traffic().spoke) return std::nullopt;
    return came_at_;
  }
  std::optional<MonotonicTime> spare_since() const override { return came_at_; }
  void give_way() override {
    os::Clock& clock = balancer_.world_.clock;
    displaced_ = clock.call_at(clock.now(), [this] { balancer_.end(*this); });
  }

  void on_reached() override {
    limit_.reset();
    reached_ = true;
    Series& series = *balancer_.series_[*backend_];
    series.sessions.add();
    series.connections.add(1);
  }
  void on_missed(Error why) override {
    limit_.reset();
    was_slow_ = was_slow_ || why == ErrorCode::timeout;
    const Backends::Index missed = *backend_;
    leave_backend();
    balancer_.series_[missed]->connect_failures.add();
    if (balancer_.backends_.connect_failed(missed)) balancer_.note(missed, false, why.message);
    go_on();
  }
  void on_ended() override { balancer_.end(*this); }

  void leave_backend() {
    if (!backend_) return;
    if (reached_) balancer_.series_[*backend_]->connections.add(-1);
    balancer_.backends_.closed(*std::exchange(backend_, std::nullopt));
  }

  Balancer& balancer_;
  MonotonicTime came_at_;
  std::vector<Backends::Index> tried_;
  std::optional<Backends::Index> backend_;
  std::unique_ptr<os::Operation> limit_;      // while a backend is to be reached
  std::unique_ptr<os::Operation> displaced_;  // it ends in a moment
  bool hurried_ = true;                       // others are left to be tried
  bool was_slow_ = false;                     // one of those that were tried
  bool reached_ = false;
  std::unique_ptr<os::Passage> passage_;  // calls this: dies first
};

Balancer::Balancer(Options options, Probe probe, os::World world, os::Relay& relay,
                   metrics::Registry& metrics, quota::Ledger& ledger)
    : options_(std::move(options)),
      probe_(std::move(probe)),
      world_(world),
      relay_(relay),
      logger_(world.log, "balancer"),
      metrics_(metrics),
      backends_({}, options_.health),
      rejected_(metrics.counter("tripod_balancer_rejected_total",
                                "Clients turned away: too many, or no backend reached.")),
      ledger_(ledger),
      probes_(world.executor) {}

Balancer::~Balancer() = default;

Result<> Balancer::listen(const os::Address& address) {
  auto listener = relay_.listen(
      address, [this](std::unique_ptr<os::Passage> passage) { accept(std::move(passage)); });
  if (!listener) return std::unexpected(listener.error());
  logger_.info("listening", LogField("address", (*listener)->address().to_string()));
  listeners_[address] = std::move(*listener);
  return {};
}

Result<> Balancer::start() {
  if (!options_.listen.ip.empty()) TRY(listen(options_.listen));
  follow(options_.backends);
  probes_.spawn(end_half_open());
  return {};
}

void Balancer::follow(const std::vector<os::Address>& backends) {
  for (const Backends::Index index : backends_.follow(backends)) {
    series_.push_back(std::make_unique<Series>(metrics_, backends_.address(index).to_string()));
    probes_.spawn(watch_backend(index));
  }
  for (Backends::Index i = 0; i < backends_.size(); ++i)
    series_[i]->up.set(backends_.up(i) ? 1 : 0);
}

Result<> Balancer::open_at(const os::Address& address) {
  const bool everywhere = options_.listen.ip == "0.0.0.0" || options_.listen.ip == "::";
  if (listeners_.contains(address) || (everywhere && address.port == options_.listen.port)) {
    return {};
  }
  return listen(address);
}

Task<void> Balancer::close_at(std::vector<os::Address> addresses, Duration patience) {
  // As far as bytes tell, a request waits for its answer, and has not waited in vain for long.
  const auto is_busy = [&](const Client& client) {
    const os::Traffic traffic = client.passage().traffic();
    const bool answered = traffic.answered && traffic.held_bytes == 0;
    return world_.clock.now() - traffic.moved_at < (answered ? quiet_time : patience) &&
           std::ranges::contains(addresses, client.passage().place());
  };
  const MonotonicTime limit = world_.clock.now() + patience;
  while (world_.clock.now() < limit && std::ranges::any_of(clients_, is_busy)) {
    if (!co_await async::sleep_for(world_.clock, quiet_time / 4)) break;
  }
  for (const os::Address& address : addresses) listeners_.erase(address);
}

void Balancer::end_at(const std::vector<os::Address>& addresses) {
  end_all([&](const Client& client) {
    return std::ranges::contains(addresses, client.passage().place());
  });
}

Task<bool> Balancer::is_answered(os::Address address) {
  auto reached = co_await async::with_timeout(world_.clock, knock_patience,
                                              async::connect(world_.network, address));
  // A refusal comes from a machine that has the address; on loopback that is every board's.
  co_return reached || (reached.error() == ErrorCode::refused && !address.ip.starts_with("127."));
}

Task<void> Balancer::stop() {
  listeners_.clear();
  probes_.cancel();
  co_await probes_.join();
  const MonotonicTime limit = world_.clock.now() + options_.drain_timeout;
  while (!clients_.empty() && world_.clock.now() < limit) {
    const Duration left = limit - world_.clock.now();
    if (!co_await async::with_timeout(world_.clock, left, empty_.wait())) break;
  }
  end_all([](const Client&) { return true; });
}

void Balancer::accept(std::unique_ptr<os::Passage> passage) {
  const quota::Owner owner = ledger_.owner(quota::Caller::stranger, passage->client().ip);
  Client& client = clients_.emplace_back(*this, std::move(passage));
  client.self = std::prev(clients_.end());
  if (client.enter(owner, quota::Resource::passages)) return client.go_on();
  owner.refused(quota::Resource::passages, quota::Reason::full);
  rejected_.add();
  end(client);
}

void Balancer::end(Client& client) {
  clients_.erase(client.self);
  if (clients_.empty()) empty_.notify();
}

void Balancer::end_all(const std::function<bool(const Client&)>& chosen) {
  for (auto next = clients_.begin(); next != clients_.end();) {
    Client& client = *next++;
    if (chosen(client)) end(client);
  }
}

/// A side that never says its last word would keep both connections for as long as it likes.
Task<void> Balancer::end_half_open() {
  while (co_await async::sleep_for(world_.clock, options_.half_open_timeout / 4)) {
    end_all([limit = world_.clock.now() - options_.half_open_timeout](const Client& client) {
      const os::Traffic traffic = client.passage().traffic();
      return traffic.half_open && traffic.moved_at <= limit;
    });
  }
}

Task<void> Balancer::watch_backend(Backends::Index index) {
  while (!probes_.cancelled()) {
    if (backends_.gone(index) || std::exchange(series_[index]->heard_well, false)) {
      if (!co_await async::sleep_for(world_.clock, options_.health_check_interval)) co_return;
      continue;
    }
    auto ready = co_await async::with_timeout(world_.clock, options_.health_check_timeout,
                                              probe_(backends_.address(index)));
    if (probes_.cancelled()) co_return;
    judge(index, ready);
    if (!co_await async::sleep_for(world_.clock, options_.health_check_interval)) co_return;
  }
}

void Balancer::heard(const os::Address& backend, const Result<>& ready) {
  for (Backends::Index i = 0; i < backends_.size(); ++i) {
    if (backends_.address(i) != backend || backends_.gone(i)) continue;
    series_[i]->heard_well = ready.has_value();
    judge(i, ready);
  }
}

void Balancer::judge(Backends::Index index, const Result<>& ready) {
  if (!ready) {
    series_[index]->probes_failed.add();
    last_failure_ = backends_.address(index).to_string() + ": " + ready.error().message;
  }
  if (backends_.probed(index, ready.has_value())) {
    note(index, ready.has_value(), ready ? "ready" : ready.error().message);
  }
  std::optional<MonotonicTime>& failing_since = series_[index]->failing_since;
  if (ready) return failing_since.reset();
  if (!failing_since) failing_since = world_.clock.now();
  if (world_.clock.now() >= *failing_since + failing_max) move_clients_from(index);
}

/// Clients keep a connection for as long as it stays open, also if all their requests fail.
void Balancer::move_clients_from(Backends::Index index) {
  bool has_healthy = false;
  for (Backends::Index i = 0; i < backends_.size(); ++i)
    has_healthy = has_healthy || (backends_.up(i) && !series_[i]->failing_since);
  if (has_healthy && !backends_.up(index))
    end_all([index](const Client& client) { return client.is_at(index); });
}

void Balancer::note(Backends::Index index, bool good, std::string_view why) {
  series_[index]->up.set(good ? 1 : 0);
  LogField backend("backend", backends_.address(index).to_string());
  if (good) {
    logger_.info("backend is up", backend);
  } else {
    logger_.warn("backend is down", backend, LogField("reason", why));
  }
}

}  // namespace tripod::balancer
