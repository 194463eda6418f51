#pragma once
// The records of all volumes, kept equal to etcd's. They are no API objects, so that no webhook can
// hold up a failover and no `kubectl apply` can make a stale copy current. Loop thread only.

#include <map>

#include "firmware/etcd/client.h"
#include "firmware/storage/record.h"
#include "platform/async/sync.h"

namespace tripod::storage {

class RecordStore final : etcd::WatchObserver {
 public:
  struct Entry {
    etcd::Revision version = 0;         // 0: there is none
    std::optional<Record> record = {};  // nothing also when it cannot be read
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  RecordStore(etcd::Client& etcd, os::Clock& clock,
              std::function<void(const std::string& name)> on_change)
      : etcd_(etcd), clock_(clock), on_change_(std::move(on_change)) {}

  /// Until its scope is cancelled.
  Task<void> run();
  bool has_synced() const { return revision_ > 0; }
  /// By this board's own member, which needs no quorum.
  bool began_empty() const { return began_empty_; }
  const Entries& entries() const { return entries_; }
  Entry get(std::string_view name) const;

  // These fail with `conflict` if the record has changed. Otherwise a failure may take effect
  // later.

  /// Gives it an unused index.
  Task<Result<>> create(std::string name, Record record);
  Task<Result<>> replace(std::string name, etcd::Revision version, Record record);
  Task<Result<>> erase(std::string name, etcd::Revision version, std::int64_t index);

 private:
  void on_events(etcd::Revision revision, const std::vector<etcd::Event>& events) override;
  void on_cancelled(etcd::Revision, grpc::Status) override { watch_ended_.notify(); }
  Task<Result<>> commit(etcd::TxnRequest request);

  etcd::Client& etcd_;
  os::Clock& clock_;
  std::function<void(const std::string&)> on_change_;
  Entries entries_;
  etcd::Revision revision_ = 0;
  bool began_empty_ = false;
  async::Signal advanced_;
  async::Signal watch_ended_;
};

}  // namespace tripod::storage
