#pragma once
// Images on the disk: records of what is known, and the unpacked layers, each once.
//
//   images/HEX.json  an image by its id: {"layers":[{"digest":"sha256:...","bytes":1}],"config":{}}
//   names/HEX.json   a name, with its tag or digest: {"name":"docker.io/...","image":"sha256:..."}
//   layers/NAME/     the tree of one layer
//
// For other nodes. Older releases neither write nor remove these, so they may be absent or stale:
//
//   documents/HEX.json  the manifests and the configuration of an image
//   tar-split/NAME/     the rest of a layer's archive (tar_split.h)
//   generation          a number that changes with the records; not synced
//
// After damage. Older releases ignore these, and the checksum in each JSON file (scrub/checksum.h):
//
//   damaged/KIND-HEX  an empty file for each StoreItem that waits for its repair
//   replaced/NAME.N/  a damaged tree, until no container has that layer
//
// A record is written when all that it leads to is there, and is removed before any of that.
// Several processes may work on one folder. Calls block; for one thread at a time, on a lane.

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firmware/kubelet/images/image.h"
#include "firmware/kubelet/images/manifest.h"
#include "firmware/kubelet/images/store/layer.h"
#include "firmware/kubelet/images/store/name_record.h"
#include "platform/json/json.h"
#include "platform/os/file_trees.h"
#include "platform/os/listing.h"
#include "platform/os/storage.h"

namespace tripod::kubelet {

struct StoredLayer {
  std::string digest;  // unpacked
  std::uint64_t size_bytes = 0;
};

struct ImageRecord {
  std::string id;
  std::vector<StoredLayer> layers;  // the lowest first
  json::Value container;            // for read_container()
  Documents documents = {};         // only for put()
  /// Releases up to 0.3.0 overlooked keys in an unusual case, such as "user". Their records lack
  /// the member "allKeys", and stay as they are for a rollback. find() reads the documents instead.
  bool has_all_keys = true;
};

/// A part of the store that is checked and repaired as a whole.
struct StoreItem {
  enum class Kind : std::uint8_t { name, image, layer };  // image: its record and its documents
  Kind kind = Kind::layer;
  std::string digest;  // of the name's text, of the configuration, or of the unpacked layer

  /// "layer-HEX"
  std::string label() const;
  friend auto operator<=>(const StoreItem&, const StoreItem&) = default;
};

class LayerCheck;

class ImageStore {
 public:
  ImageStore(os::Storage& storage, os::FileTrees& trees, std::string folder,
             std::size_t unpack_memory_bytes = archive::ZstdReader::default_memory_bytes);

  /// Makes the folders, and removes what is half there.
  Result<> open();

  /// A layer that is there, kept for as long as the result lives; null without. Also null
  /// without its tar-split, or when it is damaged, so that the next download replaces it.
  std::unique_ptr<os::TreeHold> hold_layer(const std::string& digest);
  Result<std::unique_ptr<Layer>> begin_layer(const std::string& digest);
  std::uint64_t size_of_layer(const std::string& digest);
  /// Holds or begins it.
  Result<IncomingLayer> receive_layer(const std::string& digest);
  /// Fails if put() would refuse them.
  static Result<> check_size(const Documents& documents);
  /// The layers are held meanwhile. The names are merged with the stored ones (merge_name()).
  Result<> put(const ImageRecord& record, const std::vector<NameRecord>& names);
  /// The same for an image that is there. Writes only what changes.
  Result<> put_names(const std::vector<NameRecord>& names);
  /// Nullopt also when its image is missing.
  std::optional<NameRecord> find_name(const std::string& name);

  struct Entry {
    NameRecord record;
    std::uint64_t size_bytes = 0;
    bool can_export = false;
  };
  /// All names.
  Result<std::vector<Entry>> inventory();
  /// Read it before inventory().
  std::uint64_t generation();
  /// For decode_documents().
  Result<Bytes> read_documents(const std::string& id);
  Result<std::unique_ptr<TarAssembler>> export_layer(const std::string& digest);

  /// By its id or a name with tag or digest. Not there: also when a layer is missing.
  std::optional<Image> find(const std::string& key);
  /// Sorted by names.
  Result<std::vector<Image>> list();
  /// Only the name, if the image has another tag. Fails with not_found, and with conflict when a
  /// root is made of the image. Then sweep().
  Result<> remove(const std::string& key);
  /// Ids of the images that roots are made of.
  Result<std::vector<std::string>> in_use();
  /// Layers of no image go, which a pull left that was given up. Includes sweep().
  Result<> remove_unused_layers();
  /// Removes the files of layers that went. Takes long.
  Result<> sweep();

  /// As Images::make_root().
  Result<> make_root(const std::string& id, const std::string& folder, const std::string& users);
  Result<> remove_root(const std::string& folder);
  Result<os::DiskSpace> disk_space() { return trees_.disk_space(folder_); }

  // Damage (scrub/store_damage.cpp):

  Result<std::set<StoreItem>> items();
  /// Those of one image, by its id or a name.
  std::set<StoreItem> items_of(const std::string& key);
  /// The names of the images that have the item, also where a layer or the record is missing.
  Result<std::vector<NameRecord>> names_with(const StoreItem& item);
  /// Reads the item from the disk. The result, unless it is null, does the rest of the check. Every
  /// error but `exhausted` means damage.
  Result<std::unique_ptr<LayerCheck>> check(const StoreItem& item);
  /// A damaged item is not exported, and the next pull, copy or import of it replaces it.
  void set_damaged(const StoreItem& item, bool is_damaged);
  Result<std::set<StoreItem>> damaged();
  bool has_damage(const std::string& id);
  /// Repairs a name or a record from what is stored. A name that cannot be repaired is removed.
  Result<> repair_locally(const StoreItem& item);
  /// Removes the images that have the item, except usable imports and those with a container.
  Result<> remove_images_with(const StoreItem& item);
  /// Removes the replaced trees of layers that no container has.
  Result<> remove_replaced();

 private:
  using Names = std::multimap<std::string, NameRecord>;  // by id

  static std::string tree_of(std::string_view digest);
  static Bytes encode_record(const ImageRecord& record);
  static std::optional<ImageRecord> decode_record(const std::string& id,
                                                  const json::Value& document);
  std::string layer_path(const std::string& digest) const;
  std::string tar_split_path(const std::string& digest) const;
  std::string documents_path(const std::string& id) const;
  std::string image_path(const std::string& id) const;
  std::string name_path(const std::string& name) const;
  std::optional<json::Value> read(const std::string& path);
  /// Unlike read_record(), also if a layer is missing.
  std::optional<ImageRecord> read_record_file(const std::string& id);
  std::optional<ImageRecord> read_record(const std::string& id);
  os::Listing files_in(std::string_view folder);
  Result<std::vector<ImageRecord>> records();
  json::Value reread_container(const ImageRecord& record);
  Result<Names> names();
  Image describe(const ImageRecord& record, const Names& names);
  /// The trees that a root of it is made of, uppermost first.
  std::vector<std::string> trees_of(const ImageRecord& record) const;
  Result<> discard_unused(const std::vector<std::string>& trees);
  std::string path_of(const StoreItem& item) const;
  bool is_damaged(const StoreItem& item);
  Result<std::set<std::string>> images_with(const StoreItem& item);
  Result<Bytes> read_from_disk(const std::string& path);
  Result<> check_name(const StoreItem& item);
  Result<> check_image(const std::string& id);
  Result<Configuration> check_documents(const std::string& id);
  Result<> discard_replaced();
  Result<std::string> replaced_path(const std::string& digest);
  Result<> replace_layer(const std::string& digest, const std::function<Result<>()>& finish_trees);
  // With the lock:
  Result<> discard_orphans();
  Result<> write_if_changed(const std::string& path, BytesView object, bool force = false);
  Result<> write_names(const std::vector<NameRecord>& names);
  void advance_generation();

  os::Storage& storage_;
  os::FileTrees& trees_;
  std::string folder_;
  std::size_t unpack_memory_bytes_;
  std::set<StoreItem> unmarked_;  // damaged, but the disk did not take the file that says so
};

}  // namespace tripod::kubelet
