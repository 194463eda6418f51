#pragma once
// Keeps one object from crashing a board again and again (docs/concepts/quarantine.md). A component
// records in the crash record which object it works on, and skips work that is in quarantine.
// firmware/node/containment decides what is in quarantine.
//
//   const Work work = Work::on("scheduler", resources::pods, key);
//   if (is_quarantined(quarantine, work)) return retry_later(key);
//   const RecordedWork recorded(quarantine, work);
//
// Everything here accepts a null Quarantine; then nothing is recorded or skipped. Loop thread only,
// except for RecordedWork.

#include <functional>
#include <set>
#include <string>

#include "firmware/kube/client/resource.h"
#include "firmware/kube/client/store.h"
#include "platform/async/task.h"
#include "platform/os/crash_record.h"
#include "platform/os/storage.h"

namespace tripod::kube {

/// How often skipped work asks whether its quarantine has ended.
inline constexpr Duration quarantine_poll_interval = std::chrono::seconds(1);

/// The task that puts objects into a cache. It is recorded but never skipped, because controllers
/// take an object that is missing from a cache for deleted.
inline constexpr std::string_view informer_task = "informer";

/// One task on one object. Borrows its strings.
struct Work {
  std::string_view task;  // "replicaset controller"
  Resource resource;      // without a plural if the work is not about one object
  std::string_view name_space;
  std::string_view name;

  /// `key` is "namespace/name" or "name".
  static Work on(std::string_view task, const Resource& resource, std::string_view key);
  static Work on_object(std::string_view task, const Resource& resource, const json::Value& object);
  /// The inverse of id(). Parts that are missing stay empty.
  static Work from_id(std::string_view id);

  /// All parts, one a line. This is the text in the crash record.
  std::string id() const;
  bool has_object() const { return !resource.plural.empty(); }
};

/// One for each board; outlives the board's components.
struct Quarantine {
  os::CrashRecord& record;
  std::set<std::string, std::less<>> work_ids;
  /// Adds what other boards have put in quarantine. A new leader awaits it before it starts.
  std::function<Task<void>()> refresh;
};

bool is_quarantined(const Quarantine* quarantine, const Work& work);

/// While it lives, a crash of this thread is attributed to the work. Must not live across a
/// co_await; use run_recorded() there.
class RecordedWork {
 public:
  RecordedWork(const Quarantine* quarantine, const Work& work);
  RecordedWork(os::CrashRecord& record, std::string_view id);
  ~RecordedWork();
  RecordedWork(const RecordedWork&) = delete;
  RecordedWork& operator=(const RecordedWork&) = delete;

 private:
  os::CrashRecord* record_ = nullptr;
};

/// Runs `task`. Every step of it, and of the tasks in its child scopes, is recorded as `work_id`.
Task<void> run_recorded(const Quarantine* quarantine, std::string work_id, Task<void> task);
/// The same, after the work has left quarantine. Does not start `task` if it is cancelled before.
Task<void> run_after_quarantine(const Quarantine* quarantine, os::Clock* clock, std::string work_id,
                                Task<void> task);

/// Records each call of `handler`, and withholds the changes of objects that are in quarantine for
/// it. When a quarantine ends, the handler gets them as one change. `file` added the handler.
Store::Handler guard_handler(const Quarantine& quarantine, os::Clock& clock,
                             const Resource& resource, std::string_view file,
                             Store::Handler handler);

/// A lane whose jobs are recorded as the work that submitted them.
class RecordedLane final : public os::Lane {
 public:
  RecordedLane(os::Lane& lane, os::CrashRecord& record) : lane_(lane), record_(record) {}
  void run(os::Callback work, os::Callback done) override;
  void begin_now() override { lane_.begin_now(); }

 private:
  os::Lane& lane_;
  os::CrashRecord& record_;
};

}  // namespace tripod::kube
