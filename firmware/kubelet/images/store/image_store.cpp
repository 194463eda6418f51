#include "firmware/kubelet/images/store/image_store.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kubelet/images/manifest.h"
#include "firmware/kubelet/images/reference.h"
#include "platform/base/encoding/base64.h"

namespace tripod::kubelet {
namespace {

constexpr unsigned private_mode = 0600;
constexpr std::string_view ending = ".json";
constexpr std::string_view empty_tree = "empty";  // roots of images without layers
constexpr std::size_t tree_name_bytes = 22;       // 128 bits; 127 of them fit into a mount

/// The digits of a digest.
std::string_view digits_of(std::string_view digest) {
  return digest.substr(digest.find(':') + 1);
}

std::string tree_of(std::string_view digest) {
  return to_base64_url(sha256(digest)).substr(0, tree_name_bytes);
}

}  // namespace

ImageStore::ImageStore(os::Storage& storage, os::FileTrees& trees, std::string folder,
                       std::size_t unpack_memory_bytes)
    : storage_(storage),
      trees_(trees),
      folder_(std::move(folder)),
      unpack_memory_bytes_(unpack_memory_bytes) {}

std::string ImageStore::layer_path(const std::string& digest) const {
  return std::format("{}/layers/{}", folder_, tree_of(digest));
}
std::string ImageStore::image_path(const std::string& id) const {
  return std::format("{}/images/{}.json", folder_, digits_of(id));
}
std::string ImageStore::name_path(const std::string& name) const {
  return std::format("{}/names/{}.json", folder_, to_hex(sha256(name)));
}

Result<> ImageStore::open() {
  for (const std::string_view name : {"images", "names", "layers"}) {
    TRY(storage_.make_directories(std::format("{}/{}", folder_, name), 0700));
  }
  TRY(sweep());
  const std::string empty = std::format("{}/layers/{}", folder_, empty_tree);
  if (trees_.hold(empty)) return {};
  return TRY(trees_.create(empty))->finish();
}

std::unique_ptr<os::TreeHold> ImageStore::hold_layer(const std::string& digest) {
  return trees_.hold(layer_path(digest)).value_or(nullptr);
}

Result<std::unique_ptr<Layer>> ImageStore::begin_layer(const std::string& digest) {
  return std::make_unique<Layer>(TRY(trees_.create(layer_path(digest))), unpack_memory_bytes_);
}

std::uint64_t ImageStore::size_of_layer(const std::string& digest) {
  for (const ImageRecord& record : records()) {
    const auto found = std::ranges::find(record.layers, digest, &StoredLayer::digest);
    if (found != record.layers.end()) return found->size_bytes;
  }
  return trees_.used_bytes(layer_path(digest)).value_or(0);
}

Result<> ImageStore::put(const ImageRecord& record, const std::vector<std::string>& names) {
  json::Array layers;
  for (const StoredLayer& each : record.layers) {
    layers.push_back(json::Object{{"digest", each.digest}, {"bytes", each.size_bytes}});
  }
  const json::Value document = json::Object{{"layers", layers}, {"config", record.container}};
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  TRY(storage_.replace_file(image_path(record.id), json::serialize(document), private_mode));
  for (const std::string& name : names) {
    const json::Value leads = json::Object{{"name", name}, {"image", record.id}};
    TRY(storage_.replace_file(name_path(name), json::serialize(leads), private_mode));
  }
  return {};
}

std::optional<json::Value> ImageStore::read(const std::string& path) {
  auto text = storage_.read_file(path, document_bytes_max);
  auto document =
      text ? json::parse(*text, {.bytes_max = document_bytes_max}) : Result<json::Value>();
  if (!text || !document) return std::nullopt;
  return std::move(*document);
}

std::optional<ImageRecord> ImageStore::read_record(const std::string& id) {
  const auto document = read(image_path(id));
  const json::Array* layers = document ? json::get_array(*document, "layers") : nullptr;
  if (layers == nullptr) return std::nullopt;
  ImageRecord out{.id = id};
  for (const json::Value& each : *layers) {
    const auto size = json::get_int(each, "bytes").value_or(0);
    out.layers.push_back({std::string(json::get_string(each, "digest")),
                          static_cast<std::uint64_t>(std::max<std::int64_t>(size, 0))});
    if (!hold_layer(out.layers.back().digest)) return std::nullopt;
  }
  if (const json::Value* container = json::find(*document, "config")) out.container = *container;
  return out;
}

std::vector<std::string> ImageStore::files_in(std::string_view folder) {
  auto names = storage_.list(std::format("{}/{}", folder_, folder));
  if (!names) return {};
  std::erase_if(*names, [](const std::string& name) { return !name.ends_with(ending); });
  return std::move(*names);
}

std::vector<ImageRecord> ImageStore::records() {
  std::vector<ImageRecord> out;
  for (const std::string& name : files_in("images")) {
    auto record = read_record("sha256:" + name.substr(0, name.size() - ending.size()));
    if (record) out.push_back(std::move(*record));
  }
  return out;
}

ImageStore::Names ImageStore::names() {
  Names out;
  for (const std::string& file : files_in("names")) {
    const auto leads = read(std::format("{}/names/{}", folder_, file));
    if (leads) out.emplace(json::get_string(*leads, "image"), json::get_string(*leads, "name"));
  }
  return out;
}

Image ImageStore::describe(const ImageRecord& record, const Names& names) {
  Image out{.id = record.id, .config = read_container(record.container)};
  for (const StoredLayer& each : record.layers) out.size_bytes += each.size_bytes;
  const auto [begin, end] = names.equal_range(record.id);
  for (auto each = begin; each != end; ++each) {
    (each->second.contains('@') ? out.digests : out.tags).push_back(each->second);
  }
  std::ranges::sort(out.digests);
  std::ranges::sort(out.tags);
  return out;
}

std::optional<Image> ImageStore::find(const std::string& key) {
  std::string id = key;
  if (!is_digest(key)) {
    const auto leads = read(name_path(key));
    if (!leads) return std::nullopt;
    id = json::get_string(*leads, "image");
  }
  const auto record = read_record(id);
  if (!record) return std::nullopt;
  return describe(*record, names());
}

Result<std::vector<Image>> ImageStore::list() {
  std::vector<Image> out;
  const Names all = names();
  for (const ImageRecord& record : records()) out.push_back(describe(record, all));
  std::ranges::sort(out, {}, [](const Image& each) { return std::tie(each.tags, each.digests); });
  return out;
}

std::vector<std::string> ImageStore::trees_of(const ImageRecord& record) const {
  std::vector<std::string> out;
  for (auto each = record.layers.rbegin(); each != record.layers.rend(); ++each) {
    // Where a layer comes twice, the lower one has nothing that is seen.
    std::string name = tree_of(each->digest);
    if (!std::ranges::contains(out, name)) out.push_back(std::move(name));
  }
  if (out.empty()) out.emplace_back(empty_tree);
  return out;
}

Result<std::vector<std::string>> ImageStore::in_use() {
  const auto overlays = TRY(trees_.overlays(folder_ + "/layers"));
  std::vector<std::string> out;
  for (const ImageRecord& record : records()) {
    if (std::ranges::contains(overlays, trees_of(record))) out.push_back(record.id);
  }
  return out;
}

Result<> ImageStore::remove(const std::string& key) {
  const auto image = find(key);
  if (!image) return fail(ErrorCode::not_found, std::format("there is no image {}", key));
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  if (std::ranges::contains(image->tags, key) && image->tags.size() > 1) {
    return storage_.remove_file(name_path(key));
  }
  if (std::ranges::contains(TRY(in_use()), image->id)) {
    return fail(ErrorCode::conflict, std::format("a container runs from {}", key));
  }
  const auto record = read_record(image->id);
  if (!record) return {};  // another process had the lock, and removed it
  TRY(storage_.remove_file(image_path(image->id)));
  for (const auto* names : {&image->tags, &image->digests}) {
    for (const std::string& name : *names) TRY(storage_.remove_file(name_path(name)));
  }
  std::vector<std::string> layers;
  for (const StoredLayer& each : record->layers) layers.push_back(tree_of(each.digest));
  return discard_unused(layers);
}

/// With the lock.
Result<> ImageStore::discard_unused(const std::vector<std::string>& trees) {
  std::set<std::string, std::less<>> needed{std::string(empty_tree)};
  for (const ImageRecord& record : records()) {
    for (std::string& tree : trees_of(record)) needed.insert(std::move(tree));
  }
  for (const auto& overlay : TRY(trees_.overlays(folder_ + "/layers"))) {
    needed.insert(overlay.begin(), overlay.end());
  }
  for (const std::string& tree : trees) {
    if (needed.contains(tree)) continue;
    auto gone = trees_.discard(std::format("{}/layers/{}", folder_, tree));
    // Somebody pulls an image that has it, too; or it came twice.
    if (!gone && gone.error() != ErrorCode::conflict && gone.error() != ErrorCode::not_found)
      return gone;
  }
  return {};
}

Result<> ImageStore::remove_unused_layers() {
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  return discard_unused(TRY(trees_.list(folder_ + "/layers")));
}

Result<> ImageStore::make_root(const std::string& id, const std::string& folder,
                               const std::string& users) {
  TRY(remove_root(folder));
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  const auto record = read_record(id);
  if (!record) return fail(ErrorCode::not_found, std::format("there is no image {}", id));
  return trees_.make_overlay({.folder = folder_ + "/layers",
                              .layers = trees_of(*record),
                              .point = folder + "/rootfs",
                              .changes = folder + "/written",
                              .users = users});
}

Result<> ImageStore::remove_root(const std::string& folder) {
  return trees_.remove_overlay(folder + "/rootfs", folder + "/written");
}

}  // namespace tripod::kubelet
