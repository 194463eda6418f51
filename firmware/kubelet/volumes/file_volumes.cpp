#include "firmware/kubelet/volumes/file_volumes.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kubelet/volumes/own_folder.h"
#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

/// A volume's folder has the files in a version folder, "..HASH-RANDOM", and this link to it. The
/// containers see all files change at once when the link changes.
constexpr std::string_view current = "..data";

/// What is known of a volume's files without keeping them.
struct Summary {
  std::uint64_t hash = 0;
  std::uint64_t bytes = 0;
  bool is_written = false;
};

std::uint64_t hash_of(const std::vector<VolumeFile>& files) {
  std::uint64_t hash = fnv1a("");
  for (const VolumeFile& file : files) {
    hash = fnv1a(std::format("{}\n{}\n{}\n", file.path, file.mode, file.content.size()), hash);
    hash = fnv1a(file.content, hash);
  }
  return hash;
}

std::string version_prefix(std::uint64_t hash) {
  return std::format("..{:016x}", hash);
}

bool is_version(std::string_view name) {
  return name.starts_with("..") && name != current;
}

std::set<std::string> top_names(const std::vector<VolumeFile>& files) {
  std::set<std::string> names;
  for (const VolumeFile& file : files) names.insert(file.path.substr(0, file.path.find('/')));
  return names;
}

/// The folder has these files and no other version. write_files() removes the old version last, so
/// a write that was interrupted does not count.
Result<bool> has_files(os::PodGround& ground, const std::string& folder, std::uint64_t hash,
                       const std::vector<VolumeFile>& files) {
  const os::BareFolder own = TRY(open_own_folder(ground, folder));
  const std::vector<std::string> there = TRY(os::empty_if_missing(ground.names_in(own.path)));
  const auto version = std::ranges::find_if(there, is_version);
  return std::ranges::count_if(there, is_version) == 1 &&
         version->starts_with(version_prefix(hash)) && std::ranges::contains(there, current) &&
         std::ranges::includes(there, top_names(files));
}

/// Removes the other versions, and the links to what only they had. Other names stay: they are the
/// mount points of volumes that a container has inside this one.
Result<> remove_old_versions(os::PodGround& ground, const std::string& folder,
                             const std::string& version, const std::set<std::string>& names) {
  for (const std::string& old : TRY(os::empty_if_missing(ground.names_in(folder)))) {
    if (!is_version(old) || old == version) continue;
    const std::string inside = std::format("{}/{}", folder, old);
    const bool is_folder = ground.kind_of(inside) == "directory";
    for (const std::string& name : TRY(is_folder ? ground.names_in(inside) : os::Listing())) {
      if (!names.contains(name) && !name.starts_with(".."))
        TRY(ground.remove_tree(std::format("{}/{}", folder, name)));
    }
    TRY(ground.remove_tree(inside));
  }
  return {};
}

/// `version` is a new name that nobody can have prepared a link or a FIFO under.
Result<> write_files(os::PodGround& ground, const std::string& folder, const std::string& version,
                     const std::vector<VolumeFile>& files, const json::Value& pod,
                     unsigned top_mode) {
  const os::FileOwner owner = volume_owner(pod);
  const unsigned set_group = has_fs_group(pod) ? 02000 : 0;
  const std::string inside = std::format("{}/{}", folder, version);
  TRY(ground.make_folder(folder, top_mode | set_group, owner));
  const auto fill = [&]() -> Result<> {
    TRY(ground.make_folder(inside, 0755 | set_group, owner));
    for (const VolumeFile& file : files) {
      if (const std::size_t slash = file.path.rfind('/'); slash != std::string::npos)
        TRY(ground.make_folder(std::format("{}/{}", inside, file.path.substr(0, slash)),
                               0755 | set_group, owner));
      const unsigned mode = file.mode | (set_group != 0 ? 0440U : 0U);
      TRY(ground.write_file(std::format("{}/{}", inside, file.path), file.content, mode,
                            {file.user, owner.group}));
    }
    return ground.link(version, std::format("{}/{}", folder, current));
  };
  if (const Result<> filled = fill(); !filled) {
    std::ignore = ground.remove_tree(inside);  // each attempt would leave one
    return filled;
  }
  const std::set<std::string> names = top_names(files);
  Result<> outcome;
  for (const std::string& name : names)
    if (outcome)
      outcome =
          ground.link(std::format("{}/{}", current, name), std::format("{}/{}", folder, name));
  TRY(remove_old_versions(ground, folder, version, names));
  return outcome;
}

bool has_source(const json::Value& volume, std::string_view kind) {
  return std::ranges::any_of(
      json::items_of(volume, "projected", "sources"),
      [kind](const json::Value& source) { return json::find(source, kind) != nullptr; });
}

bool has_token(const json::Value& volume) {
  return has_source(volume, "serviceAccountToken");
}

MemoryBudget::Item budget_item(const json::Value& volume) {
  return {has_token(volume) ? MemoryBudget::Use::token_volume : MemoryBudget::Use::volume,
          std::string(json::get_string(volume, "name"))};
}

std::unexpected<Error> setup_failure(const json::Value& volume, const Error& error) {
  return fail(error.code, std::format("MountVolume.SetUp failed for volume \"{}\" : {}",
                                      json::get_string(volume, "name"), error.message));
}

}  // namespace

os::FileOwner volume_owner(const json::Value& pod) {
  const auto group = json::get_int(pod, "spec", "securityContext", "fsGroup");
  return {.user = 0, .group = static_cast<std::uint32_t>(group.value_or(0))};
}

Task<Result<json::Value>> request_token(Commons* commons, kube::ObjectPtr pod, TokenWish wish) {
  json::Value request = json::Object();
  if (!wish.audience.empty())
    json::set(request, {"spec", "audiences"}, json::Array{json::String(wish.audience)});
  json::set(request, {"spec", "expirationSeconds"}, json::Value(wish.lifetime_s));
  json::set(request, {"spec", "boundObjectRef"},
            json::Object{{"apiVersion", "v1"},
                         {"kind", "Pod"},
                         {"name", kube::name_of(*pod)},
                         {"uid", kube::uid_of(*pod)}});
  std::string account(json::get_string(*pod, "spec", "serviceAccountName"));
  if (account.empty()) account = "default";
  auto made = co_await commons->api.create_subresource(
      kube::resources::service_accounts, std::string(kube::namespace_of(*pod)), std::move(account),
      "token", std::move(request));
  if (!made) co_return fail(ErrorCode::unavailable, made.error().message);
  co_return std::move(*made);
}

std::string FileVolumes::path_of(std::string_view volume) const {
  const auto found = volumes_.find(volume);
  return found == volumes_.end() || !found->second.written ? "" : found->second.folder;
}

Task<Result<>> FileVolumes::update(kube::ObjectPtr pod) {
  // Tokens and certificates go first: they expire, also while another volume cannot be updated.
  Sources groups[3];
  for (const json::Value& volume : json::items_of(*pod, "spec", "volumes")) {
    if (comes_from_api(volume))
      groups[has_source(volume, "podCertificate") ? 1
             : has_token(volume)                  ? 0
                                                  : 2]
          .push_back(&volume);
  }
  if (volumes_.empty())
    for (const Sources& group : groups) co_await locate(pod, &group);
  Result<> outcome;
  for (const Sources& group : groups) {
    const Result<> updated = co_await update_all(pod, &group);
    if (updated) continue;
    const ErrorCode code = updated.error().code;
    if (code == ErrorCode::cancelled || code == ErrorCode::unavailable) co_return updated;
    const std::set<std::string_view> used = used_volumes(*pod);
    const bool usable = std::ranges::none_of(group, [&](const json::Value* volume) {
      const std::string_view name = json::get_string(*volume, "name");
      return used.contains(name) && path_of(name).empty();
    });
    if (outcome && (!usable || code != ErrorCode::too_large)) outcome = updated;
    if (usable && (code == ErrorCode::too_large || &group == &groups[1])) {
      commons_.note(*pod, kube::EventType::warning, "FailedMount",
                    updated.error().message + "; the pod keeps the files that it has");
    }
  }
  co_return outcome;
}

Task<void> FileVolumes::locate(kube::ObjectPtr pod, const Sources* sources) {
  const std::string memory = commons_.run_folder(kube::uid_of(*pod));
  const std::string disk = commons_.disk_folder(kube::uid_of(*pod));
  for (const json::Value* source : *sources) {
    const std::string name(json::get_string(*source, "name"));
    const Volume& volume = volumes_[name] = co_await commons_.on_lane([&] {
      os::PodGround& ground = commons_.ground;
      Volume found{.folder = std::format("{}/volumes/{}", memory, name)};
      // Earlier releases kept ConfigMaps in memory, too. Containers have them mounted there.
      found.on_disk =
          json::find(*source, "configMap") != nullptr &&
          !std::ranges::contains(os::empty_on_error(ground.names_in(memory + "/volumes")), name);
      if (found.on_disk) found.folder = std::format("{}/volumes/{}", disk, name);
      // The record goes with the power. Files on the disk are not synced and may be damaged.
      if (ground.kind_of(memory + "/record").empty()) return found;
      const Result<os::BareFolder> own = open_own_folder(ground, found.folder);
      found.written = own && !ground.kind_of(std::format("{}/{}", own->path, current)).empty();
      if (found.written) found.bytes = stored_bytes(ground.folder_use(own->path));
      return found;
    });
    if (!volume.on_disk) commons_.memory_budget.record(*pod, budget_item(*source), volume.bytes);
  }
}

Task<Result<>> FileVolumes::update_all(kube::ObjectPtr pod, const Sources* sources) {
  Objects wanted;
  Tokens tokens;
  for (const json::Value* source : *sources) add_references(*source, wanted, tokens);
  if (tokens.size() > tokens_max) {
    co_return fail(
        ErrorCode::too_large,
        std::format("the pod's volumes ask for more than {} different tokens", tokens_max));
  }
  CO_TRY(co_await fill_tokens(pod, &tokens));
  Result<Certificates> certificates;
  if (!sources->empty() && has_source(*sources->front(), "podCertificate"))
    certificates = co_await certificates_.update(pod);
  if (!certificates) co_return wrap("MountVolume.SetUp failed", certificates.error());
  const LoadedObjects loaded = CO_TRY(
      co_await commons_.objects.read(std::string(kube::namespace_of(*pod)), std::move(wanted)));
  const std::set<std::string_view> used = used_volumes(*pod);
  Result<> outcome;
  for (const json::Value* source : *sources) {
    const Result<> updated =
        co_await update_one(pod, source, &loaded.objects, &tokens, &*certificates);
    if (updated) continue;
    if (updated.error() != ErrorCode::not_found) co_return setup_failure(*source, updated.error());
    if (outcome && used.contains(json::get_string(*source, "name")))
      outcome = setup_failure(*source, updated.error());
  }
  co_return outcome;
}

/// The files are made twice, and only on the lane: so those of one volume are in memory at a time.
Task<Result<>> FileVolumes::update_one(kube::ObjectPtr pod, const json::Value* source,
                                       const Objects* objects, const Tokens* tokens,
                                       const Certificates* certificates) {
  const std::string name(json::get_string(*source, "name"));
  Volume& volume = volumes_.at(name);
  const json::Value allocatable = commons_.allocatable;
  const PodFacts facts{.pod = *pod, .ips = {}, .host_ips = {}, .allocatable = &allocatable};
  const Summary wanted = CO_TRY(co_await commons_.on_lane([&]() -> Result<Summary> {
    const auto files = TRY(files_of(*source, facts, *objects, *tokens, *certificates));
    const std::uint64_t hash = hash_of(files);
    return Summary{
        .hash = hash,
        .bytes = stored_bytes(files),
        .is_written = volume.hash ? volume.hash == hash
                                  : volume.written && TRY(has_files(commons_.ground, volume.folder,
                                                                    hash, files))};
  }));
  if (wanted.is_written) {
    if (!volume.on_disk) commons_.memory_budget.record(*pod, budget_item(*source), wanted.bytes);
  } else {
    CO_TRY(reserve(*pod, *source, wanted.bytes));
    volume.hash.reset();
    const std::string version =
        std::format("{}-{:016x}", version_prefix(wanted.hash), commons_.world.entropy.next());
    CO_TRY(co_await commons_.on_lane([&]() -> Result<> {
      const auto files = TRY(files_of(*source, facts, *objects, *tokens, *certificates));
      // Before the first write, no container has had the volume.
      const os::BareFolder own = volume.written
                                     ? TRY(open_own_folder(commons_.ground, volume.folder))
                                     : os::BareFolder{volume.folder};
      return write_files(commons_.ground, own.path, version, files, *pod,
                         json::find(*source, "configMap") != nullptr ? 0777 : 01777);
    }));
  }
  volume.written = true;
  volume.hash = wanted.hash;
  volume.bytes = wanted.bytes;
  co_return Result<>{};
}

Result<> FileVolumes::reserve(const json::Value& pod, const json::Value& source,
                              std::uint64_t bytes) {
  const std::string name(json::get_string(source, "name"));
  const Volume& volume = volumes_.at(name);
  if (!volume.on_disk) return commons_.reserve_memory(pod, budget_item(source), bytes);
  std::uint64_t all = bytes;
  for (const auto& [other, each] : volumes_)
    if (each.on_disk && other != name) all += each.bytes;
  if (all <= disk_bytes_max) return {};
  return fail(ErrorCode::too_large,
              std::format("the pod's ConfigMap volumes would exceed {} MiB together",
                          disk_bytes_max / 1024 / 1024));
}

/// Tokens are renewed when a fifth of their time is left.
Task<Result<>> FileVolumes::fill_tokens(kube::ObjectPtr pod, Tokens* tokens) {
  for (auto& [wish, text] : *tokens) {
    Token& own = tokens_[wish];
    const WallTime now = commons_.world.clock.wall_now();
    if (own.text.empty() || now >= own.renew_at) {
      const json::Value made = CO_TRY(co_await request_token(&commons_, pod, wish));
      own.text = json::get_string(made, "status", "token");
      const auto ends = parse_rfc3339(json::get_string(made, "status", "expirationTimestamp"));
      own.renew_at = now + (ends.value_or(now) - now) * 4 / 5;
    }
    text = own.text;
  }
  co_return Result<>{};
}

}  // namespace tripod::kubelet
