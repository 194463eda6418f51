#include "firmware/backup/namespaces/saved_namespace.h"

#include <algorithm>

#include "firmware/apiserver/kinds/rows.h"
#include "firmware/claims/objects/plan.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "firmware/kube/quota/amounts.h"
#include "firmware/kube/volumes/replicated_volumes.h"
#include "platform/base/text.h"
#include "platform/http/gzip.h"
#include "platform/json/items.h"
#include "platform/sqlite/database.h"

namespace tripod::operations {
namespace {

constexpr std::string_view registry_prefix = "/registry/";

/// It borrows from the key.
struct ObjectKey {
  kube::GroupResource resource;
  std::string kind;  // of a custom object, its resource
  std::string_view name_space;
  std::string_view name;
};

/// Without a value for keys that hold no object, and for cluster-scoped custom objects.
std::optional<ObjectKey> parse_object_key(std::string_view key) {
  for (const auto rows : {apiserver::kinds::all_rows(), apiserver::kinds::optional_rows()}) {
    for (const apiserver::Resource& row : rows) {
      if (row.storage_prefix.empty() || !key.starts_with(row.storage_prefix)) continue;
      const auto parts = split(key.substr(row.storage_prefix.size()), '/');
      return ObjectKey{row.stored().group_resource(), row.stored().kind.group_kind().to_string(),
                       row.namespaced ? parts.front() : "", parts.back()};
    }
  }
  const auto parts = split(key.substr(registry_prefix.size()), '/');
  if (parts.size() != 4 || !parts[0].contains('.')) return std::nullopt;
  const kube::GroupResource resource{parts[0], parts[1]};
  return ObjectKey{resource, resource.to_string(), parts[2], parts[3]};
}

bool is_worth_reading(const ObjectKey& key, std::string_view name) {
  if (key.kind == "Namespace") return key.name == name;
  return key.kind != "Event" && (key.name_space == name || key.name_space.empty() ||
                                 key.resource.resource == "rolebindings");
}

Result<json::Value> decode_stored(const apiserver::Encryption& encryption, const ObjectKey& parsed,
                                  BytesView key, BytesView value) {
  const Bytes text = TRY(encryption.open(parsed.resource, key, value)).text;
  json::Value object = TRY(text.starts_with(BytesView("k8s\0", 4)) ? kube::protobuf::decode(text)
                                                                   : json::parse(text));
  const kube::GroupVersionKind type = kube::kind_of(object);
  const bool is_custom = parsed.kind == parsed.resource.to_string();
  if (kube::namespace_of(object) != parsed.name_space || kube::name_of(object) != parsed.name ||
      type.group != parsed.resource.group ||
      (!is_custom && objects::kind_name(object) != parsed.kind))
    return fail(ErrorCode::corrupt, "it is not the object that its key names");
  return object;
}

bool refers_to_namespace(const json::Value& object, std::string_view name) {
  const auto has_service_there = [&](const json::Value& webhook) {
    return json::get_string(webhook, "clientConfig", "service", "namespace") == name;
  };
  const auto is_there = [&](const json::Value& subject) {
    return json::get_string(subject, "namespace") == name;
  };
  const json::Value* conversion = json::find(object, "spec", "conversion", "webhook");
  return kube::annotation(object, "meta.helm.sh/release-namespace") == name ||
         json::get_string(object, "spec", "service", "namespace") == name ||
         (conversion != nullptr && has_service_there(*conversion)) ||
         std::ranges::any_of(json::items_of(object, "webhooks"), has_service_there) ||
         std::ranges::any_of(json::items_of(object, "subjects"), is_there);
}

/// The file has no name any more when this returns.
Task<Result<sqlite::Database>> unpack_state(Context* context, const Backup* backup) {
  const os::World& world = context->world;
  const std::string folder = world.board.environment("TMPDIR");
  FileSink file(world.storage,
                std::format("{}/tripod-{:016x}.state", folder.empty() ? "/var/tmp" : folder,
                            world.entropy.next()));
  http::GzipReader reader;
  reader.add(backup->snapshot_gz);
  for (bool is_first = true;; is_first = false) {
    Bytes piece = CO_TRY(reader.next());
    if (piece.empty()) break;
    if (is_first && !piece.starts_with("SQLite format"))
      co_return refuse(
          "the backup has a snapshot of an external etcd in etcd's own format, from which tripod "
          "cannot take single objects");
    if (const Result<> written = co_await file.write(std::move(piece)); !written)
      co_return refuse({.remedies = {remedy::advice(
                            "make room on that disk, or name another folder in TMPDIR")}},
                       "the backup cannot be unpacked: {}", written.error().message);
  }
  CO_TRY(file.sync());
  co_return sqlite::Database::open(file.temporary(),
                                   {.vfs = world.storage.vfs_name(), .immutable = true});
}

using KeyFilter = std::function<bool(const ObjectKey&)>;

/// The table has one row for each change, and version 0 is a deletion (etcd/mvcc/state_db).
Result<std::map<Bytes, Bytes>> read_newest_values(sqlite::Database& state,
                                                  const std::string& prefix,
                                                  const KeyFilter& is_wanted) {
  std::map<Bytes, Bytes> values;
  auto rows = TRY(state.prepare("SELECT key, version, value FROM kv ORDER BY id"));
  while (true) {
    const bool has_row = TRY(rows.step());
    if (!has_row) return values;
    if (!rows.column_blob(0).starts_with(prefix)) continue;
    const Bytes key = Bytes(registry_prefix).append(rows.column_blob(0).substr(prefix.size()));
    if (const auto parsed = parse_object_key(key); !parsed || !is_wanted(*parsed)) continue;
    if (rows.column_int64(1) == 0) {
      values.erase(key);
    } else {
      values[key] = rows.column_blob(2);
    }
  }
}

struct SavedValues {
  std::map<Bytes, Bytes> values;
  apiserver::Encryption encryption;
};

Task<Result<SavedValues>> read_saved_values(Context* context, const Backup* backup,
                                            KeyFilter is_wanted) {
  const auto profile = std::ranges::find_if(backup->site.profiles, [](const Profile& each) {
    const auto config = each.config();
    return config && config->has(node::Role::apiserver);
  });
  if (profile == backup->site.profiles.end())
    co_return refuse("the backup has no settings of an API server that this release can read");
  const node::ApiserverSection settings = CO_TRY(profile->config()).apiserver;
  apiserver::Encryption encryption;
  if (!settings.encryption_file.empty())
    encryption = CO_TRY(apiserver::Encryption::parse(profile->text_of(settings.encryption_file),
                                                     settings.etcd_prefix));
  sqlite::Database state = CO_TRY(co_await unpack_state(context, backup));
  auto values = CO_TRY(read_newest_values(state, settings.etcd_prefix + "/", is_wanted));
  co_return SavedValues{std::move(values), std::move(encryption)};
}

}  // namespace

SavedNamespace decode_namespace(const std::map<Bytes, Bytes>& values,
                                const apiserver::Encryption& encryption, const std::string& name) {
  SavedNamespace saved;
  for (const auto& [key, value] : values) {
    CHECK(key.starts_with(registry_prefix));
    const auto parsed = parse_object_key(key);
    if (!parsed || !is_worth_reading(*parsed, name)) continue;
    const bool is_inside = parsed->name_space == name || parsed->kind == "Namespace";
    auto object = decode_stored(encryption, *parsed, key, value);
    if (!object) {
      if (is_inside)
        saved.unreadable[std::format("{}/{}", parsed->kind, parsed->name)] = object.error().message;
    } else if (is_inside) {
      if (parsed->kind == "Namespace") saved.name_space = *object;
      saved.objects.push_back(std::move(*object));
    } else if (text_at(*object, "spec", "claimRef", "namespace") == name) {
      saved.volumes[std::string(parsed->name)] = std::move(*object);
    } else if (refers_to_namespace(*object, name)) {
      saved.referrers.push_back(std::move(*object));
    }
  }
  return saved;
}

Task<Result<SavedNamespace>> read_saved_namespace(Context* context, const Backup* backup,
                                                  std::string name) {
  const KeyFilter is_wanted = [&](const ObjectKey& key) { return is_worth_reading(key, name); };
  const SavedValues saved = CO_TRY(co_await read_saved_values(context, backup, is_wanted));
  co_return decode_namespace(saved.values, saved.encryption, name);
}

Task<Result<SavedOverview>> read_saved_overview(Context* context, const Backup* backup) {
  const KeyFilter is_wanted = [](const ObjectKey& key) {
    return key.kind == "Namespace" || key.kind == "PersistentVolume";
  };
  const SavedValues saved = CO_TRY(co_await read_saved_values(context, backup, is_wanted));
  SavedOverview overview;
  for (const auto& [key, value] : saved.values) {
    const ObjectKey parsed = parse_object_key(key).value();
    const json::Value object = CO_TRY(decode_stored(saved.encryption, parsed, key, value));
    if (parsed.kind == "Namespace" && !kube::is_deleting(object))
      overview.namespaces.emplace_back(parsed.name);
    const json::Value* claim = json::find(object, "spec", "claimRef");
    if (claim == nullptr || text_at(object, "spec", "csi", "driver") != kube::replicated::driver)
      continue;
    overview.replicated_claims[text_at(*claim, "namespace") + "/" + text_at(*claim, "name")] =
        kube::amounts_of(json::find(object, "spec", "capacity"))["storage"].value();
  }
  co_return overview;
}

std::set<std::string> namespaced_kinds(const SavedNamespace& saved) {
  std::set<std::string> kinds;
  for (const apiserver::Resource& row : apiserver::kinds::all_rows()) {
    if (row.namespaced) kinds.insert(row.kind.group_kind().to_string());
  }
  for (const json::Value& object : saved.objects) {
    if (!kube::namespace_of(object).empty()) kinds.insert(objects::kind_name(object));
  }
  return kinds;
}

}  // namespace tripod::operations
