#include "firmware/storage/api/provisioner.h"

#include <format>

#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/ignored_class_settings.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "firmware/kube/volumes/storage_class.h"
#include "firmware/storage/api/objects.h"
#include "firmware/storage/volume.h"
#include "platform/async/child_scope.h"
#include "platform/json/items.h"

namespace tripod::storage {
namespace {

namespace resources = kube::resources;

constexpr std::string_view selected_node = "volume.kubernetes.io/selected-node";
constexpr const char* own_index = "replicated";
constexpr Duration resync_period = std::chrono::seconds(10);
constexpr Duration batch_delay = std::chrono::milliseconds(100);
constexpr Duration no_space_delay = std::chrono::seconds(30);
constexpr Duration report_period = std::chrono::minutes(10);

Result<json::Value> to_result(kube::ApiResult<json::Value> answer) {
  if (answer) return std::move(*answer);
  return fail(answer.error().is_conflict() || answer.error().already_exists()
                  ? ErrorCode::conflict
                  : ErrorCode::unavailable,
              answer.error().message);
}

bool is_pending(const json::Value& claim) {
  return kube::annotation(claim, "volume.kubernetes.io/storage-provisioner") ==
             kube::replicated::driver &&
         json::get_string(claim, "spec", "volumeName").empty() && !kube::is_deleting(claim);
}

bool is_reclaimable(const json::Value& persistent) {
  return json::get_string(persistent, "status", "phase") == "Released" &&
         json::get_string(persistent, "spec", "persistentVolumeReclaimPolicy") == "Delete" &&
         !json::get_string(persistent, "spec", "claimRef", "uid").empty();  // else it is bound anew
}

}  // namespace

Provisioner::Provisioner(Context& context, kube::Client& api, ClassChanges& class_changes)
    : context_(context),
      api_(api),
      class_changes_(class_changes),
      events_(api, context.log.named("events"), std::string(kube::replicated::driver),
              context.options.board),
      claims_(api, context.world.entropy, context.log, resources::claims, {.documents_max = 16}),
      volumes_(api, context.world.entropy, context.log, resources::volumes, {.documents_max = 16}) {
  claims_.store().add_index(own_index, [](const json::Value& claim, std::vector<std::string>& out) {
    if (is_pending(claim)) out.emplace_back("pending");
    if (!kube::class_change::pending_volume(claim).empty()) out.emplace_back("moving");
  });
  volumes_.store().add_index(
      own_index, [](const json::Value& volume, std::vector<std::string>& out) {
        if (const auto name = kube::replicated::volume_of(volume); !name.empty())
          out.emplace_back(name);
      });
  for (kube::Informer* informer : {&claims_, &volumes_})
    informer->store().add_handler([this](const kube::Change&) { context_.changed.notify(); });
}

Task<void> Provisioner::run() {
  async::ChildScope scope(co_await async::current_scope());
  scope.spawn(events_.run());
  scope.spawn(claims_.run());
  scope.spawn(volumes_.run());
  os::Clock& clock = context_.world.clock;
  while (co_await async::sleep_for(clock, batch_delay) && co_await claims_.wait_for_sync() &&
         co_await volumes_.wait_for_sync()) {
    for (auto* deadlines : {&reported_, &paused_})
      std::erase_if(*deadlines, [&](const auto& entry) { return entry.second <= clock.now(); });
    if (!context_.history.empty() && context_.is_seen_up) co_await sync_all();
    std::ignore = co_await async::with_timeout(clock, resync_period, context_.changed.wait());
  }
  co_await scope.join();
}

Task<void> Provisioner::end_interrupted_changes() {
  for (const kube::ObjectPtr& claim : claims_.store().by_index(own_index, "moving")) {
    const kube::ObjectPtr old = volumes_.store().get(kube::class_change::bound_volume(*claim));
    if (old && local_folder_of(*old).value_or(LocalFolder()).board == context_.options.board)
      std::ignore = co_await class_changes_.end_if_interrupted(claim);
  }
}

Task<void> Provisioner::sync_all() {
  co_await end_interrupted_changes();
  for (const auto& [name, entry] : RecordStore::Entries(context_.records.entries())) {
    const std::optional<Record>& record = entry.record;
    if (!record || record->history != context_.history || record->phase == Phase::deleting)
      continue;
    const kube::ObjectPtr claim = claims_.store().get(record->claim);
    if (claim && !is_pending(*claim)) report_local(*claim, name, *record);
    if (!is_responsible({record->primary.board, record->replica.board})) continue;
    const Result<> synced = co_await sync_volume(name, entry);
    if (claim && !synced && synced.error() == ErrorCode::too_large)
      report(*claim, "VolumeResizeFailed", synced);
  }
  for (const kube::ObjectPtr& claim : claims_.store().by_index(own_index, "pending")) {
    const RecordStore::Entry entry = context_.records.get(volume_name_of(*claim));
    report(*claim, "ProvisioningFailed",
           co_await (entry.record ? finish(claim, entry) : provision(claim)));
  }
  if (!is_responsible({})) co_return;
  for (const auto& [name, count] : volumes_.store().count_index(own_index)) {
    if (const kube::ObjectPtr copy = volumes_.store().get(name);
        copy && !kube::annotation(*copy, kube::class_change::source_annotation).empty())
      std::ignore = co_await class_changes_.release_unused(copy);
    const auto [version, record] = context_.records.get(name);
    if (version != 0 && (!record || record->phase != Phase::deleting)) continue;
    for (const kube::ObjectPtr& persistent : volumes_.store().by_index(own_index, name)) {
      if (!is_reclaimable(*persistent) || kube::is_deleting(*persistent)) continue;
      std::ignore =
          co_await api_.remove(resources::volumes, {}, std::string(kube::name_of(*persistent)),
                               {.uid = std::string(kube::uid_of(*persistent))});
    }
  }
}

Task<Result<>> Provisioner::provision(kube::ObjectPtr claim) {
  const std::string& self = context_.options.board;
  const std::string_view selected = kube::annotation(*claim, selected_node);
  const Result<LocalFolder> source = find_source(*claim);
  if (!is_responsible({source ? source->board : "", selected}) ||
      paused_.contains(volume_name_of(*claim)))
    co_return Result<>();
  const json::Value storage_class = CO_TRY(co_await class_of(claim));
  CO_TRY(check_claim(*claim));
  if (!source) co_return std::unexpected(source.error());
  if (selected.empty() && json::get_string(storage_class, "volumeBindingMode") != "Immediate")
    co_return Result<>();
  if (!selected.empty() && presence_of(context_.boards, selected) != Presence::up)
    co_return co_await reschedule(claim);
  if (!source->board.empty() && source->board != self)
    co_return fail(
        ErrorCode::unavailable,
        std::format("the claim to copy is on {}, which is down or cannot hold replicated volumes",
                    source->board));
  CO_TRY(co_await check_source_is_unused(claim));
  const std::uint64_t size_bytes = CO_TRY(requested_bytes(*claim));
  co_return co_await context_.records.create(
      volume_name_of(*claim), context_.new_record(kube::key_of(*claim), source->path, size_bytes));
}

Task<Result<>> Provisioner::finish(kube::ObjectPtr claim, RecordStore::Entry entry) {
  const std::string name = volume_name_of(*claim);
  const Record& record = *entry.record;
  const auto volume = context_.find(name);
  if (!volume || record.history != context_.history || record.phase == Phase::deleting ||
      volumes_.store().contains(name) ||
      !is_responsible({record.primary.board, record.replica.board}))
    co_return Result<>();
  const std::optional<Error> failure = volume->failure();
  const bool lacks_space = failure && *failure == ErrorCode::no_space;
  if (record.phase != Phase::ready &&
      (lacks_space || record.primary_lost || record.primary.board != context_.options.board)) {
    if (lacks_space) paused_[name] = context_.world.clock.now() + no_space_delay;
    CO_TRY(co_await delete_volume(name, entry));
    CO_TRY(co_await reschedule(claim));
  }
  if (failure) co_return wrap(context_.options.board, *failure);
  if (record.phase != Phase::ready) co_return Result<>();
  if (record.replica.board.empty())
    co_return fail(ErrorCode::unavailable,
                   health_of(record, context_.boards, context_.history).message);
  if (!record.replica_current) co_return Result<>();
  // The source may have changed while it was copied.
  Result<> intact = find_source(*claim).transform([](const LocalFolder&) {});
  if (intact) intact = co_await check_source_is_unused(claim);
  if (!intact && intact.error() == ErrorCode::invalid && record.volume_uid.empty())
    CO_TRY(co_await delete_volume(name, entry));
  if (record.volume_uid.empty()) CO_TRY(intact);
  const json::Value storage_class = CO_TRY(co_await class_of(claim));
  volumes_.observe_written(CO_TRY(to_result(co_await api_.create(
      resources::volumes, {}, make_persistent_volume(record, *claim, storage_class)))));
  events_.record(resources::claims, *claim, kube::EventType::normal, "ProvisioningSucceeded",
                 std::format("Successfully provisioned volume {} on {} and {}", name,
                             record.primary.board, record.replica.board));
  if (const std::string ignored = class_warning(storage_class); !ignored.empty())
    events_.record(resources::claims, *claim, kube::EventType::warning,
                   kube::ignored_class_settings_reason, ignored);
  co_return Result<>();
}

Task<Result<>> Provisioner::sync_volume(std::string name, RecordStore::Entry entry) {
  Record record = *entry.record;
  const std::vector<kube::ObjectPtr> found = volumes_.store().by_index(own_index, name);
  if (found.empty()) {
    if (!record.volume_uid.empty() || may_have_been_used(record)) co_return Result<>();
    // No pod has had it. It goes with its claim, and the caches may be behind.
    const auto [name_space, claim_name] = kube::split_key(record.claim);
    const auto claim =
        co_await api_.get(resources::claims, std::string(name_space), std::string(claim_name));
    if (claim ? volume_name_of(*claim) == name || kube::class_change::pending_volume(*claim) == name
              : !claim.error().is_not_found())
      co_return Result<>();
    const auto persistent = co_await api_.get(resources::volumes, {}, name);
    if (!persistent && persistent.error().is_not_found())
      CO_TRY(co_await delete_volume(name, entry));
    co_return Result<>();
  }
  const json::Value& persistent = *found.front();
  const auto reference = [&](std::string_view field) {
    return json::get_string(persistent, "spec", "claimRef", field);
  };
  kube::ObjectPtr claim =
      claims_.store().get(kube::make_key(reference("namespace"), reference("name")));
  if (claim && json::get_string(*claim, "spec", "volumeName") != kube::name_of(persistent))
    claim = nullptr;
  // One that was restored from a manifest is released only because its claim has another uid.
  if (!claim && found.size() == 1 && is_reclaimable(persistent) &&
      kube::uid_of(persistent) == record.volume_uid)
    co_return co_await delete_volume(name, entry);
  if (claim && kube::uid_of(*claim) != reference("uid")) claim = nullptr;
  if (claim || record.volume_uid.empty()) record.volume_uid = kube::uid_of(persistent);
  if (claim) record.claim = kube::key_of(*claim);
  const Result<std::uint64_t> requested = claim ? requested_bytes(*claim) : record.size_bytes;
  record.requested_bytes = requested.value_or(record.size_bytes);
  if (record != *entry.record)
    co_return co_await context_.records.replace(name, entry.version, record);
  CO_TRY(co_await publish(found.front(), claim, record));
  CO_TRY(requested);
  co_return Result<>();
}

Task<Result<>> Provisioner::publish(kube::ObjectPtr persistent, kube::ObjectPtr claim,
                                    Record record) {
  namespace names = kube::replicated;
  const Health health = health_of(record, context_.boards, context_.history);
  json::Value patch = json::Object();
  for (const auto& [key, value] :
       std::initializer_list<std::pair<std::string_view, std::string_view>>{
           {names::state_annotation, health.state},
           {names::primary_annotation, record.primary.board},
           {names::replica_annotation, record.replica.board}}) {
    if (kube::annotation(*persistent, key) != value) kube::set_annotation(patch, key, value);
  }
  const auto volume = context_.find(names::volume_of(*persistent));
  const bool has_grown = volume && volume->local().device_bytes >= record.size_bytes;
  const json::Value size = size_quantity(record.size_bytes);
  if (has_grown &&
      json::get_string(*persistent, "spec", "capacity", "storage") != json::as_string(size))
    json::set(patch, {"spec", "capacity", "storage"}, size);
  if (!patch.as_object().empty()) {
    volumes_.observe_written(CO_TRY(to_result(
        co_await api_.patch(resources::volumes, {}, std::string(kube::name_of(*persistent)),
                            kube::PatchType::merge, patch))));
  }
  if (!claim || json::get_string(*claim, "status", "phase") != "Bound") co_return Result<>();
  if (const auto before = kube::annotation(*persistent, names::state_annotation);
      !before.empty() && before != health.state) {
    events_.record(resources::claims, *claim,
                   health.message.empty() ? kube::EventType::normal : kube::EventType::warning,
                   std::format("Volume{}", health.state),
                   health.message.empty() ? std::format("the copies on {} and {} are current",
                                                        record.primary.board, record.replica.board)
                                          : health.message);
  }
  if (!has_grown ||
      json::get_string(*claim, "status", "capacity", "storage") == json::as_string(size))
    co_return Result<>();
  json::Value grown = *claim;
  json::set(grown, {"status", "capacity", "storage"}, size);
  claims_.observe_written(
      CO_TRY(to_result(co_await api_.update_status(resources::claims, std::move(grown)))));
  co_return Result<>();
}

Task<Result<>> Provisioner::delete_volume(std::string name, RecordStore::Entry entry) {
  return context_.records.replace(std::move(name), entry.version, as_deleted(*entry.record));
}

Task<Result<json::Value>> Provisioner::class_of(kube::ObjectPtr claim) {
  co_return to_result(co_await api_.get(resources::storage_classes, {},
                                        std::string(kube::storage_class_of(*claim))));
}

Result<LocalFolder> Provisioner::find_source(const json::Value& claim) const {
  const std::string_view name = json::get_string(claim, "spec", "dataSource", "name");
  if (name.empty()) return LocalFolder();
  const kube::ObjectPtr source =
      claims_.store().get(kube::make_key(kube::namespace_of(claim), name));
  const kube::ObjectPtr persistent =
      source ? volumes_.store().get(json::get_string(*source, "spec", "volumeName")) : nullptr;
  if (!persistent || kube::is_deleting(*source) ||
      json::get_string(*persistent, "spec", "claimRef", "uid") != kube::uid_of(*source))
    return fail(ErrorCode::invalid,
                std::format("the claim to copy, {}, does not exist or is not bound", name));
  if (std::optional<LocalFolder> folder = local_folder_of(*persistent)) return std::move(*folder);
  return fail(ErrorCode::invalid,
              std::format("the claim to copy, {}, is not a local-path claim", name));
}

Task<Result<>> Provisioner::check_source_is_unused(kube::ObjectPtr claim) {
  const std::string_view source = json::get_string(*claim, "spec", "dataSource", "name");
  if (source.empty()) co_return Result<>();
  const json::Value pods = CO_TRY(
      to_result(co_await api_.list(resources::pods, std::string(kube::namespace_of(*claim)),
                                   {.field_selector = "spec.nodeName=" + context_.options.board})));
  for (const json::Value& pod : json::items_of(pods, "items")) {
    if (!kube::is_user_of_claim(pod, source)) continue;
    co_return fail(ErrorCode::invalid, std::format("the claim to copy, {}, is in use: stop pod {}",
                                                   source, kube::name_of(pod)));
  }
  co_return Result<>();
}

Task<Result<>> Provisioner::reschedule(kube::ObjectPtr claim) {
  json::Value patch = json::Object();
  json::set(patch, {"metadata", "annotations", selected_node}, json::Value());
  claims_.observe_written(CO_TRY(to_result(
      co_await api_.patch(resources::claims, std::string(kube::namespace_of(*claim)),
                          std::string(kube::name_of(*claim)), kube::PatchType::merge, patch))));
  co_return Result<>();
}

bool Provisioner::is_responsible(std::initializer_list<std::string_view> preferred) const {
  for (const std::string_view board : preferred)
    if (presence_of(context_.boards, board) == Presence::up) return board == context_.options.board;
  for (const auto& [board, presence] : context_.boards)
    if (presence == Presence::up) return board == context_.options.board;
  return false;
}

void Provisioner::report_local(const json::Value& claim, const std::string& name,
                               const Record& record) {
  const std::string& self = context_.options.board;
  const auto volume = context_.find(name);
  if (!volume) return;
  if (const auto& failure = volume->failure()) report(claim, "VolumeFailed", wrap(self, *failure));
  if (const auto incident = context_.incidents.extract(name))
    report(claim, "VolumeFailed", wrap(self, Error{ErrorCode::io, incident.mapped()}));
  for (const Warning& each : volume->warnings(record))
    report(claim, each.reason, fail(ErrorCode::io, std::format("{}: {}", each.message, each.fix)));
}

void Provisioner::report(const json::Value& claim, std::string_view reason,
                         const Result<>& outcome) {
  if (outcome || outcome.error() == ErrorCode::conflict || outcome.error() == ErrorCode::cancelled)
    return;
  const std::string& message = outcome.error().message;
  if (reported_
          .try_emplace(std::string(kube::uid_of(claim)) + message,
                       context_.world.clock.now() + report_period)
          .second)
    events_.record(resources::claims, claim, kube::EventType::warning, reason, message);
}

}  // namespace tripod::storage
