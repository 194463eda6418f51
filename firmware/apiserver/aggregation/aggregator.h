#pragma once
// Follows the APIServices in etcd: has the requests for versions that other servers serve carried
// to them, asks each of these servers now and then whether it is there and what it has, and keeps
// an APIService for each version that this server serves.
//
// Every server of the cluster asks for itself; the first of them, by its address, writes down what
// it found. Loop thread only. run() must have ended before this dies.

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "firmware/apiserver/aggregation/claim.h"
#include "firmware/apiserver/aggregation/papers.h"
#include "firmware/apiserver/doors/carry.h"
#include "firmware/apiserver/resources/call.h"
#include "platform/http/network_transport.h"

namespace tripod::apiserver::aggregation {

class Aggregator final : private CacheObserver {
 public:
  struct Options {
    std::string advertise_address;  // of this server; empty: it is alone
    PapersSource papers;
    std::function<bool()> ready;  // all that this server serves is known
    std::function<void(Neighbours)> publish;
    metrics::Registry* metrics = nullptr;
    std::string cluster_ca_pem = {};  // as in tls::Options
  };

  /// `cache` holds the APIServices and has not begun. `backend` outlives this.
  Aggregator(const Backend& backend, CacheRef cache, Options options);

  /// Until its scope is cancelled.
  Task<void> run();
  /// This server's own kinds have changed.
  void look_again() { changed_.notify(); }

  /// Another server answers requests for that path.
  bool leads(std::string_view path) const;
  /// Needs leads(). Returns what to answer, or nothing once the exchange is answered.
  Task<std::optional<Reply>> pass(http::Exchange* exchange, std::string path, const Caller* caller);

 private:
  /// An APIService, and of one with a service what was found there.
  struct Known {
    std::optional<Claim> claim;
    bool settled = false;         // of one without: its condition says so
    bool said_available = false;  // by its condition
    bool checked = false;
    bool checking = false;
    MonotonicTime due = {};    // when to ask again
    http::TlsConnect secure;   // to a server that answered
    Neighbour neighbour = {};  // fresh: requests go there
  };
  using KnownRef = std::shared_ptr<Known>;
  struct Finding {
    std::string_view status;
    std::string reason;
    std::string message;
  };

  void on_load(const Cache::Objects& objects) override;
  void on_change(const StoredObject* now, const StoredObject* before) override;
  void read(const StoredObject& object);
  void publish();
  /// In /metrics; `reason` when it was there until now.
  void show(const std::string& name, bool available, std::string_view reason = {});

  bool serves(const Claim& claim) const;
  Result<> open_sessions(Known& known) const;
  KnownRef find(std::string_view path) const;
  std::optional<json::Value> cached(std::string_view plural, const std::string& name_space,
                                    const std::string& name) const;
  Places places_of(const Claim& claim) const;
  /// Whether this server writes; nothing when that is not known yet.
  std::optional<bool> writes() const;

  Task<void> check(std::string name, KnownRef known);
  Task<Finding> ask_all(Known* known);
  Task<Result<>> ask(Known* known, os::Address place);
  Task<Result<>> read_offers(http::Transport* server, Known* known, std::string url);
  Task<void> write(std::string name, std::function<bool(json::Value&)> change);
  Task<void> keep_own();

  const Backend& backend_;
  CacheRef cache_;
  Options options_;
  Logger log_;
  std::map<std::string, KnownRef, std::less<>> known_;  // by name
  async::Signal changed_;
};

}  // namespace tripod::apiserver::aggregation
