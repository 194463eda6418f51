#pragma once
// What a node knows about a name with a tag or a digest: its image, where that came from, and who
// may use it. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "platform/json/json.h"

namespace tripod::kubelet {

/// To whom the registry gave an image. Unknown in the records of older releases.
struct ImageAccess {
  static constexpr std::size_t credentials_max = 16;

  bool is_public = false;
  std::vector<std::string> credentials = {};  // of hash_credentials(), the oldest first

  bool is_known() const { return is_public || !credentials.empty(); }
  bool allows(const std::vector<std::string>& hashes) const;
  friend bool operator==(const ImageAccess&, const ImageAccess&) = default;
};

enum class ImageSource : std::uint8_t { registry, archive, peer };

struct NameRecord {
  std::string name = {};
  std::string id = {};
  ImageSource source = ImageSource::registry;
  std::int64_t time_us = 0;  // of the pull or import that set the name, on whichever node
  ImageAccess access = {};
  bool is_imported = false;  // on whichever node
  /// Pulled with credentials for a pod: other pods need some, too. Not so after `tripod image pull`
  /// and in the records of 0.2.0, as Kubernetes does not check preloaded images.
  bool needs_secret = false;

  /// A copy of a private image: each start of a container needs credentials for it.
  bool is_restricted() const { return source == ImageSource::peer && !access.is_public; }
  friend bool operator==(const NameRecord&, const NameRecord&) = default;
};

/// The id of a restricted name has a key that older releases do not read, because they would not
/// check the credentials.
json::Object encode_name(const NameRecord& record);
NameRecord decode_name(const json::Value& document);

/// The record after a pull, an import or a copy. A copy moves a tag only if it is newer, and never
/// makes a name private.
NameRecord merge_name(const std::optional<NameRecord>& stored, NameRecord incoming);

}  // namespace tripod::kubelet
