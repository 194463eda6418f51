#include "firmware/operations/updates/update_file.h"

#include "firmware/management/version.h"
#include "firmware/operations/operations.h"
#include "firmware/update/rollout.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"
#include "platform/pki/signature.h"

namespace tripod::operations {

Result<Bytes> sign_update(os::World world, boards::UpdateManifest manifest, Bytes image,
                          const std::string& key_file) {
  const auto key = os::read_text_file(world.storage, key_file, update_key_bytes_max);
  if (!key) return wrap("--key", key.error());
  manifest.image_bytes = image.size();
  manifest.image_sha256 = to_hex(sha256(image));
  const auto signature = pki::sign(*key, boards::signed_text(manifest), world.entropy);
  if (!signature)
    return refuse("--key {}: {}; expected update.key of `tripod init`, in PEM", key_file,
                  signature.error().message);
  image.insert(0, boards::encode_update_head(manifest, *signature));
  TRY(update::check_update_file(image));
  return image;
}

Command update_file_pack(Context* context) {
  constexpr std::size_t sector_bytes = 512;
  const Flags& flags = context->flags;
  std::vector<std::string> missing;
  for (const char* needed : {"board", "build", "image", "key", "output"}) {
    if (!flags.has(needed)) missing.push_back(std::format("--{}", needed));
  }
  if (!missing.empty()) co_return refuse("{}: missing; expected with a value", join(missing, ", "));
  const auto build = to_number<std::int64_t>(flags.get("build"));
  if (!build) co_return refuse("--build {}: expected seconds since 1970", flags.get("build"));
  const boards::UpdateManifest manifest{.board = flags.get("board"),
                                        .version = flags.get("version", management::version),
                                        .build = *build};
  if (const auto fits = boards::check_update_fits(manifest, manifest.board, manifest.version);
      !fits)
    co_return refuse("--version: {}", fits.error().message);
  auto image = context->world.storage.read_file(flags.get("image"), update_file_bytes_max);
  if (!image) co_return wrap("--image", image.error());
  if (image->empty() || image->size() % sector_bytes != 0) {
    co_return refuse(
        "--image {}: {} bytes; expected the file system of a boot slot, in whole sectors of {} "
        "bytes",
        flags.get("image"), image->size(), sector_bytes);
  }
  const auto file = sign_update(context->world, manifest, std::move(*image), flags.get("key"));
  if (!file) co_return std::unexpected(file.error());
  CO_TRY(context->world.storage.replace_file(flags.get("output"), *file, 0644));
  co_return Output{std::format("{}: tripod {} for {}, {} bytes\n", flags.get("output"),
                               manifest.version, manifest.board, file->size())};
}

Command update_file_show(Context* context) {
  const Flags& flags = context->flags;
  os::Storage& storage = context->world.storage;
  const Bytes file = CO_TRY(storage.read_file(flags.plain()[0], update_file_bytes_max));
  const boards::UpdateHead head = CO_TRY(update::check_update_file(file));
  const boards::UpdateManifest& manifest = head.manifest;
  const std::string text =
      std::format("board {}\nversion {}\nbuild {}\nbytes {}\nsha256 {}\n", manifest.board,
                  manifest.version, manifest.build, manifest.image_bytes, manifest.image_sha256);
  if (!flags.has("key"))
    co_return Output{text + "signature not checked; name the public key by --key\n"};
  const auto key = os::read_text_file(storage, flags.get("key"), update_key_bytes_max);
  if (!key) co_return wrap("--key", key.error());
  if (const auto ours = pki::verify(*key, head.signed_text, head.signature); !ours)
    co_return refuse("--key {}: {}; expected the update.pub beside the update.key that signed",
                     flags.get("key"), ours.error().message);
  co_return Output{text + "signature by this key\n"};
}

}  // namespace tripod::operations
