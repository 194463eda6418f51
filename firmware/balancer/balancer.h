#pragma once
// The load balancer of a board: TCP pass-through, so that TLS and client certificates reach the API
// server untouched. Each backend is probed; a client of one that cannot be reached gets the next.
//
// Knows addresses and a health probe, nothing of Kubernetes. Lives on the loop thread; stop()
// before it dies.

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <vector>

#include "firmware/balancer/backends.h"
#include "firmware/balancer/front.h"
#include "firmware/balancer/options.h"
#include "platform/async/sync.h"
#include "platform/base/log.h"
#include "platform/base/metrics.h"
#include "platform/os/board.h"
#include "platform/os/relay.h"
#include "platform/quota/ledger.h"

namespace tripod::balancer {

class Balancer final : public Front {
 public:
  /// Whether the server there is ready; bounded by the caller.
  using Probe = std::function<Task<Result<>>(os::Address)>;

  /// A backend that takes no connection for so long is skipped for the next one. When all were
  /// tried, and one of them was only slow, they get another chance, for Options::connect_timeout.
  static constexpr Duration connect_patience = Milliseconds(300);

  /// `ledger` says how many clients there may be. What is given outlives the balancer.
  Balancer(Options options, Probe probe, os::World world, os::Relay& relay,
           metrics::Registry& metrics, quota::Ledger& ledger);
  ~Balancer() override;

  /// Listens, if Options::listen has an address, and begins to probe. Fails when the address is in
  /// use.
  Result<> start();
  /// Takes no new clients, lets those there finish for drain_timeout, then breaks them.
  Task<void> stop();
  /// From now on these are the backends.
  void follow(const std::vector<os::Address>& backends);
  /// What somebody else learned who asked a backend: counts as a health check.
  void heard(const os::Address& backend, const Result<>& ready);

  Result<> open_at(const os::Address& address) override;
  Task<void> close_at(std::vector<os::Address> addresses, Duration patience) override;
  void end_at(const std::vector<os::Address>& addresses) override;
  Task<bool> is_answered(os::Address address) override;
  const Backends& backends() const { return backends_; }
  /// Of any health check, with the backend's address.
  const std::string& last_failure() const { return last_failure_; }

 private:
  struct Series;
  class Client;

  Result<> listen(const os::Address& address);
  void accept(std::unique_ptr<os::Passage> passage);
  /// Closes both of its connections, and destroys it.
  void end(Client& client);
  void end_all(const std::function<bool(const Client&)>& chosen);
  Task<void> end_half_open();
  Task<void> watch_backend(Backends::Index index);
  void judge(Backends::Index index, const Result<>& ready);
  void move_clients_from(Backends::Index index);
  void note(Backends::Index index, bool good, std::string_view why);

  Options options_;
  Probe probe_;
  os::World world_;
  os::Relay& relay_;
  Logger logger_;
  std::string last_failure_;
  metrics::Registry& metrics_;
  Backends backends_;
  std::vector<std::unique_ptr<Series>> series_;
  metrics::Counter& rejected_;
  std::map<os::Address, std::unique_ptr<os::Listener>> listeners_;
  quota::Ledger& ledger_;
  std::list<Client> clients_;
  async::Signal empty_;  // the last client has gone
  Scope probes_;
};

}  // namespace tripod::balancer
