#include "firmware/kube/validation/warnings.h"

#include <algorithm>
#include <array>
#include <format>
#include <ranges>
#include <set>

#include "firmware/kube/defaults/defaults.h"
#include "firmware/kube/field_error.h"
#include "firmware/kube/names.h"
#include "firmware/kube/object.h"
#include "firmware/kube/validation/pods/pods.h"
#include "firmware/kube/values/quantity.h"
#include "firmware/kube/values/syntax.h"
#include "platform/base/text.h"
#include "platform/json/items.h"
#include "platform/pki/pem.h"

namespace tripod::kube {

namespace {

struct Word {
  std::string_view key;
  std::string_view text;
};

constexpr Word node_labels[] = {
    {"beta.kubernetes.io/arch", R"(deprecated since v1.14; use "kubernetes.io/arch" instead)"},
    {"beta.kubernetes.io/os", R"(deprecated since v1.14; use "kubernetes.io/os" instead)"},
    {"failure-domain.beta.kubernetes.io/region",
     R"(deprecated since v1.17; use "topology.kubernetes.io/region" instead)"},
    {"failure-domain.beta.kubernetes.io/zone",
     R"(deprecated since v1.17; use "topology.kubernetes.io/zone" instead)"},
    {"beta.kubernetes.io/instance-type",
     R"(deprecated since v1.17; use "node.kubernetes.io/instance-type" instead)"},
    {"app.kubernetes.io/created-by", "deprecated since v1.19"},
    {"scheduler.alpha.kubernetes.io/preferAvoidPods",
     "deprecated since v1.22; use Taints and Tolerations instead"},
    {"node-role.kubernetes.io/master", R"(use "node-role.kubernetes.io/control-plane" instead)"},
};

constexpr Word pod_annotations[] = {
    {"scheduler.alpha.kubernetes.io/critical-pod",
     R"(non-functional in v1.16+; use the "priorityClassName" field instead)"},
    {"security.alpha.kubernetes.io/sysctls",
     R"(non-functional in v1.11+; use the "sysctls" field instead)"},
    {"security.alpha.kubernetes.io/unsafe-sysctls",
     R"(non-functional in v1.11+; use the "sysctls" field instead)"},
};

constexpr Word volume_sources[] = {
    {"photonPersistentDisk", "deprecated in v1.11, non-functional in v1.16+"},
    {"gitRepo", "deprecated in v1.11"},
    {"scaleIO", "deprecated in v1.16, non-functional in v1.22+"},
    {"flocker", "deprecated in v1.22, non-functional in v1.25+"},
    {"storageos", "deprecated in v1.22, non-functional in v1.25+"},
    {"quobyte", "deprecated in v1.22, non-functional in v1.25+"},
    {"glusterfs", "deprecated in v1.25, non-functional in v1.26+"},
    {"cephfs", "deprecated in v1.28, non-functional in v1.31+"},
    {"rbd", "deprecated in v1.28, non-functional in v1.31+"},
};

constexpr std::string_view null_selector = "a null labelSelector results in matching no pod";
constexpr std::string_view seccomp =
    R"(non-functional in v1.27+; use the "seccompProfile" field instead)";

/// The text for `key`; empty: there is none.
std::string_view word_for(std::span<const Word> words, std::string_view key) {
  const auto found = std::ranges::find(words, key, &Word::key);
  return found == words.end() ? std::string_view() : found->text;
}

/// A part of the object: where it is, and where the words go.
struct Place {
  const json::Value& value;
  FieldPath path;
  std::vector<std::string>& words;

  void say(const FieldPath& where, std::string_view text) const {
    constexpr std::size_t words_max = 64;
    if (words.size() < words_max) words.push_back(std::format("{}: {}", where.text(), text));
  }
  bool has(std::string_view key) const {
    const json::Value* child = json::find(value, key);
    return child != nullptr && !child->is_null();
  }
  template <typename Visit>
  void with(std::string_view key, const Visit& visit) const {
    const json::Value* child = json::find(value, key);
    if (child && child->is_object()) visit(Place{*child, path.child(key), words});
  }
  template <typename Visit>
  void each(std::string_view key, const Visit& visit) const {
    const json::Array* list = json::get_array(value, key);
    if (!list) return;
    const FieldPath list_path = path.child(key);
    for (std::size_t i = 0; i < list->size(); ++i)
      visit(Place{(*list)[i], list_path.index(i), words});
  }
};

void look_at_bytes(const Place& amounts, std::initializer_list<std::string_view> names) {
  for (std::string_view name : names) {
    if (!amounts.has(name)) continue;
    const auto amount = Quantity::parse(json::get_string(amounts.value, name));
    if (!amount || amount->milli_value() % 1000 == 0) continue;
    amounts.say(amounts.path.key(name),
                std::format("fractional byte value {} is invalid, must be an integer",
                            go_quote(amount->to_string())));
  }
}

void check_data_source(const Place& spec) {
  if (const std::string_view warning = data_source_warning(spec.value); !warning.empty())
    spec.say(spec.path.child("dataSource"), warning);
}

void look_at_resources(const Place& owner, std::initializer_list<std::string_view> names) {
  owner.with("resources", [&](const Place& resources) {
    for (std::string_view kind : {"limits", "requests"})
      resources.with(kind, [&](const Place& amounts) { look_at_bytes(amounts, names); });
  });
}

void look_at_node_term(const Place& term) {
  term.each("matchExpressions", [](const Place& expression) {
    const std::string_view key = json::get_string(expression.value, "key");
    if (const auto text = word_for(node_labels, key); !text.empty())
      expression.say(expression.path.child("key"), std::format("{} is {}", key, text));
  });
}

void look_at_node_choice(const Place& spec) {
  if (const json::Object* selector = json::get_object(spec.value, "nodeSelector")) {
    for (const auto& [key, value] : *selector) {
      if (const auto text = word_for(node_labels, key); !text.empty())
        spec.say(spec.path.child("nodeSelector").key(key), text);
    }
  }
  spec.with("affinity", [](const Place& affinity) {
    affinity.with("nodeAffinity", [](const Place& nodes) {
      nodes.with("requiredDuringSchedulingIgnoredDuringExecution", [](const Place& required) {
        required.each("nodeSelectorTerms", look_at_node_term);
      });
      nodes.each("preferredDuringSchedulingIgnoredDuringExecution",
                 [](const Place& term) { term.with("preference", look_at_node_term); });
    });
  });
  spec.each("topologySpreadConstraints", [](const Place& spread) {
    const std::string_view key = json::get_string(spread.value, "topologyKey");
    if (const auto text = word_for(node_labels, key); !text.empty())
      spread.say(spread.path.child("topologyKey"), std::format("{} is {}", key, text));
    if (!spread.has("labelSelector")) spread.say(spread.path.child("labelSelector"), null_selector);
  });
}

void look_at_neighbours(const Place& spec) {
  const auto look = [](const Place& term) {
    if (!term.has("labelSelector")) term.say(term.path.child("labelSelector"), null_selector);
  };
  spec.with("affinity", [&](const Place& affinity) {
    for (std::string_view kind : {"podAffinity", "podAntiAffinity"}) {
      affinity.with(kind, [&](const Place& pods) {
        pods.each("requiredDuringSchedulingIgnoredDuringExecution", look);
        pods.each("preferredDuringSchedulingIgnoredDuringExecution",
                  [&](const Place& weighted) { weighted.with("podAffinityTerm", look); });
      });
    }
  });
}

/// The default of Kubernetes would keep a workload of release 0.3.0 from using an imported image.
void warn_of_pull_policy(const Place& image) {
  if (!json::get_string(image.value, "pullPolicy").empty() ||
      default_pull_policy(json::get_string(image.value, "reference")) != "Always")
    return;
  image.say(image.path.child("pullPolicy"),
            "unset means IfNotPresent here, but Always in Kubernetes; set one of them");
}

void look_at_volumes(const Place& spec) {
  spec.each("volumes", [](const Place& volume) {
    for (const Word& source : volume_sources) {
      if (volume.has(source.key)) volume.say(volume.path.child(source.key), source.text);
    }
    volume.with("image", warn_of_pull_policy);
    volume.with("ephemeral", [](const Place& ephemeral) {
      ephemeral.with("volumeClaimTemplate", [](const Place& claim) {
        claim.with("spec", [](const Place& wish) { look_at_resources(wish, {"storage"}); });
        claim.with("spec", check_data_source);
      });
    });
  });
}

/// Entries of a list that say the same as one before them.
void look_for_repetitions(const Place& spec, std::string_view list, std::string_view key) {
  std::set<std::string_view> seen;
  spec.each(list, [&](const Place& entry) {
    const std::string_view value = json::get_string(entry.value, key);
    if (!seen.insert(value).second)
      entry.say(entry.path.child(key), std::format("duplicate {} {}", key, go_quote(value)));
  });
}

/// A variable may build on an earlier one of its name: PATH=$(PATH):/opt/bin.
void look_at_variables(const Place& container) {
  std::set<std::string_view> seen;
  container.each("env", [&](const Place& variable) {
    const std::string_view name = json::get_string(variable.value, "name");
    if (seen.insert(name).second) return;
    const std::string_view value = json::get_string(variable.value, "value");
    const std::string reference = std::format("$({})", name);
    if (variable.has("valueFrom") || value == reference || !value.contains(reference))
      variable.say(variable.path, std::format("hides previous definition of {}", go_quote(name)));
  });
}

void look_at_seccomp(const Place& holder, const Place& pod, const std::string& annotation) {
  const json::Value* metadata = json::find(pod.value, "metadata", "annotations", annotation);
  if (metadata && !json::find(holder.value, "securityContext", "seccompProfile"))
    pod.say(pod.path.child("metadata").child("annotations").key(annotation), seccomp);
}

void look_at_profile(const Place& container, const Place& pod) {
  const std::string key = std::format("container.apparmor.security.beta.kubernetes.io/{}",
                                      json::get_string(container.value, "name"));
  if (json::find(pod.value, "metadata", "annotations", key) &&
      !json::find(container.value, "securityContext", "appArmorProfile")) {
    pod.say(pod.path.child("metadata").child("annotations").key(key),
            R"(deprecated since v1.30; use the "appArmorProfile" field instead)");
  }
}

void warn_of_refusal(const Place& place, const FieldError& error) {
  place.say(FieldPath(error.field), "Kubernetes refuses this: " + error.body());
}

void warn_of_tolerated_mistakes(const Place& spec) {
  FieldErrors errors;
  validation::check_tolerated_mistakes({spec.value, spec.path, errors});
  for (const FieldError& error : errors) warn_of_refusal(spec, error);
}

/// A pod, or the template of one.
void warn_of_certificates_in_sub_paths(const Place& spec) {
  std::set<std::string_view> renewed;
  for (const json::Value& volume : json::items_of(spec.value, "volumes")) {
    for (const json::Value& source : json::items_of(volume, "projected", "sources"))
      if (json::find(source, "podCertificate")) renewed.insert(json::get_string(volume, "name"));
  }
  for (const std::string_view list : {"initContainers", "containers"}) {
    spec.each(list, [&](const Place& container) {
      container.each("volumeMounts", [&](const Place& mount) {
        for (const std::string_view key : {"subPath", "subPathExpr"}) {
          if (renewed.contains(json::get_string(mount.value, "name")) &&
              !json::get_string(mount.value, key).empty())
            mount.say(mount.path.child(key),
                      "this mount never gets a renewed certificate; mount the whole volume");
        }
      });
    });
  }
}

void look_at_pod(const Place& pod) {
  pod.with("spec", [&](const Place& spec) {
    warn_of_tolerated_mistakes(spec);
    look_at_node_choice(spec);
    for (const Word& annotation : pod_annotations) {
      if (json::find(pod.value, "metadata", "annotations", annotation.key))
        pod.say(pod.path.child("metadata").child("annotations").key(annotation.key),
                annotation.text);
    }
    look_at_volumes(spec);
    warn_of_certificates_in_sub_paths(spec);
    look_for_repetitions(spec, "hostAliases", "ip");
    look_for_repetitions(spec, "imagePullSecrets", "name");
    spec.each("imagePullSecrets", [](const Place& secret) {
      if (json::get_string(secret.value, "name").empty())
        secret.say(secret.path.child("name"), R"(invalid empty name "")");
    });
    spec.with("overhead", [](const Place& overhead) {
      look_at_bytes(overhead, {"memory", "ephemeral-storage"});
    });
    look_at_seccomp(spec, pod, "seccomp.security.alpha.kubernetes.io/pod");
    for (std::string_view list : {"initContainers", "containers"}) {
      spec.each(list, [&](const Place& container) {
        look_at_seccomp(container, pod,
                        std::format("container.seccomp.security.alpha.kubernetes.io/{}",
                                    json::get_string(container.value, "name")));
        look_at_profile(container, pod);
        look_at_resources(container, {"memory", "ephemeral-storage"});
        look_at_variables(container);
      });
    }
    look_at_resources(spec, {"memory"});
    if (json::get_int(spec.value, "terminationGracePeriodSeconds").value_or(0) < 0)
      spec.say(spec.path.child("terminationGracePeriodSeconds"),
               "must be >= 0; negative values are invalid and will be treated as 1");
    look_at_neighbours(spec);
  });
}

void look_at_claim(const Place& claim) {
  constexpr std::string_view annotation = "volume.beta.kubernetes.io/storage-class";
  if (json::find(claim.value, "metadata", "annotations", annotation))
    claim.say(claim.path.child("metadata").child("annotations").key(annotation),
              R"(deprecated since v1.8; use "storageClassName" attribute instead)");
  claim.with("spec", [](const Place& spec) { look_at_resources(spec, {"storage"}); });
}

void look_at_stateful_set(const Place& spec) {
  spec.with("template", look_at_pod);
  spec.each("volumeClaimTemplates", [](const Place& claim) {
    if (const json::Value* wish = json::find(claim.value, "spec"))
      look_at_resources(Place{*wish, claim.path, claim.words}, {"storage"});
    claim.with("spec", check_data_source);
  });
  if (json::get_int(spec.value, "revisionHistoryLimit").value_or(0) < 0)
    spec.say(spec.path.child("revisionHistoryLimit"),
             "a negative value retains all historical revisions; a value >= 0 is recommended");
}

void look_at_account(const Place& account) {
  constexpr std::string_view annotation = "kubernetes.io/enforce-mountable-secrets";
  if (json::find(account.value, "metadata", "annotations", annotation))
    account.say(account.path.child("metadata").child("annotations").key(annotation),
                "deprecated in v1.32+; prefer separate namespaces to isolate access to mounted "
                "secrets");
}

void warn_of_skipped_anchors(const Place& bundle) {
  const std::string_view text = json::get_string(bundle.value, "spec", "trustBundle");
  const auto pieces =
      std::ranges::distance(std::views::split(text, std::string_view("-----BEGIN ")));
  const auto skipped = pieces - 1 - std::ssize(pki::read_pem(text));
  if (skipped <= 0) return;
  bundle.say(
      bundle.path.child("spec").child("trustBundle"),
      std::format("pods do not get {} of its PEM blocks, which are indented or damaged", skipped));
}

void look_at_ingress(const Place& ingress) {
  constexpr std::string_view annotation = "kubernetes.io/ingress.class";
  if (json::find(ingress.value, "metadata", "annotations", annotation) &&
      !json::find(ingress.value, "spec", "ingressClassName"))
    ingress.words.push_back(
        std::format("annotation {} is deprecated, please use 'spec.ingressClassName' instead",
                    go_quote(annotation)));
}

void look_at_service(const Place& service) {
  const json::Value& value = service.value;
  const bool external = json::get_string(value, "spec", "type") == "ExternalName";
  const bool headless = json::get_string(value, "spec", "clusterIP") == "None";
  const json::Array* addresses = json::get_array(value, "spec", "externalIPs");
  const bool has_addresses = addresses && !addresses->empty();
  const auto say = [&](bool holds, std::string_view text) {
    if (holds) service.words.emplace_back(text);
  };
  say(json::find(value, "metadata", "annotations", "service.kubernetes.io/topology-aware-hints"),
      "annotation service.kubernetes.io/topology-aware-hints is deprecated, please use "
      "service.kubernetes.io/topology-mode instead");
  say(headless && json::get_string(value, "spec", "sessionAffinity") == "ClientIP",
      "spec.SessionAffinity is ignored for headless services");
  say(headless && !json::get_string(value, "spec", "loadBalancerIP").empty(),
      "spec.loadBalancerIP is ignored for headless services");
  say(headless && has_addresses, "spec.externalIPs is ignored for headless services");
  say(external && has_addresses, R"(spec.externalIPs is ignored when spec.type is "ExternalName")");
  say(!external && !json::get_string(value, "spec", "externalName").empty(),
      R"(spec.externalName is ignored when spec.type is not "ExternalName")");
}

void warn_of_group_annotation(const Place& volume) {
  constexpr std::string_view key = "pv.beta.kubernetes.io/gid";
  if (!json::find(volume.value, "metadata", "annotations", key)) return;
  volume.say(volume.path.child("metadata").child("annotations").key(key),
             "has no effect; add the group to the supplementalGroups of the pods");
}

void warn_of_new_ephemeral_containers(const Place& spec, const json::Value& old) {
  if (old.is_null() || json::items_of(spec.value, "ephemeralContainers").size() ==
                           json::items_of(old, "spec", "ephemeralContainers").size())
    return;
  std::vector<std::string> known;
  Place{old, {}, known}.with("spec", warn_of_tolerated_mistakes);
  warn_of_tolerated_mistakes(spec);
  std::erase_if(spec.words, [&](const auto& each) { return std::ranges::contains(known, each); });
}

constexpr std::string_view attributes_class_key = "volumeAttributesClassName";

void warn_of_claim_class_removal(const Place& spec, const json::Value& old) {
  if (!json::find(old, "status", "currentVolumeAttributesClassName") ||
      json::get_string(old, "spec", attributes_class_key).empty() ||
      !json::get_string(spec.value, attributes_class_key).empty())
    return;
  const std::string why = std::format(
      "update to {} is forbidden when status.currentVolumeAttributesClassName is not nil",
      spec.has(attributes_class_key) ? "empty string" : "nil");
  warn_of_refusal(spec, forbidden(spec.path.child(attributes_class_key), why));
}

void warn_of_volume_class_removal(const Place& spec, const json::Value& old) {
  if (!json::find(old, "spec", attributes_class_key) || spec.has(attributes_class_key)) return;
  warn_of_refusal(spec, forbidden(spec.path.child(attributes_class_key),
                                  "update from non-nil value to nil is forbidden"));
}

void warn_of_tokens_in_attributes(const Place& spec, const json::Value& old) {
  constexpr std::string_view key = "tokenRequests";
  if (spec.has("serviceAccountTokenInSecrets") || json::items_of(spec.value, key).empty() ||
      json::equal_semantic(json::find(spec.value, key), json::find(old, "spec", key)))
    return;
  spec.words.emplace_back(
      "spec.serviceAccountTokenInSecrets is unset; if supported by this CSI driver, set to true to "
      "prevent possible logging of tokens in volume attributes");
}

/// Compares a spec with the stored object, which is null on create.
struct ChangeWarning {
  std::string_view group;
  std::string_view kind;
  void (*warn)(const Place& spec, const json::Value& old);
};

constexpr ChangeWarning change_warnings[] = {
    {"", "Pod", warn_of_new_ephemeral_containers},
    {"", "PersistentVolumeClaim", warn_of_claim_class_removal},
    {"", "PersistentVolume", warn_of_volume_class_removal},
    {"storage.k8s.io", "CSIDriver", warn_of_tokens_in_attributes},
};

/// When a change is worth as many words as a new object.
enum class Again : std::uint8_t { never, with_generation, always };

struct Kind {
  std::string_view group;
  std::string_view name;
  void (*look)(const Place&);
  std::array<std::string_view, 4> at{};  // from the object's root
  Again again = Again::with_generation;
  std::string_view name_is_in = {};  // what else its name is used for, which wants a DNS label
};

constexpr std::string_view pod_names = "Pod names and hostnames";

constexpr Kind kinds[] = {
    {"", "Pod", look_at_pod, {}, Again::never, "the Pod's hostname"},
    {"", "PodTemplate", look_at_pod, {"template"}},
    {"",
     "ReplicationController",
     look_at_pod,
     {"spec", "template"},
     Again::with_generation,
     pod_names},
    {"apps", "Deployment", look_at_pod, {"spec", "template"}, Again::with_generation, pod_names},
    {"apps", "ReplicaSet", look_at_pod, {"spec", "template"}, Again::with_generation, pod_names},
    {"apps", "StatefulSet", look_at_stateful_set, {"spec"}},
    {"apps", "DaemonSet", look_at_pod, {"spec", "template"}},
    {"batch", "Job", look_at_pod, {"spec", "template"}, Again::with_generation, pod_names},
    {"batch",
     "CronJob",
     look_at_pod,
     {"spec", "jobTemplate", "spec", "template"},
     Again::with_generation,
     pod_names},
    {"", "PersistentVolumeClaim", look_at_claim, {}, Again::always},
    {"", "PersistentVolume", warn_of_group_annotation, {}, Again::always},
    {"", "Service", look_at_service, {}, Again::always},
    {"", "ServiceAccount", look_at_account, {}, Again::never},
    {"certificates.k8s.io", "ClusterTrustBundle", warn_of_skipped_anchors, {}, Again::always},
    {"networking.k8s.io", "Ingress", look_at_ingress, {}, Again::never},
};

}  // namespace

std::vector<std::string> warnings_of(const schema::Type& type, const json::Value& object,
                                     const json::Value* old) {
  std::vector<std::string> words;
  const GroupVersionKind kind = type.gvk();
  const json::Value none;
  for (const ChangeWarning& row : change_warnings) {
    if (row.group != kind.group || row.kind != kind.kind) continue;
    if (const json::Value* spec = json::find(object, "spec"))
      row.warn({*spec, FieldPath("spec"), words}, old ? *old : none);
  }
  const auto found = std::ranges::find_if(
      kinds, [&](const Kind& each) { return each.group == kind.group && each.name == kind.kind; });
  if (found == std::end(kinds)) return words;
  const bool told =
      old && (found->again == Again::never || (found->again == Again::with_generation &&
                                               generation_of(*old) == generation_of(object)));
  if (told) return words;
  const Complaints unfit =
      old || found->name_is_in.empty() ? Complaints() : check_dns1123_label(name_of(object));
  if (!unfit.empty()) {
    words.push_back(
        std::format("metadata.name: this is used in {}, which can result in surprising "
                    "behavior; a DNS label is recommended: [{}]",
                    found->name_is_in, tripod::join(unfit, " ")));
  }
  const json::Value* at = &object;
  FieldPath path;
  for (std::string_view step : found->at) {
    if (step.empty() || !at) break;
    at = json::find(*at, step);
    path = path.child(step);
  }
  if (at) found->look({*at, std::move(path), words});
  return words;
}

std::string_view data_source_warning(const json::Value& spec) {
  const json::Value* source = json::find(spec, "dataSource");
  if (source == nullptr || json::find(spec, "dataSourceRef") != nullptr) return {};
  const std::string_view kind = json::get_string(*source, "kind");
  const std::string_view group = json::get_string(*source, "apiGroup");
  if ((kind == "PersistentVolumeClaim" && group.empty()) ||
      (kind == "VolumeSnapshot" && group == "snapshot.storage.k8s.io"))
    return {};
  return "it is dropped, and the volume starts empty; it can name a PersistentVolumeClaim, or a "
         "VolumeSnapshot with apiGroup snapshot.storage.k8s.io; other kinds need dataSourceRef";
}

}  // namespace tripod::kube
