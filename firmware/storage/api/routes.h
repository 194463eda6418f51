#pragma once
// What administrators do to a volume's data (README.md). Loop thread only.

#include "firmware/kube/client/client.h"
#include "firmware/storage/api/class_changes.h"
#include "firmware/storage/context.h"

namespace tripod::storage {

class Routes {
 public:
  struct Reply {
    json::Value document = json::Object();
    Bytes binary = {};
  };

  Routes(Context& context, kube::Client& api, ClassChanges& class_changes)
      : context_(context), api_(api), class_changes_(class_changes) {}

  /// `path`: "NAME/...". The caller is authorized.
  Task<Result<Reply>> handle(std::string method, std::string path, Bytes body);
  /// Ends the transfers that their clients have left.
  void expire();

 private:
  struct Transfer {
    std::string kind;  // "snapshot" or "import"
    std::int64_t id = 0;
    std::uint64_t size_bytes = 0;
    MonotonicTime deadline = MonotonicTime::max();
    bool is_sealed = false;  // an import that may have become the primary
  };

  Task<Result<Reply>> begin(std::string name, Transfer transfer, Verb verb);
  Task<Result<Reply>> begin_snapshot(std::string name, Record record);
  Task<Result<Reply>> begin_import(std::string name, Record record, Bytes body);
  Task<Result<Reply>> read(std::string name, Transfer transfer, std::uint64_t offset);
  Task<Result<Reply>> write(std::string name, os::Extent extent);
  Task<Result<Reply>> commit(std::string name, Transfer transfer);
  Task<Result<Reply>> promote(std::string name, RecordStore::Entry entry, bool is_dry_run);
  /// With a complete copy of this board as the primary.
  Task<Result<Record>> with_own_copy_promoted(std::string name, Record record);
  Result<Reply> repair(const std::string& name, const Record& record, bool begins);
  Task<Result<Reply>> replicate(std::string name, Bytes body);
  Task<Result<Reply>> remove(std::string name, RecordStore::Entry entry);
  Result<RecordStore::Entry> ready_entry(const std::string& name) const;
  Result<> check_unmounted(const Record& record) const;
  void end(const std::string& name);

  Context& context_;
  kube::Client& api_;
  ClassChanges& class_changes_;
  std::map<std::string, Transfer> transfers_;  // by volume
};

}  // namespace tripod::storage
