#pragma once
// The write path and the linearizable reads of the registry: objects as JSON under /registry/...,
// optimistic transactions on mod_revision. Knows nothing of HTTP; knows of kinds only what their
// rows say.
//
// A write is a retried function: `decide` is called with the current object until its transaction
// holds. Lives on the loop thread.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "firmware/apiserver/catalog/resource.h"
#include "firmware/apiserver/watch_cache/caches.h"
#include "firmware/apiserver/webhooks/conversions.h"
#include "firmware/etcd/client.h"
#include "platform/os/board.h"

namespace tripod::apiserver {

/// An object as clients see it, in its row's version, and the revision of its last change.
struct Stored {
  json::Value object;
  etcd::Revision revision = 0;
  bool stale = false;  // it lies in etcd otherwise than it would be written now
  SharedBytes text;    // instead of `object`, which only Form::any may get
};

/// What a write wants done with the object it was shown.
struct Decision {
  enum class Action : std::uint8_t { keep, write, remove };
  Action action = Action::keep;
  json::Value object;        // of write: what to store; of remove: what to answer with
  Milliseconds delay_max{};  // as of etcd::TxnRequest
};

struct Changed {
  json::Value object;  // after the write; of a removal, the last state
  etcd::Revision revision = 0;
  Decision::Action action = Decision::Action::keep;
  SharedBytes text;  // as of Stored
};

class Store {
 public:
  /// In which a write shall give its object back. `any`: also as JSON text. Then no document waits
  /// for etcd, and the next write works in the same memory, which the processor has in its caches.
  enum class Form : std::uint8_t { document, any };
  struct Limits {
    int attempts_max = 10;
    std::chrono::seconds event_ttl{3600};
    int keys_per_lease_max = 1000;
  };
  /// `current` is null when there is none. What the decision wants beside its object it adds to the
  /// claims; both outlive the task.
  using Decide =
      std::function<Task<kube::Outcome<Decision>>(const json::Value* current, Claims* claims)>;
  /// For decisions that wait for nothing and want nothing else.
  using Choose = std::function<kube::Outcome<Decision>(const json::Value& current)>;

  Store(etcd::Client& etcd, os::World world, const Caches& caches, ClusterView& cluster,
        webhooks::Conversions& conversions, Limits limits)
      : etcd_(etcd),
        world_(world),
        caches_(caches),
        cluster_(cluster),
        conversions_(conversions),
        limits_(limits) {}

  /// Linearizable. 404 when there is none.
  Task<kube::Outcome<Stored>> read(const Resource* resource, std::string name_space,
                                   std::string name);
  /// 409 AlreadyExists when the name is taken. The object decided on has its name.
  Task<kube::Outcome<Stored>> create(const Resource* resource, Decide decide, bool dry_run,
                                     Form form = Form::document);
  Task<kube::Outcome<Stored>> create(const Resource* resource, json::Value object, bool dry_run);
  /// 404 when there is none; what `decide` refuses is returned as it is.
  Task<kube::Outcome<Changed>> change(const Resource* resource, std::string name_space,
                                      std::string name, Decide decide, bool dry_run,
                                      Form form = Form::document);
  Task<kube::Outcome<Changed>> change(const Resource* resource, std::string name_space,
                                      std::string name, Choose choose, bool dry_run);
  /// Deletes what read() cannot open, finalizers or not; 422 when it can.
  Task<kube::Outcome<>> remove_unreadable(const Resource* resource, std::string name_space,
                                          std::string name, bool dry_run);

 private:
  struct Current {
    Stored stored;
    bool fresh = false;  // read from etcd, not from the cache
  };

  /// What etcd holds, in the resource's version.
  Task<kube::Outcome<Stored>> open(const Resource* resource, etcd::KeyValue found);
  /// The other way.
  Task<kube::Outcome<Bytes>> seal(const Resource* resource, const json::Value* object);
  /// Converts back what a webhook has converted for storage.
  Task<kube::Outcome<Stored>> in_served_version(const Resource* resource,
                                                kube::Outcome<Stored> written);
  /// The object as a read would show it, had it been written.
  Task<kube::Outcome<json::Value>> preview(const Resource* resource, json::Value object);
  Task<kube::Outcome<etcd::LeaseId>> lease_for(const Resource* resource);
  Task<kube::Outcome<Current>> current(const Resource* resource, std::string name_space,
                                       std::string name, bool fresh);
  Task<kube::Outcome<std::optional<Changed>>> try_change(const Resource* resource, Bytes key,
                                                         Current* current, Decision decision,
                                                         Claims* claims, Form form);
  /// What is needed to tell of an object once it is written.
  struct Receipt;

  etcd::Client& etcd_;
  os::World world_;
  const Caches& caches_;
  ClusterView& cluster_;
  webhooks::Conversions& conversions_;
  Limits limits_;
  etcd::LeaseId lease_ = 0;
  MonotonicTime lease_until_{};
  int lease_keys_ = 0;
};

}  // namespace tripod::apiserver
