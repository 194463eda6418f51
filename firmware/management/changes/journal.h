#pragma once
// Makes a change of settings, files and etcd data survive a power cut (README.md). Calls block.

#include "firmware/management/profile.h"

namespace tripod::management {

struct JournalEntry {
  std::string id;
  Profile profile;           // only the files that change
  std::string etcd_dir;      // to be replaced by staged_dir(); empty: it stays
  std::int64_t trial_s = 0;  // above 0: `profile` is the one to roll back to
  bool needs_ready = false;  // the board was ready before the trial
  std::vector<std::string> unapplied_before = {};  // HostFacts::unapplied_settings
  bool skip_once = false;                          // the next start belongs to the trial
};

class Journal {
 public:
  Journal(os::Storage& storage, Layout layout) : storage_(storage), layout_(std::move(layout)) {}

  Result<> write(const JournalEntry& entry);
  Result<> install(const Profile& profile);
  /// Of a file that is about to be overwritten, in pki/replaced/: it may hold the key of stored
  /// Secrets. Certificates and their keys are not kept.
  Result<> keep_copy(const std::string& path, BytesView content);
  /// Installs the entry's profile and data, and closes it. `why`: of a rollback.
  Result<> replay(const JournalEntry& entry, std::string_view why);
  /// Records the outcome. An empty `failure` means that the change is kept.
  Result<> close(const std::string& id, std::string_view failure);
  /// Null if there is none, or if a power cut has left that change open.
  json::Value last_outcome();

  /// Before the settings are read at a start. Returns the trial that goes on, if there is one.
  /// None does if `find_failure` returns a reason; it gets the profile from before the change.
  Result<std::optional<JournalEntry>> recover(
      const std::function<std::string(const Profile&)>& find_failure = {});
  bool is_open() { return storage_.exists(layout_.state("change.json")); }

  static std::string staged_dir(const std::string& etcd_dir) { return etcd_dir + "-staged"; }

 private:
  Result<> swap_data(const JournalEntry& entry);
  void keep_rejected_files(const Profile& old);

  os::Storage& storage_;
  Layout layout_;
};

}  // namespace tripod::management
