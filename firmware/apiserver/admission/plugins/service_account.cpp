// Who a pod is: its account, the volume with which it proves that, and the secrets to pull images.

#include <algorithm>
#include <format>
#include <set>

#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"

namespace tripod::apiserver::admission {

namespace {

constexpr kube::GroupResource accounts{"", "serviceaccounts"};
constexpr std::string_view default_account = "default";
constexpr std::string_view token_path = "/var/run/secrets/kubernetes.io/serviceaccount";
constexpr std::string_view volume_prefix = "kube-api-access-";
// An hour, and some seconds by which the API server knows the tokens that it asked for itself.
constexpr std::int64_t token_seconds = 3607;
constexpr std::int64_t file_mode = 0644;

bool is_mirror(const json::Value& pod) {
  return !kube::annotation(pod, "kubernetes.io/config.mirror").empty();
}

bool wants_token(const json::Value& pod, const json::Value& account) {
  const json::Value* said = json::find(pod, "spec", "automountServiceAccountToken");
  if (!said) said = json::find(account, "automountServiceAccountToken");
  return !said || !said->is_bool() || said->get_bool();
}

json::Value token_sources() {
  const json::Value field = {{"apiVersion", "v1"}, {"fieldPath", "metadata.namespace"}};
  const json::Value space = {{"path", "namespace"}, {"fieldRef", field}};
  const json::Value authority = {{"key", "ca.crt"}, {"path", "ca.crt"}};
  json::Array sources;
  sources.push_back(
      json::Object{{"serviceAccountToken",
                    json::Object{{"expirationSeconds", token_seconds}, {"path", "token"}}}});
  sources.push_back(json::Object{{"configMap", json::Object{{"name", "kube-root-ca.crt"},
                                                            {"items", json::Array{authority}}}}});
  sources.push_back(json::Object{{"downwardAPI", json::Object{{"items", json::Array{space}}}}});
  return json::Object{{"sources", std::move(sources)}, {"defaultMode", file_mode}};
}

json::Value token_volume(std::string_view name) {
  static const json::Value projected = token_sources();
  json::Object volume;
  volume["name"] = name;
  volume["projected"] = projected;
  return volume;
}

void mount_token(json::Value& pod, Cluster& cluster) {
  json::Value* spec = json::find(pod, "spec");
  if (!spec) return;
  std::string name;
  if (const json::Array* volumes = json::get_array(*spec, "volumes")) {
    for (const json::Value& volume : *volumes) {
      const std::string_view known = json::get_string(volume, "name");
      if (name.empty() && known.starts_with(volume_prefix)) name = known;
    }
  }
  const bool is_there = !name.empty();
  if (!is_there) name = cluster.generate_name(volume_prefix);
  bool needed = false;
  each_container(*spec, [&](json::Value& container) {
    json::Array& mounts = json::ensure_array(container, {"volumeMounts"});
    const bool taken = std::ranges::any_of(mounts, [](const json::Value& mount) {
      return json::get_string(mount, "mountPath") == token_path;
    });
    if (taken) return;
    mounts.push_back(
        json::Object{{"name", name}, {"readOnly", true}, {"mountPath", json::String(token_path)}});
    needed = true;
  });
  if (needed && !is_there) json::ensure_array(*spec, {"volumes"}).push_back(token_volume(name));
}

std::set<std::string_view> names_in(const json::Value& object, json::Path path) {
  std::set<std::string_view> names;
  const json::Value* list = json::find(object, path);
  if (!list || !list->is_array()) return names;
  for (const json::Value& one : list->get_array()) names.insert(json::get_string(one, "name"));
  return names;
}

}  // namespace

kube::Outcome<> attach_account(Write& write) {
  if (!write.creates(pods)) return {};
  json::Value& pod = write.object;
  std::string name(json::get_string(pod, "spec", "serviceAccountName"));
  if (is_mirror(pod)) {
    if (name.empty()) return {};
    return write.refuse("a mirror pod may not reference service accounts");
  }
  if (name.empty()) name = default_account;
  const json::Value* account = name == default_account
                                   ? write.cluster.expect(accounts, write.name_space, name)
                                   : write.cluster.find(accounts, write.name_space, name);
  if (!account) {
    return write.refuse(
        std::format("error looking up service account {}/{}: serviceaccount {} not found",
                    write.name_space, name, kube::go_quote(name)));
  }
  for (std::string_view key : {"serviceAccountName", "serviceAccount"})
    json::set(pod, {"spec", key}, json::Value(name));
  if (wants_token(pod, *account)) mount_token(pod, write.cluster);
  const json::Array* own = json::get_array(pod, "spec", "imagePullSecrets");
  const json::Value* given = json::find(*account, "imagePullSecrets");
  if ((!own || own->empty()) && given) json::set(pod, {"spec", "imagePullSecrets"}, *given);
  return {};
}

/// Only of accounts that are kept to the secrets that they list.
kube::Outcome<> check_account(Write& write) {
  if (!write.creates(pods) || is_mirror(write.object)) return {};
  const std::string_view name = json::get_string(write.object, "spec", "serviceAccountName");
  const json::Value* account = write.cluster.find(accounts, write.name_space, name);
  if (!account || kube::annotation(*account, "kubernetes.io/enforce-mountable-secrets") != "true")
    return {};
  const std::set<std::string_view> mountable = names_in(*account, {"secrets"});
  std::string wrong;
  const auto judge = [&](std::string_view user, std::string_view secret) {
    if (!wrong.empty() || secret.empty() || mountable.contains(secret)) return;
    wrong = std::format(
        "{} secret.secretName=\"{}\" is not allowed because service account {} does not reference "
        "that secret",
        user, secret, name);
  };
  if (const json::Array* all = json::get_array(write.object, "spec", "volumes")) {
    for (const json::Value& volume : *all)
      judge("volume with", json::get_string(volume, "secret", "secretName"));
  }
  each_container(*json::find(write.object, "spec"), [&](const json::Value& container) {
    const json::Array* variables = json::get_array(container, "env");
    for (std::size_t i = 0; variables && i < variables->size(); ++i) {
      const json::Value& one = (*variables)[i];
      judge(std::format("container {} with envVar {} referencing",
                        json::get_string(container, "name"), json::get_string(one, "name")),
            json::get_string(one, "valueFrom", "secretKeyRef", "name"));
    }
  });
  const std::set<std::string_view> pulling = names_in(*account, {"imagePullSecrets"});
  std::size_t index = 0;
  for (std::string_view secret : names_in(write.object, {"spec", "imagePullSecrets"})) {
    if (wrong.empty() && !pulling.contains(secret)) {
      wrong = std::format(
          "imagePullSecrets[{}].name=\"{}\" is not allowed because service account {} does not "
          "reference that imagePullSecret",
          index, secret, name);
    }
    ++index;
  }
  if (wrong.empty()) return {};
  return write.refuse(wrong);
}

}  // namespace tripod::apiserver::admission
