// The part of ImageStore that finds damage, remembers it and repairs it.

#include <algorithm>
#include <format>

#include "firmware/kubelet/images/reference.h"
#include "firmware/kubelet/images/scrub/checksum.h"
#include "firmware/kubelet/images/scrub/layer_check.h"
#include "firmware/kubelet/images/store/image_store.h"
#include "platform/base/check.h"

namespace tripod::kubelet {
namespace {

using ItemKind = StoreItem::Kind;

constexpr std::string_view item_kind_names[] = {"name", "image", "layer"};
constexpr int replaced_trees_max = 3;  // of one layer

/// "HEX.json" gives "sha256:HEX".
std::string digest_of_file_name(std::string_view name) {
  return std::format("sha256:{}", name.substr(0, name.find('.')));
}

}  // namespace

std::string StoreItem::label() const {
  CHECK(is_digest(digest));
  return std::format("{}-{}", item_kind_names[std::to_underlying(kind)],
                     digest.substr(digest.find(':') + 1));
}

std::string ImageStore::path_of(const StoreItem& item) const {
  if (item.kind == ItemKind::layer) return layer_path(item.digest);
  if (item.kind == ItemKind::image) return image_path(item.digest);
  return std::format("{}/names/{}.json", folder_, item.digest.substr(item.digest.find(':') + 1));
}

Result<std::set<StoreItem>> ImageStore::items() {
  std::set<StoreItem> out;
  for (const std::string& file : TRY(files_in("names")))
    if (const auto digest = digest_of_file_name(file); is_digest(digest))
      out.insert({ItemKind::name, digest});
  std::set<std::string> ids;
  for (const std::string& file : TRY(files_in("images"))) ids.insert(digest_of_file_name(file));
  for (const auto& [id, name] : TRY(names())) ids.insert(id);
  for (const std::string& id : ids)
    if (is_digest(id)) out.merge(items_of(id));
  return out;
}

std::set<StoreItem> ImageStore::items_of(const std::string& key) {
  std::set<StoreItem> out;
  std::string id = key;
  if (!is_digest(key) && storage_.exists(name_path(key))) {
    out.insert({ItemKind::name, digest_of(key)});
    id = read(name_path(key)).transform(decode_name).value_or(NameRecord()).id;
  }
  if (!is_digest(id) || (!storage_.exists(image_path(id)) && !storage_.exists(documents_path(id))))
    return out;
  out.insert({ItemKind::image, id});
  if (const auto record = read_record_file(id)) {
    for (const StoredLayer& layer : record->layers) out.insert({ItemKind::layer, layer.digest});
  }
  return out;
}

Result<std::set<std::string>> ImageStore::images_with(const StoreItem& item) {
  if (item.kind == ItemKind::image) return std::set{item.digest};
  std::set<std::string> ids;
  for (const std::string& file : TRY(files_in("images")))
    if (const auto id = digest_of_file_name(file); items_of(id).contains(item)) ids.insert(id);
  return ids;
}

Result<std::vector<NameRecord>> ImageStore::names_with(const StoreItem& item) {
  const std::set<std::string> ids = TRY(images_with(item));
  std::vector<NameRecord> out;
  for (auto& [id, name] : TRY(names()))
    if (ids.contains(id)) out.push_back(std::move(name));
  return out;
}

Result<Bytes> ImageStore::read_from_disk(const std::string& path) {
  CHECK(path.starts_with(folder_));
  const auto folder = trees_.inspect(folder_);
  if (!folder && folder.error() != ErrorCode::unsupported) return std::unexpected(folder.error());
  Bytes text;
  if (folder) {
    const auto file = TRY((*folder)->open_file(path.substr(folder_.size() + 1)));
    text = TRY(file->read(documents_bytes_max));
  } else {
    text = TRY(storage_.read_file(path, documents_bytes_max));
  }
  if (checksum_of(text) == Checksum::wrong)
    return fail(ErrorCode::corrupt, path + " has a wrong checksum");
  return text;
}

Result<> ImageStore::check_name(const StoreItem& item) {
  const Bytes text = TRY(read_from_disk(path_of(item)));
  const NameRecord name = decode_name(TRY(json::parse(text)));
  if (digest_of(name.name) == item.digest && is_digest(name.id) && !items_of(name.id).empty())
    return {};
  return fail(ErrorCode::corrupt, std::format("the name {} leads to no image", name.name));
}

Result<Configuration> ImageStore::check_documents(const std::string& id) {
  const Bytes text = TRY(read_from_disk(documents_path(id)));
  const Documents documents = TRY(decode_documents(text));
  if (checksum_of(text) == Checksum::absent) {
    for (const NameRecord& name : TRY(names_with({ItemKind::image, id})))
      if (name.access.is_known()) TRY(verify_name(documents, name.name, id));
  }
  return stored_configuration(documents, id);
}

Result<> ImageStore::check_image(const std::string& id) {
  const Bytes text = TRY(read_from_disk(image_path(id)));
  const auto record = decode_record(id, TRY(json::parse(text, {.bytes_max = document_bytes_max})));
  if (!record) return fail(ErrorCode::corrupt, "the record lists no valid layers");
  // The first releases kept no documents.
  if (checksum_of(text) == Checksum::absent && !storage_.exists(documents_path(id))) return {};
  const Configuration wanted = TRY(check_documents(id));
  if (std::ranges::equal(record->layers, wanted.layers, {}, &StoredLayer::digest) &&
      (!record->has_all_keys ||
       read_container(record->container) == read_container(wanted.container)))
    return {};
  return fail(ErrorCode::corrupt, "the record differs from the image's configuration");
}

Result<std::unique_ptr<LayerCheck>> ImageStore::check(const StoreItem& item) {
  if (item.kind != ItemKind::layer) {
    TRY(item.kind == ItemKind::name ? check_name(item) : check_image(item.digest));
    return nullptr;
  }
  auto tree = TRY(trees_.inspect(path_of(item)));
  auto tar_split = trees_.inspect(tar_split_path(item.digest));
  if (tar_split)
    return std::make_unique<LayerCheck>(std::move(tree), std::move(*tar_split), item.digest);
  // The releases that kept no documents kept no tar-split either.
  for (const std::string& id : TRY(images_with(item)))
    if (storage_.exists(documents_path(id))) return std::unexpected(tar_split.error());
  return nullptr;
}

bool ImageStore::is_damaged(const StoreItem& item) {
  return is_digest(item.digest) &&
         (unmarked_.contains(item) || storage_.exists(folder_ + "/damaged/" + item.label()));
}

void ImageStore::set_damaged(const StoreItem& item, bool is_damaged) {
  if (this->is_damaged(item) == is_damaged) return;
  const std::string mark = folder_ + "/damaged/" + item.label();
  if (!is_damaged) {
    unmarked_.erase(item);
    std::ignore = storage_.remove_file(mark);
  } else if (!storage_.make_directories(folder_ + "/damaged", 0700) ||
             !storage_.replace_file(mark, "", 0600)) {
    unmarked_.insert(item);
  }
  advance_generation();
}

Result<std::set<StoreItem>> ImageStore::damaged() {
  std::set<StoreItem> out = unmarked_;
  const auto marks = TRY(os::empty_if_missing(storage_.list(folder_ + "/damaged")));
  for (const std::string& mark : marks) {
    for (const ItemKind kind : {ItemKind::name, ItemKind::image, ItemKind::layer}) {
      const StoreItem item{kind, "sha256:" + mark.substr(mark.find('-') + 1)};
      if (is_digest(item.digest) && item.label() == mark) out.insert(item);
    }
  }
  return out;
}

bool ImageStore::has_damage(const std::string& id) {
  if (const auto marked = damaged(); marked && marked->empty()) return false;
  return std::ranges::any_of(items_of(id),
                             [this](const StoreItem& item) { return is_damaged(item); });
}

Result<> ImageStore::repair_locally(const StoreItem& item) {
  if (item.kind == ItemKind::layer) return fail(ErrorCode::not_found, "the layer has no source");
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  const std::string path = path_of(item);
  if (item.kind == ItemKind::image) {
    Configuration configuration = TRY(check_documents(item.digest));
    ImageRecord record{.id = item.digest, .container = std::move(configuration.container)};
    for (const std::string& layer : configuration.layers)
      record.layers.push_back({layer, size_of_layer(layer)});
    TRY(write_if_changed(path, encode_record(record), true));
  } else if (!check_name(item)) {
    // The page cache may still have what the disk has lost.
    Bytes text = storage_.read_file(path, document_bytes_max).value_or("");
    text = correct_one_bit(text).value_or(text);
    TRY(storage_.replace_file(path, text, 0600));
    auto checked = check_name(item);
    if (!checked && checked.error() == ErrorCode::exhausted) return checked;
    if (!checked) TRY(storage_.remove_file(path));
  }
  set_damaged(item, false);
  return {};
}

Result<> ImageStore::remove_images_with(const StoreItem& item) {
  auto lock = TRY(trees_.lock(folder_ + "/lock"));
  const auto overlays = TRY(trees_.overlays(folder_ + "/layers"));
  for (const std::string& id : TRY(images_with(item))) {
    const auto record = read_record_file(id);
    const std::vector<NameRecord> own = TRY(names_with({ItemKind::image, id}));
    if (record && std::ranges::contains(overlays, trees_of(*record))) continue;
    if (read_record(id) && std::ranges::any_of(own, &NameRecord::is_imported)) continue;
    advance_generation();
    for (const NameRecord& name : own) TRY(storage_.remove_file(name_path(name.name)));
    if (storage_.exists(image_path(id))) TRY(storage_.remove_file(image_path(id)));
  }
  lock.reset();
  return remove_unused_layers();
}

Result<std::string> ImageStore::replaced_path(const std::string& digest) {
  const std::string folder = folder_ + "/replaced";
  TRY(storage_.make_directories(folder, 0700));
  const std::vector<std::string> taken = TRY(trees_.list(folder));
  for (int number = 0; number < replaced_trees_max; ++number) {
    const std::string name = std::format("{}.{}", tree_of(digest), number);
    if (!std::ranges::contains(taken, name) && !std::ranges::contains(taken, name + ".tar-split"))
      return std::format("{}/{}", folder, name);
  }
  return fail(
      ErrorCode::exhausted,
      std::format("the layer was damaged more than {} times while in use; replace the card or disk",
                  replaced_trees_max));
}

/// After a power cut in between, the layer is missing and still marked as damaged.
Result<> ImageStore::replace_layer(const std::string& digest,
                                   const std::function<Result<>()>& finish_trees) {
  const auto lock = TRY(trees_.lock(folder_ + "/lock"));
  const StoreItem item{ItemKind::layer, digest};
  if (!is_damaged(item)) return finish_trees();  // another download has replaced it
  const std::string aside = TRY(replaced_path(digest));
  for (const auto& [from, to] : {std::pair(tar_split_path(digest), aside + ".tar-split"),
                                 std::pair(layer_path(digest), aside)}) {
    auto moved = trees_.move(from, to);
    if (!moved && moved.error() != ErrorCode::not_found) return moved;
  }
  TRY(finish_trees());
  set_damaged(item, false);
  std::ignore = discard_replaced();  // before new containers have the layer
  return {};
}

/// The kernel names the trees of an overlay as they were called at its mount, so a container of the
/// new tree also keeps the replaced one.
Result<> ImageStore::discard_replaced() {
  const std::string folder = folder_ + "/replaced";
  const std::vector<std::string> trees = TRY(trees_.list(folder));
  if (trees.empty()) return {};
  std::set<std::string> mounted;
  for (const auto& overlay : TRY(trees_.overlays(folder_ + "/layers")))
    mounted.insert(overlay.begin(), overlay.end());
  for (const std::string& tree : trees) {
    if (!mounted.contains(tree.substr(0, tree.find('.'))))
      std::ignore = trees_.discard(std::format("{}/{}", folder, tree));
  }
  return {};
}

Result<> ImageStore::remove_replaced() {
  TRY(discard_replaced());
  return trees_.sweep(folder_ + "/replaced");
}

}  // namespace tripod::kubelet
