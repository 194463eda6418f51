#pragma once
// The images of this node: copied from other nodes, pulled from registries or imported from
// archives, unpacked once, shared by the containers that run from them. What lies on the disk is
// always whole: power may be cut at any moment. Other processes (`tripod image ...`) may work on
// the same folder meanwhile.
//
//   auto ensured = co_await images.ensure({.image = "nginx", .secrets = secrets, .pod_uid = uid});
//   if (!ensured) co_return waiting(ensured.error().reason, ensured.error().message);
//   CO_TRY(co_await images.make_root(ensured->image.id, "/var/lib/tripod/pods/UID/web"));
//   run("/var/lib/tripod/pods/UID/web/rootfs", ensured->image.config);
//
// Loop thread only; the work is done on a lane of its own. A cancelled task leaves nothing half
// done. No task may be left when the object dies.

#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "firmware/kubelet/images/back_off.h"
#include "firmware/kubelet/images/image.h"
#include "firmware/kubelet/images/keyed_mutex.h"
#include "firmware/kubelet/images/reference.h"
#include "firmware/kubelet/images/registry/places.h"
#include "firmware/kubelet/images/store/image_store.h"
#include "firmware/kubelet/images/store/throttle.h"
#include "platform/async/sync.h"
#include "platform/os/board.h"
#include "platform/os/file_reader.h"
#include "platform/os/file_trees.h"

namespace tripod::kubelet {

class PeerSet;
struct Offer;
struct Resolution;

struct ImageOptions {
  std::string folder = "/var/lib/tripod/images";
  std::vector<RegistryPlace> registries = {};
  https::Outgoing outgoing = {};  // its files are read for each pull
  std::string auth_file = {};     // credentials for the pulls of all pods
  std::size_t unpack_memory_bytes = archive::ZstdReader::default_memory_bytes;
};

/// What collect() makes room by; kubelets' image-gc-high-threshold and its like.
struct Collection {
  unsigned high_percent = 85;         // begins when at least so much of the disk is used
  unsigned low_percent = 80;          // ends when less is
  std::chrono::seconds age_min{120};  // since an image came, or was last used
};

/// Why an image without a container is worth keeping. Lower ones are removed first.
enum class ImagePriority : std::uint8_t { unused, imported, used_elsewhere, used_here };

/// What make_room() is asked for.
struct RoomRequest {
  std::uint64_t bytes = 0;
  unsigned used_percent_max = Collection{}.high_percent;  // of the disk, with those bytes
  ImagePriority removes_up_to = ImagePriority::used_elsewhere;
  bool accepts_less = false;  // otherwise no image is removed if all of them would not be enough
};

class Images {
 public:
  /// `lane` is only for work that takes long. All outlive the object.
  Images(os::World world, os::FileTrees& trees, os::Lane& lane, ImageOptions options);

  /// Makes the folder, and removes what an earlier process left half done.
  Task<Result<>> start();

  /// The image that a container wants, pulled if need be. Pulls wait for each other.
  Task<std::expected<EnsuredImage, ImageProblem>> ensure(ImageRequest request);
  /// Images of an archive: of `docker save`, or a tar of an OCI layout; may be packed with gzip or
  /// zstd. Their names, or ids where they have none.
  Task<Result<std::vector<std::string>>> import(std::string file, os::OpenFile open);

  /// Sorted by their names.
  Task<Result<std::vector<Image>>> list();
  /// By a name or an id. If the image has another tag, only the name goes. Fails with not_found,
  /// and with conflict while a container's root is made of it.
  Task<Result<>> remove(std::string image);
  /// Removes images that no root is made of, by their priority and then the longest unused
  /// first. How many bytes that gave.
  Task<Result<std::uint64_t>> collect(Collection collection);
  /// Removes images in the same order, whatever their age. Returns whether there is room now.
  Task<bool> make_room(RoomRequest request);
  /// As collect(), but only for images that nobody wants. Cheap enough to be called often while
  /// something fills the disk.
  Task<void> keep_room();
  /// The names (Reference::key()) that this node's pods need; nullopt until all pods are known.
  /// Without them, make_room() and keep_room() remove nothing.
  using NeededNames = std::function<std::optional<std::set<std::string>>()>;
  void set_needed_names(NeededNames needed) { needed_names_ = std::move(needed); }

  /// Mounts `folder`/rootfs: the image's files, writable. What a container writes lies below
  /// `folder`/written, and is lost with the root or in a power cut. The folder must be there, with
  /// an absolute path; a root that is in it already is replaced.
  /// `users`: of os::Overlay, for pods with users of their own.
  Task<Result<>> make_root(std::string image_id, std::string folder, std::string users = {});
  /// Removes what make_root() made. No error when there is none.
  Task<Result<>> remove_root(std::string folder);

  /// Asks for an early check of an image, by its name or id, or of a layer, by its digest.
  void suspect(std::string_view image);

  // For scrub/:

  /// A digest or a Reference::key().
  Task<Result<std::string>> next_suspect() { return suspects_.pop(); }
  /// Whether ensure() repairs a damaged image first.
  void set_heals(bool heals) { heals_ = heals; }
  /// Fetches the damaged parts of an image from another node, or by digest from its registry.
  Task<Result<>> repair(std::string id, PullSecrets secrets);

  // For peers/:

  /// `peers` outlives all tasks. `on_change` is called when an image may have been added.
  void use_peers(PeerSet& peers, std::function<void()> on_change);
  /// With the node's credentials only.
  Task<Result<>> pull_in_background(std::string name, Throttle throttle);
  Task<std::optional<NameRecord>> find_name(std::string name);
  ImageStore& store() { return store_; }
  os::Lane& lane() { return lane_; }
  /// By its id, or by a name or digest.
  Task<std::optional<Image>> find(std::string key);

 private:
  struct Attempt;
  struct Candidate;

  Task<std::expected<EnsuredImage, ImageProblem>> ensure_image(Attempt* attempt);
  Task<void> repair_before_use(Attempt* attempt);
  Task<Result<>> repair_from_registry(std::string name, PullSecrets secrets);
  // These set the attempt's image if they succeed.
  Task<bool> use(Attempt* attempt, std::string id);
  Task<bool> use_stored(Attempt* attempt);
  Task<bool> use_copy(Attempt* attempt);
  Task<bool> use_resolved(Attempt* attempt);
  Task<Result<>> use_pulled(Attempt* attempt);

  /// Finds the places of the registry, and adds the node's credentials to the pod's.
  Task<Result<>> prepare(Attempt* attempt);
  Task<bool> is_allowed(Attempt* attempt, ImageAccess access);
  Task<Result<Resolution>> resolve(Attempt* attempt);
  /// The image's id.
  Task<Result<std::string>> pull(Attempt* attempt, Throttle throttle);
  /// pull() at full speed, for which unused images are removed.
  Task<Result<std::string>> pull_with_room(Attempt* attempt);
  /// The same for a copy. Returns the node that it came from.
  Task<Result<std::string>> copy_with_room(Offer offer);
  Task<Result<os::DiskSpace>> disk_space();
  /// The images that may be removed, in that order.
  Task<Result<std::vector<Candidate>>> candidates(ImagePriority priority_max, Duration age_min);
  Task<Result<bool>> remove_until_fits(RoomRequest request, Duration age_min);
  Web make_web();

  os::World world_;
  os::Lane& lane_;
  ImageOptions options_;
  ImageStore store_;  // used on the lane alone
  Logger log_;
  BackOff back_off_;                              // by pod and image
  std::map<std::string, MonotonicTime> used_at_;  // by id; since this process knows
  std::map<std::string, MonotonicTime> seen_at_;  // by id; when a collection first saw it
  NeededNames needed_names_ = [] { return std::nullopt; };
  MonotonicTime keep_room_at_{};
  KeyedMutex collecting_;
  KeyedMutex pulling_;
  KeyedMutex repairing_;
  async::Channel<std::string> suspects_{256};
  bool heals_ = false;
  KeyedMutex resolving_;                               // by registry
  std::map<std::string, MonotonicTime> silent_until_;  // registries that have timed out
  PeerSet* peers_ = nullptr;
  std::function<void()> on_change_ = [] {};
};

}  // namespace tripod::kubelet
