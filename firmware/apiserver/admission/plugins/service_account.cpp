// Who a pod is: its account, the volume with which it proves that, and the secrets to pull images.

#include <algorithm>
#include <format>
#include <set>

#include "firmware/apiserver/admission/plugins/node_references.h"
#include "firmware/apiserver/admission/plugins/plugins.h"
#include "firmware/kube/object.h"
#include "firmware/kube/pods/pod_references.h"
#include "platform/json/items.h"

namespace tripod::apiserver::admission {

namespace {

constexpr kube::GroupResource accounts{"", "serviceaccounts"};
constexpr std::string_view default_account = "default";
constexpr std::string_view token_path = "/var/run/secrets/kubernetes.io/serviceaccount";
constexpr std::string_view volume_prefix = "kube-api-access-";
// An hour, and some seconds by which the API server knows the tokens that it asked for itself.
constexpr std::int64_t token_seconds = 3607;
constexpr std::int64_t file_mode = 0644;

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

kube::Outcome<> check_mirror(const Write& write) {
  const json::Value& pod = write.object;
  if (!json::get_string(pod, "spec", "serviceAccountName").empty())
    return write.refuse("a mirror pod may not reference service accounts");
  if (std::ranges::contains(kube::references_of(pod), "secrets", &kube::PodReference::resource))
    return write.refuse("a mirror pod may not reference secrets");
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    for (const json::Value& source : json::items_of(volume, "projected", "sources")) {
      if (json::get_object(source, "serviceAccountToken"))
        return write.refuse("a mirror pod may not use ServiceAccountToken volume projections");
    }
  }
  return {};
}

kube::Outcome<const json::Value*> account_of(Write& write, std::string_view name) {
  const json::Value* account = name == default_account
                                   ? write.cluster.expect(accounts, write.name_space, name)
                                   : write.cluster.find(accounts, write.name_space, name);
  if (account) return account;
  return write.refuse(
      std::format("error looking up service account {}/{}: serviceaccount {} not found",
                  write.name_space, name, kube::go_quote(name)));
}

bool enforces_secrets(const json::Value& account) {
  constexpr std::string_view truths[] = {"1", "t", "T", "true", "True", "TRUE"};  // Go's ParseBool
  return std::ranges::contains(
      truths, kube::annotation(account, "kubernetes.io/enforce-mountable-secrets"));
}

/// Refuses a pod that uses a secret which its account does not list.
class SecretCheck {
 public:
  SecretCheck(const Write& write, const json::Value& account)
      : write_(write), account_(account), mountable_(names_in(account, {"secrets"})) {}

  kube::Outcome<> check_volumes() const {
    for (const json::Value& volume : json::items_of(write_.object, "spec", "volumes")) {
      const std::string_view secret = json::get_string(volume, "secret", "secretName");
      if (!is_allowed(secret)) return refuse("volume with", secret);
    }
    return {};
  }

  /// `kind` is how messages call the containers of `list`.
  kube::Outcome<> check_containers(std::string_view list, std::string_view kind) const {
    for (const json::Value& container : json::items_of(write_.object, "spec", list)) {
      const std::string_view name = json::get_string(container, "name");
      for (const json::Value& variable : json::items_of(container, "env")) {
        const auto secret = json::get_string(variable, "valueFrom", "secretKeyRef", "name");
        if (is_allowed(secret)) continue;
        return refuse(std::format("{} {} with envVar {} referencing", kind, name,
                                  json::get_string(variable, "name")),
                      secret);
      }
      for (const json::Value& source : json::items_of(container, "envFrom")) {
        const std::string_view secret = json::get_string(source, "secretRef", "name");
        if (!is_allowed(secret))
          return refuse(std::format("{} {} with envFrom referencing", kind, name), secret);
      }
    }
    return {};
  }

  kube::Outcome<> check_pull_secrets() const {
    const std::set<std::string_view> listed = names_in(account_, {"imagePullSecrets"});
    const auto pulls = json::items_of(write_.object, "spec", "imagePullSecrets");
    for (std::size_t i = 0; i < pulls.size(); ++i) {
      const std::string_view secret = json::get_string(pulls[i], "name");
      if (listed.contains(secret)) continue;
      return write_.refuse(std::format(
          "imagePullSecrets[{}].name=\"{}\" is not allowed because service account {} does not "
          "reference that imagePullSecret",
          i, secret, kube::name_of(account_)));
    }
    return {};
  }

 private:
  bool is_allowed(std::string_view secret) const {
    return secret.empty() || mountable_.contains(secret);
  }
  std::unexpected<kube::StatusError> refuse(std::string_view user, std::string_view secret) const {
    return write_.refuse(std::format(
        "{} secret.secretName=\"{}\" is not allowed because service account {} does not reference "
        "that secret",
        user, secret, kube::name_of(account_)));
  }

  const Write& write_;
  const json::Value& account_;
  std::set<std::string_view> mountable_;
};

}  // namespace

kube::Outcome<> attach_account(Write& write) {
  if (!write.creates(pods)) return {};
  json::Value& pod = write.object;
  if (is_mirror_pod(pod)) return check_mirror(write);
  std::string name(json::get_string(pod, "spec", "serviceAccountName"));
  if (name.empty()) name = default_account;
  const json::Value* account = TRY(account_of(write, name));
  for (std::string_view key : {"serviceAccountName", "serviceAccount"})
    json::set(pod, {"spec", key}, json::Value(name));
  if (wants_token(pod, *account)) mount_token(pod, write.cluster);
  const json::Array* own = json::get_array(pod, "spec", "imagePullSecrets");
  const json::Value* given = json::find(*account, "imagePullSecrets");
  if ((!own || own->empty()) && given) json::set(pod, {"spec", "imagePullSecrets"}, *given);
  return {};
}

kube::Outcome<> check_account(Write& write) {
  const bool is_ephemeral =
      write.row.group_resource() == pods && write.context.subresource == "ephemeralcontainers";
  if (!is_ephemeral && !write.creates(pods)) return {};
  if (!is_ephemeral && is_mirror_pod(write.object)) return check_mirror(write);
  const std::string_view name = json::get_string(write.object, "spec", "serviceAccountName");
  if (name.empty()) {
    return write.refuse(std::format("no service account specified for pod {}/{}", write.name_space,
                                    write.object_name()));
  }
  const json::Value* account = TRY(account_of(write, name));
  if (!enforces_secrets(*account)) return {};
  const SecretCheck secrets(write, *account);
  if (is_ephemeral) return secrets.check_containers("ephemeralContainers", "ephemeral container");
  TRY(secrets.check_volumes());
  TRY(secrets.check_containers("initContainers", "init container"));
  TRY(secrets.check_containers("containers", "container"));
  return secrets.check_pull_secrets();
}

}  // namespace tripod::apiserver::admission
