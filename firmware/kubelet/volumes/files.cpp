#include "firmware/kubelet/volumes/files.h"

#include <algorithm>
#include <format>

#include "firmware/kube/object.h"
#include "firmware/kubelet/pods/steps.h"
#include "firmware/kubelet/volumes/trust_bundles.h"
#include "platform/base/text.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr unsigned mode_by_default = 0644;
constexpr std::int64_t lifetime_by_default_s = 3600;
constexpr std::size_t files_bytes_max = 16 * 1024 * 1024;
constexpr std::size_t file_overhead_bytes = 256;
constexpr std::uint64_t block_bytes = 4096;
constexpr std::uint64_t inode_bytes = 1024;

/// A volume may have one key many times over: it must not fill the server's memory.
struct Files {
  Result<> add(std::string_view given_path, std::string_view content, unsigned mode) {
    std::vector<std::string_view> names = split(given_path, '/');
    std::erase_if(names, [](std::string_view name) { return name.empty() || name == "."; });
    std::string path = join(names, "/");
    if (path.empty() || path.starts_with(".."))
      return fail(ErrorCode::invalid,
                  std::format("\"{}\" is no valid path for a file", given_path));
    bytes += path.size() + content.size() + file_overhead_bytes;
    if (bytes > files_bytes_max) {
      return fail(ErrorCode::too_large,
                  std::format("its files have more than {} bytes together", files_bytes_max));
    }
    all.push_back({std::move(path), std::string(content), mode});
    return {};
  }
  std::vector<VolumeFile> all;
  std::size_t bytes = 0;
  /// By fieldPath. Many files may hold all labels, which have to be formatted and sorted.
  std::map<std::string_view, std::string> fields;
};

Result<> check_nesting(const std::vector<VolumeFile>& files) {
  std::set<std::string_view> paths;
  for (const VolumeFile& file : files) paths.insert(file.path);
  for (const std::string_view path : paths) {
    const std::string folder = std::format("{}/", path);
    if (const auto inside = paths.lower_bound(folder);
        inside != paths.end() && inside->starts_with(folder)) {
      return fail(
          ErrorCode::invalid,
          std::format("\"{}\" is a file, so it cannot be the folder of \"{}\"", path, *inside));
    }
  }
  return {};
}

/// The parts of a volume: itself, or the sources of a projected one.
std::vector<const json::Value*> parts_of(const json::Value& volume) {
  const json::Array* sources = json::get_array(volume, "projected", "sources");
  if (sources == nullptr) return {&volume};
  std::vector<const json::Value*> parts;
  for (const json::Value& source : *sources) parts.push_back(&source);
  return parts;
}

struct Reference {
  const json::Value* source = nullptr;  // null: the part is something else
  Holder holder = Holder::config_map;
  std::string name;
};

Reference reference_of(const json::Value& part) {
  if (const json::Value* source = json::find(part, "configMap"))
    return {source, Holder::config_map, std::string(json::get_string(*source, "name"))};
  const json::Value* source = json::find(part, "secret");
  if (source == nullptr) return {};
  std::string_view name = json::get_string(*source, "secretName");
  if (name.empty()) name = json::get_string(*source, "name");
  return {source, Holder::secret, std::string(name)};
}

TokenWish wish_of(const json::Value& source) {
  return {std::string(json::get_string(source, "audience")),
          json::get_int(source, "expirationSeconds").value_or(lifetime_by_default_s)};
}

unsigned mode_of(const json::Value& item, unsigned otherwise) {
  return static_cast<unsigned>(json::get_int(item, "mode").value_or(otherwise));
}

Result<> add_object(const Reference& reference, std::string_view name_space, unsigned mode,
                    const Objects& objects, Files& files) {
  const auto found = objects.find({reference.holder, reference.name});
  const bool optional = json::get_bool(*reference.source, "optional");
  if (found == objects.end() || !found->second) {
    if (optional) return {};
    return fail(
        ErrorCode::not_found,
        std::format("{} \"{}\" not found", lower(kind_name(reference.holder)), reference.name));
  }
  const json::Array* items = json::get_array(*reference.source, "items");
  if (items == nullptr || items->empty()) {
    for (const auto& [key, value] : values_in(*found->second, reference.holder))
      TRY(files.add(key, value, mode));
    return {};
  }
  for (const json::Value& item : *items) {
    const std::string key(json::get_string(item, "key"));
    if (const auto value = value_in(*found->second, reference.holder, key)) {
      TRY(files.add(std::string(json::get_string(item, "path")), *value, mode_of(item, mode)));
    } else if (!optional) {
      return fail(ErrorCode::not_found,
                  std::format("references non-existent {} key: {}/{}: {}",
                              reference.holder == Holder::secret ? "secret" : "config", name_space,
                              reference.name, key));
    }
  }
  return {};
}

using Containers = std::map<std::string_view, const json::Value*>;  // by name

Result<> add_fields(const json::Value& source, const PodFacts& facts, const Containers& containers,
                    unsigned mode, Files& files) {
  const json::Array* items = json::get_array(source, "items");
  for (std::size_t i = 0; items != nullptr && i < items->size(); ++i) {
    const json::Value& item = (*items)[i];
    std::string content;
    if (const json::Value* field = json::find(item, "fieldRef")) {
      const auto [known, is_new] = files.fields.try_emplace(json::get_string(*field, "fieldPath"));
      if (is_new) known->second = TRY(field_of(facts, known->first));
      content = known->second;
    } else if (const json::Value* amount = json::find(item, "resourceFieldRef")) {
      const std::string_view container = json::get_string(*amount, "containerName");
      if (const auto found = containers.find(container); found != containers.end())
        content = TRY(resource_of(facts, *found->second, *amount));
    }
    TRY(files.add(std::string(json::get_string(item, "path")), content, mode_of(item, mode)));
  }
  return {};
}

/// The runAsUser that all containers have, if they have the same.
std::optional<std::int64_t> common_user(const json::Value& pod) {
  std::set<std::optional<std::int64_t>> users;
  for (const Member& member : members_of(pod)) {
    const json::Value* user = security(pod, member.spec, "runAsUser");
    if (member.kind != Member::Kind::ephemeral)
      users.insert(user == nullptr ? std::nullopt : json::as_int(*user));
  }
  return users.size() == 1 ? *users.begin() : std::nullopt;
}

/// The content of a credential's files, by the field that has a file's path.
using Credential = std::map<std::string_view, std::string>;

Result<Credential> trust_anchors(const json::Value& source, const Objects& objects) {
  const auto found = objects.find({Holder::trust_bundle, trust_bundle_query(source)});
  if (found != objects.end() && found->second)
    return Credential{{"path", std::string(json::get_string(*found->second, "data", "pem"))}};
  if (json::get_bool(source, "optional")) return Credential{{"path", ""}};
  if (const std::string_view name = json::get_string(source, "name"); !name.empty())
    return fail(ErrorCode::not_found, std::format("ClusterTrustBundle \"{}\" not found", name));
  return fail(ErrorCode::not_found,
              "combination of signerName and labelSelector matched zero ClusterTrustBundles");
}

Result<Credential> token_of(const json::Value& source, const Tokens& tokens) {
  const auto found = tokens.find(wish_of(source));
  if (found == tokens.end()) return fail(ErrorCode::unavailable, "the token is not there yet");
  return Credential{{"path", found->second}};
}

Result<Credential> certificate_of(const std::string& id, const Certificates& certificates) {
  const auto found = certificates.find(id);
  if (found == certificates.end())
    return fail(ErrorCode::not_found, "credential bundle is not issued yet");
  const auto& [key, chain] = found->second;
  return Credential{
      {"credentialBundlePath", key + chain}, {"keyPath", key}, {"certificateChainPath", chain}};
}

Result<> add_credential(const json::Value& source, const Credential& credential, unsigned mode,
                        std::optional<std::int64_t> user, Files& files) {
  for (const auto& [field, content] : credential) {
    const std::string_view path = json::get_string(source, field);
    if (path.empty()) continue;
    TRY(files.add(std::string(path), content, mode));
    files.all.back().user = static_cast<std::uint32_t>(user.value_or(0));
  }
  return {};
}

}  // namespace

std::string certificate_id(const json::Value& volume, std::size_t index) {
  return std::format("{}/{}", json::get_string(volume, "name"), index);
}

std::set<std::string_view> used_volumes(const json::Value& pod) {
  std::set<std::string_view> names;
  for (const Member& member : members_of(pod)) {
    for (const std::string_view list : {"volumeMounts", "volumeDevices"})
      for (const json::Value& use : json::items_of(member.spec, list))
        names.insert(json::get_string(use, "name"));
  }
  return names;
}

bool has_fs_group(const json::Value& pod) {
  return json::get_int(pod, "spec", "securityContext", "fsGroup").has_value();
}

bool comes_from_api(const json::Value& volume) {
  return std::ranges::any_of(
      std::initializer_list<std::string_view>{"configMap", "secret", "downwardAPI", "projected"},
      [&](std::string_view kind) { return json::find(volume, kind) != nullptr; });
}

void add_references(const json::Value& volume, Objects& objects, Tokens& tokens) {
  for (const json::Value* part : parts_of(volume)) {
    if (const Reference reference = reference_of(*part); reference.source != nullptr)
      objects.try_emplace({reference.holder, reference.name});
    if (const json::Value* token = json::find(*part, "serviceAccountToken"))
      tokens.try_emplace(wish_of(*token));
    if (const json::Value* bundle = json::find(*part, "clusterTrustBundle"))
      objects.try_emplace({Holder::trust_bundle, trust_bundle_query(*bundle)});
  }
}

Result<std::vector<VolumeFile>> files_of(const json::Value& volume, const PodFacts& facts,
                                         const Objects& objects, const Tokens& tokens,
                                         const Certificates& certificates) {
  Files files;
  Containers containers;
  for (const Member& member : members_of(facts.pod)) containers[member.name] = &member.spec;
  const auto user = common_user(facts.pod);
  unsigned mode = mode_by_default;
  for (std::string_view kind : {"configMap", "secret", "downwardAPI", "projected"}) {
    if (const auto given = json::get_int(volume, kind, "defaultMode"))
      mode = static_cast<unsigned>(*given);
  }
  const unsigned private_mode = user || has_fs_group(facts.pod) ? 0600 : mode;
  const std::vector<const json::Value*> parts = parts_of(volume);
  for (std::size_t index = 0; index < parts.size(); ++index) {
    const json::Value* part = parts[index];
    if (const Reference reference = reference_of(*part); reference.source != nullptr) {
      TRY(add_object(reference, kube::namespace_of(facts.pod), mode, objects, files));
    } else if (const json::Value* fields = json::find(*part, "downwardAPI")) {
      TRY(add_fields(*fields, facts, containers, mode, files));
    } else if (const json::Value* token = json::find(*part, "serviceAccountToken")) {
      const Credential issued = TRY(token_of(*token, tokens));
      TRY(add_credential(*token, issued, private_mode, user, files));
    } else if (const json::Value* bundle = json::find(*part, "clusterTrustBundle")) {
      const Credential anchors = TRY(trust_anchors(*bundle, objects));
      TRY(add_credential(*bundle, anchors, private_mode, user, files));
    } else if (const json::Value* own = json::find(*part, "podCertificate")) {
      const Credential issued = TRY(certificate_of(certificate_id(volume, index), certificates));
      TRY(add_credential(*own, issued, private_mode, user, files));
    } else {
      return fail(ErrorCode::unsupported,
                  "a source of this projected volume is not supported by this node");
    }
  }
  TRY(check_nesting(files.all));
  return std::move(files.all);
}

std::uint64_t stored_bytes(const std::vector<VolumeFile>& files) {
  std::uint64_t bytes = block_bytes;
  for (const VolumeFile& file : files) {
    const auto folders = static_cast<std::uint64_t>(std::ranges::count(file.path, '/'));
    const std::uint64_t blocks = (file.content.size() + block_bytes - 1) / block_bytes;
    bytes += (blocks + folders) * block_bytes + 2 * inode_bytes;  // the file, and a link to it
  }
  return bytes;
}

std::uint64_t stored_bytes(const os::FolderUse& use) {
  return block_bytes + use.bytes + use.inodes * 2 * inode_bytes;
}

}  // namespace tripod::kubelet
