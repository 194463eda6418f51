#include "firmware/kubelet/images/peers/catalog.h"

#include <algorithm>

#include "firmware/kubelet/images/manifest.h"
#include "firmware/kubelet/images/reference.h"
#include "platform/json/items.h"

namespace tripod::kubelet {

NameRecord Offer::copied_record() const {
  NameRecord copy = record;
  copy.source = ImageSource::peer;
  return copy;
}

std::string encode_catalog(std::vector<Offer> offers) {
  json::Array names;
  std::ranges::stable_partition(offers, &Offer::is_wanted);
  for (const Offer& offer : offers) {
    if (names.size() == catalog_names_max) break;
    json::Object entry = encode_name(offer.record);
    entry["bytes"] = offer.size_bytes;
    entry["canCopy"] = offer.can_copy;
    entry["inUse"] = offer.in_use;
    names.emplace_back(std::move(entry));
  }
  return json::serialize(json::Object{{"architecture", own_platforms().front().architecture},
                                      {"names", std::move(names)}});
}

Result<std::vector<Offer>> decode_catalog(BytesView text, const std::string& node) {
  const json::Value document = TRY(json::parse(text, {.bytes_max = catalog_bytes_max}));
  const bool same_architecture =
      json::get_string(document, "architecture") == own_platforms().front().architecture;
  std::vector<Offer> offers;
  for (const json::Value& entry : json::items_of(document, "names")) {
    if (offers.size() == catalog_names_max) break;
    Offer offer{.record = decode_name(entry), .node = node};
    const auto reference = parse_reference(offer.record.name);
    if (!reference || reference->key() != offer.record.name || !is_digest(offer.record.id))
      continue;
    offer.size_bytes = static_cast<std::uint64_t>(json::get_int(entry, "bytes").value_or(0));
    offer.can_copy =
        same_architecture && json::get_bool(entry, "canCopy") && offer.record.access.is_known();
    offer.in_use = json::get_bool(entry, "inUse");
    offers.push_back(std::move(offer));
  }
  return offers;
}

PrefetchAction plan_prefetch(const Offer& offer, const std::optional<NameRecord>& stored) {
  if (!offer.is_wanted()) return PrefetchAction::none;
  if (offer.can_copy) {
    const bool is_current = stored == merge_name(stored, offer.copied_record());
    return is_current ? PrefetchAction::none : PrefetchAction::copy;
  }
  // A registry may have somebody else's image under the name of an imported one.
  return stored || offer.record.is_imported ? PrefetchAction::none : PrefetchAction::pull;
}

bool fits_on_disk(const os::DiskSpace& disk, std::uint64_t bytes, unsigned percent) {
  return bytes <= disk.free_bytes &&
         disk.free_bytes - bytes >= disk.total_bytes / 100 * (100 - percent);
}

}  // namespace tripod::kubelet
