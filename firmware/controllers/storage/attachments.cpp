#include "firmware/controllers/storage/attachments.h"

#include "firmware/controllers/storage/binding.h"
#include "firmware/controllers/storage/protection.h"
#include "platform/base/bytes.h"
#include "platform/base/hash/sha256.h"

namespace tripod::controllers {
namespace {

constexpr kube::Resource volume_attachments{"storage.k8s.io", "v1", "volumeattachments",
                                            "VolumeAttachment", false};
constexpr kube::Resource csi_drivers{"storage.k8s.io", "v1", "csidrivers", "CSIDriver", false};
constexpr std::string_view by_node = "attached-to";
/// A silent node may still write to its volumes. After so long upstream detaches them all the same.
constexpr std::chrono::minutes silence_max{6};

std::string_view driver_of(const json::Value& volume) {
  return json::get_string(volume, "spec", "csi", "driver");
}

std::string_view volume_name_of(const json::Value& claim) {
  return json::get_string(claim, "spec", "volumeName");
}

/// As kubelets call the volume in the status of their node.
std::string unique_name(const json::Value& volume) {
  return std::format("kubernetes.io/csi/{}^{}", driver_of(volume),
                     json::get_string(volume, "spec", "csi", "volumeHandle"));
}

/// Kubelets look for the attachment under this name.
std::string attachment_name(const json::Value& volume, std::string_view node) {
  const std::string text = std::format(
      "{}{}{}", json::get_string(volume, "spec", "csi", "volumeHandle"), driver_of(volume), node);
  return "csi-" + to_hex(sha256(text));
}

/// Other names are somebody else's, who also removes what he made.
bool is_ours(const json::Value& attachment) {
  return kube::name_of(attachment).starts_with("csi-");
}

std::string_view volume_of(const json::Value& attachment) {
  return json::get_string(attachment, "spec", "source", "persistentVolumeName");
}

/// Some node may have it together with others.
bool can_be_shared(const json::Value& volume) {
  const json::Array* modes = json::get_array(volume, "spec", "accessModes");
  return modes && std::ranges::any_of(*modes, [](const json::Value& mode) {
           return json::as_string(mode) == "ReadWriteMany" ||
                  json::as_string(mode) == "ReadOnlyMany";
         });
}

bool is_reported(const json::Value& node, const std::string& name) {
  const json::Array* list = json::get_array(node, "status", "volumesAttached");
  return list && std::ranges::any_of(*list, [&](const json::Value& each) {
           return json::get_string(each, "name") == name;
         });
}

bool is_mounted(const json::Value& node, const std::string& name) {
  const json::Array* list = json::get_array(node, "status", "volumesInUse");
  return list && std::ranges::any_of(
                     *list, [&](const json::Value& each) { return json::as_string(each) == name; });
}

/// Nobody on the node can write to the volume any more; otherwise looks again when that may be.
bool is_free(const AttachmentView& view, const std::string& name, WallTime now,
             Decision& decision) {
  if (!view.node || name.empty() || !is_mounted(*view.node, name)) return true;
  const json::Array* taints = json::get_array(*view.node, "spec", "taints");
  const bool is_down =
      taints && std::ranges::any_of(*taints, [](const json::Value& taint) {
        return json::get_string(taint, "key") == "node.kubernetes.io/out-of-service";
      });
  if (is_down) return true;
  const json::Value* ready = kube::condition(*view.node, "Ready");
  if (!ready || json::get_string(*ready, "status") == "True") return false;
  const auto since = kube::time_at(*ready, {"lastTransitionTime"});
  if (!since) return false;
  const Duration left = time_until(*since + silence_max, now);
  if (left > Duration::zero()) decision.look_again_in(left);
  return left <= Duration::zero();
}

json::Value make_attachment(const json::Value& volume, std::string_view node) {
  json::Value made = json::Object();
  json::set(made, {"metadata", "name"}, json::Value(attachment_name(volume, node)));
  json::set(made, {"spec", "attacher"}, json::Value(driver_of(volume)));
  json::set(made, {"spec", "nodeName"}, json::Value(node));
  json::set(made, {"spec", "source", "persistentVolumeName"}, json::Value(kube::name_of(volume)));
  return made;
}

void attach(const AttachmentView& view, Decision& decision) {
  for (const auto& [name, pod] : view.wanted) {
    const bool asked = std::ranges::any_of(
        view.attachments, [&](const kube::ObjectPtr& each) { return volume_of(*each) == name; });
    const kube::ObjectPtr volume = view.volume(name);
    if (asked || !volume) continue;
    if (view.is_elsewhere(name) && !can_be_shared(*volume)) {
      decision.notes.push_back(note(
          kube::resources::pods, *pod, kube::EventType::warning, "FailedAttachVolume",
          std::format("Multi-Attach error for volume \"{}\" Volume is already exclusively attached "
                      "to one node and can't be attached to another",
                      name)));
      continue;
    }
    decision.writes.push_back(create(volume_attachments, make_attachment(*volume, view.node_name)));
  }
}

/// Says on the pod why its volume does not come.
void tell_error(const AttachmentView& view, const json::Value& attachment, Decision& decision) {
  const std::string_view why = json::get_string(attachment, "status", "attachError", "message");
  const auto pod = view.wanted.find(volume_of(attachment));
  if (why.empty() || pod == view.wanted.end()) return;
  decision.notes.push_back(
      note(kube::resources::pods, *pod->second, kube::EventType::warning, "FailedAttachVolume",
           std::format("AttachVolume.Attach failed for volume \"{}\" : {}", pod->first, why)));
}

/// Tells the kubelet what it may mount, and the pods about it.
void report(const AttachmentView& view, const std::map<std::string, std::string>& attached,
            Decision& decision) {
  json::Array list;
  bool same = true;
  for (const auto& [name, volume] : attached) {
    list.push_back(json::Object{{"name", name}, {"devicePath", ""}});
    if (is_reported(*view.node, name)) continue;
    same = false;
    if (const auto pod = view.wanted.find(volume); pod != view.wanted.end()) {
      decision.notes.push_back(note(
          kube::resources::pods, *pod->second, kube::EventType::normal, "SuccessfulAttachVolume",
          std::format("AttachVolume.Attach succeeded for volume \"{}\"", volume)));
    }
  }
  const json::Array* present = json::get_array(*view.node, "status", "volumesAttached");
  if (same && list.size() == (present ? present->size() : 0)) return;
  json::Value body = json::Object();
  json::set(body, {"status", "volumesAttached"}, std::move(list));
  Write write = patch(kube::resources::nodes, *view.node, std::move(body));
  write.subresource = "status";
  decision.writes.push_back(std::move(write));
}

}  // namespace

Decision attach_volumes(const AttachmentView& view, WallTime now) {
  Decision decision;
  std::map<std::string, std::string> attached;  // name of the kubelet's, name of the volume
  std::vector<const json::Value*> unwanted;
  for (const kube::ObjectPtr& each : view.attachments) {
    tell_error(view, *each, decision);
    const std::string_view name = volume_of(*each);
    const kube::ObjectPtr volume = view.volume(name);
    const std::string unique = volume ? unique_name(*volume) : "";
    const bool stays = !kube::is_deleting(*each) &&
                       (view.wanted.contains(name) || !is_free(view, unique, now, decision));
    if (!stays) {
      // First the kubelet must know that it may not mount it again; then it is detached.
      const bool told = !view.node || unique.empty() || !is_reported(*view.node, unique);
      if (told && is_ours(*each) && !kube::is_deleting(*each)) unwanted.push_back(each.get());
    } else if (json::get_bool(*each, "status", "attached") && volume) {
      attached.emplace(unique, name);
    }
  }
  if (view.node) report(view, attached, decision);
  for (const json::Value* each : unwanted)
    decision.writes.push_back(remove(volume_attachments, *each));
  if (view.node) attach(view, decision);
  return decision;
}

AttachmentController::AttachmentController(Hub& hub)
    : Controller(hub, "attachdetach", "attachdetach-controller"),
      pods_(hub.informer(kube::resources::pods).store()),
      claims_(hub.informer(kube::resources::claims).store()),
      volumes_(hub.informer(kube::resources::volumes).store()),
      nodes_(hub.informer(kube::resources::nodes).store()),
      drivers_(hub.informer(csi_drivers).store()),
      attachments_(hub.informer(volume_attachments).store()) {
  attachments_.add_index(std::string(by_node),
                         [](const json::Value& object, std::vector<std::string>& out) {
                           out.emplace_back(json::get_string(object, "spec", "nodeName"));
                         });
  pods_.add_handler([this](const kube::Change& change) {
    const std::string_view node = json::get_string(change.latest(), "spec", "nodeName");
    if (!node.empty() && !claims_of(change.latest()).empty()) queue().add(std::string(node));
  });
  // The pod may have been heard of before its claim was bound, or before the volume.
  claims_.add_handler([this](const kube::Change& change) {
    const std::string_view name = change.now ? volume_name_of(*change.now) : "";
    if (name.empty() || (change.before && volume_name_of(*change.before) == name)) return;
    const kube::ObjectPtr volume = volumes_.get(name);
    if (volume && needs_attaching(*volume)) add_all_nodes();
  });
  volumes_.add_handler([this](const kube::Change& change) {
    if (!change.now || !needs_attaching(*change.now)) return;
    if (!change.before || !json::equal_semantic(json::find(*change.before, "spec", "claimRef"),
                                                json::find(*change.now, "spec", "claimRef")))
      add_all_nodes();
  });
  nodes_.add_handler([this](const kube::Change& change) {
    const std::string name(kube::name_of(change.latest()));
    if (!attachments_.by_index(by_node, name).empty()) queue().add(name);
  });
  attachments_.add_handler([this](const kube::Change& change) {
    if (!change.now) return add_all_nodes();  // somebody may have waited for the volume
    queue().add(std::string(json::get_string(*change.now, "spec", "nodeName")));
  });
  drivers_.add_handler([this](const kube::Change&) { add_all_nodes(); });
}

void AttachmentController::add_all_nodes() {
  for (const kube::ObjectPtr& node : nodes_.list()) queue().add(std::string(kube::name_of(*node)));
}

bool AttachmentController::needs_attaching(const json::Value& volume) const {
  if (driver_of(volume).empty()) return false;
  const kube::ObjectPtr driver = drivers_.get(driver_of(volume));
  const json::Value* required = driver ? json::find(*driver, "spec", "attachRequired") : nullptr;
  return !required || required->is_null() || json::get_bool(*driver, "spec", "attachRequired");
}

Decision AttachmentController::reconcile(const std::string& key, WallTime now) {
  AttachmentView view{.node_name = key,
                      .node = nodes_.get(key),
                      .wanted = {},
                      .attachments = attachments_.by_index(by_node, key),
                      .volume = [this](std::string_view name) { return volumes_.get(name); },
                      .is_elsewhere =
                          [&](std::string_view name) {
                            const auto all = attachments_.list();
                            return std::ranges::any_of(all, [&](const kube::ObjectPtr& each) {
                              return volume_of(*each) == name &&
                                     json::get_string(*each, "spec", "nodeName") != key;
                            });
                          }};
  for (const kube::ObjectPtr& pod : pods_.by_index("node", key)) {
    if (kube::is_pod_finished(*pod)) continue;
    for (const std::string& name : claims_of(*pod)) {
      const kube::ObjectPtr claim = claims_.get(kube::make_key(kube::namespace_of(*pod), name));
      const kube::ObjectPtr volume = claim ? volumes_.get(volume_name_of(*claim)) : nullptr;
      // Any claim can name any volume; only the volume says whose it is.
      if (!volume || !is_for(*volume, *claim)) continue;
      // The driver may still depend on an attachment from before its CSIDriver was replaced.
      const bool is_mounting =
          json::get_string(*pod, "status", "phase") == "Pending" &&
          std::ranges::any_of(view.attachments, [&](const kube::ObjectPtr& each) {
            return volume_of(*each) == kube::name_of(*volume) && !kube::is_deleting(*each);
          });
      if (needs_attaching(*volume) || is_mounting)
        view.wanted[std::string(kube::name_of(*volume))] = pod;
    }
  }
  return attach_volumes(view, now);
}

}  // namespace tripod::controllers
