#include "firmware/kubelet/images/store/image_store.h"

#include <algorithm>
#include <format>
#include <set>

#include "firmware/kubelet/images/manifest.h"
#include "firmware/kubelet/images/reference.h"
#include "firmware/kubelet/images/scrub/checksum.h"
#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"

namespace tripod::kubelet {
namespace {

constexpr unsigned private_mode = 0600;
constexpr std::string_view ending = ".json";
constexpr std::string_view empty_tree = "empty";  // roots of images without layers
constexpr std::size_t tree_name_bytes = 22;       // 128 bits; layers_max fit into a mount

/// The digits of a digest.
std::string_view digits_of(std::string_view digest) {
  return digest.substr(digest.find(':') + 1);
}

}  // namespace

std::string ImageStore::tree_of(std::string_view digest) {
  return to_base64_url(sha256(digest)).substr(0, tree_name_bytes);
}

ImageStore::ImageStore(os::Storage& storage, os::FileTrees& trees, std::string folder,
                       std::size_t unpack_memory_bytes)
    : storage_(storage),
      trees_(trees),
      folder_(std::move(folder)),
      unpack_memory_bytes_(unpack_memory_bytes) {}

std::string ImageStore::layer_path(const std::string& digest) const {
  return std::format("{}/layers/{}", folder_, tree_of(digest));
}
std::string ImageStore::tar_split_path(const std::string& digest) const {
  return std::format("{}/tar-split/{}", folder_, tree_of(digest));
}
std::string ImageStore::documents_path(const std::string& id) const {
  return std::format("{}/documents/{}.json", folder_, digits_of(id));
}
std::string ImageStore::image_path(const std::string& id) const {
  return std::format("{}/images/{}.json", folder_, digits_of(id));
}
std::string ImageStore::name_path(const std::string& name) const {
  return std::format("{}/names/{}.json", folder_, to_hex(sha256(name)));
}

Result<> ImageStore::open() {
  for (const std::string_view name : {"images", "names", "layers", "documents", "tar-split"}) {
    TRY(storage_.make_directories(std::format("{}/{}", folder_, name), 0700));
  }
  TRY(sweep());
  const std::string empty = std::format("{}/layers/{}", folder_, empty_tree);
  if (trees_.hold(empty)) return {};
  return TRY(trees_.create(empty))->finish();
}

Result<> ImageStore::sweep() {
  TRY(trees_.sweep(folder_ + "/layers"));
  const std::string tar_splits = folder_ + "/tar-split";
  const os::Listing listed = trees_.list(tar_splits);
  if (!listed && listed.error() == ErrorCode::not_found) return {};
  return trees_.sweep(tar_splits);
}

std::unique_ptr<os::TreeHold> ImageStore::hold_layer(const std::string& digest) {
  if (is_damaged({StoreItem::Kind::layer, digest}) || !trees_.hold(tar_split_path(digest)))
    return nullptr;
  return trees_.hold(layer_path(digest)).value_or(nullptr);
}

Result<std::unique_ptr<Layer>> ImageStore::begin_layer(const std::string& digest) {
  const bool replaces = is_damaged({StoreItem::Kind::layer, digest});
  if (replaces) TRY(replaced_path(digest));  // fails before anything is downloaded
  auto tree = TRY(trees_.create(layer_path(digest)));
  auto second_tree = TRY(trees_.create(tar_split_path(digest)));
  auto tar_split = TRY(TarSplitWriter::open(std::move(second_tree)));
  auto layer = std::make_unique<Layer>(std::move(tree), unpack_memory_bytes_, std::move(tar_split));
  if (replaces) layer->install_with(std::bind_front(&ImageStore::replace_layer, this, digest));
  return layer;
}

Result<IncomingLayer> ImageStore::receive_layer(const std::string& digest) {
  IncomingLayer out{.hold = hold_layer(digest)};
  if (out.hold) {
    out.size_bytes = size_of_layer(digest);
  } else {
    out.layer = TRY(begin_layer(digest));
  }
  return out;
}

Result<std::unique_ptr<TarAssembler>> ImageStore::export_layer(const std::string& digest) {
  if (is_damaged({StoreItem::Kind::layer, digest}))
    return fail(ErrorCode::not_found, "the layer is damaged");
  return TarAssembler::open(trees_, layer_path(digest), tar_split_path(digest));
}

Result<Bytes> ImageStore::read_documents(const std::string& id) {
  return storage_.read_file(documents_path(id), documents_bytes_max);
}

std::uint64_t ImageStore::size_of_layer(const std::string& digest) {
  // Without the records, the layer is measured.
  for (const ImageRecord& record : records().value_or(std::vector<ImageRecord>())) {
    const auto found = std::ranges::find(record.layers, digest, &StoredLayer::digest);
    if (found != record.layers.end()) return found->size_bytes;
  }
  return trees_.used_bytes(layer_path(digest)).value_or(0);
}

Bytes ImageStore::encode_record(const ImageRecord& record) {
  json::Array layers;
  for (const StoredLayer& each : record.layers) {
    layers.push_back(json::Object{{"digest", each.digest}, {"bytes", each.size_bytes}});
  }
  return json::serialize(json::Object{
      {"layers", layers}, {"config", record.container}, {"allKeys", record.has_all_keys}});
}

Result<> ImageStore::check_size(const Documents& documents) {
  if (encode_documents(documents).size() + checksum_member_bytes <= documents_bytes_max) return {};
  return fail(ErrorCode::too_large, "the image's manifests and configuration are too large");
}

Result<> ImageStore::put(const ImageRecord& record, const std::vector<NameRecord>& names) {
  TRY(check_size(record.documents));
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  Documents documents = read_documents(record.id).and_then(decode_documents).value_or(Documents());
  documents.insert(record.documents.begin(), record.documents.end());
  std::string encoded = encode_documents(documents);
  if (encoded.size() + checksum_member_bytes > documents_bytes_max)
    encoded = encode_documents(record.documents);
  // The page cache may still have what the disk has lost.
  const StoreItem item{StoreItem::Kind::image, record.id};
  const bool force = is_damaged(item);
  TRY(write_if_changed(documents_path(record.id), encoded, force));
  TRY(write_if_changed(image_path(record.id), encode_record(record), force));
  set_damaged(item, false);
  return write_names(names);
}

Result<> ImageStore::put_names(const std::vector<NameRecord>& names) {
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  return write_names(names);
}

Result<> ImageStore::write_names(const std::vector<NameRecord>& names) {
  // A further name of a restricted copy is restricted, too.
  const bool is_restricted = std::ranges::any_of(names, [this](const NameRecord& each) {
    const auto stored = find_name(each.name);
    return stored && stored->id == each.id && stored->is_restricted();
  });
  for (const NameRecord& each : names) {
    const auto stored = find_name(each.name);
    NameRecord merged = merge_name(stored, each);
    const bool is_new = !stored || stored->id != merged.id;
    if (is_new && is_restricted && !merged.access.is_public) merged.source = ImageSource::peer;
    if (stored != merged)
      TRY(write_if_changed(name_path(each.name), json::serialize(encode_name(merged))));
  }
  return {};
}

Result<> ImageStore::write_if_changed(const std::string& path, BytesView object, bool force) {
  const Bytes content = with_checksum(object);
  const auto present = storage_.read_file(path, content.size());
  if (!force && present && *present == content) return {};
  advance_generation();
  return storage_.replace_file(path, content, private_mode);
}

std::uint64_t ImageStore::generation() {
  const Bytes text = storage_.read_file(folder_ + "/generation", 32).value_or("");
  return to_number<std::uint64_t>(text).value_or(0);
}

/// Errors are ignored: a full disk must not prevent a removal.
void ImageStore::advance_generation() {
  const std::string next = std::to_string(generation() + 1);
  if (const auto file = storage_.create_file(folder_ + "/generation", private_mode))
    std::ignore = (*file)->append(next);
}

std::optional<NameRecord> ImageStore::find_name(const std::string& name) {
  auto record = read(name_path(name)).transform(decode_name);
  if (!record || !read_record(record->id)) return std::nullopt;
  return record;
}

Result<std::vector<ImageStore::Entry>> ImageStore::inventory() {
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  std::vector<Entry> out;
  for (auto& [id, name] : TRY(names())) {
    const auto record = read_record(id);
    if (!record) continue;
    Entry entry{.record = std::move(name), .can_export = storage_.exists(documents_path(id))};
    if (is_damaged({StoreItem::Kind::image, id})) entry.can_export = false;
    for (const StoredLayer& layer : record->layers) {
      entry.size_bytes += layer.size_bytes;
      if (!hold_layer(layer.digest)) entry.can_export = false;
    }
    out.push_back(std::move(entry));
  }
  return out;
}

std::optional<json::Value> ImageStore::read(const std::string& path) {
  auto text = storage_.read_file(path, document_bytes_max);
  auto document =
      text ? json::parse(*text, {.bytes_max = document_bytes_max}) : Result<json::Value>();
  if (!text || !document || checksum_of(*text) == Checksum::wrong) return std::nullopt;
  return std::move(*document);
}

std::optional<ImageRecord> ImageStore::read_record(const std::string& id) {
  auto record = read_record_file(id);
  if (!record) return std::nullopt;
  for (const StoredLayer& layer : record->layers)
    if (!trees_.hold(layer_path(layer.digest))) return std::nullopt;
  return record;
}

std::optional<ImageRecord> ImageStore::read_record_file(const std::string& id) {
  const auto document = read(image_path(id));
  return document ? decode_record(id, *document) : std::nullopt;
}

std::optional<ImageRecord> ImageStore::decode_record(const std::string& id,
                                                     const json::Value& document) {
  const json::Array* layers = json::get_array(document, "layers");
  if (layers == nullptr) return std::nullopt;
  ImageRecord out{.id = id, .has_all_keys = json::get_bool(document, "allKeys")};
  for (const json::Value& each : *layers) {
    const auto size = json::get_int(each, "bytes").value_or(0);
    out.layers.push_back({std::string(json::get_string(each, "digest")),
                          static_cast<std::uint64_t>(std::max<std::int64_t>(size, 0))});
    if (!is_digest(out.layers.back().digest)) return std::nullopt;
  }
  if (const json::Value* container = json::find(document, "config")) out.container = *container;
  return out;
}

os::Listing ImageStore::files_in(std::string_view folder) {
  auto names = TRY(os::empty_if_missing(storage_.list(std::format("{}/{}", folder_, folder))));
  std::erase_if(names, [](const std::string& name) { return !name.ends_with(ending); });
  return names;
}

Result<std::vector<ImageRecord>> ImageStore::records() {
  std::vector<ImageRecord> out;
  for (const std::string& name : TRY(files_in("images"))) {
    auto record = read_record("sha256:" + name.substr(0, name.size() - ending.size()));
    if (record) out.push_back(std::move(*record));
  }
  return out;
}

Result<ImageStore::Names> ImageStore::names() {
  Names out;
  for (const std::string& file : TRY(files_in("names"))) {
    const auto name = read(std::format("{}/names/{}", folder_, file)).transform(decode_name);
    if (name) out.emplace(name->id, *name);
  }
  return out;
}

Image ImageStore::describe(const ImageRecord& record, const Names& names) {
  Image out{.id = record.id, .config = read_container(record.container)};
  for (const StoredLayer& each : record.layers) out.size_bytes += each.size_bytes;
  const auto [begin, end] = names.equal_range(record.id);
  for (auto each = begin; each != end; ++each) {
    const std::string& name = each->second.name;
    (name.contains('@') ? out.digests : out.tags).push_back(name);
  }
  std::ranges::sort(out.digests);
  std::ranges::sort(out.tags);
  return out;
}

json::Value ImageStore::reread_container(const ImageRecord& record) {
  const Documents documents =
      read_documents(record.id).and_then(decode_documents).value_or(Documents());
  auto found = stored_configuration(documents, record.id);
  // The first releases kept no documents, but stored the keys as the image spelled them.
  if (!found) found = read_configuration(encode_record(record), DocumentAge::stored);
  return found ? found->container : record.container;
}

std::optional<Image> ImageStore::find(const std::string& key) {
  std::string id = key;
  if (!is_digest(key)) {
    const auto leads = read(name_path(key));
    if (!leads) return std::nullopt;
    id = decode_name(*leads).id;
  }
  auto record = read_record(id);
  if (!record) return std::nullopt;
  if (!record->has_all_keys) record->container = reread_container(*record);
  // A container can start without the list of its image's names.
  return describe(*record, names().value_or(Names()));
}

Result<std::vector<Image>> ImageStore::list() {
  std::vector<Image> out;
  const Names all = TRY(names());
  for (const ImageRecord& record : TRY(records())) out.push_back(describe(record, all));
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
  for (const ImageRecord& record : TRY(records())) {
    if (std::ranges::contains(overlays, trees_of(record))) out.push_back(record.id);
  }
  return out;
}

Result<> ImageStore::remove(const std::string& key) {
  const auto found = find(key);
  if (!found) return fail(ErrorCode::not_found, std::format("there is no image {}", key));
  const Image image = describe({.id = found->id}, TRY(names()));
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  advance_generation();
  if (std::ranges::contains(image.tags, key) && image.tags.size() > 1) {
    return storage_.remove_file(name_path(key));
  }
  if (std::ranges::contains(TRY(in_use()), image.id)) {
    return fail(ErrorCode::conflict, std::format("a container runs from {}", key));
  }
  const auto record = read_record(image.id);
  if (!record) return {};  // another process had the lock, and removed it
  for (const auto* names : {&image.tags, &image.digests}) {
    for (const std::string& name : *names) TRY(storage_.remove_file(name_path(name)));
  }
  TRY(storage_.remove_file(image_path(image.id)));
  std::vector<std::string> layers;
  for (const StoredLayer& each : record->layers) layers.push_back(tree_of(each.digest));
  return discard_unused(layers);
}

/// With the lock.
Result<> ImageStore::discard_unused(const std::vector<std::string>& trees) {
  std::set<std::string, std::less<>> needed{std::string(empty_tree)};
  // An image that lacks a layer keeps the others for its repair.
  for (const StoreItem& item : TRY(items())) {
    if (item.kind == StoreItem::Kind::layer) needed.insert(tree_of(item.digest));
    // Until its record is repaired, any layer may be one of this image.
    if (item.kind == StoreItem::Kind::image && !read_record_file(item.digest)) return {};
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
  return discard_orphans();
}

Result<> ImageStore::discard_orphans() {
  for (const std::string& file : TRY(files_in("documents"))) {
    if (!storage_.exists(std::format("{}/images/{}", folder_, file)))
      TRY(storage_.remove_file(std::format("{}/documents/{}", folder_, file)));
  }
  // The store of an older release has no such folder.
  for (const std::string& tree : TRY(os::empty_if_missing(trees_.list(folder_ + "/tar-split")))) {
    if (!trees_.hold(std::format("{}/layers/{}", folder_, tree)))
      std::ignore = trees_.discard(std::format("{}/tar-split/{}", folder_, tree));
  }
  return {};
}

Result<> ImageStore::remove_unused_layers() {
  auto lock = TRY(trees_.lock(folder_ + "/lock"));
  const std::vector<std::string> trees = TRY(trees_.list(folder_ + "/layers"));
  TRY(discard_unused(trees));
  lock.reset();
  return sweep();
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
