#include "firmware/controllers/storage/local_volumes.h"

#include "firmware/controllers/storage/binding.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/volumes/class_change.h"
#include "firmware/kube/volumes/ignored_class_settings.h"
#include "firmware/kube/volumes/local_volume_jobs.h"
#include "firmware/kube/volumes/storage_class.h"
#include "platform/base/text.h"

namespace tripod::controllers {
namespace {

namespace volume_jobs = kube::local_volume_jobs;

constexpr std::string_view made_for = volume_jobs::create_annotation;
constexpr std::string_view maker_namespace = volume_jobs::name_space;
/// On a volume: the node that has made its directory and can delete it.
constexpr std::string_view reclaimed_by = "tripod.dev/reclaimed-by";
/// On such a volume: its own uid, once it was seen with its claim. A copy from a backup has another
/// uid, and is released only because its claim is not restored yet.
constexpr std::string_view claimed_as = "tripod.dev/claimed-as";
constexpr std::string_view deleter_index = "local-volume-deleter";
constexpr std::string_view provisioned_by = "pv.kubernetes.io/provisioned-by";
constexpr std::string_view selected_node = "volume.kubernetes.io/selected-node";
constexpr std::string_view host_label = "kubernetes.io/hostname";
constexpr std::string_view index_name = "local-volume";
constexpr std::string_view default_class = "storageclass.kubernetes.io/is-default-class";
/// After so long another node may be chosen: when the pod could not make the directory, and when
/// nobody says whether it did.
constexpr std::chrono::seconds failure_pause{30};
constexpr std::chrono::seconds silence_max{120};

json::Value requested(const json::Value& claim) {
  const json::Value* size = json::find(claim, "spec", "resources", "requests", "storage");
  return size ? *size : json::Value("0");
}

kube::Quantity quantity(const json::Value* text) {
  return kube::Quantity::parse(text ? json::as_string(*text) : "").value_or(kube::Quantity());
}

std::string volume_name(const json::Value& claim) {
  return std::format("pvc-{}", kube::uid_of(claim));
}

std::string maker_name(const json::Value& claim) {
  return std::format("make-{}", volume_name(claim));
}

/// Names what it belongs to, for people who look at the node's disk.
std::string path_on_node(const json::Value& claim, std::string_view directory) {
  return std::format("{}/{}/{}/{}", directory, kube::namespace_of(claim), kube::name_of(claim),
                     volume_name(claim));
}

/// Null if the claim asks for an empty volume.
const json::Value* data_source_of(const json::Value& claim) {
  const json::Value* source = json::find(claim, "spec", "dataSourceRef");
  return source != nullptr ? source : json::find(claim, "spec", "dataSource");
}

/// A populator fills a claim of its own, and then binds that volume to this one.
bool waits_for_populator(const json::Value& claim) {
  const json::Value* source = data_source_of(claim);
  const std::string_view group = source ? json::get_string(*source, "apiGroup") : "";
  return !group.empty() && group != "snapshot.storage.k8s.io";
}

/// Why a directory cannot be what the claim asks for; empty if it can.
std::string_view objection(const json::Value& claim, const json::Value& storage_class) {
  if (json::get_string(storage_class, "volumeBindingMode") == "Immediate" &&
      kube::annotation(claim, selected_node).empty())
    return "the class of a local volume needs volumeBindingMode WaitForFirstConsumer";
  if (!json::get_string(claim, "spec", "dataSourceRef", "namespace").empty())
    return "the source of a local volume cannot name a namespace";
  if (json::get_string(claim, "spec", "volumeMode") == "Block")
    return "local volumes are directories, not block devices";
  if (json::get_object(claim, "spec", "selector"))
    return "a claim for a local volume must not have a selector";
  if (!json::get_string(claim, "spec", "volumeAttributesClassName").empty())
    return "local volumes have no attributes that a VolumeAttributesClass could set";
  if (const json::Value* source = data_source_of(claim);
      source && json::get_string(*source, "kind") != "PersistentVolumeClaim")
    return "local volumes have no snapshots";
  const json::Array* modes = json::get_array(claim, "spec", "accessModes");
  for (std::size_t i = 0; modes && i < modes->size(); ++i) {
    const std::string_view mode = json::as_string((*modes)[i]);
    if (mode != "ReadWriteOnce" && mode != "ReadWriteOncePod")
      return "local volumes are on one node: only ReadWriteOnce and ReadWriteOncePod are possible";
  }
  return {};
}

/// Why the claim's source cannot be copied now; empty if it can, or if there is none.
std::string_view clone_objection(const LocalView& view) {
  if (data_source_of(*view.claim) == nullptr) return {};
  if (!view.source) return "the claim to clone does not exist or is not bound";
  if (kube::annotation(*view.source, provisioned_by) != local_provisioner ||
      kube::annotation(*view.source, reclaimed_by).empty())
    return "only a local-path claim on a node of tripod can be cloned into a local volume";
  if (!view.node) return "the node of the claim to clone has left the cluster";
  return {};
}

json::Value volume_job_pod(std::string_view name, std::string_view node, std::string_view path) {
  // The kubelet makes the directory before it starts, or even looks for, the image.
  json::Value pod = json::parse(R"({"spec":{
    "restartPolicy":"Never","hostNetwork":true,"automountServiceAccountToken":false,
    "enableServiceLinks":false,"priorityClassName":"system-node-critical",
    "tolerations":[{"operator":"Exists"}],
    "containers":[{"name":"directory","image":"registry.k8s.io/pause:3.10",
      "volumeMounts":[{"name":"volume","mountPath":"/volume"}]}]}})")
                        .value();
  json::set(pod, {"metadata", "namespace"}, json::Value(maker_namespace));
  json::set(pod, {"metadata", "name"}, json::Value(name));
  json::set(pod, {"spec", "nodeName"}, json::Value(node));
  json::set(pod, {"spec", "volumes"},
            json::Array{json::Object{
                {"name", "volume"},
                {"hostPath", json::Object{{"path", path}, {"type", "DirectoryOrCreate"}}}}});
  return pod;
}

json::Value maker_pod(const LocalView& view, std::string_view directory) {
  const json::Value& claim = *view.claim;
  json::Value pod =
      volume_job_pod(maker_name(claim), kube::name_of(*view.node), path_on_node(claim, directory));
  kube::set_annotation(pod, made_for, kube::key_of(claim));
  if (view.source)
    kube::set_annotation(pod, volume_jobs::source_annotation,
                         json::get_string(*view.source, "spec", "local", "path"));
  return pod;
}

bool has_made_directory(const json::Value& pod) {
  const std::string_view phase = json::get_string(pod, "status", "phase");
  const json::Value* mounted = kube::condition(pod, "PodReadyToStartContainers");
  return phase == "Running" || phase == "Succeeded" ||
         (mounted && json::get_string(*mounted, "status") == "True");
}

json::Value make_volume(const LocalView& view, std::string_view directory) {
  const json::Value& claim = *view.claim;
  const std::string_view policy = json::get_string(*view.storage_class, "reclaimPolicy");
  std::string_view host = kube::label(*view.node, host_label);
  if (host.empty()) host = kube::name_of(*view.node);
  json::Value volume = json::Object();
  json::set(volume, {"metadata", "name"}, json::Value(volume_name(claim)));
  kube::set_annotation(volume, provisioned_by, local_provisioner);
  if (const std::string_view reason = json::get_string(*view.makers[0], "status", "reason");
      reason == volume_jobs::created_reason || reason == volume_jobs::cloned_reason)
    kube::set_annotation(volume, reclaimed_by, kube::name_of(*view.node));
  json::Object reference{{"kind", "PersistentVolumeClaim"}, {"apiVersion", "v1"}};
  for (std::string_view field : {"namespace", "name", "uid", "resourceVersion"})
    reference[field] = json::get_string(claim, "metadata", field);
  json::Object affinity{
      {"key", host_label}, {"operator", "In"}, {"values", json::Array{json::String(host)}}};
  json::Object spec;
  spec["claimRef"] = std::move(reference);
  spec["capacity"] = json::Object{{"storage", requested(claim)}};
  if (const json::Value* modes = json::find(claim, "spec", "accessModes"))
    spec["accessModes"] = *modes;
  spec["persistentVolumeReclaimPolicy"] = policy.empty() ? "Delete" : policy;
  spec["storageClassName"] = kube::name_of(*view.storage_class);
  spec["volumeMode"] = "Filesystem";
  spec["local"] = json::Object{{"path", path_on_node(claim, directory)}};
  volume.as_object()["spec"] = std::move(spec);
  json::set(volume, {"spec", "nodeAffinity", "required", "nodeSelectorTerms"},
            json::Array{json::Object{{"matchExpressions", json::Array{std::move(affinity)}}}});
  return volume;
}

/// A directory has no size of its own: what a claim asks for later, it gets at once.
void grow(const json::Value& claim, const json::Value& volume, Decision& decision) {
  if (json::get_string(claim, "status", "phase") != "Bound") return;
  const json::Value wanted = requested(claim);
  const json::Value* size = json::find(volume, "spec", "capacity", "storage");
  if (quantity(&wanted) > quantity(size)) {
    json::Value updated = volume;
    json::set(updated, {"spec", "capacity", "storage"}, wanted);
    decision.writes.push_back(update(kube::resources::volumes, std::move(updated)));
  } else if (size &&
             quantity(json::find(claim, "status", "capacity", "storage")) < quantity(size)) {
    json::Value updated = claim;
    json::set(updated, {"status", "capacity", "storage"}, *size);
    decision.writes.push_back(update_status(kube::resources::claims, std::move(updated)));
  }
}

/// At once: nothing has to end in them, and a node that is down would never say that it has.
void remove_job_pods(const std::vector<kube::ObjectPtr>& pods, Decision& decision) {
  for (const kube::ObjectPtr& pod : pods) {
    if (json::get_int(*pod, "metadata", "deletionGracePeriodSeconds") == 0) continue;
    Write write = remove(kube::resources::pods, *pod);
    write.options.grace_period_seconds = 0;
    decision.writes.push_back(std::move(write));
  }
}

void remove_makers(const LocalView& view, Decision& decision) {
  remove_job_pods(view.makers, decision);
}

/// Returns the pod that deletes its directory, while that is wanted.
kube::ObjectPtr reclaim(const LocalView& view, const json::Value& volume, Decision& decision) {
  const bool due = json::get_string(volume, "status", "phase") == "Released" &&
                   json::get_string(volume, "spec", "persistentVolumeReclaimPolicy") == "Delete" &&
                   !json::get_string(volume, "spec", "claimRef", "uid")
                        .empty() &&  // else it is being bound anew
                   !kube::is_deleting(volume);
  // A claim that was restored from a backup names its volume, but has another uid.
  if (!due ||
      (view.claim && json::get_string(*view.claim, "spec", "volumeName") == kube::name_of(volume)))
    return nullptr;
  const std::string_view path = json::get_string(volume, "spec", "local", "path");
  const std::string_view node = kube::annotation(volume, reclaimed_by);
  const std::string name = std::format("delete-{}", kube::name_of(volume));
  const auto found =
      std::ranges::find(view.deleters, name, [](const auto& pod) { return kube::name_of(*pod); });
  kube::ObjectPtr deleter = found == view.deleters.end() ? nullptr : *found;
  const bool is_deleted =
      deleter && json::get_string(*deleter, "status", "reason") == volume_jobs::deleted_reason;
  if (is_deleted || node.empty() || kube::annotation(volume, claimed_as) != kube::uid_of(volume) ||
      !view.has_node(node)) {
    decision.writes.push_back(remove(kube::resources::volumes, volume));
    decision.notes.push_back(
        note(kube::resources::volumes, volume, kube::EventType::normal, "VolumeDeleted",
             std::format("{} {}", is_deleted ? "Deleted" : "The data stay on the node, in", path)));
    return nullptr;
  }
  if (!deleter) {
    json::Value pod = volume_job_pod(name, node, path);
    kube::set_annotation(pod, volume_jobs::delete_annotation, claim_of(volume));
    decision.writes.push_back(create(kube::resources::pods, std::move(pod)));
    return nullptr;
  }
  if (kube::is_deleting(*deleter)) return nullptr;
  if (!kube::is_pod_finished(*deleter)) return deleter;
  const Duration left =
      time_until(kube::created_at(*deleter).value_or(WallTime{}) + failure_pause, view.now);
  if (left > Duration::zero()) {
    decision.look_again_in(left);
    return deleter;
  }
  decision.notes.push_back(note(kube::resources::volumes, volume, kube::EventType::warning,
                                "VolumeFailedDelete",
                                std::string(json::get_string(*deleter, "status", "message"))));
  return nullptr;
}

/// The scheduler is to choose again.
void forget_node(const LocalView& view, Decision& decision) {
  json::Value updated = *view.claim;
  json::erase(updated, {"metadata", "annotations", selected_node});
  decision.writes.push_back(update(kube::resources::claims, std::move(updated)));
  remove_makers(view, decision);
}

/// The annotations are those that Rancher's local-path-provisioner reads.
void warn_of_ignored_settings(const LocalView& view, Decision& decision) {
  const auto warn = [&](std::string message) {
    decision.notes.push_back(note(kube::resources::claims, *view.claim, kube::EventType::warning,
                                  kube::ignored_class_settings_reason, std::move(message)));
  };
  std::vector<std::string> annotations;
  for (const char* name :
       {"allowUnsafePathPattern", "userPattern", "groupPattern", "permPattern"}) {
    if (!kube::annotation(*view.storage_class, name).empty())
      annotations.push_back(std::format("annotations.{}", name));
  }
  if (std::string ignored =
          kube::ignored_class_settings(*view.storage_class, std::move(annotations));
      !ignored.empty())
    warn(std::move(ignored));
  std::string_view type = kube::annotation(*view.claim, "volumeType");
  if (type.empty()) type = kube::annotation(*view.storage_class, "defaultVolumeType");
  if (!type.empty() && lower(type) != "local")
    warn(
        "The volume has the type local, although volumeType or defaultVolumeType names another, so "
        "a pod's fsGroup applies to its files");
}

/// The claim wants a volume and has none yet.
void provide(const LocalView& view, std::string_view directory, Decision& decision) {
  const json::Value& claim = *view.claim;
  if (waits_for_populator(claim)) {
    decision.notes.push_back(note(kube::resources::claims, claim, kube::EventType::normal,
                                  "Provisioning",
                                  std::format("Waiting for the volume populator of {}",
                                              json::get_string(*data_source_of(claim), "kind"))));
    return;
  }
  if (const std::string_view why = objection(claim, *view.storage_class); !why.empty()) {
    decision.notes.push_back(note(kube::resources::claims, claim, kube::EventType::warning,
                                  "ProvisioningFailed", std::string(why)));
    return;
  }
  if (kube::annotation(claim, selected_node).empty()) return;
  if (const std::string_view why = clone_objection(view); !why.empty()) {
    decision.notes.push_back(note(kube::resources::claims, claim, kube::EventType::warning,
                                  "ProvisioningFailed", std::string(why)));
    return decision.look_again_in(failure_pause);
  }
  if (!view.node) return forget_node(view, decision);  // it has left
  if (view.makers.empty()) {
    decision.writes.push_back(create(kube::resources::pods, maker_pod(view, directory)));
    return;
  }
  const json::Value& maker = *view.makers[0];
  const bool elsewhere = json::get_string(maker, "spec", "nodeName") != kube::name_of(*view.node);
  const bool of_earlier_claim = kube::name_of(maker) != maker_name(claim);
  if (elsewhere || of_earlier_claim || kube::is_deleting(maker))
    return remove_makers(view, decision);
  // A node of release 0.2.0 makes an empty directory in place of a clone.
  const bool is_cloned = json::get_string(maker, "status", "reason") == volume_jobs::cloned_reason;
  if (view.source ? is_cloned : has_made_directory(maker)) {
    decision.writes.push_back(create(kube::resources::volumes, make_volume(view, directory)));
    decision.notes.push_back(
        note(kube::resources::claims, claim, kube::EventType::normal, "ProvisioningSucceeded",
             std::format("Successfully provisioned volume {}", volume_name(claim))));
    return warn_of_ignored_settings(view, decision);
  }
  const bool failed = kube::is_pod_finished(maker);  // a full node
  if (failed) {
    const std::string_view why = has_made_directory(maker)
                                     ? "the node is too old to clone a volume; update it"
                                     : json::get_string(maker, "status", "message");
    decision.notes.push_back(note(kube::resources::claims, claim, kube::EventType::warning,
                                  "ProvisioningFailed", std::string(why)));
  } else if (view.source) {
    return;  // a copy takes as long as it takes, and no other node could make it
  }
  const WallTime since = kube::created_at(maker).value_or(WallTime{});
  WallTime::duration pause = failed ? failure_pause : silence_max;
  // Each attempt at a clone may write a whole copy, so the pause grows with the claim's age.
  if (view.source) {
    pause = std::clamp<WallTime::duration>(since - kube::created_at(claim).value_or(since), pause,
                                           std::chrono::days(1));
  }
  const Duration left = time_until(since + pause, view.now);
  if (left > Duration::zero()) return decision.look_again_in(left);
  forget_node(view, decision);
}

/// Users can write the annotation on their own pods; there it means nothing.
std::string claim_of_maker(const json::Value& pod) {
  if (kube::namespace_of(pod) != maker_namespace) return {};
  return std::string(kube::annotation(pod, made_for));
}

std::string claim_of_deleter(const json::Value& pod) {
  if (kube::namespace_of(pod) != maker_namespace) return {};
  return std::string(kube::annotation(pod, volume_jobs::delete_annotation));
}

std::string claim_of_local(const json::Value& volume) {
  return kube::annotation(volume, provisioned_by) == local_provisioner ? claim_of(volume) : "";
}

}  // namespace

json::Value local_storage_class() {
  json::Value made = json::Object();
  json::set(made, {"metadata", "name"}, json::Value(local_class_name));
  kube::set_annotation(made, default_class, "true");
  json::set(made, {"provisioner"}, json::Value(local_provisioner));
  json::set(made, {"reclaimPolicy"}, "Delete");
  json::set(made, {"volumeBindingMode"}, "WaitForFirstConsumer");
  json::set(made, {"allowVolumeExpansion"}, true);
  return made;
}

Decision provide_volume(const LocalView& view, std::string_view directory) {
  Decision decision;
  const json::Value* own = nullptr;
  std::vector<kube::ObjectPtr> unwanted = view.deleters;
  for (const kube::ObjectPtr& volume : view.volumes) {
    const std::string_view uid = json::get_string(*volume, "spec", "claimRef", "uid");
    if (view.claim && uid == kube::uid_of(*view.claim)) {
      own = volume.get();
    } else {
      std::erase(unwanted, reclaim(view, *volume, decision));
    }
  }
  remove_job_pods(unwanted, decision);
  const bool wanted = view.claim && !own && !kube::is_deleting(*view.claim) && view.storage_class &&
                      json::get_string(*view.claim, "spec", "volumeName").empty() &&
                      (json::get_string(*view.storage_class, "provisioner") == local_provisioner ||
                       is_taken_from_rancher(*view.claim, *view.storage_class));
  if (wanted) {
    provide(view, directory, decision);
    return decision;
  }
  remove_makers(view, decision);
  if (own == nullptr || kube::class_change::has_other_volume(*view.claim, *own)) return decision;
  if (kube::annotation(*own, reclaimed_by).empty() ||
      kube::annotation(*own, claimed_as) == kube::uid_of(*own)) {
    grow(*view.claim, *own, decision);
    return decision;
  }
  json::Value change = json::Object();
  kube::set_annotation(change, claimed_as, kube::uid_of(*own));
  decision.writes.push_back(patch(kube::resources::volumes, *own, std::move(change)));
  return decision;
}

bool has_begun_volume(const json::Value& claim, const kube::Store& volumes,
                      const kube::Store& pods) {
  return volumes.contains(volume_name(claim)) ||
         pods.contains(kube::make_key(maker_namespace, maker_name(claim)));
}

LocalVolumeController::LocalVolumeController(Hub& hub, std::string directory)
    : Controller(hub, "local_volumes", std::string(local_provisioner)),
      directory_(std::move(directory)),
      claims_(hub.informer(kube::resources::claims).store()),
      volumes_(hub.informer(kube::resources::volumes).store()),
      classes_(hub.informer(kube::resources::storage_classes).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      pods_(hub.informer(kube::resources::pods).store()),
      rancher_claims_(hub, [] {}) {
  const auto follow = [&](kube::Store& store, std::string (*claim)(const json::Value&),
                          std::string_view index = index_name) {
    store.add_index(std::string(index),
                    [claim](const json::Value& object, std::vector<std::string>& out) {
                      if (std::string key = claim(object); !key.empty())
                        out.push_back(std::move(key));
                    });
    store.add_handler([this, claim](const kube::Change& change) {
      for (const kube::ObjectPtr& object : {change.before, change.now})
        if (const std::string key = object ? claim(*object) : ""; !key.empty()) queue().add(key);
    });
  };
  follow(pods_, claim_of_maker);
  follow(pods_, claim_of_deleter, deleter_index);
  follow(volumes_, claim_of_local);
  claims_.add_handler(
      [this](const kube::Change& change) { queue().add(kube::key_of(change.latest())); });
  classes_.add_handler([this](const kube::Change& change) {
    if (!change.now) queue().add(std::string(local_class_name));
  });
  queue().add(std::string(local_class_name));
}

Decision LocalVolumeController::make_class() const {
  json::Value made = local_storage_class();
  // Of two defaults the newer one counts, and somebody has chosen the other.
  const bool has_default = std::ranges::any_of(classes_.list(), [](const kube::ObjectPtr& each) {
    return kube::annotation(*each, default_class) == "true";
  });
  if (has_default) kube::set_annotation(made, default_class, "false");
  Decision decision;
  decision.writes.push_back(create(kube::resources::storage_classes, std::move(made)));
  return decision;
}

kube::ObjectPtr LocalVolumeController::source_volume_of(const json::Value& claim) const {
  const json::Value* reference = data_source_of(claim);
  if (!reference || json::get_string(*reference, "kind") != "PersistentVolumeClaim") return nullptr;
  const kube::ObjectPtr source =
      claims_.get(kube::make_key(kube::namespace_of(claim), json::get_string(*reference, "name")));
  if (!source || kube::is_deleting(*source)) return nullptr;
  kube::ObjectPtr volume = volumes_.get(json::get_string(*source, "spec", "volumeName"));
  const bool is_bound =
      volume && json::get_string(*volume, "spec", "claimRef", "uid") == kube::uid_of(*source);
  return is_bound ? volume : nullptr;
}

Task<kube::ApiResult<>> LocalVolumeController::sync(std::string key) {
  const bool awaits_binder = CO_TRY(co_await rancher_claims_.is_misassigned(key));
  if (!awaits_binder) co_return co_await Controller::sync(std::move(key));
  queue().add_after(std::move(key), failure_pause);
  co_return kube::ApiResult<>{};
}

/// Keys are those of claims, and the name of the class.
Decision LocalVolumeController::reconcile(const std::string& key, WallTime now) {
  if (key == local_class_name) return classes_.get(key) ? Decision() : make_class();
  const kube::ObjectPtr claim = claims_.get(key);
  const kube::ObjectPtr source = claim ? source_volume_of(*claim) : nullptr;
  // A clone is made where its source is. The scheduler then places the pod anew.
  const std::string_view node = source  ? kube::annotation(*source, reclaimed_by)
                                : claim ? kube::annotation(*claim, selected_node)
                                        : "";
  return provide_volume(
      {.claim = claim,
       .storage_class = claim ? classes_.get(kube::storage_class_of(*claim)) : nullptr,
       .node = nodes_.get(node),
       .volumes = volumes_.by_index(index_name, key),
       .makers = pods_.by_index(index_name, key),
       .now = now,
       .deleters = pods_.by_index(deleter_index, key),
       .has_node = [this](std::string_view name) { return nodes_.contains(name); },
       .source = source},
      directory_);
}

}  // namespace tripod::controllers
