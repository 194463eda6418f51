#pragma once
// Makes, grows and deletes volumes as their claims say, and shows their state in annotations and
// events. It runs on every board and needs no election: the primary's board does the work, and
// another one while that is down. Loop thread only.

#include "firmware/kube/client/event_recorder.h"
#include "firmware/kube/client/informer.h"
#include "firmware/storage/api/class_changes.h"
#include "firmware/storage/context.h"

namespace tripod::storage {

class Provisioner {
 public:
  Provisioner(Context& context, kube::Client& api, ClassChanges& class_changes);
  /// Until its scope is cancelled.
  Task<void> run();

 private:
  Task<void> sync_all();
  Task<void> end_interrupted_changes();
  Task<Result<>> provision(kube::ObjectPtr claim);
  /// Publishes its PersistentVolume, once both copies are there.
  Task<Result<>> finish(kube::ObjectPtr claim, RecordStore::Entry entry);
  Task<Result<>> sync_volume(std::string name, RecordStore::Entry entry);
  Task<Result<>> publish(kube::ObjectPtr persistent, kube::ObjectPtr claim, Record record);
  Task<Result<>> delete_volume(std::string name, RecordStore::Entry entry);
  Task<Result<json::Value>> class_of(kube::ObjectPtr claim);
  /// The local volume that the claim is filled from; empty if there is none.
  Result<LocalFolder> find_source(const json::Value& claim) const;
  Task<Result<>> check_source_is_unused(kube::ObjectPtr claim);
  Task<Result<>> reschedule(kube::ObjectPtr claim);
  /// This is the first of these boards that is up, or else the first of all.
  bool is_responsible(std::initializer_list<std::string_view> preferred) const;
  /// What this board knows of a bound claim's volume.
  void report_local(const json::Value& claim, const std::string& name, const Record& record);
  /// As a warning, unless it is the same as the last one.
  void report(const json::Value& claim, std::string_view reason, const Result<>& outcome);

  Context& context_;
  kube::Client& api_;
  ClassChanges& class_changes_;
  kube::EventRecorder events_;
  kube::Informer claims_;
  kube::Informer volumes_;
  std::map<std::string, MonotonicTime> reported_;  // until when, by claim and message
  std::map<std::string, MonotonicTime> paused_;    // until when, by volume
};

}  // namespace tripod::storage
