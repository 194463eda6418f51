#include "firmware/storage/api/class_changes.h"

#include <algorithm>
#include <format>

#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/storage/volume.h"
#include "platform/base/encoding/utf8.h"
#include "platform/json/items.h"

namespace tripod::storage {
namespace {

namespace class_change = kube::class_change;

constexpr Duration change_poll_period = std::chrono::seconds(1);
constexpr Duration hold_renewal_period = std::chrono::seconds(30);
constexpr Duration progress_timeout = std::chrono::minutes(2);
constexpr std::int64_t grace_seconds_max = 3600;
constexpr std::size_t failure_bytes_max = 400;

std::unexpected<Error> change_error(const kube::ApiError& error) {
  const bool is_refusal = error.code == 400 || error.code == 403 || error.code == 422;
  return fail(is_refusal ? ErrorCode::denied : ErrorCode::unavailable, error.message);
}

}  // namespace

Task<Result<json::Value>> ClassChanges::read(kube::Resource resource, std::string key) {
  const auto [name_space, name] = kube::split_key(key);
  auto found = co_await api_.get(resource, std::string(name_space), std::string(name));
  if (found) co_return std::move(*found);
  if (found.error().is_not_found()) co_return json::Value();
  co_return change_error(found.error());
}

Task<Result<json::Value>> ClassChanges::write(kube::Resource resource, json::Value object) {
  CHECK(!kube::resource_version_of(object).empty());
  auto written = co_await api_.update(resource, std::move(object));
  if (!written) co_return change_error(written.error());
  co_return std::move(*written);
}

Task<Result<>> ClassChanges::begin(std::string volume, std::string claim_key,
                                   std::uint64_t size_bytes) {
  if (!volume.starts_with("pvc-") || volume.size() > 40 ||
      volume.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    co_return fail(ErrorCode::invalid, "expected the name pvc-UUID");
  if (context_.history.empty() ||
      presence_of(context_.boards, context_.options.board) != Presence::up)
    co_return fail(ErrorCode::unavailable, "this board cannot hold replicated volumes now");
  json::Value claim = CO_TRY(co_await read(kube::resources::claims, claim_key));
  const std::string old_name(class_change::bound_volume(claim));
  if (old_name.empty()) co_return fail(ErrorCode::invalid, claim_key + " has no volume");
  json::Value old_volume = CO_TRY(co_await read(kube::resources::volumes, old_name));
  const LocalFolder folder = CO_TRY(movable_folder(claim, old_volume));
  if (folder.board != context_.options.board)
    co_return fail(ErrorCode::invalid, "its folder is on " + folder.board);
  if (kube::is_claim_held(claim))
    co_return fail(ErrorCode::conflict, "another operation is working on " + claim_key);
  const json::Value taken = CO_TRY(co_await read(kube::resources::volumes, volume));
  if (!taken.is_null() || changes_.contains(volume) || context_.records.get(volume).version != 0)
    co_return fail(ErrorCode::conflict, volume + " exists");

  kube::set_annotation(claim, class_change::target_annotation, volume);
  json::erase(claim, {"metadata", "annotations", class_change::failure_annotation});
  Change& change = changes_[volume];
  change = {volume, std::move(claim), std::move(old_volume), folder.path, size_bytes};
  const Result<> announced = co_await renew_hold(&change);
  if (!announced) changes_.erase(volume);
  CO_TRY(announced);
  change.stage = Stage::listing_pods;
  change.deadline = context_.world.clock.now() + progress_timeout;
  context_.log.info("a claim begins to change its class", LogField("claim", claim_key),
                    LogField("volume", volume));
  begun_.notify();
  co_return Result<>();
}

Task<void> ClassChanges::run() {
  do {
    if (changes_.empty() && !co_await begun_.wait()) co_return;
    for (auto each = changes_.begin(); each != changes_.end();) {
      bool has_ended = false;
      if (each->second.stage != Stage::announcing)
        has_ended = (co_await poll(&each->second)).value_or(false);
      each = has_ended ? changes_.erase(each) : std::next(each);
    }
  } while (co_await async::sleep_for(context_.world.clock, change_poll_period));
}

Task<Result<bool>> ClassChanges::poll(Change* change) {
  const std::string key = kube::key_of(change->claim);
  json::Value claim = CO_TRY(co_await read(kube::resources::claims, key));
  if (kube::uid_of(claim) != kube::uid_of(change->claim) ||
      class_change::pending_volume(claim) != change->volume) {
    context_.log.info("a change of class has ended", LogField("claim", key),
                      LogField("volume", class_change::bound_volume(claim)));
    co_return true;
  }
  change->claim = std::move(claim);
  if (!change->failure) {
    const Result<> step = co_await advance(change);
    if (step || step.error() == ErrorCode::cancelled) co_return false;
    const bool waits =
        step.error() == ErrorCode::unavailable || step.error() == ErrorCode::conflict;
    if (waits && context_.world.clock.now() < change->deadline) co_return false;
    change->failure = to_utf8(step.error().message.substr(0, failure_bytes_max));
  }
  class_change::release(change->claim, *change->failure);
  CO_TRY(co_await write(kube::resources::claims, change->claim));
  co_return false;
}

Task<Result<>> ClassChanges::advance(Change* change) {
  CO_TRY(movable_folder(change->claim, change->old_volume));
  if (context_.world.clock.now() >= change->renew_at) CO_TRY(co_await renew_hold(change));
  if (change->stage == Stage::listing_pods) CO_TRY(co_await list_pods(change));
  if (change->stage == Stage::stopping_pods) CO_TRY(co_await stop_pods(change));
  const Record record = CO_TRY(co_await copy_folder(change));
  if (change->stage == Stage::copying) co_return co_await publish(change, record);
  if (record.volume_uid.empty())
    co_return fail(ErrorCode::unavailable, "the new PersistentVolume has not appeared");
  // The commit. Its resourceVersion is one at which the claim still kept pods away.
  CHECK(class_change::pending_volume(change->claim) == change->volume);
  CHECK(record.phase == Phase::ready && record.replica_current);
  CO_TRY(co_await write(kube::resources::claims,
                        rebound_claim(change->claim, change->volume, change->size_bytes)));
  co_return Result<>();
}

Task<Result<>> ClassChanges::renew_hold(Change* change) {
  os::Clock& clock = context_.world.clock;
  kube::hold_claim(change->claim, clock.wall_now());
  json::Value held = CO_TRY(co_await write(kube::resources::claims, change->claim));
  change->claim = std::move(held);
  change->renew_at = clock.now() + hold_renewal_period;
  co_return Result<>();
}

/// For a pod that comes later, the kubelet reads a claim that is already moving.
Task<Result<>> ClassChanges::list_pods(Change* change) {
  const auto pods =
      co_await api_.list(kube::resources::pods, std::string(kube::namespace_of(change->claim)),
                         {.field_selector = "spec.nodeName=" + context_.options.board});
  if (!pods) co_return change_error(pods.error());
  std::int64_t grace_seconds = 0;
  for (const json::Value& pod : json::items_of(*pods, "items")) {
    if (!kube::is_user_of_claim(pod, kube::name_of(change->claim))) continue;
    CO_TRY(kube::check_may_delete_for_hold(pod, kube::key_of(change->claim)));
    change->pods.emplace(kube::name_of(pod), kube::uid_of(pod));
    grace_seconds = std::max(
        grace_seconds, json::get_int(pod, "spec", "terminationGracePeriodSeconds").value_or(0));
  }
  change->deadline += std::chrono::seconds(std::min(grace_seconds, grace_seconds_max));
  change->stage = Stage::stopping_pods;
  co_return Result<>();
}

Task<Result<>> ClassChanges::stop_pods(Change* change) {
  const std::string name_space(kube::namespace_of(change->claim));
  std::string left;
  for (const auto& [name, uid] : change->pods) {
    const json::Value pod =
        CO_TRY(co_await read(kube::resources::pods, kube::make_key(name_space, name)));
    if (kube::uid_of(pod) != uid || kube::is_pod_finished(pod)) continue;
    left = name;
    if (kube::is_deleting(pod)) continue;
    const auto removed =
        co_await api_.remove(kube::resources::pods, name_space, name, {.uid = uid});
    if (!removed) co_return change_error(removed.error());
  }
  if (!left.empty())
    co_return fail(ErrorCode::unavailable, std::format("the pod {} has not stopped", left));
  // A pod that was deleted by force may still run.
  if (context_.pods.uses_folder(change->folder))
    co_return fail(ErrorCode::unavailable, "a pod still uses its folder");
  change->stage = Stage::copying;
  change->deadline = context_.world.clock.now() + progress_timeout;
  co_return Result<>();
}

/// Returns the record once both copies have the files.
Task<Result<Record>> ClassChanges::copy_folder(Change* change) {
  if (context_.pods.uses_folder(change->folder))
    co_return fail(ErrorCode::invalid, "a pod has used its folder during the copy");
  if (change->stage == Stage::copying && context_.records.get(change->volume).version == 0) {
    CO_TRY(co_await context_.records.create(
        change->volume,
        context_.new_record(kube::key_of(change->claim), change->folder, change->size_bytes)));
  }
  const std::optional<Record> record = context_.records.get(change->volume).record;
  const auto volume = context_.find(change->volume);
  if (!record || !volume || record->phase == Phase::deleting || record->primary_lost ||
      record->primary.board != context_.options.board)
    co_return fail(ErrorCode::io, "the new volume has failed on " + context_.options.board);
  if (const std::optional<Error>& failure = volume->failure()) {
    const bool is_final = *failure == ErrorCode::no_space || *failure == ErrorCode::too_large ||
                          *failure == ErrorCode::corrupt;
    co_return fail(is_final ? failure->code : ErrorCode::unavailable, failure->message);
  }
  if (health_of(*record, context_.boards, context_.history).state == "Healthy") co_return *record;
  if (presence_of(context_.boards, record->replica.board) != Presence::up)
    co_return fail(ErrorCode::unavailable, "no second board that is up has room for a copy");
  if (volume->local().link >= os::ReplicaState::Link::syncing)
    change->deadline = context_.world.clock.now() + progress_timeout;
  co_return fail(ErrorCode::unavailable,
                 std::format("the copy on {} has not connected", record->replica.board));
}

Task<Result<>> ClassChanges::publish(Change* change, Record record) {
  constexpr std::string_view by_controller = "pv.kubernetes.io/bound-by-controller";
  const std::string old_name(kube::name_of(change->old_volume));
  json::Value old_volume = CO_TRY(co_await read(kube::resources::volumes, old_name));
  CO_TRY(movable_folder(change->claim, old_volume));
  // With this annotation, the binder would offer the old data to any claim after the commit.
  if (!kube::annotation(old_volume, by_controller).empty()) {
    json::erase(old_volume, {"metadata", "annotations", by_controller});
    CO_TRY(co_await write(kube::resources::volumes, old_volume));
  }
  // A tool that still has the old manifest may delete the claim, to get the old class back.
  const json::Value storage_class = json::Object{
      {"metadata", json::Object{{"name", replicated_class}}}, {"reclaimPolicy", "Retain"}};
  json::Value copy = make_persistent_volume(record, change->claim, storage_class);
  json::set(copy, {"metadata", "name"}, json::Value(change->volume));
  json::set(copy, {"spec", "csi", "volumeHandle"}, json::Value(change->volume));
  kube::set_annotation(copy, class_change::source_annotation, old_name);
  kube::set_annotation(copy, later_policy_annotation,
                       json::get_string(old_volume, "spec", "persistentVolumeReclaimPolicy"));
  const auto created = co_await api_.create(kube::resources::volumes, {}, std::move(copy));
  if (!created && !created.error().already_exists()) co_return change_error(created.error());
  change->stage = Stage::published;
  co_return Result<>();
}

Task<Result<>> ClassChanges::end_if_interrupted(kube::ObjectPtr claim) {
  if (changes_.contains(class_change::pending_volume(*claim))) co_return Result<>();
  json::Value released = *claim;
  class_change::release(released, class_change::interrupted);
  CO_TRY(co_await write(kube::resources::claims, std::move(released)));
  co_return Result<>();
}

Task<Result<>> ClassChanges::release_unused(kube::ObjectPtr copy) {
  if (class_change::is_replaced(*copy)) co_return Result<>();
  const auto reference = [&](std::string_view field) {
    return json::get_string(*copy, "spec", "claimRef", field);
  };
  const std::string_view name = kube::name_of(*copy);
  const std::string old_name(kube::annotation(*copy, class_change::source_annotation));
  const json::Value claim = CO_TRY(co_await read(
      kube::resources::claims, kube::make_key(reference("namespace"), reference("name"))));
  if (class_change::pending_volume(claim) == name) co_return Result<>();
  if (class_change::bound_volume(claim) == old_name) {
    const std::optional<Record> record = context_.records.get(name).record;
    const bool keeps =
        record && (record->history != context_.history || may_have_been_used(*record));
    co_return co_await release(*copy, keeps ? "Retain" : "Delete");
  }
  if (class_change::bound_volume(claim) == name) {
    json::Value old_volume = CO_TRY(co_await read(kube::resources::volumes, old_name));
    if (json::get_string(old_volume, "spec", "claimRef", "uid") == kube::uid_of(claim)) {
      kube::set_annotation(old_volume, successor_annotation, name);
      CO_TRY(co_await release(std::move(old_volume), "Retain"));
    }
    CO_TRY(co_await disown_fields(claim));
  }
  json::Value finished = *copy;
  json::erase(finished, {"metadata", "annotations", class_change::source_annotation});
  CO_TRY(co_await write(kube::resources::volumes, std::move(finished)));
  co_return Result<>();
}

Task<Result<>> ClassChanges::release(json::Value volume, std::string policy) {
  json::set(volume, {"spec", "persistentVolumeReclaimPolicy"}, json::Value(policy));
  json::set(volume, {"spec", "claimRef", "uid"}, json::Value(class_change::replaced_uid));
  CO_TRY(co_await write(kube::resources::volumes, std::move(volume)));
  co_return Result<>();
}

/// The commit has become a manager of the size. A server-side apply that raises it, as by Helm 4,
/// would be a conflict.
Task<Result<>> ClassChanges::disown_fields(json::Value claim) {
  json::Array& managers = json::ensure_array(claim, {"metadata", "managedFields"});
  const auto own = std::ranges::find_if(managers, [](const json::Value& entry) {
    return json::get_string(entry, "operation") == "Update" &&
           json::find(entry, "fieldsV1", "f:spec", "f:volumeName") != nullptr;
  });
  if (own == managers.end()) co_return Result<>();
  managers.erase(own);
  CO_TRY(co_await write(kube::resources::claims, std::move(claim)));
  co_return Result<>();
}

}  // namespace tripod::storage
