#pragma once
// One volume on this board, whether or not a copy is here: observes, asks decide.h, and does what
// that says. The kernel goes on while the server does not run. Loop thread only.

#include "firmware/storage/context.h"
#include "firmware/storage/health.h"
#include "firmware/storage/steps/copy_checks.h"

namespace tripod::storage {

class Volume {
 public:
  Volume(Context& context, std::string name);

  /// Until it has no record and nothing of it is left here, or its scope is cancelled.
  Task<void> run();
  void wake() { woken_.notify(); }

  /// Returns its folder. After a failure the pod goes on waiting for it, until release().
  Task<Result<std::string>> acquire(std::string pod_uid);
  void release(const std::string& pod_uid);
  /// The machine goes down, and the pods have ended: it is unmounted.
  void shut_down();

  struct Repair {
    /// A cancelled one has changed nothing.
    enum class State : std::uint8_t { none, running, succeeded, failed, cancelled };
    State state = State::none;
    std::string output = {};
  };
  /// Of the primary, while it is not mounted. Waiting pods get it afterwards.
  void begin_repair();
  const Repair& repair() const { return repair_; }

  /// While true, snapshots and imported copies are not cleaned up.
  void set_transfers(bool transfers);
  /// A job may yet delete them, because it was decided before that.
  bool cleans_up() const { return cleans_up_; }
  const os::ReplicaState& local() const { return local_; }
  std::vector<Warning> warnings(const Record& record) const;
  /// Of the last job, until one succeeds or none is needed.
  const std::optional<Error>& failure() const { return failure_ ? failure_ : file_system_failure_; }

 private:
  enum class Use : std::uint8_t { waiting, granted, revoked };

  /// Returns when to look again, if nothing happens before.
  Task<Result<Duration>> sync();
  Task<Result<Duration>> take_step(Step step, Record record, etcd::Revision version, View view);
  Task<Result<Duration>> write(Step step, Record record, etcd::Revision version);
  Task<Result<>> observe(std::int64_t copy);
  Task<Result<>> load();
  Result<> load_users();
  Task<Result<>> save(Record record);
  Task<Result<>> retire();
  Task<Result<>> perform(Verb verb, Record record);
  Task<Result<>> inspect(Record record, etcd::Revision version);
  Task<Result<>> keep(KeptCopy copy, std::string claim);
  void mark_if_dropped(const Record& record);
  void cancel_impossible_repair(const Record& record);
  Task<void> request_room(std::uint64_t bytes, bool is_needed);
  Task<void> mark_dropped(std::string attachment);
  Task<void> run_file_system_job(os::ReplicaJob job);
  Task<Result<>> wait_until_usable();
  os::ReplicaJob job_of(Verb verb, const Record& record) const;
  View view_of(const Record& record, etcd::Revision version);
  View::Verification verification_of(const Record& record);
  bool replica_is_silent(const Record& record);
  void count_disk_failure();
  bool has_turn(const Record& record);
  void set_usable(bool usable);
  void evict_revoked();
  void report(std::optional<Error>& last, const Result<>& outcome);
  std::string why_unusable() const;

  Context& context_;
  std::string name_;
  std::string folder_;  // empty until load()
  std::optional<Record> saved_;
  bool has_saved_ = false;      // since this server started
  bool has_open_write_ = true;  // perhaps one of an earlier server
  struct Inspection {
    etcd::Revision version = 0;
    std::string attachment;
    os::CopyHeader header;
  };
  std::optional<Inspection> inspection_;
  std::string marked_attachment_;                    // as dropped
  std::optional<MonotonicTime> replica_answer_due_;  // while the primary waits for one
  std::optional<std::pair<std::int64_t, std::int64_t>> verified_;  // session and verify_at
  MonotonicTime verify_again_at_{};
  std::int64_t failed_copy_ = 0;
  bool failed_again_ = false;
  /// While this board has a question to answer: the header from before it ended its held writes.
  std::optional<os::CopyHeader> header_before_stop_;
  std::optional<bool> damaged_;
  Repair repair_;
  os::ReplicaState local_;
  std::map<std::string, Use> users_;  // by the pod's uid
  bool knows_users_ = false;          // those of an earlier server, too
  bool usable_ = false;
  bool transfers_ = false;
  bool cleans_up_ = false;
  bool shuts_down_ = false;
  bool retired_ = false;
  std::optional<MonotonicTime> vacant_since_;
  std::optional<Verb> last_verb_;  // of the step before, if that was a job
  MonotonicTime repeat_at_{};
  MonotonicTime request_room_at_{};
  int failed_handshakes_ = 0;
  int disk_failures_ = 0;  // since the copies were last in sync
  MonotonicTime disk_failed_at_{};
  int file_system_failures_ = 0;  // in a row
  std::optional<Error> failure_;
  std::optional<Error> file_system_failure_;
  MonotonicTime file_system_retry_at_{};
  bool file_system_busy_ = false;
  Scope* jobs_ = nullptr;
  Scope* file_system_job_ = nullptr;
  async::Signal woken_;
  async::Signal now_usable_;
};

}  // namespace tripod::storage
