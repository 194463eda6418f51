#pragma once
// What all controllers of one leadership share: caches, the client, the event recorder, and the
// hands that carry out decisions. Made when the lease is won and destroyed when it is lost, so that
// no view outlives the right to act on it.
//
// Loop thread only. Everything is borrowed from the manager and outlives the hub.

#include <map>
#include <memory>
#include <string>

#include "firmware/controllers/shell/decision.h"
#include "firmware/controllers/shell/discovery.h"
#include "firmware/controllers/shell/pod_memory.h"
#include "firmware/kube/client/informer.h"
#include "platform/base/metrics.h"

namespace tripod::controllers {

class Hub {
 public:
  struct Parts {
    kube::Client& client;
    kube::EventRecorder& events;
    os::Entropy& entropy;
    Logger logger;
    metrics::Registry* metrics = nullptr;
  };

  /// After this time, controllers work without the kinds that could not be listed.
  static constexpr std::chrono::seconds sync_timeout{10};

  explicit Hub(Parts parts) : parts_(std::move(parts)) {}

  /// The cache of that kind, made on first use. One informer per resource, namespace and field
  /// selector; `prune` of the first use counts.
  kube::Informer& informer(const kube::Resource& resource);
  kube::Informer& informer(const kube::Resource& resource, kube::Informer::Options options);
  kube::Informer* find_informer(std::string_view group_resource);
  /// Its run() has ended, and no controller holds its store.
  void remove_informer(const std::string& group_resource);
  /// Calls `construct`, and returns the informers that it has asked for.
  std::vector<kube::Informer*> informers_used_by(const std::function<void()>& construct);
  /// Those that keep all objects of their kind.
  template <typename Visit>
  void each_informer(const Visit& visit) const {
    for (const auto& [key, running] : informers_) {
      if (key.find_first_of("@?") == key.npos) visit(*running.informer);
    }
  }
  /// From now on execute() refuses to create pods beyond this (pod_memory.h). Call it once.
  void limit_pod_memory(std::uint64_t bytes_max);
  /// After limit_pod_memory().
  const PodMemory& pod_memory() const {
    CHECK(pod_memory_.has_value());
    return *pod_memory_;
  }
  /// Starts the informers that are not running yet, in `scope`.
  void start(Scope& scope);
  Task<Result<>> wait_for_sync();

  /// Carries out the writes in order; stops at the first that fails and says why. Caches see each
  /// accepted write at once. What a namespace refuses because it ends is no failure.
  Task<kube::ApiResult<>> execute(Decision decision, std::string component);
  void record(const Note& note, std::string_view component);

  kube::Client& client() { return parts_.client; }
  os::Clock& clock() { return parts_.client.clock(); }
  NamePool& names() { return names_; }
  os::Entropy& entropy() { return parts_.entropy; }
  metrics::Registry* metrics() { return parts_.metrics; }
  Logger logger(std::string_view name) const { return parts_.logger.named(name); }

 private:
  struct Batch;
  Task<kube::ApiResult<>> execute_one(Write write, std::string component);
  Task<kube::ApiResult<json::Value>> send(Write* write);
  Task<kube::ApiResult<>> check(Write write);
  Task<kube::ApiResult<json::Value>> settle_existing(const Write* write, std::string owner_uid,
                                                     kube::ApiError error);
  Task<kube::ApiResult<>> execute_parallel(std::vector<Write> writes, std::string component);
  static Task<void> run_in_batch(Hub* hub, Batch* batch, Write write, std::string component);
  void observe(const Write& write, json::Value answer);

  struct Running {
    std::unique_ptr<kube::Informer> informer;
    bool started = false;
    bool requested = false;  // for informers_used_by()
  };
  Parts parts_;
  NamePool names_;
  std::optional<PodMemory> pod_memory_;
  std::map<std::string, Running, std::less<>> informers_;
};

}  // namespace tripod::controllers
