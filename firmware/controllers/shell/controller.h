#pragma once
// A controller: a queue of keys and a decision per key. The loop around it is the same for all.
//
// Derived classes subscribe to caches in their constructor, name keys in handlers, and decide in
// reconcile(), which is pure but for reading the caches. Controllers that must look at live objects
// override sync() instead.

#include "firmware/controllers/shell/hub.h"
#include "firmware/kube/client/work_queue.h"

namespace tripod::kube {
struct Work;
}

namespace tripod::controllers {

class Controller {
 public:
  /// `name` is the queue's in metrics, `component` the source of events.
  Controller(Hub& hub, std::string name, std::string component);
  virtual ~Controller() = default;
  Controller(const Controller&) = delete;
  Controller& operator=(const Controller&) = delete;

  using ObjectOfKey = kube::Work (*)(Hub& hub, std::string_view controller, std::string_view key);
  /// Runs tick() and the workers in `scope`. A crash is attributed to the object that
  /// `object_of_key` names, and keys whose object is in quarantine wait.
  void start(Scope& scope, ObjectOfKey object_of_key);
  /// Work that is driven by time rather than by keys; ends when cancelled. By default there is
  /// none.
  virtual Task<void> tick();

  kube::WorkQueue& queue() { return queue_; }
  virtual int workers() const { return 4; }

 protected:
  virtual Decision reconcile(const std::string& key, WallTime now);
  virtual Task<kube::ApiResult<>> sync(std::string key);
  /// The last failure of that key's writes, until they succeed.
  const std::string* failure(const std::string& key) const;

  Hub& hub() { return hub_; }
  const std::string& component() const { return component_; }
  const Logger& logger() const { return logger_; }

 private:
  /// One worker; several may run. Until its scope is cancelled.
  Task<void> work(ObjectOfKey object_of_key);
  /// Syncs one key, and queues it again if that fails.
  Task<void> process(std::string key);

  Hub& hub_;
  std::string name_;
  std::string task_;  // in the crash record
  std::string component_;
  Logger logger_;
  kube::WorkQueue queue_;
  std::map<std::string, std::string> failures_;
};

}  // namespace tripod::controllers
