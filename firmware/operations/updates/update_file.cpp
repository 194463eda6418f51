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
  if (!key) return explain({.field = "key"}, key.error());
  manifest.image_bytes = image.size();
  manifest.image_sha256 = to_hex(sha256(image));
  const auto signature = pki::sign(*key, boards::signed_text(manifest), world.entropy);
  if (!signature)
    return refuse({.field = "key"}, "{}: {}; expected the cluster's update.key, in PEM", key_file,
                  signature.error().message);
  image.insert(0, boards::encode_update_head(manifest, *signature));
  TRY(update::check_update_file(image));
  return image;
}

Command update_file_pack(Context* context, protocol::PackUpdateFile request) {
  constexpr std::size_t sector_bytes = 512;
  std::vector<std::string> missing;
  for (const protocol::RequestField& field : protocol::fields_of(request)) {
    if (field.is_required() && field.texts().empty())
      missing.push_back(std::format("--{}", field.name));
  }
  if (!missing.empty()) co_return refuse("{}: missing; expected with a value", join(missing, ", "));
  const boards::UpdateManifest manifest{
      .board = request.board,
      .version = request.version.value_or(std::string(management::version)),
      .build = *request.build};
  if (const auto fits = boards::check_update_fits(manifest, manifest.board, manifest.version);
      !fits)
    co_return refuse({.field = "version"}, "{}", fits.error().message);
  auto image = context->world.storage.read_file(request.image, update_file_bytes_max);
  if (!image) co_return explain({.field = "image"}, image.error());
  if (image->empty() || image->size() % sector_bytes != 0) {
    co_return refuse(
        {.field = "image"},
        "{}: {} bytes; expected the file system of a boot slot, in whole sectors of {} "
        "bytes",
        request.image, image->size(), sector_bytes);
  }
  const Bytes file = CO_TRY(sign_update(context->world, manifest, std::move(*image), request.key));
  CO_TRY(context->world.storage.replace_file(request.output, file, 0644));
  co_return Output{std::format("{}: tripod {} for {}, {} bytes\n", request.output, manifest.version,
                               manifest.board, file.size())};
}

Command update_file_show(Context* context, protocol::ShowUpdateFile request) {
  os::Storage& storage = context->world.storage;
  const Bytes file = CO_TRY(storage.read_file(request.file, update_file_bytes_max));
  const boards::UpdateHead head = CO_TRY(update::check_update_file(file));
  const boards::UpdateManifest& manifest = head.manifest;
  const std::string text =
      std::format("board {}\nversion {}\nbuild {}\nbytes {}\nsha256 {}\n", manifest.board,
                  manifest.version, manifest.build, manifest.image_bytes, manifest.image_sha256);
  if (!request.key)
    co_return Output{text + "signature not checked; name the public key by --key\n"};
  const auto key = os::read_text_file(storage, *request.key, update_key_bytes_max);
  if (!key) co_return explain({.field = "key"}, key.error());
  if (const auto ours = pki::verify(*key, head.signed_text, head.signature); !ours)
    co_return refuse({.field = "key"},
                     "{}: {}; expected the update.pub beside the update.key that signed",
                     *request.key, ours.error().message);
  co_return Output{text + "signature by this key\n"};
}

}  // namespace tripod::operations
