#pragma once
// Moves claims from a folder on this board to a replicated volume (README.md). A change lives only
// in this process, which so knows that no pod has had the folder since the copy began.
// Loop thread only.

#include "firmware/kube/client/client.h"
#include "firmware/storage/api/objects.h"
#include "firmware/storage/context.h"

namespace tripod::storage {

class ClassChanges {
 public:
  ClassChanges(Context& context, kube::Client& api) : context_(context), api_(api) {}

  /// Until its scope is cancelled.
  Task<void> run();
  /// Returns once the claim says that it moves to `volume`, a name that was never used.
  Task<Result<>> begin(std::string volume, std::string claim_key, std::uint64_t size_bytes);

  /// For a moving claim whose folder is here: ends a change that an earlier server has begun.
  Task<Result<>> end_if_interrupted(kube::ObjectPtr claim);
  /// For a PersistentVolume with the source annotation, on any board: once its change has ended,
  /// releases the one of the two volumes that the claim does not have.
  Task<Result<>> release_unused(kube::ObjectPtr copy);

 private:
  enum class Stage : std::uint8_t { announcing, listing_pods, stopping_pods, copying, published };
  struct Change {
    std::string volume;
    json::Value claim;  // as it was last read
    json::Value old_volume;
    std::string folder;
    std::uint64_t size_bytes = 0;
    Stage stage = Stage::announcing;
    std::map<std::string, std::string> pods =
        {};  // uids by name, of those that may have the folder
    MonotonicTime renew_at = {};
    MonotonicTime deadline = {};              // for the next sign of progress
    std::optional<std::string> failure = {};  // until the claim has it
  };

  /// Returns whether it has ended.
  Task<Result<bool>> poll(Change* change);
  // These fail with `unavailable` or `conflict` while they wait. Another error ends the change.
  Task<Result<>> advance(Change* change);
  Task<Result<>> renew_hold(Change* change);
  Task<Result<>> list_pods(Change* change);
  Task<Result<>> stop_pods(Change* change);
  Task<Result<Record>> copy_folder(Change* change);
  Task<Result<>> publish(Change* change, Record record);

  Task<Result<>> release(json::Value volume, std::string policy);
  Task<Result<>> disown_fields(json::Value claim);
  /// By a quorum. Null if there is no such object.
  Task<Result<json::Value>> read(kube::Resource resource, std::string key);
  Task<Result<json::Value>> write(kube::Resource resource, json::Value object);

  Context& context_;
  kube::Client& api_;
  std::map<std::string, Change, std::less<>> changes_;  // by the new volume
  async::Signal begun_;
};

}  // namespace tripod::storage
