// Volumes of a pod.

#include <set>

#include "firmware/kube/validation/pods/pods.h"
#include "platform/base/text.h"

namespace tripod::kube::validation {

namespace {

/// The field that each source must have.
struct Source {
  std::string_view kind;
  std::string_view needs;
};
constexpr Source sources[] = {{"awsElasticBlockStore", "volumeID"},
                              {"azureDisk", "diskName"},
                              {"azureDisk", "diskURI"},
                              {"azureFile", "secretName"},
                              {"azureFile", "shareName"},
                              {"cephfs", "monitors"},
                              {"cinder", "volumeID"},
                              {"configMap", "name"},
                              {"csi", "driver"},
                              {"flexVolume", "driver"},
                              {"gcePersistentDisk", "pdName"},
                              {"gitRepo", "repository"},
                              {"glusterfs", "endpoints"},
                              {"glusterfs", "path"},
                              {"hostPath", "path"},
                              {"iscsi", "targetPortal"},
                              {"iscsi", "iqn"},
                              {"nfs", "server"},
                              {"nfs", "path"},
                              {"persistentVolumeClaim", "claimName"},
                              {"photonPersistentDisk", "pdID"},
                              {"portworxVolume", "volumeID"},
                              {"rbd", "monitors"},
                              {"rbd", "image"},
                              {"secret", "secretName"},
                              {"vsphereVolume", "volumePath"}};

void check_mode(const Scope& scope, std::string_view key) {
  const auto mode = json::get_int(scope.value, key);
  if (mode && (*mode < 0 || *mode > 0777)) {
    scope.add(invalid(scope.path.child(key), *mode,
                      "must be a number between 0 and 0777 (octal), both inclusive"));
  }
}

/// A file that the kubelet writes into the volume. Names that begin with ".." are its own.
void check_file_path(const Scope& owner, std::string_view key) {
  if (owner.require(key)) check_descending(owner, key);
  const std::string_view path = owner.text(key);
  if (path.starts_with("..") && !path.starts_with("../"))
    owner.check(key, {"must not start with '..'"});
}

void check_file(const Scope& file) {
  check_file_path(file, "path");
  check_mode(file, "mode");
}

void check_keys(const Scope& source) {
  source.each("items", [](const Scope& item, std::size_t) {
    item.require("key");
    check_file(item);
  });
}

void check_downward(const Scope& source) {
  source.each("items", [&source](const Scope& item, std::size_t) {
    const Scope file{item.value, source.path, source.errors};
    check_file(file);
    file.with("fieldRef", [](const Scope& one) { check_field_reference(one, Downward::file); });
    file.with("resourceFieldRef",
              [](const Scope& one) { check_resource_reference(one, Downward::file); });
    if (file.has("fieldRef") != file.has("resourceFieldRef")) return;
    file.add(file.has("fieldRef")
                 ? invalid(file.path, "resource",
                           "fieldRef and resourceFieldRef can not be specified simultaneously")
                 : required(file.path, "one of fieldRef and resourceFieldRef is required"));
  });
}

void check_token(const Scope& projected, const Scope& token) {
  const auto seconds = json::get_int(token.value, "expirationSeconds").value_or(3600);
  const FieldPath path = token.path.child("expirationSeconds");
  if (seconds < 600)
    token.add(invalid(path, seconds, "may not specify a duration less than 10 minutes"));
  if (seconds > std::int64_t{1} << 32)
    token.add(invalid(path, seconds, "may not specify a duration larger than 2^32 seconds"));
  check_file({token.value, projected.path, token.errors});
}

void check_projected(const Scope& projected) {
  std::set<std::string_view> paths;
  projected.each("sources", [&](const Scope& source, std::size_t) {
    if (source.value.is_object() && source.value.get_object().size() > 1)
      source.add(forbidden(source.path, "may not specify more than 1 volume type per source"));
    for (std::string_view kind : {"secret", "configMap", "downwardAPI"}) {
      source.with(kind, [&](const Scope& inner) {
        if (kind == "downwardAPI") {
          check_downward(inner);
        } else {
          inner.require("name");
          check_keys(inner);
        }
        inner.each("items", [&](const Scope& item, std::size_t) {
          const std::string_view path = item.text("path");
          if (path.empty() || paths.insert(path).second) return;
          constexpr std::size_t name_bytes_max = 253;  // each item tells it anew
          item.add(invalid(projected.path,
                           inner.has("name") ? inner.text("name").substr(0, name_bytes_max) : path,
                           "conflicting duplicate paths"));
        });
      });
    }
    source.with("serviceAccountToken", [&](const Scope& token) { check_token(projected, token); });
    const auto check_own_file = [&](const Scope& owner, std::string_view key) {
      check_file_path(owner, key);
      if (!paths.insert(owner.text(key)).second)
        owner.add(invalid(projected.path, owner.text(key), "conflicting duplicate paths"));
    };
    source.with("clusterTrustBundle", [&](const Scope& bundle) {
      check_trust_bundle_projection(bundle);
      check_own_file(bundle, "path");
    });
    source.with("podCertificate", [&](const Scope& certificate) {
      check_pod_certificate_projection(certificate);
      bool has_file = false;
      for (const std::string_view key :
           {"credentialBundlePath", "keyPath", "certificateChainPath"}) {
        has_file |= certificate.has(key);
        if (certificate.has(key)) check_own_file(certificate, key);
      }
      if (has_file) return;
      certificate.add(required(
          certificate.path,
          "specify at least one of credentialBundlePath, keyPath, and certificateChainPath"));
    });
  });
}

void check_local(const Scope& source) {
  if (steps_up(source.text("path"))) source.check("path", {"must not contain '..'"});
}

void check_host_path(const Scope& source) {
  check_local(source);
  source.one_of("type", {"", "BlockDevice", "CharDevice", "Directory", "DirectoryOrCreate", "File",
                         "FileOrCreate", "Socket"});
}

void check_empty_dir(const Scope& source) {
  if (source.text("sizeLimit").starts_with('-')) {
    source.add(forbidden(source.path.child("sizeLimit"),
                         "SizeLimit field must be a valid resource quantity"));
  }
}

void check_template_metadata(const Scope& meta) {
  check_labels_of(meta, "labels");
  check_annotations(meta);
  for (const auto& [key, value] : meta.value.get_object()) {
    if (key != "labels" && key != "annotations")
      meta.add(forbidden(meta.path.child(key), "cannot be set"));
  }
}

void check_ephemeral(const Scope& source) {
  source.require("volumeClaimTemplate");
  source.with("volumeClaimTemplate", [](const Scope& made) {
    made.with("metadata", check_template_metadata);
    made.with("spec", check_claim_spec);
  });
}

void check_nfs(const Scope& source) {
  if (!source.text("path").starts_with('/')) source.check("path", {"must be an absolute path"});
}

void check_csi(const Scope& source) {
  if (const std::string_view driver = source.text("driver"); !driver.empty())
    source.check("driver", check_dns1123_subdomain(lower(driver)));
  source.with("nodePublishSecretRef", [](const Scope& secret) { secret.require("name"); });
}

void check_iscsi(const Scope& source) {
  const std::string_view form = source.text("iqn").substr(0, 3);
  if (!form.empty() && form != "iqn" && form != "eui" && form != "naa")
    source.check("iqn", {"must be valid format starting with iqn, eui, or naa"});
  source.in_range("lun", 0, 255);
}

void check_fibre_channel(const Scope& source) {
  if (!source.has("wwids"))
    source.require("targetWWNs", "must specify either targetWWNs or wwids, but not both");
}

void check_git(const Scope& source) {
  check_descending(source, "directory");
}

void check_image(const Scope& source) {
  source.one_of("pullPolicy", {"Always", "IfNotPresent", "Never"});
}

struct Judged {
  std::string_view kind;
  void (*check)(const Scope& source);
};
constexpr Judged judged[] = {{"configMap", check_keys},       {"csi", check_csi},
                             {"downwardAPI", check_downward}, {"emptyDir", check_empty_dir},
                             {"ephemeral", check_ephemeral},  {"fc", check_fibre_channel},
                             {"gitRepo", check_git},          {"hostPath", check_host_path},
                             {"image", check_image},          {"iscsi", check_iscsi},
                             {"local", check_local},          {"nfs", check_nfs},
                             {"projected", check_projected},  {"secret", check_keys}};

void check_source(const Scope& volume) {
  bool one = false;
  for (const auto& [key, value] : volume.value.get_object()) {
    const std::string_view kind = key;
    if (kind == "name" || value.is_null()) continue;
    if (one)
      volume.add(forbidden(volume.path.child(kind), "may not specify more than 1 volume type"));
    one = true;
    check_source_of_kind(volume, kind);
  }
  if (!one) volume.add(required(volume.path, "must specify a volume type"));
}

}  // namespace

void check_source_of_kind(const Scope& volume, std::string_view kind) {
  const Scope source =
      volume.at(kind == "gcePersistentDisk" ? "persistentDisk" : kind, *volume.find(kind));
  for (const Source& each : sources) {
    if (each.kind == kind) source.require(each.needs);
  }
  if (const Judged* found = std::ranges::find(judged, kind, &Judged::kind);
      found != std::end(judged))
    found->check(source);
  check_mode(source, "defaultMode");
  source.in_range("partition", 1, 255);
}

bool steps_up(std::string_view path) {
  return path == ".." || path.starts_with("../") || path.ends_with("/..") || path.contains("/../");
}

void check_descending(const Scope& scope, std::string_view key) {
  if (scope.text(key).starts_with('/')) scope.check(key, {"must be a relative path"});
  if (steps_up(scope.text(key))) scope.check(key, {"must not contain '..'"});
}

Volumes check_volumes(const Scope& spec) {
  Volumes names;
  spec.each("volumes", [&](const Scope& volume, std::size_t) {
    if (!volume.value.is_object()) return;
    const std::string_view name = volume.text("name");
    if (volume.require("name")) volume.check("name", check_dns1123_label(name));
    if (!names.emplace(name, &volume.value).second && !name.empty())
      volume.add(duplicate(volume.path.child("name"), name));
    check_source(volume);
  });
  return names;
}

}  // namespace tripod::kube::validation
