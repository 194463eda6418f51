#include "firmware/claims/objects/rename.h"

#include <format>

#include "firmware/claims/objects/clean.h"
#include "firmware/claims/objects/workloads.h"
#include "platform/archive/small_tar.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations::objects {
namespace {

constexpr std::size_t helm_release_bytes_max = 64 << 20;
constexpr std::string_view namespace_name_label = "kubernetes.io/metadata.name";
constexpr std::string_view last_applied_annotation =
    "kubectl.kubernetes.io/last-applied-configuration";

std::span<json::Value> mutable_items(json::Value& root, json::Path path) {
  json::Value* found = json::find(root, path);
  if (found == nullptr || !found->is_array()) return {};
  return {found->get_array().data(), found->get_array().size()};
}

void rename_value(json::Value* value, const NamespaceRename& rename) {
  if (value != nullptr && json::as_string(*value) == rename.from) *value = rename.to;
}

void rename_subject(json::Value& subject, const NamespaceRename& rename) {
  rename_value(json::find(subject, "namespace"), rename);
  const auto parts = split(json::get_string(subject, "name"), ':');
  if (parts.size() < 3 || parts[0] != "system" || parts[2] != rename.from ||
      (parts[1] != "serviceaccount" && parts[1] != "serviceaccounts"))
    return;
  auto renamed = parts;
  renamed[2] = rename.to;
  json::set(subject, {"name"}, json::Value(join(renamed, ":")));
}

void rename_policy_peer(json::Value& peer, const NamespaceRename& rename) {
  rename_value(json::find(peer, "namespaceSelector", "matchLabels", namespace_name_label), rename);
  for (json::Value& expression : mutable_items(peer, {"namespaceSelector", "matchExpressions"})) {
    if (json::get_string(expression, "key") != namespace_name_label) continue;
    for (json::Value& value : mutable_items(expression, {"values"})) rename_value(&value, rename);
  }
}

void rename_fields(json::Value& object, const NamespaceRename& rename) {
  const std::string kind = kind_name(object);
  rename_value(json::find(object, "metadata", "namespace"), rename);
  rename_value(json::find(object, "metadata", "annotations", "meta.helm.sh/release-namespace"),
               rename);
  if (kind == "Namespace") {
    rename_value(json::find(object, "metadata", "name"), rename);
    rename_value(json::find(object, "metadata", "labels", namespace_name_label), rename);
  } else if (kind == "RoleBinding.rbac.authorization.k8s.io") {
    for (json::Value& subject : mutable_items(object, {"subjects"}))
      rename_subject(subject, rename);
  } else if (kind == "NetworkPolicy.networking.k8s.io") {
    for (const auto& [rules, peers] : {std::pair("ingress", "from"), std::pair("egress", "to")}) {
      for (json::Value& rule : mutable_items(object, {"spec", rules})) {
        for (json::Value& peer : mutable_items(rule, {peers})) rename_policy_peer(peer, rename);
      }
    }
  }
}

/// Appends the object, unless it lies outside the namespace.
void append_renamed(std::string& manifest, json::Value& object, const NamespaceRename& rename) {
  if (json::get_string(object, "kind").ends_with("List")) {
    for (json::Value& item : mutable_items(object, {"items"}))
      append_renamed(manifest, item, rename);
  }
  const std::string_view name_space = kube::namespace_of(object);
  if (!rename.namespaced_kinds.contains(kind_name(object)) ||
      (!name_space.empty() && name_space != rename.from))
    return;
  rename_fields(object, rename);
  manifest += "---\n" + yaml::serialize(object);
}

Result<> rename_manifest(json::Value& holder, const NamespaceRename& rename) {
  std::vector<std::string> documents(1);
  for (const std::string_view line : split(json::get_string(holder, "manifest"), '\n')) {
    if (line.starts_with("---")) documents.emplace_back();
    documents.back().append(line).append("\n");
  }
  documents.back().pop_back();
  std::string manifest;
  for (const std::string& text : documents) {
    yaml::Document document = TRY(yaml::parse(text));
    append_renamed(manifest, document.value, rename);
  }
  json::set(holder, {"manifest"}, json::Value(manifest));
  return {};
}

/// Helm stores a release as JSON in gzip in base64, and a Secret adds base64 once more.
Result<> rename_helm_release(json::Value& object, const NamespaceRename& rename) {
  const bool is_secret = kind_name(object) == "Secret";
  std::optional<Bytes> packed = from_base64(json::get_string(object, "data", "release"));
  if (packed && is_secret) packed = from_base64(*packed);
  if (!packed) return fail(ErrorCode::invalid, "expected base64");
  const Bytes text = TRY(archive::gunzip(std::move(*packed), helm_release_bytes_max));
  json::Value release = TRY(json::parse(text, {.bytes_max = helm_release_bytes_max}));
  rename_value(json::find(release, "namespace"), rename);
  TRY(rename_manifest(release, rename));
  json::Array hooks;
  for (json::Value& hook : mutable_items(release, {"hooks"})) {
    TRY(rename_manifest(hook, rename));
    if (!json::get_string(hook, "manifest").empty()) hooks.push_back(hook);
  }
  json::set(release, {"hooks"}, std::move(hooks));
  const std::string stored = to_base64(archive::gzip(json::serialize(release)));
  json::set(object, {"data", "release"}, json::Value(is_secret ? to_base64(stored) : stored));
  return {};
}

}  // namespace

Result<> rename_namespace(json::Value& object, const NamespaceRename& rename) {
  rename_fields(object, rename);
  if (auto applied = json::parse(kube::annotation(object, last_applied_annotation))) {
    rename_fields(*applied, rename);
    kube::set_annotation(object, last_applied_annotation, json::serialize(*applied) + "\n");
  }
  if (kube::label(object, "owner") != "helm" ||
      !kube::name_of(object).starts_with("sh.helm.release.v1."))
    return {};
  const Result<> renamed = rename_helm_release(object, rename);
  if (!renamed) return wrap("this release of Helm cannot be read", renamed.error());
  return {};
}

std::vector<std::string> ties_to_original(const json::Value& object, std::string_view from) {
  const std::string kind = kind_name(object);
  std::string text = json::serialize(without_server_fields(object));
  if (const json::Object* data = json::get_object(object, "data");
      data != nullptr && kind == "Secret") {
    for (const auto& [key, value] : *data) text += from_base64(json::as_string(value)).value_or("");
  }
  std::vector<std::string> ties;
  if (text.contains(std::format(".{}.svc", from)) ||
      text.contains(std::format(R"(amespace":"{}")", from)))
    ties.push_back(std::format("it still refers to the namespace {}", from));
  if (pod_of(object) == nullptr &&
      (text.contains(R"("hostPath":{)") || text.contains(R"("nfs":{)")))
    ties.emplace_back("it names the same host path or NFS share as the original");
  if (kind.starts_with("Ingress") || kind.ends_with("Route.gateway.networking.k8s.io"))
    ties.emplace_back("it has the same hosts and paths as the original");
  if (json::get_array(object, "spec", "externalIPs") != nullptr)
    ties.emplace_back("it has the same external IPs as the original");
  return ties;
}

bool manages_namespace(const json::Value& object, std::string_view name) {
  return json::get_string(object, "spec", "targetNamespace") == name ||
         json::get_string(object, "spec", "storageNamespace") == name ||
         json::get_string(object, "spec", "destination", "namespace") == name;
}

}  // namespace tripod::operations::objects
