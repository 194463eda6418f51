#pragma once
// Files in the data directory that tell the next start which repair is due. Only the name counts,
// so a mark cannot be damaged into another one. The content is the reason, for people.

#include <optional>
#include <string>

#include "platform/os/storage.h"

namespace tripod::etcd {

enum class RepairMark : std::uint8_t {
  check_state,    // read all of state.db, and replace it if it is damaged
  replace_state,  // state.db is wrong, though it passes its checks
  install_log,    // raft.db.new is complete
  rejoin,         // this member must never vote again
  regain_vote,    // it is the learner that has replaced a voter
  confirm_copy,   // state.db came from another member, so its hash is no vote yet
};

/// Calls block.
class RepairMarks {
 public:
  RepairMarks(os::Storage& storage, std::string data_dir)
      : storage_(storage), data_dir_(std::move(data_dir)) {}

  bool has(RepairMark mark) const { return storage_.exists(path_of(mark)); }
  std::string reason(RepairMark mark) const;
  /// Both are durable on return.
  Result<> set(RepairMark mark, std::string_view reason);
  Result<> clear(RepairMark mark);

 private:
  std::string path_of(RepairMark mark) const;

  os::Storage& storage_;
  std::string data_dir_;
};

}  // namespace tripod::etcd
