#pragma once
// Reads the objects of one namespace from the snapshot in a backup.

#include "firmware/apiserver/catalog/encryption.h"
#include "firmware/backup/backup_file.h"

namespace tripod::operations {

struct SavedNamespace {
  json::Value name_space;                         // null if the backup lacks it
  std::vector<json::Value> objects;               // with the Namespace itself
  std::map<std::string, json::Value> volumes;     // the PersistentVolumes of its claims, by name
  std::vector<json::Value> referrers;             // the objects outside that belong or refer to it
  std::map<std::string, std::string> unreadable;  // the reason, by "Secret/NAME"
};

/// `values`: what etcd has, by keys that begin with /registry/. Pure.
SavedNamespace decode_namespace(const std::map<Bytes, Bytes>& values,
                                const apiserver::Encryption& encryption, const std::string& name);
/// Decrypts with the keys that the backup has. The snapshot is unpacked in TMPDIR.
Task<Result<SavedNamespace>> read_saved_namespace(Context* context, const Backup* backup,
                                                  std::string name);
/// The built-in kinds that have a namespace, and the custom kinds of `saved`.
std::set<std::string> namespaced_kinds(const SavedNamespace& saved);

struct SavedOverview {
  std::vector<std::string> namespaces;                    // without those that were being deleted
  std::map<std::string, std::int64_t> replicated_claims;  // each with its capacity in bytes
};
/// It reads the backup as read_saved_namespace() does.
Task<Result<SavedOverview>> read_saved_overview(Context* context, const Backup* backup);

}  // namespace tripod::operations
