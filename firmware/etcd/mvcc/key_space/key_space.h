#pragma once
// The multi-version key space: what etcd's KV service means. Every change makes a row of state.db;
// every writing request makes one revision. Deterministic: the same requests in the same order give
// the same responses, rows and events on every member, whatever their clocks, caches or the
// progress of their compactions.
//
// Not thread-safe; lives on the loop thread. Requests were checked by commands/checks.h.

#include <deque>
#include <queue>
#include <span>

#include "firmware/etcd/api/errors.h"
#include "firmware/etcd/mvcc/books/lease_book.h"
#include "firmware/etcd/mvcc/key_space/key_index.h"
#include "firmware/etcd/mvcc/key_space/stored_event.h"
#include "firmware/etcd/mvcc/state_db/state_db.h"
#include "platform/async/steps.h"

namespace tripod::etcd {

/// As etcd's HashKV.
struct KeySpaceHash {
  std::uint32_t hash = 0;
  Revision compact_revision = 0;
  Revision revision = 0;
};

class KeySpace {
 public:
  /// Both outlive this object.
  KeySpace(StateDb& db, LeaseBook& leases) : db_(db), leases_(leases) {}
  /// Before anything else, and anew from another state.db: reads the index and the keys of leases,
  /// which `leases` holds already. Fails with `corrupt`.
  Result<> load();

  /// Of the newest change; 1 before the first.
  Revision revision() const { return revision_; }
  /// Reads below it fail; -1 before the first compaction.
  Revision compact_revision() const { return compact_revision_; }
  std::size_t key_count() const { return index_.size(); }
  /// What this process did since it started, for metrics.
  struct Counts {
    std::uint64_t ranges = 0;
    std::uint64_t puts = 0;
    std::uint64_t deletes = 0;
    std::uint64_t txns = 0;
    std::uint64_t put_bytes = 0;
  };
  const Counts& counts() const { return counts_; }

  /// With `encoded_kvs`, a large answer may come without its kvs. They are there instead, as the
  /// protobuf of a RangeResponse that has nothing else.
  grpc::Reply<RangeResponse> range(const RangeRequest& request, Bytes* encoded_kvs = nullptr) {
    return range_at(request, revision_, encoded_kvs);
  }

  /// The writing requests append what they changed to `events`. A refused one changes nothing.
  grpc::Reply<PutResponse> put(PutRequest request, Events& events);
  // What may delete many keys breathes behind each of them. Until it is done reads see nothing of
  // it; other writing requests must wait. `events` lives as long. What is not `answered`, for
  // nobody here waits for it, reads nothing: an answer may have many times the size of the data,
  // and every member applies the request, and anew after a restart.
  async::Steps<grpc::Reply<DeleteRangeResponse>> delete_range(DeleteRangeRequest request,
                                                              Events* events, bool answered = true);
  async::Steps<grpc::Reply<TxnResponse>> txn(TxnRequest request, Events* events,
                                             bool answered = true);
  /// Deletes these keys in one revision, in their order; those that do not exist are skipped.
  async::Steps<> remove(std::set<Bytes, std::less<>> keys, Events* events);

  /// Marks everything below `revision` as gone; the rows go by compact_some().
  grpc::Reply<CompactionResponse> compact(Revision revision);
  bool compacting() const { return compacted_to_ < compact_revision_; }
  /// A slice of the work: that many entries of the index, or rows of the file; true when nothing is
  /// left. The index forgets all the rows first, then the file does, oldest first: so each page is
  /// emptied at one visit, and no tombstone goes before what it hides.
  bool compact_some(std::size_t work_max);

  /// What `event` replaced; nullopt when the key did not exist, or when that was compacted.
  std::optional<KeyValue> previous(const StoredEvent& event);
  /// Events of whole revisions from `from` on, until `events_max` were visited or the newest was;
  /// calls visit(SharedEvent). Returns the first revision not visited.
  Revision history(Revision from, std::size_t events_max,
                   const std::function<void(SharedEvent)>& visit);

  /// Of everything up to `revision` (0: the newest), in one go (key_space_hash.h takes slices).
  grpc::Reply<KeySpaceHash> hash(Revision revision);

 private:
  friend class KeySpaceHasher;
  /// One writing request under way.
  struct Write {
    Revision begin;
    Events& events;
    std::int64_t changes = 0;
    bool answered = true;
    std::size_t answer_bytes = 0;
    bool answer_cut = false;  // for it became too large
    Revision now() const { return begin + (changes > 0 ? 1 : 0); }
  };

  /// A row, and which element of a response it becomes.
  struct RowPlace {
    RowId id;
    std::size_t place;
  };

  /// A compaction under way.
  struct Compacting {
    Revision to;
    Bytes cursor;         // where the walk through the index goes on
    bool walked = false;  // to the end of the index
    /// Forgotten by the index and still in the file, at the 8 bytes that each had there. A heap in
    /// a deque, for no slice has the time to sort or to move them all.
    std::priority_queue<RowId, std::deque<RowId>, std::greater<>> behind;
  };

  grpc::Reply<RangeResponse> range_at(const RangeRequest& request, Revision current,
                                      Bytes* encoded_kvs = nullptr);
  KeyValue read(const IndexEntry& entry, RowId id, bool value);
  void load_rows(std::span<RowPlace> rows, std::vector<KeyValue>& kvs);
  bool encode_rows(std::span<RowPlace> rows, Bytes& out);
  KeyValue load_head(const IndexEntry& entry, RowId id);
  std::optional<KeyValue> current(BytesView key);
  std::size_t count(const KeyRange& range, Revision revision) const;

  std::optional<Outcome> check_put(const PutRequest& request);
  bool compare(const Compare& compare);
  void choose(const TxnRequest& request, std::vector<bool>& path);
  std::optional<Outcome> check_txn(const TxnRequest& request, const std::vector<bool>& path,
                                   std::size_t& step, std::size_t& deletes);

  /// Which branch each transaction takes, outer before inner, and how far that was followed.
  struct Path {
    std::vector<bool> succeeded;
    std::size_t step = 0;
  };

  PutResponse run(PutRequest request, Write& write);
  async::Steps<DeleteRangeResponse> run(DeleteRangeRequest request, Write* write);
  async::Steps<TxnResponse> run(TxnRequest request, Path* path, Write* write);
  void erase(BytesView key, Write& write);
  void finish(const Write& write);

  StateDb& db_;
  LeaseBook& leases_;
  KeyIndex index_;
  Counts counts_;
  Revision revision_ = 1;
  Revision compact_revision_ = -1;
  Revision compacted_to_ = -1;  // rows below are gone for this compact revision
  std::optional<Compacting> compaction_;
};

}  // namespace tripod::etcd
