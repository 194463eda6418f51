#pragma once
// The Kubernetes API server of one board: an http::Handler over etcd. Every server of a cluster is
// active; they share nothing but etcd. Construct, start(), serve handle() from any number of
// listeners and in-process callers, stop().
//
// Lives on the loop thread. What it was constructed with outlives it; stop() must have returned
// before it dies.

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "firmware/apiserver/admission/options.h"
#include "firmware/apiserver/aggregation/papers.h"
#include "firmware/apiserver/doors/carry.h"
#include "firmware/apiserver/options.h"
#include "firmware/etcd/client.h"
#include "platform/base/metrics.h"
#include "platform/http/message.h"
#include "platform/json/json.h"
#include "platform/os/board.h"

namespace tripod::apiserver {

/// Paths that are served beside the API, to whoever is authorized: this server reads requests and
/// writes answers.
class Extension {
 public:
  struct Request {
    std::string method;
    std::string path;  // decoded
    std::string user;
    std::vector<std::string> groups;
    Bytes body;
  };
  struct Answer {
    int status = 200;
    json::Value document;
    Bytes binary = {};  // if not empty, it is sent instead
  };

  virtual ~Extension() = default;
  virtual Task<Answer> answer(Request request) = 0;
};

class Catalog;

class Server : public http::Handler {
 public:
  Server(Options options, etcd::Client& etcd, os::World world, metrics::Registry& metrics);
  ~Server() override;

  /// Fails on options that make no sense (a range that is no CIDR). Returns when the background
  /// work has begun; readiness shows in /readyz.
  Task<Result<>> start();
  /// From now on /readyz fails, so that load balancers look elsewhere; everything else is still
  /// served.
  void begin_shutdown();
  /// Leaves the endpoints of the Service "kubernetes" and ends watches. Other requests are still
  /// served, so that connections can drain.
  Task<void> leave();
  /// Leaves, and ends background work. Requests that are still under way may fail.
  Task<void> stop();
  bool ready() const;
  /// What is served, and what is to be served from now on. Requests under way go on with what they
  /// began with; watches of kinds that are gone or changed end.
  const std::shared_ptr<const Catalog>& catalog() const;
  void publish(std::shared_ptr<const Catalog> catalog);
  /// Whom paths under provisioning_prefix (auth/authorizer.h) go to; outlives this server. Before
  /// start().
  void extend(Extension& extension);
  /// How connections to kubelets and pods are secured; without it there are none. Before start().
  void reach_nodes(SecureOutward secure);
  /// What this server shows to aggregated ones. Before start().
  void identify_by(aggregation::PapersSource papers);

  /// The text that answers have of `object`, if it is in the same state there; else null. For
  /// those who keep many objects in this process.
  SharedBytes text_of(std::string_view group, std::string_view version, std::string_view plural,
                      const json::Value& object) const;
  /// The longest that the renewal of a Lease would wait now to share a sync.
  Duration lease_renewal_delay() const;
  /// Whether the stored objects come close to Options::objects_bytes_max. After start().
  Task<bool> is_memory_short();

  Task<void> handle(std::unique_ptr<http::Exchange> exchange) override;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace tripod::apiserver
