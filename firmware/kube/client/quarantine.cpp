#include "firmware/kube/client/quarantine.h"

#include <algorithm>
#include <map>

#include "platform/async/sync.h"

namespace tripod::kube {
namespace {

/// Every coroutine resumes through the executor of its scope, so this one sees all their steps.
class RecordingExecutor final : public os::Executor {
 public:
  RecordingExecutor(os::Executor& executor, os::CrashRecord& record, std::string work_id)
      : executor_(executor),
        record_(record),
        work_id_(std::make_shared<const std::string>(std::move(work_id))) {}

  void post(os::Callback callback) override {
    // A step may run after this executor is gone.
    executor_.post([&record = record_, id = work_id_, step = std::move(callback)]() mutable {
      const RecordedWork recorded(record, *id);
      step();
    });
  }

 private:
  os::Executor& executor_;
  os::CrashRecord& record_;
  std::shared_ptr<const std::string> work_id_;
};

Task<void> run_in_own_scope(os::CrashRecord* record, std::string work_id, Task<void> task) {
  async::ScopeCore& parent = co_await async::current_scope();
  RecordingExecutor executor(parent.executor(), *record, work_id);
  Scope scope(executor);
  const async::detail::CancelLink link(parent, scope);
  {
    const RecordedWork recorded(*record, work_id);
    scope.spawn(std::move(task));
  }
  if (!scope.idle()) co_await scope.join();
}

class GuardedHandler {
 public:
  GuardedHandler(const Quarantine& quarantine, os::Clock& clock, const Resource& resource,
                 std::string_view file, Store::Handler handler)
      : quarantine_(quarantine),
        clock_(clock),
        resource_(resource),
        task_(std::string("event handler in ") += file.substr(file.rfind('/') + 1)),
        handler_(std::move(handler)) {}

  void on_change(const Change& change) {
    if (withheld_.empty() && !is_quarantined(&quarantine_, work_of(change))) return deliver(change);
    // The entry keeps `before` of the first change: the last state that the handler saw.
    withheld_.try_emplace(key_of(change.latest()), change).first->second.now = change.now;
    deliver_released();
  }

 private:
  Work work_of(const Change& change) const {
    return Work::on_object(task_, resource_, change.latest());
  }

  void deliver(const Change& change) {
    const RecordedWork recorded(&quarantine_, work_of(change));
    handler_(change);
  }

  void deliver_released() {
    std::erase_if(withheld_,
                  [](const auto& each) { return !each.second.before && !each.second.now; });
    for (auto each = withheld_.begin(); each != withheld_.end();) {
      const auto current = each++;
      if (!is_quarantined(&quarantine_, work_of(current->second)))
        deliver(withheld_.extract(current).mapped());
    }
    if (withheld_.empty() || timer_) return;
    timer_ = clock_.call_at(clock_.now() + quarantine_poll_interval, [this] {
      const auto fired = std::move(timer_);
      deliver_released();
    });
  }

  const Quarantine& quarantine_;
  os::Clock& clock_;
  Resource resource_;
  std::string task_;
  Store::Handler handler_;
  std::map<std::string, Change> withheld_;  // by key
  std::unique_ptr<os::Operation> timer_;
};

}  // namespace

Work Work::on(std::string_view task, const Resource& resource, std::string_view key) {
  const auto [name_space, name] = split_key(key);
  return {task, resource, name_space, name};
}

Work Work::on_object(std::string_view task, const Resource& resource, const json::Value& object) {
  return {task, resource, namespace_of(object), name_of(object)};
}

Work Work::from_id(std::string_view id) {
  Work work;
  Resource& resource = work.resource;
  for (std::string_view* part : {&work.task, &resource.group, &resource.version, &resource.plural,
                                 &resource.kind, &work.name_space}) {
    *part = id.substr(0, id.find('\n'));
    id.remove_prefix(std::min(part->size() + 1, id.size()));
  }
  work.name = id;
  resource.namespaced = !work.name_space.empty();
  return work;
}

std::string Work::id() const {
  constexpr std::size_t usual_bytes = 192;
  std::string text;
  text.reserve(usual_bytes);
  for (const std::string_view part :
       {task, resource.group, resource.version, resource.plural, resource.kind, name_space}) {
    text.append(part).push_back('\n');
  }
  text.append(name);
  text.resize(std::min(text.size(), os::CrashRecord::work_bytes_max));
  return text;
}

bool is_quarantined(const Quarantine* quarantine, const Work& work) {
  return quarantine != nullptr && !quarantine->work_ids.empty() &&
         quarantine->work_ids.contains(work.id());
}

RecordedWork::RecordedWork(const Quarantine* quarantine, const Work& work) {
  if (quarantine == nullptr) return;
  record_ = &quarantine->record;
  record_->begin(work.id());
}

RecordedWork::RecordedWork(os::CrashRecord& record, std::string_view id) : record_(&record) {
  record_->begin(id);
}

RecordedWork::~RecordedWork() {
  if (record_ != nullptr) record_->end();
}

Task<void> run_recorded(const Quarantine* quarantine, std::string work_id, Task<void> task) {
  if (quarantine == nullptr) return task;
  return run_in_own_scope(&quarantine->record, std::move(work_id), std::move(task));
}

Task<void> run_after_quarantine(const Quarantine* quarantine, os::Clock* clock, std::string work_id,
                                Task<void> task) {
  while (quarantine != nullptr && quarantine->work_ids.contains(work_id)) {
    if (!co_await async::sleep_for(*clock, quarantine_poll_interval)) co_return;
  }
  co_await run_recorded(quarantine, std::move(work_id), std::move(task));
}

Store::Handler guard_handler(const Quarantine& quarantine, os::Clock& clock,
                             const Resource& resource, std::string_view file,
                             Store::Handler handler) {
  auto guarded =
      std::make_shared<GuardedHandler>(quarantine, clock, resource, file, std::move(handler));
  return [guarded = std::move(guarded)](const Change& change) { guarded->on_change(change); };
}

void RecordedLane::run(os::Callback work, os::Callback done) {
  lane_.run(
      [&record = record_, id = record_.current(), job = std::move(work)]() mutable {
        const RecordedWork recorded(record, id);
        job();
      },
      std::move(done));
}

}  // namespace tripod::kube
