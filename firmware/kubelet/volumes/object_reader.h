#pragma once
// Reads the ConfigMaps, Secrets and trust bundles that pods refer to, and bounds how much of them
// is in memory at a time, however many pods start together. Loop thread only.

#include <list>
#include <memory>

#include "firmware/kube/client/client.h"
#include "firmware/kubelet/making/references.h"
#include "platform/async/oneshot.h"

namespace tripod::kubelet {

/// A counting semaphore; first come, first served. It outlives its permits.
class Semaphore {
 public:
  struct Release {
    void operator()(Semaphore* semaphore) const;
  };
  using Permit = std::unique_ptr<Semaphore, Release>;

  explicit Semaphore(int permits) : free_(permits) {}
  /// Fails with `cancelled`.
  Task<Result<Permit>> acquire();

 private:
  int free_;
  std::list<async::Oneshot<void>> waiting_;
};

struct LoadedObjects {
  Objects objects;  // only their data; of trust bundles, the key "pem"
  /// Held if they are large. Other pods with large objects wait until it is released, so do not
  /// keep this while waiting for something slow.
  Semaphore::Permit permit = {};
};

class ObjectReader {
 public:
  /// Of one call of read().
  static constexpr std::size_t bytes_max = 24 * 1024 * 1024;

  /// `api` outlives it.
  explicit ObjectReader(kube::Client& api) : api_(api) {}

  /// Reads the objects whose keys are in `wanted`. What is not there stays null. Fails with
  /// `too_large` above bytes_max.
  Task<Result<LoadedObjects>> read(std::string name_space, Objects wanted);

 private:
  /// Null: there is none.
  Task<Result<kube::ObjectPtr>> read_one(std::string name_space, Holder holder, std::string name);

  kube::Client& api_;
  Semaphore requests_{4};
  Semaphore large_{1};
};

}  // namespace tripod::kubelet
