#include "firmware/operations/updates/release.h"

#include "firmware/management/profile.h"
#include "platform/archive/xz.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::string_view image_prefix = "tripod-";
constexpr std::string_view image_suffix = ".img.xz";
constexpr std::size_t listing_bytes_max = 16 << 20;

/// The rest of the first line that begins with `start`.
std::string_view line_after(std::string_view text, std::string_view start) {
  for (const std::string_view line : split(text, '\n')) {
    if (line.starts_with(start)) return trim(line.substr(start.size()));
  }
  return "";
}

/// `sums`: lines as sha256sum writes them.
Result<std::string> checksum_of(std::string_view sums, std::string_view name) {
  constexpr std::size_t digits = 64;
  for (const std::string_view line : split(sums, '\n')) {
    if (line.size() > digits + 2 && trim(line.substr(digits + 2)) == name)
      return lower(line.substr(0, digits));
  }
  return refuse("SHA256SUMS beside {} does not list it; expected the files of one release", name);
}

Result<ReleaseImage> describe_image(os::Storage& storage, const std::string& folder,
                                    const std::string& name, const std::optional<Bytes>& sums) {
  const std::string stem = name.substr(0, name.size() - image_suffix.size());
  const std::size_t dash = stem.find('-', image_prefix.size());
  if (!stem.starts_with(image_prefix) || dash == std::string::npos)
    return refuse("{}: expected its name in the release, tripod-VERSION-BOARD.img.xz", name);
  ReleaseImage image{.path = std::format("{}/{}", folder, name)};
  image.manifest.version = stem.substr(image_prefix.size(), dash - image_prefix.size());
  image.manifest.board = stem.substr(dash + 1);
  const std::string manifest_name = stem + ".manifest";
  const auto text =
      storage.read_file(std::format("{}/{}", folder, manifest_name), listing_bytes_max);
  if (!text)
    return refuse("{}; expected this file of the release beside the image", text.error().message);
  const auto build = to_number<std::int64_t>(line_after(
      *text, std::format("# tripod image for {}; SOURCE_DATE_EPOCH=", image.manifest.board)));
  image.image_sha256 = line_after(*text, "# image sha256 ");
  if (!build || image.image_sha256.empty())
    return refuse("{}: expected the manifest of an image for {}", manifest_name,
                  image.manifest.board);
  image.manifest.build = *build;
  if (!sums) return image;
  image.packed_sha256 = TRY(checksum_of(*sums, name));
  if (TRY(checksum_of(*sums, manifest_name)) != to_hex(sha256(*text)))
    return refuse("{} does not match SHA256SUMS; download it again", manifest_name);
  return image;
}

/// Keeps partition 2 of a card's image that passes by (docs/project/images.md).
class SlotCutter {
 public:
  Result<> take(BytesView piece) {
    constexpr std::size_t sector_bytes = 512;
    if (table_.size() < sector_bytes) {
      table_ += piece.substr(0, sector_bytes - table_.size());
      if (table_.size() == sector_bytes) {
        // In the second entry of the DOS partition table: its first sector, and their number.
        begin_ = number_at(470) * sector_bytes;
        size_ = number_at(474) * sector_bytes;
        if (!table_.ends_with("\x55\xaa") || begin_ == 0 || size_ == 0 ||
            size_ > boards::update_image_bytes_max)
          return refuse("it has no boot slot; expected the image of a card");
        slot_.reserve(static_cast<std::size_t>(size_) + boards::update_head_bytes_max);
      }
    }
    const std::uint64_t next = begin_ + slot_.size();
    if (slot_.size() < size_ && next < passed_ + piece.size()) {
      slot_ += piece.substr(static_cast<std::size_t>(next - passed_),
                            static_cast<std::size_t>(size_) - slot_.size());
    }
    passed_ += piece.size();
    return {};
  }

  Result<Bytes> finish() {
    if (size_ == 0 || slot_.size() < size_) return refuse("it ends before its boot slot does");
    return std::move(slot_);
  }

 private:
  std::uint64_t number_at(std::size_t offset) const {
    std::uint64_t number = 0;
    for (std::size_t i = 4; i > 0; --i)
      number = number << 8 | static_cast<unsigned char>(table_[offset + i - 1]);
    return number;
  }

  Bytes table_;
  Bytes slot_;
  std::uint64_t begin_ = 0;
  std::uint64_t size_ = 0;
  std::uint64_t passed_ = 0;
};

}  // namespace

bool is_release(os::Storage& storage, const std::string& path) {
  return path.ends_with(".xz") || storage.list(path).has_value();
}

Result<std::vector<ReleaseImage>> find_release_images(os::Storage& storage,
                                                      const std::string& path) {
  const auto listed = storage.list(path);
  if (!listed) TRY(storage.open_file(path));
  const std::string folder = listed ? path : management::folder_of(path);
  std::optional<Bytes> sums;
  if (listed || storage.exists(folder + "/SHA256SUMS")) {
    auto read = storage.read_file(folder + "/SHA256SUMS", listing_bytes_max);
    if (!read) return refuse("{}; expected the folder of a release", read.error().message);
    sums = std::move(*read);
  }
  std::vector<ReleaseImage> images;
  for (const std::string& name : listed.value_or(std::vector{path.substr(path.rfind('/') + 1)})) {
    if (!name.ends_with(image_suffix) || name.starts_with('.')) continue;
    images.push_back(TRY(describe_image(storage, folder, name, sums)));
    const boards::UpdateManifest& first = images.front().manifest;
    const boards::UpdateManifest& last = images.back().manifest;
    if (first.version != last.version || first.build != last.build)
      return refuse("{} has images of several releases; expected those of one", folder);
  }
  if (images.empty()) return refuse("{}: expected a release's tripod-VERSION-BOARD.img.xz", path);
  return images;
}

Result<Bytes> read_boot_slot(os::Storage& storage, const ReleaseImage& image) {
  const auto file = TRY(storage.open_file(image.path));
  Sha256 packed;
  Sha256 unpacked;
  SlotCutter cutter;
  const Result<> read = archive::unpack_xz(
      [&] {
        auto piece = file->read(1 << 20);
        if (piece) packed.update(*piece);
        return piece;
      },
      [&](BytesView piece) {
        unpacked.update(piece);
        return cutter.take(piece);
      });
  if (!read) return refuse("{}: {}; download it again", image.path, read.error().message);
  if (!image.packed_sha256.empty() && to_hex(packed.finish()) != image.packed_sha256)
    return refuse("{} does not match SHA256SUMS; download it again", image.path);
  if (to_hex(unpacked.finish()) != image.image_sha256)
    return refuse("{} does not match its manifest; download both again", image.path);
  auto slot = cutter.finish();
  if (!slot) return wrap(image.path, slot.error());
  return slot;
}

Result<Bytes> unpack_boot_slot(BytesView packed) {
  SlotCutter cutter;
  TRY(archive::unpack_xz(
      [&]() -> Result<Bytes> {
        Bytes piece(packed.substr(0, 1 << 20));
        packed.remove_prefix(piece.size());
        return piece;
      },
      [&](BytesView piece) { return cutter.take(piece); }));
  return cutter.finish();
}

}  // namespace tripod::operations
