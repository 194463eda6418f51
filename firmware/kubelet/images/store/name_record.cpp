#include "firmware/kubelet/images/store/name_record.h"

#include <algorithm>

#include "platform/json/items.h"

namespace tripod::kubelet {
namespace {

constexpr std::string_view source_names[] = {"registry", "archive", "peer"};

void merge_access(ImageAccess& access, const NameRecord& incoming) {
  access.is_public = access.is_public || incoming.access.is_public;
  for (const std::string& hash : incoming.access.credentials) {
    if (std::ranges::contains(access.credentials, hash)) continue;
    if (access.credentials.size() == ImageAccess::credentials_max) {
      // Otherwise two nodes with full lists would update each other forever.
      if (incoming.source == ImageSource::peer) break;
      access.credentials.erase(access.credentials.begin());
    }
    access.credentials.push_back(hash);
  }
  if (access.is_public) access.credentials.clear();
}

}  // namespace

bool ImageAccess::allows(const std::vector<std::string>& hashes) const {
  return is_public || std::ranges::find_first_of(credentials, hashes) != credentials.end();
}

json::Object encode_name(const NameRecord& record) {
  json::Object out{{"name", record.name},
                   {"source", source_names[static_cast<std::size_t>(record.source)]},
                   {"time", record.time_us},
                   {"imported", record.is_imported},
                   {"public", record.access.is_public}};
  out[record.is_restricted() ? "restricted" : "image"] = record.id;
  if (record.needs_secret) out["needsSecret"] = true;
  json::Array& credentials = out["credentials"].emplace_array();
  for (const std::string& hash : record.access.credentials) credentials.emplace_back(hash);
  return out;
}

NameRecord decode_name(const json::Value& document) {
  NameRecord out{.name = std::string(json::get_string(document, "name"))};
  const auto* source = std::ranges::find(source_names, json::get_string(document, "source"));
  if (source != std::end(source_names))
    out.source = static_cast<ImageSource>(source - source_names);
  out.time_us =
      std::clamp<std::int64_t>(json::get_int(document, "time").value_or(0), 0, INT64_MAX - 1);
  out.is_imported = json::get_bool(document, "imported");
  out.needs_secret = json::get_bool(document, "needsSecret");
  out.access.is_public = json::get_bool(document, "public");
  for (const json::Value& hash : json::items_of(document, "credentials")) {
    if (out.access.credentials.size() < ImageAccess::credentials_max)
      out.access.credentials.emplace_back(json::as_string(hash));
  }
  out.id = json::get_string(document, out.is_restricted() ? "restricted" : "image");
  return out;
}

NameRecord merge_name(const std::optional<NameRecord>& stored, NameRecord incoming) {
  if (!stored) return incoming;
  const bool is_copy = incoming.source == ImageSource::peer;
  if (stored->id == incoming.id && incoming.source != ImageSource::archive) {
    NameRecord merged = *stored;
    merge_access(merged.access, incoming);
    if (is_copy || merged.time_us == 0) merged.time_us = std::max(merged.time_us, incoming.time_us);
    return merged;
  }
  // A tag beside a digest is what a pod claims, not what the registry says.
  if (incoming.source == ImageSource::registry && incoming.time_us == 0 &&
      incoming.access.is_known())
    return *stored;
  if (!is_copy) {
    incoming.time_us = std::max(incoming.time_us, stored->time_us + 1);  // clocks may be behind
    return incoming;
  }
  // An older release may have imported it, and then the registry's image is somebody else's.
  if (!stored->access.is_known() && !incoming.is_imported) return *stored;
  const bool restricts = incoming.is_restricted() && stored->access.credentials.empty();
  if (restricts || incoming.time_us <= stored->time_us) return *stored;
  return incoming;
}

}  // namespace tripod::kubelet
